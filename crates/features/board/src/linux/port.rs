//! Serializes access to a device, with timeouts.
//!
//! A call that hangs in a kernel driver cannot be interrupted, so each transfer runs on its own thread and the caller
//! returns at the deadline. The thread holds the device until the kernel returns. A device therefore has at most one
//! thread, and no transfer starts after its caller has timed out.

use parking_lot::{Condvar, Mutex};
use std::collections::{BTreeMap, VecDeque};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use crate::Fault;

/// Timeout margin added to a transfer's expected duration.
pub(super) const SLACK: Duration = Duration::from_secs(1);
/// Queueing timeout. Exceeds the maximum total delay of one I²C request.
const QUEUE_TIMEOUT: Duration = Duration::from_millis(2500);

/// The file at `path`, with its state `D`.
pub(super) struct Port<D> {
    path: Arc<Path>,
    device: Arc<Mutex<D>>,
    turns: Arc<Turns>,
}

#[derive(Default)]
struct Turns {
    queue: Mutex<Queue>,
    changed: Condvar,
}

/// A FIFO queue, so a plugin that floods a bus cannot starve others.
#[derive(Default)]
struct Queue {
    /// The current transfer's deadline.
    running: Option<Instant>,
    waiting: VecDeque<u64>,
    tickets: u64,
}

/// Guard for exclusive access to the device.
struct Turn(Arc<Turns>);

impl<D: Default + Send + 'static> Port<D> {
    pub(super) fn new(path: &Path) -> Port<D> {
        Port { path: path.into(), device: Arc::default(), turns: Arc::default() }
    }

    /// Runs `work` once the device is free. The timeout `within` excludes queueing.
    pub(super) fn run<T: Send + 'static>(
        &self,
        within: Duration,
        work: impl FnOnce(&Path, &mut D) -> Result<T, Fault> + Send + 'static,
    ) -> Result<T, Fault> {
        let turn = self.take_turn(within)?;
        let path = Arc::clone(&self.path);
        let device = Arc::clone(&self.device);
        let (answer, answered) = mpsc::sync_channel(1);
        let transfer = move || {
            let result = work(&path, &mut device.lock());
            // Release the device before replying, so the caller's next transfer finds it free.
            drop((device, turn));
            answer.send(result).ok();
        };
        let thread = thread::Builder::new().name("board".into()).spawn(transfer);
        thread.map_err(|error| {
            self.broken(&format!("cannot start a thread for the transfer: {error}"))
        })?;
        match answered.recv_timeout(within) {
            Ok(result) => result,
            Err(RecvTimeoutError::Timeout) => Err(self.hangs()),
            Err(RecvTimeoutError::Disconnected) => Err(self.broken("the transfer panicked")),
        }
    }

    fn take_turn(&self, within: Duration) -> Result<Turn, Fault> {
        let patience = Instant::now() + QUEUE_TIMEOUT;
        let mut queue = self.turns.queue.lock();
        queue.tickets += 1;
        let ticket = queue.tickets;
        queue.waiting.push_back(ticket);
        let taken = loop {
            let now = Instant::now();
            let until = match queue.running {
                None if queue.waiting.front() == Some(&ticket) => {
                    queue.running = Some(now + within);
                    break Ok(Turn(Arc::clone(&self.turns)));
                }
                Some(deadline) if deadline <= now => break Err(self.hangs()),
                _ if patience <= now => {
                    break Err(self.broken("other plugins keep it busy; poll them less often"));
                }
                running => running.map_or(patience, |deadline| deadline.min(patience)),
            };
            self.turns.changed.wait_until(&mut queue, until);
        };
        queue.waiting.retain(|other| *other != ticket);
        self.turns.changed.notify_all();
        taken
    }

    fn hangs(&self) -> Fault {
        self.broken("a transfer timed out; check the wiring and power of its devices")
    }

    fn broken(&self, reason: &str) -> Fault {
        Fault::Broken(format!("{}: {reason}", self.path.display()))
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        self.0.queue.lock().running = None;
        self.0.changed.notify_all();
    }
}

/// Ports by device file, so aliases of a bus share one queue.
#[derive(Default)]
pub(super) struct Ports<D>(Mutex<BTreeMap<PathBuf, Arc<Port<D>>>>);

impl<D: Default + Send + 'static> Ports<D> {
    pub(super) fn at(&self, path: &Path) -> Arc<Port<D>> {
        let mut ports = self.0.lock();
        Arc::clone(ports.entry(path.into()).or_insert_with(|| Arc::new(Port::new(path))))
    }
}

/// Runs `work` on the file in `slot`, opening it if needed. Closes it on error, since a replugged device must be
/// reopened.
pub(super) fn with_open<F, T>(
    slot: &mut Option<F>,
    open: impl FnOnce() -> Result<F, Fault>,
    work: impl FnOnce(&mut F) -> Result<T, Fault>,
) -> Result<T, Fault> {
    let mut file = slot.take().map_or_else(open, Ok)?;
    let done = work(&mut file)?;
    *slot = Some(file);
    Ok(done)
}

#[cfg(test)]
mod tests;
