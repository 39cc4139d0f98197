//! Health checks. Each member polls the voters every second. The leader, unfit nodes and nodes without a leader poll
//! all members.
//!
//! Polling also makes a node without an address reachable: the others use the connection that it opened.
//!
//! An unfit node hands over the leadership, and does not stand for election until it is fit again. A node is unfit if
//! its realm stopped, its data was rolled back, its disk is low, or its apply waits for an image or a capsule. It is
//! also unfit if its clock differs from the majority's, because entries get the leader's time, or if another
//! voter has much faster links.

use super::{
    Cluster, clock, history, kind,
    message::{Poll, read},
    reach::Reach,
    slow_links::Distance,
};
use crate::{intake::now_us, log_clock::Reading, realm::Core, tasks::every, unfit::Unfit};
use althing_protocol::{Build, Cause, Error, Kind, Result, SEMANTICS, v1};
use futures::future::join_all;
use parking_lot::Mutex;
use prost::Message;
use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::sync::watch;

/// The poll interval.
const TICK: Duration = Duration::from_secs(1);
const ANSWER_WAIT: Duration = Duration::from_secs(1);
/// How long a response is considered fresh.
const FRESH: Duration = Duration::from_secs(5);
/// Minimum interval between identical warnings.
const WARN_INTERVAL: Duration = Duration::from_secs(60);

/// Response to a health check.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Health {
    /// The responder's clock, in microseconds since the Unix epoch.
    #[prost(uint64, tag = "1")]
    pub(crate) now_us: u64,
    /// Last applied index.
    #[prost(uint64, tag = "2")]
    pub(crate) applied: u64,
    /// Why the responder cannot be leader. Empty if it can.
    #[prost(string, tag = "3")]
    pub(crate) unfit: String,
    /// Highest semantics version supported by the responder.
    #[prost(uint32, tag = "4")]
    pub(crate) semantics: u32,
    /// The responder's version, from [`Build::to_semver`].
    #[prost(string, tag = "5")]
    pub(crate) version: String,
    /// Members reachable from the responder.
    #[prost(message, optional, tag = "6")]
    pub(crate) reach: Option<Reach>,
    /// Identifier for the cause of `unfit`.
    #[prost(string, tag = "7")]
    pub(crate) unfit_cause: String,
    /// Whether the responder started from an old copy of its data and has not caught up.
    #[prost(bool, tag = "8")]
    pub(crate) has_gone_back: bool,
    /// Address hints for members that cannot reach a leader.
    #[prost(btree_map = "uint64, string", tag = "9")]
    pub(crate) hints: BTreeMap<u64, String>,
    /// The responder's round trip to a majority of the voters, if it is connected to one.
    #[prost(uint32, optional, tag = "10")]
    pub(crate) majority_ms: Option<u32>,
}

/// A health report, and the time of its arrival.
#[derive(Clone, Debug)]
pub(crate) struct HealthReport {
    pub(crate) health: Health,
    /// The peer's clock minus the local clock, accurate to half the round trip.
    pub(crate) offset_us: i64,
    at: Instant,
}

impl HealthReport {
    /// Returns a reading that extrapolates the peer's clock. Unaffected by local clock jumps.
    pub(super) fn clock(&self) -> Reading {
        Reading { us: self.health.now_us, at: self.at }
    }

    pub(crate) fn ms_ago(&self) -> u64 {
        u64::try_from(self.at.elapsed().as_millis()).unwrap_or(u64::MAX)
    }
}

/// The latest results of the health checks.
#[derive(Debug, Default)]
pub(crate) struct Pulse {
    heard: Mutex<BTreeMap<u64, HealthReport>>,
    /// When this node began polling the others continuously, if it is doing so.
    asks_since: watch::Sender<Option<Instant>>,
    /// When the leader became unreachable, if it still is.
    leaderless_since: watch::Sender<Option<Instant>>,
    /// When each member's last Raft call arrived.
    spoke: Mutex<BTreeMap<u64, Instant>>,
    /// Description of the skew, if this node's clock disagrees with the majority.
    clock: Mutex<Option<String>>,
    /// Error message from a member that rejects this node.
    refusal: Mutex<Option<Error>>,
    /// Error message from a member that rejects this node because another running node uses the same key.
    refusal_as_copy: Mutex<Option<String>>,
    pub(super) distance: Mutex<Distance>,
}

impl Pulse {
    /// Returns the recent health reports, keyed by member id.
    pub(crate) fn fresh(&self) -> BTreeMap<u64, HealthReport> {
        let heard = self.heard.lock();
        let fresh = heard.iter().filter(|(_, heard)| heard.at.elapsed() <= FRESH);
        fresh.map(|(id, heard)| (*id, heard.clone())).collect()
    }

    /// Returns each member's latest report, including stale ones.
    pub(crate) fn heard(&self) -> BTreeMap<u64, HealthReport> {
        self.heard.lock().clone()
    }

