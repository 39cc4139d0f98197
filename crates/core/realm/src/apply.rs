//! Applies committed entries. This is the only code that writes the state.

pub(crate) mod ahead;
mod in_place;
mod read;

pub(crate) use read::batch_of;

use crate::{
    checked::Checked,
    checkpoint::{COPIED, voter_keys, vouched},
    divergence::Divergence,
    housekeeping::images_in_use,
    note,
    realm::Core,
    replica::{Outcomes, Work, position},
    sources::LastChanges,
};
use ahead::{Ahead, Run};
use althing_log::{Committed, Halt, SnapshotFile};
use althing_machine::{self as machine, EntryAt};
use althing_protocol::{limits, next_entry_chain, next_result_chain, v1};
use althing_state::{Applied, Tip, snapshot};
use bytes::Bytes;
use prost::Message;
use read::Read;
use std::{
    cell::Cell,
    fs::File,
    sync::{
        Arc, Mutex,
        mpsc::{Receiver, RecvTimeoutError},
    },
    time::{Duration, Instant},
};
use tokio::sync::oneshot;

/// How often an idle apply thread checks whether the state should be flushed.
const IDLE_TICK: Duration = Duration::from_millis(500);
const IDLE_TICK_AT_REST: Duration = Duration::from_secs(5);
/// During replay, a batch this large means that more follow. Publishing after each batch would copy part of the map of
/// recent writes every time, which is a third of the replay cost.
const REPLAY_BATCH: usize = 32;

thread_local! {
/// Set on the apply thread. It must wait for a missing image or chunk, while queries and explanations fail.
pub(crate) static IS_APPLY: Cell<bool> = const { Cell::new(false) };
}

/// Shared handle to the single applier. Empty once the apply thread exits.
#[derive(Clone, Default)]
pub(crate) struct Shared(Arc<Mutex<Option<Applier>>>);

impl Shared {
    pub(crate) fn new(core: &Arc<Core>) -> Self {
        Self(Arc::new(Mutex::new(Some(Applier {
            core: Arc::clone(core),
            tip: core.store.tip(),
            checked: Checked::read(&core.options.dir.join("log")),
            unflushed_since: None,
            members_changed: false,
            ahead: None,
            last_changes: LastChanges::default(),
        }))))
    }
}

/// Main loop of the apply thread. Runs until the log shuts down, then passes unflushed writes to the flusher.
pub(crate) fn run(core: &Core, shared: &Shared, work: &Receiver<Work>) {
    IS_APPLY.set(true);
    let mut tick = IDLE_TICK;
    loop {
        let next = work.recv_timeout(tick);
        let is_idle = matches!(next, Err(RecvTimeoutError::Timeout));
        tick = if is_idle && core.rests() { IDLE_TICK_AT_REST } else { IDLE_TICK };
        let Ok(mut held) = shared.0.lock() else {
            return core.stop.set("apply panicked, which is a bug; see the node's log".to_owned());
        };
        let Some(applier) = held.as_mut() else { return };
        match next {
            Ok(Work::Entries(entries, done)) => {
                let ran = applier.wait_for_flusher().and_then(|()| applier.batch(&entries));
                finish(core, done, ran);
            }
            Ok(Work::Ahead(index, bytes)) => applier.run_ahead(index, bytes),
            Ok(Work::Install(file, done)) => finish(core, done, applier.install(&file)),
            Err(RecvTimeoutError::Timeout) => applier.publish_hidden(),
            Err(RecvTimeoutError::Disconnected) => {
                // There is no caller to report to. Unflushed entries are still in the log.
                if let Err(halt) = applier.checkpoint_boundary() {
                    core.stop.set(halt.0);
                }
                *held = None;
                return;
            }
        }
        applier.flush_if_due();
    }
}

