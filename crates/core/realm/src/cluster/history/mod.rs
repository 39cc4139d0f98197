//! Prevents the members' histories from diverging when a machine starts from an old copy of its data.
//!
//! Raft assumes that nodes never lose durable state. A node that does can help elect a leader that lacks acknowledged
//! writes, or reuse a term, making Raft treat different entries as equal. Members therefore compare histories first.
//!
//! ```text
//!   compare  compares two members' histories            chain   fingerprints a history at an entry
//!   gate     no Raft traffic before a comparison        spans   fingerprints for truncated entries
//!   past     detects that this node was rolled back     memory  persists this module's state
//!   rejoin   decides when a rolled-back node rejoins    refill  a sole voter fetches lost entries
//!   stamp    tells that this node may be an old copy    witness makes such a node wait for the others
//!   introduction  sends the member list to a node rolled back to before the others joined
//!   replaced      saves writes from just before a power cut that Raft overwrote
//!   vigil         tracks whether this node can vouch for one that waits
//! ```

mod chain;
mod compare;
mod gate;
mod introduction;
mod memory;
mod past;
mod refill;
mod rejoin;
mod replaced;
mod spans;
mod stamp;
mod vigil;
mod witness;

pub(super) use compare::{answer, compare};
pub(crate) use gate::Gate;
pub(super) use introduction::accept_introduction;
pub(super) use refill::entries;
pub(crate) use refill::refill;
pub use replaced::ReplacedWrites;
pub(crate) use replaced::pending_instructions;
pub(crate) use spans::note_cut;
pub(crate) use stamp::Doubt;
pub(super) use witness::waiting;

use super::Cluster;
use crate::{Realm, blocking_with, now_us, realm::Core, replica::RealmLog};
use althing_log::Id;
use althing_protocol::{Cause, Error, Result};
use compare::Account;
use futures::future::join_all;
use memory::MemoryFile;
use parking_lot::Mutex;
use prost::Message;
use replaced::Tail;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};
use tokio::sync::watch;
use vigil::Vigil;

/// How long a comparison stays valid. Members compare every second.
const FRESH: Duration = Duration::from_secs(5);
const HOUR_US: u64 = 3_600_000_000;

/// How a member's history compares with that of the reporting member.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, prost::Enumeration,
)]
#[serde(rename_all = "kebab-case")]
#[schemars(rename = "HistoryComparison")]
#[repr(i32)]
#[allow(missing_docs, reason = "with comments on the variants, the schema is no plain enum")]
pub enum Comparison {
    NotCompared = 0,
    Same = 1,
    WentBack = 2,
    OtherResults = 3,
    Forked = 4,
    Waiting = 5,
}

impl Comparison {
    pub(crate) fn is_missing(&self) -> bool {
        *self == Self::NotCompared
    }
}

/// A divergence in which two members have different entries at the same log index.
#[derive(Clone, Copy, PartialEq, Eq, Message, Serialize, Deserialize, JsonSchema)]
pub struct Fork {
    /// Index of the last entry known to be in both logs.
    #[prost(uint64, tag = "1")]
    pub shared: u64,
    /// The reporting member's side of the fork.
    #[prost(message, required, tag = "2")]
    pub ours: ForkSide,
    /// The other member's side of the fork.
    #[prost(message, required, tag = "3")]
    pub theirs: ForkSide,
}

/// One member's side of a fork, as of the last comparison.
#[derive(Clone, Copy, PartialEq, Eq, Message, Serialize, Deserialize, JsonSchema)]
pub struct ForkSide {
    /// Member id.
    #[prost(uint64, tag = "1")]
    pub member: u64,
    /// Index of the member's last entry.
    #[prost(uint64, tag = "2")]
    pub last: u64,
    /// Time of the member's last applied write, in microseconds since the Unix epoch.
    #[prost(uint64, tag = "3")]
    pub last_us: u64,
}

impl Fork {
    /// Returns the fork from the other member's perspective.
    fn mirrored(self) -> Self {
        Self { ours: self.theirs, theirs: self.ours, ..self }
    }
}

/// Rollback and fork detection state for this node and its peers.
#[derive(Default)]
pub(crate) struct History {
    memory: MemoryFile,
    /// The last comparison with each member.
    compared: Mutex<BTreeMap<u64, Compared>>,
    /// When each member last showed that its release cannot compare histories.
    too_old: Mutex<BTreeMap<u64, Instant>>,
    /// Catch-up target after a rollback, or while one is possible: an entry at or after every acknowledged write.
    floor: Mutex<Option<Id>>,
    /// Whether each member has had a chance to report that this node was rolled back.
    has_asked_all: watch::Sender<bool>,
    needs_restart: AtomicBool,
    /// Commit index at startup. The state may take a while to replay up to it.
    committed_at_start: AtomicU64,
    /// Time of the last poll, in hours since the Unix epoch.
    hour: AtomicU64,
    has_replaced_writes: AtomicBool,
    vigil: Mutex<Vigil>,
    told_to_proceed: Mutex<Option<Instant>>,
}