    /// How long this node has been polling the others, in milliseconds. None while another node does the polling.
    pub(super) fn asked_ms(&self) -> Option<u64> {
        ms_since(&self.asks_since)
    }

    /// Returns the milliseconds since a leader was last reachable, or `None` if one is reachable now.
    pub(crate) fn leaderless_ms(&self) -> Option<u64> {
        ms_since(&self.leaderless_since)
    }

    pub(super) async fn until_leaderless(&self) {
        // The sender lives as long as `self`.
        let _ = self.leaderless_since.subscribe().wait_for(Option::is_some).await;
    }

    /// Records a Raft call from member `id`. A leader sends them all the time.
    pub(super) fn speaks(&self, id: u64) {
        self.spoke.lock().insert(id, Instant::now());
    }

    /// Whether a Raft call from member `id` arrived within the last `wait`.
    pub(super) fn spoke_within(&self, id: u64, wait: Duration) -> bool {
        let spoke = self.spoke.lock();
        spoke.get(&id).is_some_and(|at| at.elapsed() <= wait)
    }

    /// Returns why other members reject this node, if they do.
    pub(crate) fn refusal(&self) -> Option<String> {
        self.refusal.lock().as_ref().map(|error| error.message.clone())
    }

    /// Whether another member has said that this one was removed.
    pub(super) fn is_told_of_removal(&self) -> bool {
        self.refusal.lock().as_ref().is_some_and(|error| error.is(Cause::Removed))
    }

    pub(super) fn refusal_as_copy(&self) -> Option<String> {
        self.refusal_as_copy.lock().clone()
    }

    /// Records any rejections among one polling round's `errors`.
    fn refused_with(&self, errors: &[Error]) {
        let of_kind = |kind| errors.iter().rfind(|error| error.kind == kind);
        *self.refusal.lock() = of_kind(Kind::Denied).cloned();
        *self.refusal_as_copy.lock() = of_kind(Kind::Conflict).map(|error| error.message.clone());
    }

    pub(super) fn clock(&self) -> Option<String> {
        self.clock.lock().clone()
    }

    pub(super) fn clock_is(&self, verdict: Option<String>) {
        *self.clock.lock() = verdict;
    }
}

/// Sets `since` when `is_so` becomes true, and clears it when `is_so` is false.
fn note_since(since: &watch::Sender<Option<Instant>>, is_so: bool) {
    if since.borrow().is_some() != is_so {
        since.send_replace(is_so.then(Instant::now));
    }
}

fn ms_since(since: &watch::Sender<Option<Instant>>) -> Option<u64> {
    let since = *since.borrow();
    since.map(|at| u64::try_from(at.elapsed().as_millis()).unwrap_or(u64::MAX))
}

impl Core {
    /// Returns why this node is unfit to be leader, if it is.
    pub(crate) fn why_cannot_lead(&self) -> Option<Unfit> {
        let fault = || self.cluster.log().ok()?.fault();
        if let Some(reason) = self.why_stopped().or_else(fault) {
            return Some(Unfit::Stopped(reason));
        }
        if self.cluster.history.has_gone_back() {
            return Some(Unfit::WentBack);
        }
        if let Some(doubt) = self.cluster.history.doubt() {
            return Some(Unfit::Waiting(doubt));
        }
        if self.disk.is_low() {
            return Some(Unfit::DiskLow);
        }
        let pulse = &self.cluster.pulse;
        (self.execution.waits_for())
            .or_else(|| pulse.clock().map(Unfit::WrongClock))
            .or_else(|| pulse.distance.lock().is_too_far.then_some(Unfit::SlowLink))
    }

    pub(crate) fn health(&self) -> Health {
        let unfit = self.why_cannot_lead();
        let round_trip = self.cluster.pulse.distance.lock().round_trip;
        Health {
            now_us: now_us(),
            applied: self.progress.applied(),
            unfit: unfit.as_ref().map(Unfit::to_string).unwrap_or_default(),
            unfit_cause: unfit.map(|unfit| unfit.cause().name().into()).unwrap_or_default(),
            semantics: SEMANTICS,
            version: Build::current().to_semver(),
            reach: Some(self.cluster.polls.reach()),
            has_gone_back: self.cluster.history.has_gone_back(),
            hints: self.cluster.links.hints.to_pass_on(),
            majority_ms: round_trip.map(|it| it.as_millis() as u32),
        }
    }
}

