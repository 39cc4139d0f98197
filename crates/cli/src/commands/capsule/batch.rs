//! Processes capsules concurrently, with a shared progress bar and summary.

use crate::{exit, prelude::*};
use althing_capsules::camera::LeftOut;
use futures::{StreamExt as _, stream};
use indicatif::ProgressBar;
use serde::Serialize;
use std::{cell::Cell, time::Duration};

/// Number of capsules processed concurrently, so that their records share log flushes.
const CONCURRENCY: usize = 8;

/// The totals of a batch.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Summary {
    capsules: u64,
    bytes: u64,
    /// Log index of the last change.
    #[serde(skip_serializing_if = "Option::is_none")]
    index: Option<u64>,
    /// The files that a camera folder has already.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    present: Vec<String>,
    /// The files that a camera folder had before, and did not take again.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    left_out: Vec<String>,
    /// The message of each failure.
    failures: Vec<String>,
    /// The kind of the first failure, which determines the exit code.
    #[serde(skip)]
    first_failure: Option<Kind>,
}

/// The result for one capsule.
pub(crate) struct Done {
    pub bytes: u64,
    pub index: Option<u64>,
}

/// How a job has ended, short of failing.
pub(crate) enum Ended {
    Done(Done),
    LeftOut { path: String, reason: LeftOut },
}

impl From<Done> for Ended {
    fn from(done: Done) -> Self {
        Self::Done(done)
    }
}

pub(crate) struct Batch {
    out: Output,
    bar: ProgressBar,
}

impl Batch {
    /// Creates a batch. `bytes` is the total size, if known.
    pub(crate) fn new(out: Output, bytes: Option<u64>) -> Self {
        let template = match bytes {
            Some(_) => "{wide_bar} {bytes} of {total_bytes}  {bytes_per_sec}  {eta}  {msg}",
            None => "{spinner} {bytes}  {bytes_per_sec}  {elapsed}  {msg}",
        };
        let bar = out.bar(template);
        if let Some(bytes) = bytes {
            bar.set_length(bytes);
        }
        bar.enable_steady_tick(Duration::from_millis(200));
        Self { out, bar }
    }

    /// Returns a progress handle for one capsule.
    pub(crate) fn progress(&self) -> Progress {
        Progress { bar: self.bar.clone(), bytes: Cell::new(0) }
    }

    /// Runs `work` on every job, continuing after failures, and prints a summary starting with `verb`.
    pub(crate) async fn run<J, E: Into<Ended>>(
        self,
        verb: &str,
        jobs: Vec<J>,
        work: impl AsyncFn(J, &Progress) -> Result<E>,
    ) -> Outcome {
        let count = jobs.len() as u64;
        let each = async |job| {
            let progress = self.progress();
            let ended: Result<Ended> = work(job, &progress).await.map(Into::into);
            if let Ok(Ended::Done(done)) = &ended {
                progress.set(done.bytes);
            }
            ended
        };
        let mut results = stream::iter(jobs).map(&each).buffer_unordered(CONCURRENCY);
        let mut summary = Summary::default();
        while !summary.should_abort() {
            match results.next().await {
                Some(Ok(Ended::Done(done))) => summary.add(1, &done),
                Some(Ok(Ended::LeftOut { path, reason })) => match reason {
                    LeftOut::Present => summary.present.push(path),
                    LeftOut::Removed => summary.left_out.push(path),
                },
                Some(Err(error)) if count == 1 => return Err(error.into()),
                Some(Err(error)) => self.fail(&mut summary, error),
                None => break,
            }
            self.bar.set_message(format!("{} of {}", number(summary.capsules), number(count)));
        }
        self.finish(verb, &summary, count)
    }

    /// Prints a failure, and adds it to `summary`.
    pub(crate) fn fail(&self, summary: &mut Summary, error: Error) {
        if !self.out.json() && summary.failures.last() != Some(&error.message) {
            self.bar.suspend(|| eprintln!("{}", printable(&exit::text(&error))));
        }
        summary.first_failure.get_or_insert(error.kind);
        summary.failures.push(error.message);
    }

    /// Prints the summary of a batch of `count` files, starting with `verb`.
    pub(crate) fn finish(&self, verb: &str, summary: &Summary, count: u64) -> Outcome {
        self.bar.finish_and_clear();
        let shown = self.out.show(summary, || summary.text(verb));
        let Some(kind) = summary.first_failure else { return shown };
        let left =
            count - summary.capsules - (summary.present.len() + summary.left_out.len()) as u64;
        let message = format!("{left} of {count} files: not {verb}; see the failures above");
        Err(Error::new(kind, message).into())
    }
}

impl Summary {
    pub(crate) fn add(&mut self, files: u64, done: &Done) {
        self.capsules += files;
        self.bytes += done.bytes;
        self.index = self.index.max(done.index);
    }

    fn text(&self, verb: &str) -> String {
        let mut lines: Vec<_> =
            self.left_out.iter().map(|path| format!("not stored: {}", printable(path))).collect();
        lines.push(format!("{verb} {}, {}", counted(self.capsules, "file"), size(self.bytes)));
        if !self.present.is_empty() {
            let files = counted(self.present.len() as u64, "file");
            lines.push(format!("skipped {files} that the camera folder has already"));
        }
        if !self.left_out.is_empty() {
            let files = counted(self.left_out.len() as u64, "file");
            lines.push(format!(
                "left out {files} that somebody has moved or deleted from the camera folder; --again adds them"
            ));
        }
        lines.join("\n")
    }

    /// Whether files have failed, and none was done.
    pub(crate) fn has_only_failures(&self) -> bool {
        self.capsules == 0 && !self.failures.is_empty()
    }

    /// The number of files that were done or have failed.
    pub(crate) fn tried(&self) -> u64 {
        self.capsules + self.failures.len() as u64
    }

    /// Whether to abort: repeated identical errors indicate a node problem, so the remaining jobs would fail too.
    fn should_abort(&self) -> bool {
        let last = self.failures.last_chunk::<CONCURRENCY>();
        last.is_some_and(|last| last.iter().all(|message| *message == last[0]))
    }
}

/// One capsule's contribution to the shared progress bar.
pub(crate) struct Progress {
    bar: ProgressBar,
    bytes: Cell<u64>,
}

impl Progress {
    /// Tracks progress without a bar.
    pub(crate) fn hidden() -> Self {
        Self { bar: ProgressBar::hidden(), bytes: Cell::new(0) }
    }

    /// Sets this capsule's progress to `bytes`. Resent bytes are not counted twice.
    pub(crate) fn set(&self, bytes: u64) {
        let before = self.bytes.replace(bytes.max(self.bytes.get()));
        self.bar.inc(bytes.saturating_sub(before));
    }
}

/// Prefixes `error` with `path`, unless it already mentions the path or is a node-level error.
pub(crate) fn naming(path: &str, error: Error) -> Error {
    if matches!(error.kind, Kind::Unavailable | Kind::Exhausted) || error.mentions(path) {
        return error;
    }
    Error { message: format!("file {}: {}", printable(path), error.message), ..error }
}