/// Sends the result to the waiting caller. A `Halt` also stops the realm.
fn finish<T>(core: &Core, done: oneshot::Sender<Result<T, Halt>>, result: Result<T, Halt>) {
    if let Err(halt) = &result {
        core.stop.set(halt.0.clone());
    }
    let _ = done.send(result);
}

struct Applier {
    core: Arc<Core>,
    tip: Tip,
    checked: Checked,
    unflushed_since: Option<Instant>,
    /// Whether the membership may have changed since the last `publish`.
    members_changed: bool,
    ahead: Option<Ahead>,
    last_changes: LastChanges,
}

impl Applier {
    fn batch(&mut self, entries: &[Committed]) -> Result<Vec<Outcomes>, Halt> {
        self.check_runs()?;
        let more_follows = entries.len() >= REPLAY_BATCH;
        let mut ran = Vec::with_capacity(entries.len());
        // Split at membership changes, which determine whether later signatures need verifying.
        for entries in entries.split_inclusive(|committed| committed.membership.is_some()) {
            for (committed, read) in entries.iter().zip(self.read(entries)) {
                ran.extend(self.entry(committed, read)?);
                if committed.index.is_multiple_of(limits::CHECKPOINT_INTERVAL) {
                    self.checkpoint_boundary()?;
                }
            }
        }
        if !(more_follows && self.core.progress.may_hide(self.tip.applied().index)) {
            self.publish();
        }
        self.unflushed_since.get_or_insert_with(Instant::now);
        Ok(ran)
    }

    fn wait_for_flusher(&self) -> Result<(), Halt> {
        while self.tip.must_wait() {
            self.core.flusher.wait_idle().map_err(Halt)?;
        }
        Ok(())
    }

    fn check_runs(&self) -> Result<(), Halt> {
        self.core.stop.reason().map_or(Ok(()), |reason| Err(Halt(reason.to_owned())))
    }

    /// Replaces the state with a snapshot and refreshes derived data: sessions are reloaded and images are prepared.
    /// The grant table is cached by version.
    fn install(&mut self, file: &SnapshotFile) -> Result<(), Halt> {
        self.check_runs()?;
        let at = file.position.index;
        let halt = |e: &dyn std::fmt::Display| Halt(format!("snapshot of entry {at}: {e}"));
        let path = file.path.as_deref().ok_or_else(|| halt(&"there is no file"))?;
        let open = || File::open(path).map_err(|e| halt(&e));
        let header = snapshot::read_header(open()?).map_err(|e| halt(&e))?;
        if position(&header.applied) != file.position {
            return Err(halt(&format!("the file holds entry {}", header.applied.index)));
        }
        let own = self.tip.applied().index;
        if at < own {
            return Err(halt(&format!("this node has applied entry {own}")));
        }
        self.core.flusher.wait_idle().map_err(Halt)?;
        let meta = [(COPIED, &at.to_le_bytes()[..])];
        match self.core.observer.light() {
            None => self.tip.replace(open()?, &meta),
            Some(light) => self.tip.replace_with(open()?, &meta, |key| light.keeps_stored(key)),
        }
        .map_err(|e| halt(&e))?;
        self.unflushed_since = None;
        self.core.clock.saw(header.applied.timestamp_us);
        self.core.progress.publish(at);
        self.last_changes.note_replaced(at);
        self.core.execution.followed.announce(&self.last_changes);
        self.core.cluster.members_changed.send_replace(());
        self.prepare_images(at)
    }

    /// Starts compiling the programs' images, as on startup. Snapshots do not contain images, so missing ones are
    /// fetched from other nodes. `cluster::prefetch` fetches the images for rollbacks.
    fn prepare_images(&self, at: u64) -> Result<(), Halt> {
        let halt = |e: &dyn std::fmt::Display| Halt(format!("images after entry {at}: {e}"));
        let in_use = images_in_use(&self.core.machine, &self.core.store.view());
        self.core.execution.images.kept.update(at, &in_use.map_err(|e| halt(&e))?, 0);
        self.core.execution.images.kept.save(&self.core.store).map_err(|e| halt(&e))?;
        let images = crate::start::images_to_run(&self.core.machine, &self.core.store);
        for image in images.map_err(|e| Halt(e.message))? {
            if let Err(error) = self.core.execution.images.prepare_from_anywhere(&image) {
                tracing::warn!(%image, %error, "preparing an image of the snapshot failed");
            }
        }
        Ok(())
    }

