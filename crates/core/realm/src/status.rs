//! The status of a realm, for operators.

use crate::{Realm, cluster::Cluster, realm::Core};
use althing_log::Leadership;
use althing_protocol::{Result, v1};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

fn waits_for(core: &Core, standing: &Leadership) -> Option<String> {
    if let Some((have, all)) = *core.cluster.received.borrow() {
        return Some(format!("a snapshot, {have} of {all} bytes received"));
    }
    if core.cluster.history.has_gone_back() {
        return Some("the writes that its old copy of the data lacks".into());
    }
    if core.cluster.history.doubt().is_some() {
        return Some("the other members, which may have later writes".into());
    }
    if !core.cluster.observes() && core.cluster.leader_in_reach(standing).is_none() {
        return Some(match core.cluster.pulse.refusal() {
            Some(refusal) => format!("a leader; another member says: {refusal}"),
            None if role(&core.cluster, standing) == "none" => "the leader to add it".into(),
            None => "a leader; too few voters can reach each other".into(),
        });
    }
    core.why_cannot_lead().map(|why| format!("the ability to lead: {why}"))
}

/// A realm's current status on this node.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Status {
    /// The realm's id.
    pub realm: String,
    /// The realm's name.
    pub name: String,
    /// Public key of the realm's founder.
    pub founder: String,
    /// The active semantics version.
    pub semantics: u32,
    /// Why the realm stopped on this node. Null while it is running.
    pub stopped: Option<String>,
    /// What this node is waiting for before it is fully operational. Null if it is not waiting.
    pub waits_for: Option<String>,
    /// Why this observer stopped executing entries and fell back to light mode, if it did.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub went_light: Option<String>,
    /// This node's member id.
    pub member: u64,
    /// This node's role: `voter`, `learner` or `observer`, or `none` until the leader has added it.
    pub role: String,
    /// Whether this node is the leader.
    pub leads: bool,
    /// The leader's member id, if known.
    pub leader: Option<u64>,
    /// Number of members that vote.
    pub voters: u64,
    /// Number of members that follow without a vote.
    pub learners: u64,
    /// Current term.
    pub term: u64,
    /// Index of the last entry applied.
    pub index: u64,
    /// Index up to which the state is on disk.
    pub durable_index: u64,
    /// First entry kept in the log.
    pub first_kept: u64,
    /// Time of the entry at `index`, in microseconds since the Unix epoch.
    pub timestamp_us: u64,
    /// The log's clock now, in microseconds since the Unix epoch. Timers, grants and invitations follow
    /// it.
    pub clock_us: u64,
    /// How far the log's clock is ahead of this machine's clock, in microseconds. 0 if it is not.
    pub clock_ahead_us: u64,
    /// Entry chain hash at `index`.
    pub entry_chain: String,
    /// Result chain hash at `index`.
    pub result_chain: String,
    /// Hash of the state at `durable_index`.
    pub state_hash: String,
    /// Envelopes that have been accepted and have no outcome yet.
    pub queued: u64,
    /// Instructions run since the node started.
    pub instructions: u64,
    /// Instructions that failed since the node started.
    pub failures: u64,
    /// Fuel used since the node started.
    pub fuel: u64,
    /// Number of log flushes.
    pub log_flushes: u64,
    /// Free space of the file system, in bytes.
    pub disk_free_bytes: Option<u64>,
    /// Whether this node refuses writes because too little space is free.
    pub is_disk_low: bool,
    /// Guest execution status on this node.
    pub guests: Guests,
    /// The actors of the realm. Null if this node can no longer read its state.
    pub actors: Option<Actors>,
}

