//! While this node leads: asks each member for its needs, notes the changes, and starts senders.

use super::record::{Absences, Reports};
use crate::{
    Alarms,
    api::When,
    evaluator::Now,
    sender::{NoticeSenders, Outbox},
};
use althing_outbound::stored;
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, PeerService};
use futures::future::{BoxFuture, join_all};
use prost::bytes::Bytes;
use std::{collections::BTreeMap, sync::Arc, time::Duration};
use tokio::time::{Instant, sleep, timeout};

/// The question is an index of the log, and the answer a `NeedReport`. Both are JSON.
pub(crate) const TOPIC: &str = "needs";
/// From one look to the next.
const LOOK: Duration = Duration::from_secs(2);
/// Until then, a new leader takes a dead member for one that answers.
const SETTLE: Duration = Duration::from_secs(4);
const ANSWER_WAIT: Duration = Duration::from_secs(5);

pub(crate) async fn run(alarms: Arc<Alarms>) {
    let watch = || async {
        let (began, mut absences) = (Instant::now(), BTreeMap::new());
        let mut senders = NoticeSenders::default();
        loop {
            if let Err(error) = look(&alarms, &mut senders, &mut absences, began.elapsed()).await {
                tracing::warn!(%error, "the leader cannot note the needs for an alarm, and tries again");
                althing_context::note_error(&error);
            }
            sleep(LOOK).await;
        }
    };
    alarms.node.while_leader(watch).await;
}

async fn look(
    alarms: &Arc<Alarms>,
    senders: &mut NoticeSenders,
    absences: &mut BTreeMap<String, Absences>,
    led: Duration,
) -> Result<()> {
    let mut before = std::mem::take(absences);
    // A realm that has stopped or lacks a majority says so itself.
    let records = alarms.needs.all(Freshness::Local).await.unwrap_or_default();
    let automations = alarms.automations.all(Freshness::Local).await.unwrap_or_default();
    let is_awaited = automations.values().any(|it| matches!(it.rule.when, When::Need { .. }));
    if records.is_empty() && !is_awaited {
        alarms.reports.lock().clear();
        return Ok(());
    }
    let Ok(mut reports) = reports(alarms).await else { return Ok(()) };
    if led < SETTLE {
        reports.values_mut().flatten().for_each(|report| report.unknown.push("*".into()));
    }
    alarms.reports.lock().clone_from(&reports);
    let now = Now { watched_ms: led.as_millis() as u64, log_ms: alarms.actors.now_ms()? };
    let mut noted = Ok(());
    for name in records.into_keys() {
        let mut gone = before.remove(&name).unwrap_or_default();
        let updated = alarms.needs.update(&name, |it| it.look(&reports, &mut gone, now)).await;
        noted = noted.and(updated);
        absences.insert(name, gone);
    }
    for (name, record) in alarms.needs.all(Freshness::Local).await? {
        record.owed().for_each(|(_, owed)| senders.start(alarms, &name, &owed.to, Outbox::Key));
    }
    noted
}

async fn reports(alarms: &Alarms) -> Result<Reports> {
    let realm = &alarms.actors.realm;
    let index = realm.view(Freshness::Linearizable).await?.applied().index;
    let ask = |member| async move {
        let answer = realm.ask_member(member, TOPIC, index.to_string().into(), ANSWER_WAIT);
        let answer = timeout(ANSWER_WAIT, answer).await.ok().and_then(Result::ok);
        (member, answer.and_then(|answer| serde_json::from_slice(&answer).ok()))
    };
    let mut reports = Reports::new();
    let mut asked = Vec::new();
    for member in realm.members_now().await?.members {
        reports.insert(member.id, None);
        // A silent member would cost each look a wait.
        if member.live.is_none_or(|live| live.silent_ms.is_none()) {
            asked.push(ask(member.id));
        }
    }
    reports.extend(join_all(asked).await);
    Ok(reports)
}

impl PeerService for Alarms {
    fn answer(self: Arc<Self>, question: Bytes) -> BoxFuture<'static, Result<Bytes>> {
        Box::pin(async move {
            let index = serde_json::from_slice(&question).map_err(|_| {
                Error::invalid(
                    "question for needs: cannot be read; run the same version on all nodes",
                )
            })?;
            // A member that was away would report needs that have ended since.
            self.actors.realm.view(Freshness::AtLeast(index)).await?;
            Ok(stored::encode(&self.running_node()?.need_report().await?)?.into())
        })
    }
}
