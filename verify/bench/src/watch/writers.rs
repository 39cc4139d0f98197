//! Rate-limited writers that use the send time as each value.

use super::watchers::PREFIX;
use crate::{
    Bench,
    load::{self, Done, Sample},
    node::Node,
    raw::key,
    writes::{KEYS, check, window},
};
use althing_client::Client;
use althing_protocol::sys;
use anyhow::Result;
use std::{
    sync::{
        Arc, LazyLock,
        atomic::{AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};
use tokio::time::{Interval, interval_at};

/// Number of puts per signature.
pub(super) const PUTS: u64 = 10;
/// The origin of the timestamps in the values.
static BEGUN: LazyLock<Instant> = LazyLock::new(Instant::now);

/// The time since a value was sent.
pub(super) fn age(nanos: u64) -> Duration {
    BEGUN.elapsed().saturating_sub(Duration::from_nanos(nanos))
}

pub(super) struct Written {
    pub(super) sample: Sample,
    /// Total puts, including those outside the measurement window.
    pub(super) written: u64,
}

/// Sends `per_second` puts a second, if the node keeps up.
pub(super) async fn load(bench: &Bench, node: &Node, per_second: u64) -> Result<Written> {
    let written = Arc::new(AtomicU64::new(0));
    let pause = Duration::from_secs_f64((KEYS * PUTS) as f64 / per_second as f64);
    let mut writers = Vec::new();
    for at in 0..KEYS {
        node.admit(&key(at).public()).await?;
        let client = node.client(Some(key(at))).await?;
        let written = Arc::clone(&written);
        // Stagger the writers.
        let first = Instant::now() + pause.mul_f64(at as f64 / KEYS as f64);
        writers.push(Writer { at, client, ticks: interval_at(first.into(), pause), written });
    }
    let sample = load::run(writers, window(bench), &[node.process.id()]).await?;
    Ok(Written { sample, written: written.load(Ordering::Relaxed) })
}

struct Writer {
    at: u64,
    client: Client,
    ticks: Interval,
    written: Arc<AtomicU64>,
}

impl load::Client for Writer {
    async fn next(&mut self) -> Result<Done> {
        self.ticks.tick().await;
        let begun = Instant::now();
        let sent = BEGUN.elapsed().as_nanos();
        let put = |n| sys::put(format!("{PREFIX}{:02}/{n}", self.at), sent.to_string());
        let outcomes = self.client.submit((0..PUTS).map(put).collect()).await?;
        check(&outcomes, PUTS)?;
        self.written.fetch_add(PUTS, Ordering::Relaxed);
        Ok(Done { count: PUTS, took: begun.elapsed() })
    }
}
