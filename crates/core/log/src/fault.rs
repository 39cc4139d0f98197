//! Records the fatal error that stopped the log.

use althing_protocol::Error;
use openraft::alias::WatchReceiverOf;
use openraft::async_runtime::WatchReceiver;
use openraft::errors::Fatal;
use openraft::metrics::RaftServerMetrics;
use openraft::{RaftMetrics, RaftTypeConfig};
use std::fmt::Display;
use std::sync::{Arc, OnceLock};

/// Advice appended to errors when the log cannot be opened.
pub(crate) const REMEDY: &str = "restore the node from a snapshot or a backup; if the realm has other \
                                 members, `althing repair` explains how to bring the node back";

/// The first failure of the log. Later failures are consequences, and are not kept.
#[derive(Clone, Debug, Default)]
pub(crate) struct FirstFault(Arc<OnceLock<String>>);

impl FirstFault {
    /// Records the reason, unless there already is one.
    pub(crate) fn set(&self, reason: impl Display) {
        if self.0.set(reason.to_string()).is_ok() {
            tracing::error!(%reason, "the log stopped: nothing more is written or applied");
        }
    }

    pub(crate) fn get(&self) -> Option<&str> {
        self.0.get().map(String::as_str)
    }

    /// Builds the error for calls made after the engine stopped. Reports the first failure, or `consequence` if none
    /// was recorded.
    pub(crate) fn error(&self, consequence: impl Display) -> Error {
        match self.get() {
            Some(reason) => Error::unavailable(format!(
                "the log stopped: {reason}; fix the cause, then restart the node"
            )),
            None => Error::unavailable(format!(
                "the log is not running: {consequence}; restart the node"
            )),
        }
    }
}

/// Waits for the engine to exit and records any error. A failed engine keeps its last metrics, so a leader would
/// otherwise appear to lead forever.
pub(crate) async fn follow<C: RaftTypeConfig>(
    mut seldom: WatchReceiverOf<C, RaftServerMetrics<C>>,
    metrics: WatchReceiverOf<C, RaftMetrics<C>>,
    fault: FirstFault,
) {
    // Both channels close with the engine, but `metrics` would wake this task several times for each entry.
    while seldom.changed().await.is_ok() {}
    let ended = metrics.borrow_watched().running_state.clone().err();
    match ended {
        Some(Fatal::Stopped) => {}
        Some(fatal) => fault.set(format_args!("the consensus engine failed: {fatal}")),
        None => fault.set("the consensus engine panicked"),
    }
}