#[derive(Clone)]
struct Compared {
    answered: Instant,
    /// Highest local index included in the comparison.
    upto: u64,
    comparison: Comparison,
    account: Account,
}

impl History {
    /// `last_entry_us` is the time of the last applied entry. It only affects whether a starting node waits.
    pub(crate) fn open(realm_dir: &Path, last_entry_us: Option<u64>) -> Result<Self> {
        let hour = AtomicU64::new(now_us() / HOUR_US);
        let has_replaced_writes = ReplacedWrites::of(realm_dir).exist().into();
        Ok(Self {
            memory: MemoryFile::open(realm_dir, last_entry_us)?,
            hour,
            has_replaced_writes,
            ..Self::default()
        })
    }

    /// Whether this node was rolled back to an old copy of its data, and has not caught up yet.
    pub(crate) fn has_gone_back(&self) -> bool {
        self.memory.get().past.setback.is_some()
    }

    /// What this node reports about its own history.
    pub(super) fn own_comparison(&self) -> Comparison {
        if self.has_gone_back() {
            Comparison::WentBack
        } else if self.doubt().is_some() {
            Comparison::Waiting
        } else {
            Comparison::Same
        }
    }

    /// Whether this node has no reason to think that it lacks writes that it acknowledged.
    pub(super) fn is_current(&self) -> bool {
        self.own_comparison() == Comparison::Same
    }

    /// # Errors
    /// `unavailable` unless this node [is current](Self::is_current).
    pub(super) fn check_current(&self) -> Result<()> {
        match self.own_comparison() {
            Comparison::WentBack => Err(not_caught_up()),
            Comparison::Waiting => Err(waiting()),
            _ => Ok(()),
        }
    }

    /// Waits until each member has had a chance to report that this node was rolled back.
    async fn until_all_are_asked(&self) {
        // The sender lives as long as `self`.
        let _ = self.has_asked_all.subscribe().wait_for(|has| *has).await;
    }

    /// # Errors
    /// `unavailable` if `member` is on the other side of a fork.
    pub(crate) fn check_same_side(&self, member: u64) -> Result<()> {
        let Some(Fork { shared, ours, .. }) = self.fork(member) else { return Ok(()) };
        Err(Error::unavailable(format!(
            "members {} and {member} have different writes after entry {shared}; see `althing status`",
            ours.member
        ))
        .because(Cause::OtherHistory))
    }

    pub(crate) fn fork(&self, member: u64) -> Option<Fork> {
        self.memory.get().forks.get(&member).map(|known| known.fork)
    }

    pub(crate) fn forks(&self) -> Vec<Fork> {
        self.memory.get().forks.values().map(|known| known.fork).collect()
    }

    /// The last entry that this node shares with all members on the other side of a fork.
    pub(crate) fn forked_after(&self) -> Option<u64> {
        self.forks().iter().map(|fork| fork.shared).min()
    }

    fn recent(&self, member: u64) -> Option<Compared> {
        self.compared.lock().get(&member).filter(|it| it.answered.elapsed() <= FRESH).cloned()
    }
}

impl Cluster {
    /// Returns the result of a recent comparison with a connected member. Forks are reported even if the member is
    /// offline.
    pub(super) fn comparison(&self, member: u64) -> Comparison {
        if self.history.fork(member).is_some() {
            return Comparison::Forked;
        }
        let recent = self.history.recent(member).filter(|_| self.is_compared(member));
        recent.map_or(Comparison::NotCompared, |it| it.comparison)
    }
}

fn not_caught_up() -> Error {
    Error::unavailable(
        "this node was started from an old copy of its data, and has not caught up yet; try again, or see `althing \
         status`",
    )
    .retry_after_ms(500)
}

/// Whether this node may stand for election before it has asked the others. An election adds an entry, which on an old
/// copy would contradict the entries that they have.
pub(crate) fn may_campaign_at_start(core: &Core) -> bool {
    let cluster = &core.cluster;
    // The log is not replayed yet, so the state may lack the members that joined last.
    let remembers_others = !cluster.history.memory.get().marks.is_empty();
    let has_nobody_to_ask =
        cluster.observes() || (cluster.others().is_empty() && !remembers_others);
    if has_nobody_to_ask {
        cluster.history.memory.update(|memory| memory.doubt = None);
    }
    has_nobody_to_ask || cluster.history.is_current()
}

