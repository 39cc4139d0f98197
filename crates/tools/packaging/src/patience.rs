//! Prints a progress message every few seconds during a long step.

use std::{
    sync::mpsc::{self, RecvTimeoutError},
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

/// Interval between progress messages. Any longer and the program appears to hang.
const EVERY: Duration = Duration::from_secs(5);

/// Prints progress messages until it is dropped.
#[derive(Debug)]
pub struct Patience {
    ends: Option<mpsc::Sender<()>>,
    thread: Option<JoinHandle<()>>,
}

impl Patience {
    /// Reports on stderr that `what` is still running.
    pub fn with(what: impl Into<String>) -> Self {
        let what = what.into();
        Self::start(EVERY, move |passed| {
            eprintln!("{what}: still running after {} s", passed.as_secs())
        })
    }

    fn start(every: Duration, notify: impl Fn(Duration) + Send + 'static) -> Self {
        let (ends, ended) = mpsc::channel();
        let begun = Instant::now();
        let speak = move || {
            while ended.recv_timeout(every) == Err(RecvTimeoutError::Timeout) {
                notify(begun.elapsed());
            }
        };
        // If the thread cannot start, the step runs without progress messages.
        let thread = thread::Builder::new().name("patience".into()).spawn(speak).ok();
        Self { ends: Some(ends), thread }
    }
}

impl Drop for Patience {
    fn drop(&mut self) {
        self.ends = None;
        if let Some(thread) = self.thread.take() {
            // The thread returns no value.
            let _ = thread.join();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_step_reports_progress_until_it_ends() {
        let (said, heard) = mpsc::channel();
        let patience = Patience::start(Duration::from_millis(1), move |passed| {
            said.send(passed).unwrap();
        });
        let first = heard.recv().unwrap();
        assert!(heard.recv().unwrap() > first);
        drop(patience);
        let left = heard.iter().count();
        assert!(left < 1_000, "the sender is gone, or this would not end");
    }
}
