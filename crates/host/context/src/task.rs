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
    /// Its name within that feature.
    pub name: String,
    /// Its state in a few words, like `runs` or `waits for its lease`.
    pub state: String,
    /// Whether a panic has ended it. Only restarting the node brings it back.
    pub has_crashed: bool,
    /// The last error, after which the task continued.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_error: Option<TaskError>,
}

/// The last error of a background task.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TaskError {
    /// Like `unavailable`.
    pub kind: String,
    /// It may name a private path, so only a reader of the log gets it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    /// In microseconds since the Unix epoch.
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

/// Notes what the calling background task is doing. Anybody who may see the status can read `state`.
pub fn note_state(state: &str) {
    let _ = CURRENT.try_with(|status| state.clone_into(&mut status.lock().state));
}
