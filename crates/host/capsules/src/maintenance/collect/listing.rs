//! First step of garbage collection: lists this node's parts, omitting those that are clearly in use.
//!
//! Nearly all parts are live, and listing them all would use too much memory. Omitted parts are never deleted, so this
//! filter does not affect safety.

use super::Collector;
use crate::maintenance::known::each_record;
use althing_chunks::{Part, packed::PackedMap};
use althing_protocol::{Hash, Result};
use althing_realm::{Freshness, View};
use std::hash::{BuildHasher, RandomState};

/// A chunk copy or shard stored on this node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Stored {
    pub(super) part: Part,
    pub(super) bytes: u64,
}

#[derive(Default)]
pub(super) struct Listing {
    /// The parts that may be unused or surplus, sorted.
    pub(super) open: Vec<Stored>,
    /// Count and total size of the parts that are clearly in use.
    pub(super) kept_chunks: u64,
    pub(super) kept_bytes: u64,
}

/// The set of chunks referenced by records, stored as 8-byte hashes.
#[derive(Default)]
struct Linked {
    hashes: PackedMap<()>,
    /// Seeded randomly for each GC run, so that a collision between an unused and a live chunk does not recur.
    chance: RandomState,
}

impl Linked {
    /// Collects the chunks referenced in `view`. Blocks.
    fn of(view: &View) -> Result<Self> {
        let mut linked = Self::default();
        each_record(view, |_, _, links| {
            for link in links {
                linked.hashes.insert(&linked.hash(link.name), &());
            }
            Ok(())
        })?;
        Ok(linked)
    }

    fn contains(&self, name: Hash) -> bool {
        self.hashes.get(&self.hash(name)).is_some()
    }

    fn hash(&self, name: Hash) -> [u8; 8] {
        self.chance.hash_one(name).to_le_bytes()
    }
}

impl Collector {
    pub(super) async fn list(&self) -> Result<Listing> {
        let read = self.records.inspect(Freshness::Linearizable, |_, view| Linked::of(view));
        let linked = read.await?;
        let is_doubtful = self.surplus.doubts();
        let sort_out = move |listing: &mut Listing, part: Part, bytes| {
            if linked.contains(part.name) && !is_doubtful(part) {
                listing.kept_chunks += 1;
                listing.kept_bytes += bytes;
            } else {
                listing.open.push(Stored { part, bytes });
            }
        };
        let mut listing = self.store.local_chunks.fold(Listing::default(), sort_out).await?;
        listing.open.sort_unstable();
        Ok(listing)
    }
}
