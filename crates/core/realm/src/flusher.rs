//! The flusher thread: makes frozen state durable, records checkpoints, and closes old views.

use crate::realm::Core;
use althing_protocol::{CheckpointValues, limits};
use althing_state::{Flushed, Flusher, Store, View};
use parking_lot::{Condvar, Mutex, RwLock, RwLockReadGuard};
use std::{
    collections::{BTreeMap, VecDeque},
    sync::atomic::{AtomicBool, Ordering},
    time::{Duration, Instant},
};

/// State shared between the apply and flusher threads.
#[derive(Debug, Default)]
struct Signals {
    has_work: bool,
    is_busy: bool,
    is_closed: bool,
    failed: Option<String>,
    /// Number of pinned views per generation.
    held: BTreeMap<u64, usize>,
}

/// A pinned view that never expires, because writing a snapshot can take arbitrarily long.
pub(crate) struct HeldView<'a> {
    flusher: &'a FlusherHandle,
    pub(crate) view: View,
    _saving: Option<RwLockReadGuard<'a, ()>>,
}

impl Drop for HeldView<'_> {
    fn drop(&mut self) {
        let mut signals = self.flusher.signals.lock();
        if let Some(count) = signals.held.get_mut(&self.view.generation()) {
            *count -= 1;
            signals.held.retain(|_, count| *count > 0);
        }
    }
}

/// Handle for controlling the flusher thread.
#[derive(Debug, Default)]
pub(crate) struct FlusherHandle {
    signals: Mutex<Signals>,
    changed: Condvar,
    /// Read-locked while a snapshot is being saved.
    saving: RwLock<()>,
    is_requested: AtomicBool,
}

impl FlusherHandle {
    /// Signals that frozen writes wait for a flush.
    pub(crate) fn wake(&self) {
        self.signals.lock().has_work = true;
        self.changed.notify_all();
    }

    /// Waits until all frozen writes are durable.
    ///
    /// # Errors
    /// Returns the flush error, if any.
    pub(crate) fn wait_idle(&self) -> Result<(), String> {
        let mut signals = self.signals.lock();
        self.changed
            .wait_while(&mut signals, |it| (it.has_work || it.is_busy) && it.failed.is_none());
        signals.failed.clone().map_or(Ok(()), Err)
    }

    /// Returns the local values for the already applied checkpoint `index`. They are recorded after the flush, so this
    /// waits for the flusher before reporting them missing.
    ///
    /// # Errors
    /// Fails if flushing or reading fails.
    pub(crate) fn checkpoint(
        &self,
        store: &Store,
        index: u64,
    ) -> Result<Option<CheckpointValues>, String> {
        let read = || store.checkpoint_get(index).map_err(|error| error.to_string());
        match read()? {
            None => self.wait_idle().and_then(|()| read()),
            found => Ok(found),
        }
    }

    /// A view of the current state that does not expire while it is held.
    pub(crate) fn hold(&self, store: &Store) -> HeldView<'_> {
        let view = store.view();
        *self.signals.lock().held.entry(view.generation()).or_default() += 1;
        HeldView { flusher: self, view, _saving: None }
    }

    /// Like [`hold`](Self::hold), but also pauses log truncation, for snapshots and backups.
    pub(crate) fn hold_to_save(&self, store: &Store) -> HeldView<'_> {
        let saving = self.saving.read();
        let mut held = self.hold(store);
        held._saving = Some(saving);
        held
    }

    pub(crate) fn is_saving(&self) -> bool {
        self.saving.try_write().is_none()
    }

    pub(crate) fn wait_until_saved(&self) {
        drop(self.saving.write());
    }

    /// Requests a flush from the apply thread, because the log cannot be truncated until the state is durable.
    pub(crate) fn request_flush(&self) {
        self.is_requested.store(true, Ordering::Relaxed);
    }

    pub(crate) fn take_request(&self) -> bool {
        self.is_requested.swap(false, Ordering::Relaxed)
    }

    fn oldest_held(&self) -> Option<u64> {
        self.signals.lock().held.first_key_value().map(|(generation, _)| *generation)
    }

    /// Ends the thread once nothing is left to flush.
    pub(crate) fn close(&self) {
        self.signals.lock().is_closed = true;
        self.changed.notify_all();
    }

    fn next(&self) -> bool {
        let mut signals = self.signals.lock();
        signals.is_busy = false;
        self.changed.notify_all();
        self.changed.wait_while(&mut signals, |it| !it.has_work && !it.is_closed);
        let more = signals.has_work;
        (signals.has_work, signals.is_busy) = (false, more);
        more
    }

    /// Wakes all waiters with an error.
    pub(crate) fn fail(&self, reason: String) {
        self.signals.lock().failed = Some(reason);
        self.changed.notify_all();
    }
}

/// Runs until closed. A failed flush stops the realm: the content of the disk is unknown until the store is opened
/// again.
pub(crate) fn run(core: &Core, mut flusher: Flusher) {
    let lifetime = Duration::from_millis(core.options.view_lifetime_ms);
    let mut generations = VecDeque::new();
    while core.flusher.next() {
        // Save the retained image table first, so that it covers every image that the durable state needs.
        let saved = core.execution.images.kept.save(&core.store);
        let flushed = saved
            .and_then(|()| flusher.flush())
            .and_then(|flushed| flushed.map_or(Ok(()), |flushed| record(core, &flushed)));
        if let Err(error) = flushed {
            let reason = format!("flushing the state: {error}");
            core.flusher.fail(reason.clone());
            core.stop.set(reason);
            return;
        }
        generations.push_back((Instant::now(), core.store.generations().1));
        let is_old = |(at, _): &mut (Instant, u64)| at.elapsed() > lifetime;
        while let Some((_, generation)) = generations.pop_front_if(is_old) {
            let held = core.flusher.oldest_held().unwrap_or(generation);
            core.store.expire_views(generation.min(held));
        }
    }
}

/// At a checkpoint's index, stores the values and hands them to the signing task.
fn record(core: &Core, flushed: &Flushed) -> Result<(), althing_state::StateError> {
    let applied = &flushed.applied;
    if applied.index == 0 || !applied.index.is_multiple_of(limits::CHECKPOINT_INTERVAL) {
        return Ok(());
    }
    let values = applied.checkpoint(flushed.state_hash);
    core.store.checkpoint_put(&values)?;
    core.progress.checkpoint_found(values.index);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_state::Writes;
    use std::thread;

    #[test]
    fn checkpoint_lookup_waits_for_the_flusher_to_record_it() {
        let dir = tempfile::tempdir().unwrap();
        let store =
            Store::create(&dir.path().join("state"), b"genesis", Writes::default()).unwrap();
        let (durable, state_hash) = store.durable_values();
        let values = durable.checkpoint(state_hash);
        let flusher = FlusherHandle::default();
        assert_eq!(flusher.checkpoint(&store, values.index), Ok(None));

        // Simulate a flusher that has flushed but not yet recorded the checkpoint.
        flusher.wake();
        assert!(flusher.next());
        thread::scope(|scope| {
            let apply = scope.spawn(|| flusher.checkpoint(&store, values.index));
            let is_waiting = || flusher.changed.notify_all() > 0;
            while !is_waiting() && !apply.is_finished() {
                thread::yield_now();
            }
            store.checkpoint_put(&values).unwrap();
            flusher.close();
            assert!(!flusher.next());
            assert_eq!(apply.join().unwrap(), Ok(Some(values)));
        });
    }
}
