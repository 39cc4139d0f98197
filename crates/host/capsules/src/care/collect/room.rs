//! Frees room for a put that would otherwise fail. Nothing else makes a version leave the trash for lack of room.

use super::Collector;
use crate::{
    store::{Held, Reclaim, Shortage},
    trash::{Position, Snapshots, record},
    wire::{Question, Request},
};
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, View};
use futures::future::BoxFuture;
use std::sync::Arc;
use tokio::time::Instant;

/// So that the next small puts need no collection, this part of the trash goes too, up to the bound.
const MARGIN_DIVISOR: u64 = 32;
const MARGIN_BYTES_MAX: u64 = 1 << 30;
/// A client may keep trying. After a collection that freed nothing, the pause is this many times as long as it took.
const PAUSE_FACTOR: u32 = 10;

/// The pause after a collection that freed nothing. It ends early if the capsules become fewer.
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
            let request = Request::Care(Question::MakeRoom(shortage));
            self.store.ask(member, &request).await?.hear_at_last().await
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
        if may_expire { self.give_up_versions(bytes).await } else { Ok(()) }
    }

    /// Gives up versions until the disk takes `bytes` more. A put that would not fit even then costs none.
    async fn give_up_versions(self: &Arc<Self>, bytes: u64) -> Result<()> {
        let mut is_collected = false;
        while let lack @ 1.. = self.lack(bytes).await? {
            self.trash.catch_up(Freshness::Linearizable).await?;
            let index = *self.records.realm.applied().borrow();
            let held = self.testify(self.store.ledger.witness(), Some((index, &[]))).await?;
            let oldest = move |this: &Self, view: &View| this.oldest(view, lack, &held);
            let oldest = self.records.inspect_with(self, Freshness::Local, oldest).await?;
            if oldest.is_empty() {
                return Err(Error::exhausted("disk: is too full, even without the trash"));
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

    /// The oldest versions that take `lack` bytes of this disk, and a margin. Empty if all are too few. Blocks.
    fn oldest(&self, view: &View, lack: u64, held: &Held) -> Result<Vec<Position>> {
        let Some(keys) = self.records.keyring.get(view)? else { return Ok(Vec::new()) };
        let snapshots = Snapshots::of(view)?;
        let candidates: Vec<_> = {
            let index = self.records.index();
            let free = index.trash.oldest_first().filter(|it| index.is_expiring(it.id, &snapshots));
            free.filter(|it| !it.is_marker).map(|it| it.position).collect()
        };
        let margin = (self.records.index().trash.bytes / MARGIN_DIVISOR).min(MARGIN_BYTES_MAX);
        let (mut oldest, mut bytes) = (Vec::new(), 0);
        for position in candidates {
            if let Some(record) = record(view, &keys, position)?
                && let Some(link) = record.links.iter().find(|link| !held.contains(link))
                && !self.store.local_chunks.disk.forms(&[link.name])?.concat().is_empty()
            {
                oldest.push(position);
                bytes += record.size();
            }
            if bytes >= lack.saturating_add(margin) {
                break;
            }
        }
        Ok(if bytes >= lack { oldest } else { Vec::new() })
    }
}
