//! When this node's disk is short, the oldest versions leave the trash.

use super::Collector;
use crate::{
    store::Held,
    trash::{Position, Snapshots, record},
};
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, View};
use futures::FutureExt;
use std::sync::Arc;

/// For puts of an unknown size, the trash leaves this part of its own size free, within these bounds.
const MARGIN_DIVISOR: u64 = 8;
const MARGIN_BYTES_MIN: u64 = 4 << 20;
const MARGIN_BYTES_MAX: u64 = 1 << 30;

impl Collector {
    /// Gives up versions until the margin is free.
    pub(crate) async fn keep_room(self: &Arc<Self>) -> Result<()> {
        let part = self.records.index().trash.bytes / MARGIN_DIVISOR;
        self.make_room(part.clamp(MARGIN_BYTES_MIN, MARGIN_BYTES_MAX)).await
    }

    /// Refuses a put of `bytes` that would not fit even without the trash. Such a put costs no version. The other
    /// keepers make room while the chunks arrive.
    pub(crate) async fn make_room_for_put(self: &Arc<Self>, bytes: u64) -> Result<()> {
        if bytes <= MARGIN_BYTES_MIN {
            return Ok(());
        }
        let (wanted, trash) = (bytes + MARGIN_BYTES_MIN, self.records.index().trash.bytes);
        self.store.check_room(bytes, trash).await?;
        let keeps = self.store.placement()?.keepers.contains(&self.records.realm.me());
        // The put may fit all the same, after compression.
        if keeps
            && self.lack(bytes).await? <= trash
            && let Err(error) = self.make_room(wanted).boxed().await
        {
            tracing::debug!(%error, "trash: could not free space for a write");
        }
        Ok(())
    }

    /// Gives up versions until the disk takes `bytes` more.
    async fn make_room(self: &Arc<Self>, bytes: u64) -> Result<()> {
        if self.records.index().trash.bytes == 0 || self.lack(bytes).await? == 0 {
            return Ok(());
        }
        let (_alone, mut is_collected) = (self.making_room.lock().await, false);
        while let lack @ 1.. = self.lack(bytes).await? {
            self.trash.catch_up(Freshness::Linearizable).await?;
            let index = *self.records.realm.applied().borrow();
            let held = self.testify(self.store.ledger.witness(), Some((index, &[]))).await?;
            let oldest = move |this: &Self, view: &View| this.oldest(view, lack, &held);
            let oldest = self.records.inspect_with(self, Freshness::Local, oldest).await?;
            if oldest.is_empty() {
                return Err(Error::exhausted(
                    "disk: is low on space, and nothing can be removed from the trash; free some space",
                ));
            }
            // The first collection may free enough. If it fails, no version goes in vain.
            if is_collected {
                self.trash.cut(&oldest).await?;
            }
            self.collect().await?;
            is_collected = true;
        }
        Ok(())
    }

    /// A bucket lacks nothing, and neither does a disk that is not mounted.
    async fn lack(&self, bytes: u64) -> Result<u64> {
        Ok(self.store.local_chunks.room_bytes().await?.map_or(0, |room| bytes.saturating_sub(room)))
    }

    /// The oldest versions that take `lack` bytes of this disk. Blocks.
    fn oldest(&self, view: &View, mut lack: u64, held: &Held) -> Result<Vec<Position>> {
        let Some(keys) = self.records.keyring.get(view)? else { return Ok(Vec::new()) };
        let snapshots = Snapshots::of(view)?;
        let candidates: Vec<_> = {
            let index = self.records.index();
            let free = index.trash.oldest_first().filter(|it| !it.is_kept() && !snapshots.have(it));
            free.filter(|it| index.census.only_in_trash(it.id).is_some())
                .map(|it| it.position)
                .collect()
        };
        let mut oldest = Vec::new();
        for position in candidates {
            if let Some(record) = record(view, &keys, position)?
                && let Some(link) = record.links.iter().find(|link| !held.contains(link))
                && !self.store.local_chunks.disk.forms(&[link.name])?.concat().is_empty()
            {
                oldest.push(position);
                lack = lack.saturating_sub(record.size());
            }
            if lack == 0 {
                break;
            }
        }
        Ok(oldest)
    }
}
