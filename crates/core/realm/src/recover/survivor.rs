//! Recovery on a member that survived the loss of the majority: replays its remaining log and confirms that the others
//! are gone.

use super::{Recovered, alone};
use crate::{
    GrantTable, Opening, Owner, View, apply,
    cluster::{self, Answer},
    divergence::Divergence,
    flusher,
    halt::internal,
    realm::Core,
    replica::{Work, position},
    start::spawn,
};
use althing_log::Rest;
use althing_protocol::{Error, PublicKey, RealmId, Result, v1};
use althing_sandbox::limits::THREAD_STACK_BYTES;
use serde::Serialize;
use std::{
    collections::BTreeMap,
    path::Path,
    sync::{Arc, mpsc::Sender},
    thread,
    time::{Duration, Instant},
};
use tokio::sync::oneshot::{self, error::TryRecvError};

/// Timeout for an entry waiting on a chunk. Peers are not contacted, so this only allows for a slow disk or bucket.
const CHUNK_WAIT: Duration = Duration::from_secs(10);
/// How often to check whether apply has stalled.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The result of a survivor's recovery.
#[derive(Clone, Debug)]
pub struct Survived {
    /// The new realm.
    pub recovered: Recovered,
    /// Timestamp of the last preserved entry, in microseconds since the Unix epoch.
    pub last_us: u64,
    /// Entries of the log that this node could not run.
    pub stuck: Option<Stuck>,
    /// Last applied index of each other member that still responds.
    pub answering: BTreeMap<u64, u64>,
}

/// Entries that are dropped, because the first of them needs an image or a chunk that only other members had.
#[derive(Clone, Debug, Serialize)]
pub struct Stuck {
    /// Index of the first dropped entry.
    pub first: u64,
    /// Index of the last dropped entry.
    pub last: u64,
    /// Description of the missing image or chunk.
    pub why: String,
}

/// A stopped node's state after applying its whole log, including uncommitted entries.
pub struct Replayed {
    /// The realm.
    pub realm: RealmId,
    /// The node's member id.
    pub member: u64,
    /// The state after the replay.
    pub view: View,
    /// The grants in `view`.
    pub grants: Arc<GrantTable>,
    /// Index of the last shared entry, if the node has detected a fork.
    pub forked_after: Option<u64>,
    /// Entries of the log that this node could not run.
    pub stuck: Option<Stuck>,
    /// Keeps the store open, which `view` requires.
    core: Arc<Core>,
}

impl Replayed {
    /// Returns the writes that Raft overwrote, and that the node had yet to [set aside](crate::ReplacedWrites). Blocks.
    ///
    /// # Errors
    /// Disk errors.
    pub fn pending_instructions(&self) -> Result<Vec<v1::Instruction>> {
        cluster::history::pending_instructions(&self.core)
    }
}

impl Opening {
    /// Runs all entries of the log without contacting other nodes. The directory must be a copy. Blocks.
    ///
    /// # Errors
    /// Disk errors.
    pub fn replay_all(self) -> Result<Replayed> {
        let core = Arc::new(self.core);
        let stuck = run_rest(&core)?;
        let view = core.store.view();
        Ok(Replayed {
            realm: core.id,
            member: core.cluster.me,
            grants: core.machine.grants(&view).map_err(internal)?,
            view,
            forked_after: core.cluster.history.forked_after(),
            stuck,
            core,
        })
    }

    /// Applies the whole log, runs [`Realm::recover`](crate::Realm::recover), and saves the new state to `snapshot`.
    /// The directory must be a copy, because an error leaves it unusable.
    ///
    /// # Errors
    /// `conflict` if the realm does not need recovery or this node is unsuitable for it; disk errors.
    pub async fn recover(self, operator: PublicKey, snapshot: &Path) -> Result<Survived> {
        let core = Arc::new(self.core);
        let identity = core.cluster.identity.as_ref();
        let key = identity.ok_or_else(|| internal("cannot recover: this node has no key"))?;
        let key = key.key.clone();
        cluster::check_is_member(&core.store, core.cluster.me)?;
        if Divergence::read(&core.options.dir)?.is_some() {
            return Err(Error::conflict(
                "this node's state differs from the state that the voters signed; recover on another \
                 machine, or run `althing restore`",
            ));
        }
        let running = Arc::clone(&core);
        let stuck = crate::blocking(move || run_rest(&running)).await?;
        let mut others = core.members()?;
        others.retain(|member| member.is_current() && member.id != core.cluster.me);
        let answers = cluster::probe(&key, &core.id, &others).await?;
        let answering = check_lost(&core, &others, answers)?;
        let owner = Owner { node: key.public(), operator };
        let snapshot = snapshot.to_owned();
        crate::blocking(move || {
            let last_us = core.store.durable().timestamp_us;
            let recovered = alone(&core.options.dir, &core.store, owner)?;
            crate::snapshot::save(&core.store.view(), &snapshot, |temp| temp.persist(&snapshot))?;
            Ok(Survived { recovered, last_us, stuck, answering })
        })
        .await
    }
}

