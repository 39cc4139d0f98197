//! The thread that writes the log.
//!
//! Flushing or creating a segment takes a long time on a slow SD card, and a waiting leader sends no heartbeats. So the
//! engine queues its changes here and continues. All queued jobs share one `fdatasync`.

use super::codec::Change;
use super::tail::Tail;
use super::{Done, FlushStats};
use std::io;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, mpsc};
use std::thread::{self, JoinHandle};
use std::time::Duration;

/// Maximum number of jobs per flush.
const JOBS_MAX: usize = 2_048;

/// Changes to write and flush.
pub(super) struct Job {
    pub(super) changes: Vec<Change>,
    pub(super) done: Done,
}

#[derive(Default)]
struct Progress {
    /// How many of the entries appended since opening can be read from the files.
    entries: AtomicU64,
    flushes: AtomicU64,
}

/// Handle to the writer thread. Dropping it drains the queue and stops the thread.
pub(super) struct Writer {
    running: Option<(mpsc::Sender<Job>, JoinHandle<io::Result<()>>)>,
    progress: Arc<Progress>,
}

impl Writer {
    /// Starts the thread. After a flush that batched several jobs, the next is delayed by `wait` to batch more.
    pub(super) fn start(tail: Tail, wait: Duration) -> io::Result<Self> {
        let (queue, jobs) = mpsc::channel();
        let progress = Arc::<Progress>::default();
        let writing = Writing { tail, wait, progress: Arc::clone(&progress) };
        let thread = thread::Builder::new().name("althing-log".into());
        let thread = thread.spawn(move || writing.run(&jobs))?;
        Ok(Self { running: Some((queue, thread)), progress })
    }

    pub(super) fn send(&self, job: Job) {
        let refused = match &self.running {
            Some((queue, _)) => queue.send(job).err().map(|refused| refused.0),
            None => Some(job),
        };
        if let Some(job) = refused {
            (job.done)(Err(gone()));
        }
    }

    pub(super) fn entries_written(&self) -> u64 {
        self.progress.entries.load(Ordering::Acquire)
    }

    pub(super) fn stats(&self) -> FlushStats {
        let flushes = self.progress.flushes.load(Ordering::Relaxed);
        FlushStats { flushes, entries: self.entries_written() }
    }

    /// Waits for the queued jobs. Returns the thread's first error.
    pub(super) fn finish(&mut self) -> io::Result<()> {
        let Some((queue, thread)) = self.running.take() else { return Ok(()) };
        drop(queue);
        thread.join().map_err(|_| gone())?
    }
}

impl Drop for Writer {
    fn drop(&mut self) {
        // Each job has already received its own result.
        let _ = self.finish();
    }
}

fn gone() -> io::Error {
    io::Error::other("the thread that writes the log is gone")
}

struct Writing {
    tail: Tail,
    wait: Duration,
    progress: Arc<Progress>,
}

impl Writing {
    fn run(mut self, queue: &mpsc::Receiver<Job>) -> io::Result<()> {
        // After a failure, the contents of the disk are unknown, so all later jobs fail too.
        let mut health = Ok(());
        let mut is_crowded = false;
        while let Ok(first) = queue.recv() {
            if is_crowded {
                thread::sleep(self.wait);
            }
            let mut jobs: Vec<_> =
                [first].into_iter().chain(queue.try_iter()).take(JOBS_MAX).collect();
            is_crowded = jobs.len() > 1;
            health = health.and_then(|()| self.flush(&mut jobs));
            for Job { done, .. } in jobs {
                done(health.as_ref().copied().map_err(|error| io::Error::other(error.to_string())));
            }
            health = health.and_then(|()| self.tail.remove_purged());
        }
        health.and_then(|()| self.tail.close())
    }

    fn flush(&mut self, jobs: &mut [Job]) -> io::Result<()> {
        let mut entries = 0;
        for change in jobs.iter_mut().flat_map(|job| job.changes.drain(..)) {
            entries += u64::from(matches!(change, Change::Append { .. }));
            self.tail.push(change)?;
        }
        self.tail.flush()?;
        self.progress.entries.fetch_add(entries, Ordering::Release);
        self.progress.flushes.fetch_add(1, Ordering::Relaxed);
        Ok(())
    }
}