/// Runs the health check loop until aborted.
pub(crate) async fn run(core: Arc<Core>) {
    let mut ticks = every(TICK);
    let mut said: Option<(String, Instant)> = None;
    loop {
        ticks.tick().await;
        let Ok(log) = core.cluster.log() else { continue };
        let standing = log.standing();
        let is_leaderless = core.cluster.leader_in_reach(&standing).is_none();
        let asks = standing.leads
            || is_leaderless
            || !log.campaigns()
            || !core.cluster.history.is_current();
        note_since(&core.cluster.pulse.asks_since, asks);
        note_since(&core.cluster.pulse.leaderless_since, is_leaderless);
        core.cluster.elections.term_is(standing.term);
        let voters = &standing.members.voters;
        core.cluster.adapt_to_links(voters, core.options.election_timeout);
        let mut polled = core.cluster.others();
        polled
            .retain(|id| asks || voters.contains(id) || core.cluster.history.has_passed_over(*id));
        let errors = poll(&core, polled).await;
        history::after_poll(&core).await;
        core.cluster.record_peer_clocks(voters);
        if asks {
            core.cluster.pulse.refused_with(&errors);
            core.cluster.pulse.clock_is(clock::judge(&core.cluster, voters));
        } else {
            // Contact with a leader proves that this node is not being rejected.
            core.cluster.pulse.refused_with(&[]);
        }
        let unfit = core.why_cannot_lead().map(|unfit| unfit.to_string());
        // A sole voter campaigns even when unfit, because nobody else can lead, unless its log may lack entries.
        let has_whole_log = standing.leads || core.cluster.history.is_current();
        let may = unfit.is_none() || (voters.len() <= 1 && has_whole_log);
        if may != log.campaigns() {
            log.set_campaigns(may);
        }
        let Some(why) = unfit.filter(|_| !may) else { continue };
        if said.as_ref().is_none_or(|(last, at)| *last != why || at.elapsed() >= WARN_INTERVAL) {
            tracing::warn!(why, "this node cannot lead, and will hand over if it is the leader");
            said = Some((why, Instant::now()));
        }
        if standing.leads
            && let Err(error) = core.cluster.hand_over(None).await
        {
            tracing::warn!(%error, "handing over the leadership failed");
        }
    }
}

/// Polls `members` concurrently. Returns the errors of those that did not answer.
async fn poll(core: &Arc<Core>, members: Vec<u64>) -> Vec<Error> {
    let cluster = &core.cluster;
    let own = core.progress.applied();
    let answers = join_all(members.iter().map(|id| ask(core, *id))).await;
    let applied = answers.iter().map(|answer| Some(answer.as_ref().ok()?.health.applied));
    cluster.polls.note(members.into_iter().zip(applied), own);
    answers.into_iter().filter_map(Result::err).collect()
}

async fn ask(core: &Arc<Core>, id: u64) -> Result<HealthReport> {
    let cluster = &core.cluster;
    // A failed history comparison is reported as unknown.
    let (heard, _) = tokio::join!(hear(cluster, id), history::compare(core, id));
    let is_forked = cluster.history.fork(id).is_some();
    if let Some(member) = cluster.links.directory().current().find(|member| member.id == id) {
        cluster.lines.answered(member, heard.as_ref().err().filter(|_| !is_forked));
    }
    heard
}

pub(super) async fn of(cluster: &Cluster, id: u64, wait: Duration) -> Result<Health> {
    let address = cluster.pulse.leaderless_ms().map(|_| cluster.address());
    read("health", &cluster.links.ask(id, kind::HEALTH, Poll::body(address), wait).await?)
}

/// Polls member `id` and records its health.
pub(super) async fn hear(cluster: &Cluster, id: u64) -> Result<HealthReport> {
    let begun = Instant::now();
    let before_us = now_us();
    let health = of(cluster, id, ANSWER_WAIT).await?;
    cluster.links.hints.receive(&health.hints);
    cluster.elections.answered(id, begun.elapsed());
    let half_us = u64::try_from(begun.elapsed().as_micros() / 2).unwrap_or(0);
    let theirs = health.now_us;
    let ours = before_us.saturating_add(half_us);
    let offset_us = i64::try_from(i128::from(theirs) - i128::from(ours)).unwrap_or(i64::MAX);
    let heard = HealthReport { health, offset_us, at: Instant::now() };
    cluster.pulse.heard.lock().insert(id, heard.clone());
    Ok(heard)
}

impl Cluster {
    /// Returns the other healthy voters without clock skew, by descending priority.
    pub(crate) fn successors(&self) -> Vec<u64> {
        let fresh = self.pulse.fresh();
        let directory = self.links.directory();
        let voters: Vec<&v1::Member> =
            directory.current().filter(|member| member.is_voter()).collect();
        let offset = |member: &&v1::Member| Some((member.id, fresh.get(&member.id)?.offset_us));
        let mut clocks: BTreeMap<u64, i64> = voters.iter().filter_map(offset).collect();
        clocks.insert(self.me, 0);
        let quorum = voters.len() / 2 + 1;
        let is_fit = |member: &&v1::Member| {
            fresh.get(&member.id).is_some_and(|heard| heard.health.unfit.is_empty())
                && !clock::is_off(member.id, &clocks, quorum)
        };
        let mut successors: Vec<&v1::Member> = voters.into_iter().filter(is_fit).collect();
        successors.sort_by_key(|member| (std::cmp::Reverse(member.priority), member.id));
        successors.into_iter().map(|member| member.id).collect()
    }
}
