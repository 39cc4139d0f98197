//! The state and the last error of a background task, for `althing doctor`.

use althing_protocol::Error;
use althing_realm::now_us;
use futures::{FutureExt as _, future::BoxFuture};
use parking_lot::Mutex;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{panic::AssertUnwindSafe, sync::Arc};

pub(crate) const RUNS: &str = "runs";

/// A background task of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TaskStatus {
    /// The feature that owns the task.
    pub feature: String,
    /// The task's name within its feature.
    pub name: String,
    /// A short status, such as `runs` or `waits for its lease`.
    pub state: String,
    /// Whether the task panicked. It stays down until the node restarts.
    pub has_crashed: bool,
    /// The most recent non-fatal error.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_error: Option<TaskError>,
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

tokio::task_local! {
    static CURRENT: Shared;
}

pub(crate) fn status(name: String) -> Shared {
    Arc::new(Mutex::new(TaskStatus { name, state: RUNS.into(), ..TaskStatus::default() }))
}

/// Returns false if `task` panicked.
pub(crate) async fn run(status: &Shared, task: BoxFuture<'static, ()>) -> bool {
    let ended = AssertUnwindSafe(CURRENT.scope(Arc::clone(status), task)).catch_unwind().await;
    if ended.is_err() {
        let mut status = status.lock();
        (status.state, status.has_crashed) = ("has crashed".into(), true);
    }
    ended.is_ok()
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
