//! Restarts a background task after a panic, and keeps its state and last error for `althing doctor`.

use althing_protocol::{Backoff, Error, Kind};
use althing_realm::now_us;
use futures::{FutureExt as _, future::BoxFuture};
use parking_lot::Mutex;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{panic::AssertUnwindSafe, sync::Arc, time::Duration};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

pub(crate) const RUNS: &str = "runs";
const AFTER_PANIC: Backoff = Backoff::new(Duration::from_millis(500), Duration::from_secs(60));
/// How long a panic stays a problem, so that somebody sees it.
const PANIC_SHOWN_US: u64 = 24 * 3_600 * 1_000_000;
/// How long a task may fail before that is a problem.
const FAILING_US_MAX: u64 = 300 * 1_000_000;

/// A background task of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TaskStatus {
    /// The feature that owns the task.
    pub feature: String,
    /// The task's name within its feature.
    pub name: String,
    /// A short status, such as `runs` or `waits for its lease`.
    pub state: String,
    /// When the task last panicked and was restarted, in microseconds since the Unix epoch.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub crashed_us: Option<u64>,
    /// Since when every round of the task has failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failing_since_us: Option<u64>,
    /// The most recent non-fatal error.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_error: Option<TaskError>,
}

impl TaskStatus {
    /// Says what is wrong with the task, if a person should know. Worded to follow its name.
    pub fn fault(&self, now_us: u64) -> Option<&'static str> {
        let age_us = |since_us: Option<u64>| since_us.map(|us| now_us.saturating_sub(us));
        if age_us(self.crashed_us).is_some_and(|age_us| age_us < PANIC_SHOWN_US) {
            return Some("has crashed");
        }
        age_us(self.failing_since_us)
            .filter(|age_us| *age_us >= FAILING_US_MAX)
            .map(|_| "keeps failing")
    }
}

/// The last error of a background task.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TaskError {
    /// The error kind, such as `unavailable`.
    pub kind: String,
    /// The error message. Shown only to callers who may read the log, since it may contain private paths.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    /// When the error occurred, in microseconds since the Unix epoch.
    pub time_us: u64,
}

pub(crate) type Shared = Arc<Mutex<TaskStatus>>;
/// Makes a new run of a task.
pub(crate) type Start = Box<dyn Fn() -> BoxFuture<'static, ()> + Send + Sync>;

tokio::task_local! {
    static CURRENT: Shared;
}

pub(crate) fn status(name: String) -> Shared {
    Arc::new(Mutex::new(TaskStatus { name, state: RUNS.into(), ..TaskStatus::default() }))
}

/// Runs a task from `start` until it ends, and a new one after each panic until `stopping` is cancelled.
pub(crate) async fn run(status: &Shared, start: Start, stopping: &CancellationToken) {
    let mut backoff = AFTER_PANIC;
    loop {
        let begun = Instant::now();
        let task = CURRENT.scope(Arc::clone(status), async { start().await });
        if AssertUnwindSafe(task).catch_unwind().await.is_ok() {
            return;
        }
        status.lock().crashed_us = Some(now_us());
        status.lock().state = "has crashed, and starts again".into();
        let pause = sleep(backoff.pause_after(begun.elapsed()));
        if stopping.run_until_cancelled(pause).await.is_none() {
            return;
        }
        status.lock().state = RUNS.into();
    }
}

pub(crate) fn note_success() {
    let _ = CURRENT.try_with(|status| status.lock().failing_since_us = None);
}

/// Notes that a round has failed. A missing majority and a full disk are problems of their own.
pub(crate) fn note_failure(error: &Error) {
    if !matches!(error.kind, Kind::Unavailable | Kind::Exhausted) {
        let _ = CURRENT
            .try_with(|status| _ = status.lock().failing_since_us.get_or_insert_with(now_us));
    }
}

/// Records a non-fatal error of the calling background task. Does nothing in any other task.
pub fn note_error(error: &Error) {
    let kind = error.kind.name().into();
    let message = Some(error.message.clone());
    let error = TaskError { kind, message, time_us: now_us() };
    let _ = CURRENT.try_with(|status| status.lock().last_error = Some(error));
}

/// Sets the current background task's status text, which is visible to anyone who can see the node's status.
pub fn note_state(state: &str) {
    let _ = CURRENT.try_with(|status| state.clone_into(&mut status.lock().state));
}
