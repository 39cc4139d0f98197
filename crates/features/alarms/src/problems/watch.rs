//! While this node is the leader, it asks each member for its problems, records the changes, and sends the notices.

use super::record::{Absences, Reports};
use crate::Alarms;
use crate::sender::{NoticeSenders, Outbox};
use crate::series::Now;
use althing_context::{Wake, Worker};
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, PeerService, Realm};
use futures::future::{BoxFuture, join_all};
use prost::bytes::Bytes;
use std::{collections::BTreeMap, sync::Arc, time::Duration};
use tokio::time::{Instant, timeout};

/// Peer RPC topic. Takes a log index and returns a `ProblemReport`, both as JSON.
pub(crate) const TOPIC: &str = "needs";
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// How often to check whether anybody wants to know the problems.
const IDLE_INTERVAL: Duration = Duration::from_millis(500);
/// Time a new leader needs to detect which members are offline.
const SETTLE_TIME: Duration = Duration::from_secs(4);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);

/// Watches the problems during one term as leader.
pub(crate) struct Watch {
    alarms: Arc<Alarms>,
    started: Instant,
    absences: BTreeMap<String, Absences>,
    senders: NoticeSenders,
}

impl Watch {
    pub(crate) fn new(alarms: Arc<Alarms>) -> Self {
        let senders = NoticeSenders::default();
        Self { alarms, started: Instant::now(), absences: BTreeMap::new(), senders }
    }
}

impl Worker for Watch {
    async fn round(&mut self) -> Result<Wake> {
        let Self { alarms, started, absences, senders } = self;
        poll(alarms, senders, absences, started.elapsed()).await
    }
}

async fn poll(
    alarms: &Arc<Alarms>,
    senders: &mut NoticeSenders,
    absences: &mut BTreeMap<String, Absences>,
    time_as_leader: Duration,
) -> Result<Wake> {
    // If this poll exits early, it has not confirmed any absences, so their timers restart.
    let mut earlier_absences = std::mem::take(absences);
    // Both reads below fail if the realm has stopped or lacks a majority. That is reported elsewhere.
    let problem_alarms = alarms.problem_alarms.all(Freshness::Local).await.unwrap_or_default();
    if problem_alarms.is_empty() && !alarms.problem_feed.has_subscribers() {
        alarms.problem_feed.publish(Reports::new());
        return Ok(Wake::Poll(IDLE_INTERVAL));
    }
    let Ok(mut reports) = collect_reports(&alarms.node.realm).await else {
        return Ok(Wake::After(POLL_INTERVAL));
    };
    if time_as_leader < SETTLE_TIME {
        for report in reports.values_mut().flatten() {
            // `*` stands for all problems: none may count as resolved yet.
            report.unknown.push("*".into());
        }
    }
    alarms.problem_feed.publish(reports.clone());

    let now =
        Now { watched_ms: time_as_leader.as_millis() as u64, log_ms: alarms.node.log_time_ms() };
    // A write that fails for one alarm must not hold up the others.
    let mut result = Ok(());
    for name in problem_alarms.into_keys() {
        let mut absent = earlier_absences.remove(&name).unwrap_or_default();
        let updated = alarms
            .problem_alarms
            .update(&name, |alarm| alarm.evaluate(&reports, &mut absent, now))
            .await;
        result = result.and(updated);
        absences.insert(name, absent);
    }
    for (name, alarm) in alarms.problem_alarms.all(Freshness::Local).await? {
        for delivery in alarm.pending() {
            senders.start(alarms, &name, &delivery.to, Outbox::Problems);
        }
    }
    result.map(|()| Wake::After(POLL_INTERVAL))
}

async fn collect_reports(realm: &Arc<Realm>) -> Result<Reports> {
    let index = realm.view(Freshness::Linearizable).await?.applied().index;
    let ask = |member| async move {
        let request = realm.ask_member(member, TOPIC, index.to_string().into(), ANSWER_TIMEOUT);
        let answer = timeout(ANSWER_TIMEOUT, request).await.ok().and_then(Result::ok);
        (member, answer.and_then(|json| serde_json::from_slice(&json).ok()))
    };
    let mut reports = Reports::new();
    let mut requests = Vec::new();
    for member in realm.members_now().await?.members {
        reports.insert(member.id, None);
        // Skip offline members, which would make every poll time out.
        let is_silent = member.live.is_some_and(|live| live.silent_ms.is_some());
        if !is_silent {
            requests.push(ask(member.id));
        }
    }
    reports.extend(join_all(requests).await);
    Ok(reports)
}

impl PeerService for Alarms {
    fn answer(self: Arc<Self>, request: Bytes) -> BoxFuture<'static, Result<Bytes>> {
        Box::pin(async move {
            let index = serde_json::from_slice(&request).map_err(|_| {
                Error::invalid(
                    "problem report: cannot parse the leader's request; run the same version on all nodes",
                )
            })?;
            // A member that was offline would otherwise report problems that have since been resolved.
            self.node.realm.view(Freshness::AtLeast(index)).await?;
            let report = self.running_node()?.problem_report().await?;
            let answer = serde_json::to_vec(&report).map_err(|error| {
                Error::internal(format!("problem report: cannot be encoded: {error}"))
            })?;
            Ok(answer.into())
        })
    }
}
