//! Frees space for a put that would otherwise fail. This is the only case in which low space evicts trash.

use super::Collector;
use crate::trash::Position;
use althing_chunks::{
    Reclaim, Shortage,
    wire::{Question, Request},
};
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, View};
use futures::future::BoxFuture;
use std::{
    sync::{Arc, atomic::Ordering},
    time::Duration,
};
use tokio::time::{Instant, sleep};

/// Backoff after a GC run that freed nothing, as a multiple of its duration. Guards against clients that keep retrying.
const PAUSE_FACTOR: u32 = 10;

/// Backoff state after a GC run that freed nothing. Ends early if the capsule count drops.
#[derive(Clone, Copy)]
pub(super) struct Rest {
    until: Instant,
    kept_bytes: u64,
}

impl Reclaim for Collector {
    fn reclaim(self: Arc<Self>, member: u64, shortage: Shortage) -> BoxFuture<'static, Result<()>> {
        Box::pin(async move {
            if member == self.records.realm.me() {
                return self.make_room(shortage).await;
            }
            let request = Request::Maintenance(Question::MakeRoom(shortage));
            self.store.ask(member, &request).await?.await_reply().await
        })
    }
}

impl Collector {
    pub(crate) async fn make_room(
        self: &Arc<Self>,
        Shortage { bytes, may_expire }: Shortage,
    ) -> Result<()> {
        let mut rest = self.making_room.lock().await;
        let began = Instant::now();
        self.trash.catch_up(Freshness::Linearizable).await?;
        let kept_bytes = self.records.index().census.bytes;
        if self.lack(bytes).await? > 0
            && rest.is_none_or(|rest| began >= rest.until || kept_bytes < rest.kept_bytes)
            && self.collect().await?.freed_bytes == 0
        {
            *rest = Some(Rest { until: began + began.elapsed() * PAUSE_FACTOR, kept_bytes });
        }
        let mut is_collected = false;
        while let lack @ 1.. = self.lack(bytes).await? {
            let versions = self.versions_for(lack).await?;
            if !may_expire {
                break;
            }
            // Only evict after a first GC run, which may free enough by itself, or fail and make eviction pointless.
            if is_collected {
                self.trash.cut(&versions).await?;
            }
            self.collect().await?;
            is_collected = true;
        }
        Ok(())
    }

    /// The versions to evict to free `lack` bytes. Empty if the put still would not fit.
    async fn versions_for(self: &Arc<Self>, lack: u64) -> Result<Vec<Position>> {
        self.trash.catch_up(Freshness::Linearizable).await?;
        let index = *self.records.realm.applied().borrow();
        let held = self.testify(self.store.ledger.witness(), Some((index, &[]))).await?;
        let oldest = move |this: &Self, view: &View| this.oldest(view, lack, &held);
        let oldest = self.records.inspect_with(self, Freshness::Local, oldest).await?;
        if oldest.is_empty() {
            return Err(Error::exhausted("disk: is too full, even without the trash"));
        }
        Ok(oldest)
    }

    /// Records that a put ran out of space, leaving its first chunks on disk.
    pub(crate) fn note_refusal(&self) {
        self.has_leftovers.store(true, Ordering::Relaxed);
    }

    /// Triggers GC on all members after a put ran out of space.
    pub(crate) async fn clear_leftovers(self: Arc<Self>) -> Result<()> {
        if self.has_leftovers.swap(false, Ordering::Relaxed) {
            let began = Instant::now();
            let waits = self.store.members().into_iter().map(|id| (id, Duration::MAX)).collect();
            // Ignore failures, since each member's daily GC will clean up.
            self.store.ask_within(waits, Question::Collect, Box::pin(self.collect())).await;
            sleep(began.elapsed() * PAUSE_FACTOR).await;
        }
        Ok(())
    }

    /// Returns how much more free space `bytes` would need. Zero for a bucket or an unmounted disk.
    async fn lack(&self, bytes: u64) -> Result<u64> {
        Ok(self.store.local_chunks.room_bytes().await?.map_or(0, |room| bytes.saturating_sub(room)))
    }
}