    fn publish_hidden(&mut self) {
        if self.core.progress.applied() < self.tip.applied().index {
            self.publish();
        }
    }

    fn publish(&mut self) {
        let newest = self.tip.applied().index;
        self.tip.publish();
        self.core.progress.publish(newest);
        self.core.execution.followed.announce(&self.last_changes);
        if std::mem::take(&mut self.members_changed) {
            self.core.cluster.members_changed.send_replace(());
        }
    }

    fn entry(&mut self, committed: &Committed, read: Read) -> Result<Option<Outcomes>, Halt> {
        let Some(bytes) = &committed.bytes else {
            if let Some(membership) = &committed.membership
                && !self.core.cluster.votes_alone(membership).map_err(|e| Halt(e.message))?
            {
                self.core.verified.check_after(committed.index);
            }
            let membership = committed.membership.as_deref().map(Arc::from);
            let applied = self.tip.applied().clone();
            let membership = membership.unwrap_or_else(|| Arc::clone(&applied.membership));
            self.tip.set_applied(Applied { membership, ..placed(applied, committed) });
            self.checked.add(committed.index);
            return Ok(None);
        };
        let halt = |what: &str, e: &dyn std::fmt::Display| {
            Halt(format!("entry {}: {what}: {e}", committed.index))
        };
        let Read { entry, is_verified } = read;
        let entry = entry.map_err(|e| halt("malformed", &e))?;
        if is_verified {
            self.checked.add(committed.index);
        }
        self.core.execution.images.kept.applies(committed.index);
        let at = EntryAt { index: committed.index, entry: &entry, is_verified };
        let Run { effects: ran, took } = match self.take_ahead(committed, is_verified) {
            Some(run) => run,
            None => {
                let begun = Instant::now();
                let effects = self.run(at, bytes).map_err(|e| halt("stopped", &e))?;
                Run { effects, took: begun.elapsed() }
            }
        };
        self.core.intake.shares.applied(&entry, &ran.result.outcomes, took);
        if let Some(v1::entry::Kind::Checkpoint(checkpoint)) = &entry.kind
            && self.core.observer.light().is_none()
        {
            self.compare(checkpoint)?;
        }
        self.members_changed |= ran.changes_members();
        self.core.clock.saw(ran.timestamp_us);
        let result = ran.result.encode_to_vec();
        let applied = self.tip.applied().clone();
        let applied = Applied {
            timestamp_us: ran.timestamp_us,
            entry_chain: next_entry_chain(&applied.entry_chain, committed.index, bytes),
            result_chain: next_result_chain(&applied.result_chain, committed.index, &result),
            ..placed(applied, committed)
        };
        let is_signed = matches!(entry.kind, Some(v1::entry::Kind::Signed(_)));
        // A light observer does not execute entries, so it has no grants to record.
        let has_note = is_signed && self.core.observer.light().is_none();
        let note = has_note.then(|| note::encode(&ran.granted));
        self.last_changes.note(committed.index, &ran.writes);
        self.tip.merge(ran.writes);
        self.tip.record_noted(committed.index, result, note);
        // Observers never move dropped records to the trash, so they would accumulate for ever.
        let dropped = ran.dropped.filter(|_| !self.core.cluster.observes());
        self.tip.record_dropped(dropped.map(|dropped| dropped.encode_to_vec()));
        self.tip.add_instructions((ran.result.outcomes.len() as u64).saturating_sub(1));
        self.tip.set_applied(applied);
        self.core.execution.logs.extend(ran.logs);
        if is_signed {
            self.core.progress.count(&ran.result.outcomes);
        }
        Ok(Some(ran.result.outcomes))
    }