/// Refuses a recovery that would split a working realm. Returns the members that respond.
fn check_lost(
    core: &Core,
    others: &[v1::Member],
    answers: Vec<Answer>,
) -> Result<BTreeMap<u64, u64>> {
    let mut answering = BTreeMap::new();
    // A rolled-back voter may be waiting for the very machine that is lost.
    let mut gone_back =
        Vec::from_iter(core.cluster.history.has_gone_back().then_some(core.cluster.me));
    for (v1::Member { id, address, .. }, answer) in others.iter().zip(answers) {
        match answer {
            Answer::Member(health) => {
                answering.insert(*id, health.applied);
                gone_back.extend(health.has_gone_back.then_some(*id));
            }
            Answer::Refusal(Error { message: says, .. }) => {
                return Err(Error::conflict(format!(
                    "member {id} ({address}) is running without this machine, so a recovery would create a \
                     second realm; join that member with an empty data directory, or stop it first. It says: \
                     {says}"
                )));
            }
            Answer::Silence => {}
        }
    }
    let voters = althing_log::voters(&core.store.durable().membership).map_err(internal)?;
    let is_there = |id: &&u64| **id == core.cluster.me || answering.contains_key(*id);
    let there = voters.iter().filter(is_there).filter(|id| !gone_back.contains(id)).count();
    if there * 2 > voters.len() {
        return Err(Error::conflict(format!(
            "the realm needs no recovery: with this machine, {there} of {} voters are available; start this node \
             with `althing up`, and end the membership of a lost machine with `althing member remove`",
            voters.len()
        )));
    }
    Ok(answering)
}

/// Applies the entries that the state lacks, and flushes the state.
fn run_rest(core: &Arc<Core>) -> Result<Option<Stuck>> {
    let mut rest = Rest::open(&core.options.dir.join("log"), &position(&core.store.durable()))?;
    // Install a failing image source. With none, a missing image would halt the apply thread like any other fault.
    let images = &core.execution.images;
    images.set_source(Box::new(|_, _| Err(Error::not_found("recovery does not fetch images"))));
    let flusher = core.store.flusher();
    let flusher = spawn("althing-flush", 2 << 20, core, move |core| flusher::run(core, flusher))?;
    let (applier, (work_in, work)) = (apply::Shared::new(core), std::sync::mpsc::channel());
    let apply = spawn("althing-apply", THREAD_STACK_BYTES, core, move |core| {
        apply::run(core, &applier, &work);
    });
    let fed = feed(core, &mut rest, work_in);
    let applied = apply.map(thread::JoinHandle::join);
    images.close();
    let flushed = core.flusher.wait_idle();
    core.flusher.close();
    if applied?.and(flusher.join()).is_err() {
        return Err(internal("a thread of the realm panicked"));
    }
    flushed.map_err(Error::unavailable)?;
    let last = rest.close()?;
    let first = core.store.durable().index + 1;
    Ok(fed?.map(|why| Stuck { first, last, why }))
}

/// Sends all entries to the apply thread. If an entry cannot run on this machine, returns the reason.
fn feed(core: &Core, rest: &mut Rest, work: Sender<Work>) -> Result<Option<String>> {
    let ended = || internal("apply has ended");
    loop {
        let page = rest.page()?;
        if page.is_empty() {
            return Ok(None);
        }
        let (done, mut answer) = oneshot::channel();
        work.send(Work::Entries(page, done)).map_err(|_| ended())?;
        let mut went_on = Instant::now();
        let mut stuck = None;
        loop {
            match answer.try_recv() {
                Ok(Ok(_)) => break,
                Ok(Err(halt)) => return stuck.map(Some).ok_or_else(|| Error::unavailable(halt.0)),
                Err(TryRecvError::Closed) => return Err(ended()),
                Err(TryRecvError::Empty) => thread::sleep(POLL_INTERVAL),
            }
            stuck = stuck.or_else(|| stall_reason(core, &mut went_on));
            if stuck.is_some() {
                core.execution.close();
            }
        }
    }
}

/// Returns why the apply thread is permanently stuck, if it is. `went_on` is when it was last unblocked.
fn stall_reason(core: &Core, went_on: &mut Instant) -> Option<String> {
    if let Some(image) = core.execution.images.nowhere() {
        return Some(format!("it waits for image {image}"));
    }
    let waits = core.execution.contents.waits.waits_for();
    if waits.is_none() {
        *went_on = Instant::now();
    }
    waits.filter(|_| went_on.elapsed() >= CHUNK_WAIT)
}