/// Completes the start of a node that could not campaign at once. The first poll usually clears it.
pub(crate) async fn campaign_after_first_poll(core: &Core) -> Result<()> {
    let history = &core.cluster.history;
    history.until_all_are_asked().await;
    if history.is_current() { core.cluster.log()?.campaign().await } else { Ok(()) }
}

/// Records this startup. Must run before the node reports its log to any member.
pub(crate) async fn begin_run(core: &Arc<Core>, log: &RealmLog) -> Result<()> {
    if core.cluster.identity.is_none() {
        return Ok(());
    }
    let committed = log.state()?.committed.map_or(0, |id| id.index);
    core.cluster.history.committed_at_start.store(committed, Ordering::Relaxed);
    let nonce = rand::random();
    let reached = log.last()?.unwrap_or(0);
    let undecided = committed.max(core.progress.applied()) + 1..reached + 1;
    let log = log.clone();
    let tail = blocking_with(core, move |core| Tail::read(core, &log, undecided)).await?;
    core.cluster.history.memory.update(|memory| memory.tails.extend(tail));
    let begin = move |core: &Core| {
        core.cluster.history.memory.commit(|memory| memory.past.begin_run(nonce, reached))
    };
    // Startup must succeed on a full disk. Peers then treat this run as a continuation of the previous one.
    if let Err(error) = blocking_with(core, begin).await {
        tracing::warn!(%error, "recording this start failed");
    }
    Ok(())
}

/// Persists the history state. On failure, it remains in memory until the node stops.
pub(crate) async fn save(core: &Arc<Core>) {
    if let Err(error) = blocking_with(core, |core| core.cluster.history.memory.save()).await {
        tracing::warn!(%error, "recording how far the other members have come failed");
    }
}

/// Acts on a round of history comparisons. The first round covers all members and unblocks Raft traffic.
pub(super) async fn after_poll(core: &Arc<Core>) {
    let History { memory, has_asked_all, .. } = &core.cluster.history;
    if let Err(error) = rejoin::rejoin(core).await {
        tracing::warn!(%error, "recording that this node has caught up failed");
    }
    if let Err(error) = witness::review(core).await {
        tracing::warn!(%error, "checking whether this node must wait for other members failed");
    }
    has_asked_all.send_replace(true);
    if let Err(error) = replaced::review(core).await {
        tracing::warn!(%error, "keeping the writes that the other members lack failed");
    }
    let is_member = |id: u64| core.cluster.links.directory().removed_at(id).is_none();
    memory.update(|memory| {
        memory.marks.retain(|id, _| is_member(*id));
        memory.pasts.retain(|id, _| is_member(*id));
        memory.passes.retain(|id, _| is_member(*id));
        memory.forks.retain(|id, _| is_member(*id));
    });
    if memory.is_due() {
        save(core).await;
    }
    if let Err(error) = count_hour(core).await {
        tracing::warn!(%error, "recording another hour of this run failed");
    }
}

/// Increments the hour counter. All members do so on the hour, so that their disks can idle in between.
async fn count_hour(core: &Arc<Core>) -> Result<()> {
    let history = &core.cluster.history;
    let hour = now_us() / HOUR_US;
    if history.hour.swap(hour, Ordering::Relaxed) == hour || core.cluster.others().is_empty() {
        return Ok(());
    }
    blocking_with(core, |core| core.cluster.history.memory.commit(|it| it.past.count_hour())).await
}

impl Realm {
    /// Returns the known forks with other nodes, which a stale local state may not list as members.
    pub fn forks(&self) -> Vec<Fork> {
        self.core.cluster.history.forks()
    }

    /// Returns the members with a running clone that this node is rejecting.
    pub fn cloned_members(&self) -> Vec<u64> {
        let cluster = &self.core.cluster;
        cluster.others().into_iter().filter(|id| cluster.links.has_twin(*id)).collect()
    }

    /// Returns whether the realm stopped only so that lost entries can be fetched on restart.
    pub fn needs_restart(&self) -> bool {
        self.core.cluster.history.needs_restart.load(Ordering::Relaxed)
    }

    /// Compares this node's history with that of each other member now.
    pub(crate) async fn compare_histories(&self) -> BTreeMap<u64, Comparison> {
        let cluster = &self.core.cluster;
        let with = |id| async move {
            let is_known =
                compare(&self.core, id).await.is_ok() || cluster.history.fork(id).is_some();
            (id, if is_known { cluster.comparison(id) } else { Comparison::NotCompared })
        };
        join_all(cluster.others().into_iter().map(with)).await.into_iter().collect()
    }
}
