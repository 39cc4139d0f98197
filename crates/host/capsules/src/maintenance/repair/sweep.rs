//! Checks capsules in bulk, such as after startup, by comparing one disk listing with one scan of the records.
//!
//! A sweep only clears the simple cases. All other capsules stay queued for an individual check.

use super::Repair;
use crate::{
    maintenance::{Census, known::each_record, queue::Mark},
    record::Record,
};
use althing_chunks::{Disk, chunk::Link, layout::Form};
use althing_protocol::{Hash, Result};
use althing_realm::{Freshness, View};
use std::sync::Arc;

/// A sweep is worthwhile once this many capsules, and this fraction of the total, are queued.
const QUEUED_MIN: u64 = 256;
const QUEUED_DIVISOR: u64 = 4;

/// Sorted hash prefixes of the chunks on this disk.
#[derive(Default)]
struct Names {
    copies: Vec<u64>,
    shards: Vec<u64>,
}

impl Names {
    /// Lists the chunks on `disk`. Blocks.
    fn on(disk: &Disk) -> Result<Self> {
        let mut names = Self::default();
        disk.each_name(|part| match part.form {
            Form::Copy => names.copies.push(short(part.name)),
            Form::Shard { .. } => names.shards.push(short(part.name)),
        })?;
        names.copies.sort_unstable();
        names.shards.sort_unstable();
        Ok(names)
    }

    /// Returns whether the disk holds exactly the copies of `record` assigned to member `me`.
    fn are_right(&self, census: &Census, record: &Record, me: u64) -> bool {
        let Some(shape) = census.shape(record.details.id) else { return false };
        let layout = census.fleet.resolve(shape.layout.as_ref());
        let is_right = |link: &Link| {
            let name = short(link.name);
            !link.is_list
                && self.copies.binary_search(&name).is_ok() == layout.members.contains(&me)
                && self.shards.binary_search(&name).is_err()
        };
        let must_read_back = shape.moving_from.is_some() || census.fleet.is_keeper_leaving();
        !must_read_back && layout.stripe.is_none() && record.links.iter().all(is_right)
    }
}

/// Truncates a chunk hash to 64 bits. Chunks are salted, so clients cannot force a collision.
fn short(name: Hash) -> u64 {
    name.0.first_chunk().copied().map_or(0, u64::from_be_bytes)
}

impl Repair {
    pub(super) async fn sweep(self: &Arc<Self>) -> Result<()> {
        let pays = {
            let census = &self.records.index().census;
            census.to_check.len() >= QUEUED_MIN.max(census.count(|_| true) / QUEUED_DIVISOR)
        };
        if !pays {
            return Ok(());
        }
        // Pause surplus removal, so that the listing cannot include a part that is about to be deleted.
        let Some(_paused) = self.surplus.try_pause().await else { return Ok(()) };
        let mark = Mark::now();
        // Use a linearizable view, since a stale one may contain records whose chunks GC has deleted.
        self.records
            .inspect_with(self, Freshness::Linearizable, move |this, view| {
                this.clear_plain(view, mark)
            })
            .await
    }

    /// Dequeues capsules whose local copies are correct, except those requeued since `mark`. Blocks.
    fn clear_plain(&self, view: &View, mark: Mark) -> Result<()> {
        let Some(keys) = self.records.keyring.get(view)? else { return Ok(()) };
        let chunks = &self.store.local_chunks;
        let me = self.records.realm.me();
        let names = Names::on(&chunks.disk)?;
        each_record(view, |path, value, _| {
            let Ok(Some(record)) = Record::open_any(&keys, path, value) else { return Ok(()) };
            let is_learned = self.store.ledger.learn(&record.links, view.applied().index);
            let census = &mut self.records.index().census;
            if is_learned && !chunks.has_bucket() && names.are_right(census, &record, me) {
                census.to_check.finish_before(record.details.id, mark);
            }
            Ok(())
        })
    }
}
