//! Prefetches capsules to local disk and verifies every chunk before a log entry references them.

use super::{Supplier, sources::ChunkRequest};
use crate::Capsules;
use althing_chunks::{chunk::Link, tasks::Task};
use althing_machine::capsules::Capsule;
use althing_protocol::{Error, Hash, Result, capsules::split};
use althing_realm::blocking_with;
use data_encoding::BASE64;
use futures::{
    FutureExt, StreamExt, TryStreamExt,
    future::{Shared, try_join_all},
    stream,
};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::{
    collections::HashMap,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};
use tokio::{sync::Semaphore, time::timeout};

/// Maximum number of capsules fetched or verified concurrently.
const RUNNING_MAX: usize = 512;
/// Chunks in flight across all capsules. They take turns, so a large capsule does not block small ones.
const CHUNKS_MAX: usize = 3;
/// Maximum number of cached verification results.
const CHECKED_MAX: usize = 4_096;
/// Bit rot does not change file timestamps, so the chunks are read again after this long.
const VERIFICATION_TTL: Duration = Duration::from_secs(60 * 60);
/// How long to wait before replying to the leader. Fetching continues in the background.
const ANSWER_WAIT: Duration = Duration::from_secs(1);

/// The realm key and capsules required to apply a log entry.
#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Order {
    /// Id of the realm key that encrypts capsules written by the contract.
    key: Vec<u8>,
    capsules: Vec<Item>,
}

#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Item {
    id: String,
    path: String,
    /// The sealed record, in base64.
    record: String,
}

impl Order {
    pub(super) fn new(key: Vec<u8>, capsules: &[Capsule]) -> Self {
        let item = |capsule: &Capsule| Item {
            id: capsule.id.to_string(),
            path: capsule.path.clone(),
            record: BASE64.encode(&capsule.record),
        };
        Self { key, capsules: capsules.iter().map(item).collect() }
    }
}

pub(super) struct Stock {
    running: Mutex<HashMap<Hash, Shared<Task<()>>>>,
    /// When each capsule was verified, and a fingerprint of its files at that time.
    checked: Mutex<HashMap<Hash, (Instant, u64)>>,
    turns: Semaphore,
    /// Set when a capsule is fetched, so that it is swept even if no log entry ever opens it.
    has_news: AtomicBool,
}

impl Default for Stock {
    fn default() -> Self {
        let (running, checked, has_news) = Default::default();
        Self { running, checked, turns: Semaphore::new(CHUNKS_MAX), has_news }
    }
}

impl Stock {
    pub(super) fn take_news(&self) -> bool {
        self.has_news.swap(false, Ordering::Relaxed)
    }

    fn note(&self, id: Hash, stamp: u64) {
        let mut checked = self.checked.lock();
        if checked.len() >= CHECKED_MAX {
            let oldest = checked.iter().min_by_key(|(_, (at, _))| *at).map(|(id, _)| *id);
            checked.remove(&oldest.unwrap_or(id));
        }
        checked.insert(id, (Instant::now(), stamp));
    }

    fn is_checked(&self, id: &Hash, stamp: u64) -> bool {
        let checked = self.checked.lock();
        checked.get(id).is_some_and(|(at, then)| at.elapsed() < VERIFICATION_TTL && *then == stamp)
    }
}

impl Supplier {
    /// Waits briefly, then returns whether everything in `order` is available locally. If not, fetching continues.
    pub(super) async fn has_soon(self: &Arc<Self>, order: &Order) -> Result<bool> {
        let capsules = self.member()?;
        // Require free space, because the contract call may write capsules.
        capsules.store.local_chunks.disk.check_room(0)?;
        let jobs = order.capsules.iter().map(|item| self.job(&capsules, item));
        let jobs = try_join_all(jobs.collect::<Result<Vec<_>>>()?);
        let all = futures::future::try_join(jobs, self.key(&order.key, Hash([0; 32])));
        timeout(ANSWER_WAIT, all).await.map_or(Ok(false), |done| done.map(|_| true))
    }

    /// Starts the job for one capsule, or returns the running one.
    fn job(self: &Arc<Self>, capsules: &Arc<Capsules>, item: &Item) -> Result<Shared<Task<()>>> {
        let id: Hash = item.id.parse()?;
        let record = BASE64.decode(item.record.as_bytes()).unwrap_or_default();
        let (links, _) = split(&record).ok_or_else(|| Error::invalid("order: has no record"))?;
        let mut running = self.stock.running.lock();
        if let Some(job) = running.get(&id) {
            return Ok(job.clone());
        }
        if running.len() >= RUNNING_MAX {
            let full = format!(
                "capsules: this node is already fetching {RUNNING_MAX} for contracts; try again"
            );
            return Err(Error::exhausted(full).retry_after_ms(1_000));
        }
        let this = Arc::clone(self);
        let with = Arc::clone(capsules);
        let path = item.path.clone();
        let job = capsules.tasks.spawn(async move {
            let outcome = this.stock_up(&with, id, links).await;
            this.stock.running.lock().remove(&id);
            outcome.map_err(|error| error.at(format_args!("capsule {path}")))
        });
        Ok(running.entry(id).or_insert(job.shared()).clone())
    }

    async fn stock_up(
        self: &Arc<Self>,
        capsules: &Capsules,
        id: Hash,
        links: Vec<Link>,
    ) -> Result<()> {
        self.stock.has_news.store(true, Ordering::Relaxed);
        let stamp =
            blocking_with(self, move |it| it.folder.touch(&id).and_then(|()| it.folder.stamp(&id)));
        if self.stock.is_checked(&id, stamp.await?) {
            return Ok(());
        }
        // Pin the chunks in case the path is deleted during the fetch.
        let _hold = capsules.store.ledger.hold(&links);
        let wanted = ChunkRequest { id, stays: true };
        let check = |link: Link| async move {
            let _turn = self.stock.turns.acquire().await;
            capsules.store.local_chunks.disk.check_room(link.size)?;
            self.plain(wanted, link).await.map(drop)
        };
        for link in links {
            let leaves = stream::iter(self.leaves(wanted, link).await?);
            leaves.map(check).buffer_unordered(CHUNKS_MAX).try_collect::<()>().boxed().await?;
        }
        let stamp =
            blocking_with(self, move |it| it.folder.flush(&id).and_then(|()| it.folder.stamp(&id)));
        self.stock.note(id, stamp.await?);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn verification_cache_keeps_newest_entries_and_detects_changed_files() {
        let stock = Stock::default();
        let id = |n: usize| Hash::of(&n.to_le_bytes());
        for n in 0..=CHECKED_MAX {
            stock.note(id(n), 7);
        }
        assert_eq!(stock.checked.lock().len(), CHECKED_MAX);
        assert!(stock.is_checked(&id(CHECKED_MAX), 7) && !stock.is_checked(&id(CHECKED_MAX), 8));
    }
}