/// Counts of actors and of their pending work.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Actors {
    /// Number of actors, including stopped ones.
    pub total: u64,
    /// Number of pending messages.
    pub waiting: u64,
    /// Total size of pending messages, in bytes.
    pub waiting_bytes: u64,
    /// Number of actors with a deliverable message. Excludes those whose program is disabled or being upgraded.
    pub ready: u64,
    /// Number of stored dead letters.
    pub letters: u64,
    /// Number of timers.
    pub timers: u64,
    /// Number of subscriptions.
    pub subscriptions: u64,
    /// Programs whose actors are being migrated, or checked for waiting messages.
    pub upgrading: u64,
}

impl From<v1::ActorQueue> for Actors {
    fn from(queue: v1::ActorQueue) -> Self {
        Self {
            total: queue.actors,
            waiting: queue.waiting,
            waiting_bytes: queue.waiting_bytes,
            ready: queue.ready,
            letters: queue.letters,
            timers: queue.timers,
            subscriptions: queue.subscriptions,
            upgrading: queue.upgrading,
        }
    }
}

/// How this node runs programs.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Guests {
    /// Execution backend: `native` or `portable`.
    pub backend: String,
    /// Memory reservation mode: `full`, `small` or `on-demand`.
    pub memory: String,
    /// Images that are ready to be called.
    pub images_ready: u64,
    /// Number of images being compiled or queued for compilation.
    pub images_preparing: u64,
    /// Number of queries that can run at the same time.
    pub query_threads: u64,
    /// Number of queued queries.
    pub queries_waiting: u64,
}

impl Realm {
    /// Returns the timestamp of the latest actor dead letter, if available. Reads from disk.
    pub fn newest_letter_us(&self) -> Option<u64> {
        let letter = self.core.machine.newest_actor_letter(&self.core.store.view()).ok()??;
        Some(letter.timestamp_us)
    }

    /// The current status. May read the disk.
    ///
    /// # Errors
    /// `unavailable` when the log is closed.
    pub fn status(&self) -> Result<Status> {
        let core = &self.core;
        let log = self.log.metrics();
        let standing = self.log.standing();
        let view = core.store.view();
        let applied = view.applied();
        let [instructions, failures, fuel] = core.progress.counts();
        Ok(Status {
            realm: core.id.to_string(),
            name: core.genesis.name.clone(),
            founder: data_encoding::HEXLOWER.encode(&core.genesis.founder),
            semantics: view.semantics().map_err(crate::halt::internal)?,
            stopped: self.stopped(),
            waits_for: waits_for(core, &standing),
            went_light: core.observer.light().and_then(|light| light.reason.clone()),
            member: core.cluster.me,
            role: role(&core.cluster, &standing).to_owned(),
            leads: standing.leads,
            leader: core.cluster.leader_in_reach(&standing),
            voters: standing.members.voters.len() as u64,
            learners: standing.members.learners.len() as u64,
            term: standing.term,
            index: applied.index,
            durable_index: core.store.durable().index,
            first_kept: log.first_kept.unwrap_or(applied.index + 1),
            timestamp_us: applied.timestamp_us,
            clock_us: core.clock.now_us(),
            clock_ahead_us: core.clock.ahead_us(),
            entry_chain: applied.entry_chain.to_string(),
            result_chain: applied.result_chain.to_string(),
            state_hash: core.store.state_hash_durable().to_string(),
            queued: core.intake.waiting() as u64,
            instructions,
            failures,
            fuel,
            log_flushes: log.flush.flushes,
            disk_free_bytes: core.disk.free_bytes(),
            is_disk_low: core.disk.is_low(),
            guests: core.execution.status(),
            actors: core.machine.actor_queue(&view).ok().map(Actors::from),
        })
    }

    /// Returns how many of the images active at startup are not yet ready.
    pub fn images_unprepared(&self) -> usize {
        self.core.execution.images.unprepared()
    }
}

fn role(cluster: &Cluster, standing: &Leadership) -> &'static str {
    match &standing.members {
        _ if cluster.observes() => "observer",
        members if members.voters.contains(&cluster.me) => "voter",
        members if members.learners.contains(&cluster.me) => "learner",
        _ => "none",
    }
}
