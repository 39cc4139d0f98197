//! Helpers for threads, timers and blocking work.

use crate::halt::internal;
use althing_operations::task::spawn_blocking;
use althing_protocol::{Error, Result};
use std::{
    sync::Arc,
    thread::{self, JoinHandle},
    time::Duration,
};
use tokio::time::{Interval, MissedTickBehavior, interval};

/// Like [`blocking`], but passes a shared value to the closure.
pub async fn blocking_with<S: Send + Sync + 'static, T: Send + 'static>(
    shared: &Arc<S>,
    run: impl FnOnce(&S) -> Result<T> + Send + 'static,
) -> Result<T> {
    let shared = Arc::clone(shared);
    blocking(move || run(&shared)).await
}

/// Runs disk I/O or guest calls on a blocking thread.
pub async fn blocking<T: Send + 'static>(
    run: impl FnOnce() -> Result<T> + Send + 'static,
) -> Result<T> {
    spawn_blocking(run).await.map_err(internal)?
}

pub(crate) fn spawn_thread(
    name: &str,
    stack_bytes: usize,
    run: impl FnOnce() + Send + 'static,
) -> Result<JoinHandle<()>> {
    let thread = thread::Builder::new().name(name.to_owned()).stack_size(stack_bytes);
    thread.spawn(run).map_err(|error| Error::unavailable(format!("thread {name}: {error}")))
}

/// Returns an interval that ticks immediately and then every `period`, without bursting after a delay.
pub(crate) fn every(period: Duration) -> Interval {
    let mut ticks = interval(period);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    ticks
}