    /// Executes an entry. A light observer uses the result it received instead.
    fn run(&self, at: EntryAt<'_>, bytes: &Bytes) -> Result<machine::Applied, machine::Halt> {
        let core = &self.core;
        let light = match core.observer.light() {
            Some(light) => light,
            None => match core.machine.apply(self.tip.view(), at) {
                Ok(ran) => return Ok(ran),
                Err(halt) => {
                    let refusal = core.execution.contents.waits.refusal();
                    let refusal = refusal.filter(|_| core.cluster.observes());
                    core.observer.go_light(&core.store, at.index, refusal.ok_or(halt)?)?
                }
            },
        };
        let result = core.observer.result(light, &core.execution.contents, at.index)?;
        let mut told = light.apply(&self.tip.view(), at, bytes, result)?;
        core.machine.follow_switch(&self.tip.view(), at.entry, &mut told)?;
        Ok(told)
    }

    /// Passes all pending writes to the flusher. All nodes do this at the same indices, so each has a state hash for
    /// them.
    fn checkpoint_boundary(&mut self) -> Result<(), Halt> {
        while !self.freeze() {
            if self.tip.applied().index == self.core.store.durable().index {
                break;
            }
            self.core.flusher.wait_idle().map_err(Halt)?;
        }
        Ok(())
    }

    /// Halts if this node's values differ from the checkpoint. Ignores a checkpoint that too few voters signed.
    fn compare(&self, claimed: &v1::Checkpoint) -> Result<(), Halt> {
        let voters =
            voter_keys(&self.core.machine, &self.tip.view()).map_err(|e| Halt(e.to_string()))?;
        let (claimed, signers) = match vouched(&self.core.id, claimed, &voters) {
            Ok(vouched) => vouched,
            Err(error) => {
                tracing::error!(%error, "ignoring an invalid checkpoint");
                return Ok(());
            }
        };
        let newest = |decided: &mut u64| *decided = claimed.index.max(*decided);
        self.core.cluster.decided.send_modify(newest);
        let own = self.core.flusher.checkpoint(&self.core.store, claimed.index).map_err(Halt)?;
        // A node restored from a later state has no values for this checkpoint.
        let Some(own) = own else { return Ok(()) };
        if own == claimed {
            return Ok(());
        }
        Err(Halt(self.diverged(Divergence::new(&own, &claimed, &signers))))
    }

    /// Saves the divergence report, unless this checkpoint already has one. Returns the halt message.
    fn diverged(&self, found: Divergence) -> String {
        let dir = &self.core.options.dir;
        let kept = Divergence::read(dir).ok().flatten();
        let found = kept.filter(|kept| kept.checkpoint == found.checkpoint).unwrap_or_else(|| {
            if let Err(error) = found.clone().keep(dir) {
                tracing::error!(%error, "writing the report on the divergence failed");
            }
            found
        });
        let reason = found.reason(dir);
        self.core.cluster.diverged.send_replace(Some(found));
        reason
    }

    fn flush_if_due(&mut self) {
        let idle = Duration::from_millis(self.core.options.state_flush_idle_ms);
        let waited = self.unflushed_since.is_some_and(|since| since.elapsed() >= idle);
        let is_wanted = self.core.flusher.take_request();
        if self.tip.freeze_due() || waited || is_wanted {
            self.freeze();
        }
    }

    fn freeze(&mut self) -> bool {
        let frozen = self.tip.freeze();
        if frozen {
            self.unflushed_since = None;
            self.core.flusher.wake();
        }
        frozen
    }
}

fn placed(applied: Applied, committed: &Committed) -> Applied {
    Applied { index: committed.index, term: committed.term, node: committed.node, ..applied }
}
