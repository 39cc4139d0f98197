//! The first step of a collection: lists this node's parts, except those that are clearly in use.
//!
//! Nearly all parts stay, and a list of all would take much memory. Leaving a part out can only keep it, so the
//! safety of a collection does not depend on this choice.

use super::Collector;
use crate::{care::known::each_record, packed::PackedMap, store::Part};
use althing_protocol::{Hash, Result};
use althing_realm::{Freshness, View};
use std::hash::{BuildHasher, RandomState};

/// A part on this node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Stored {
    pub(super) part: Part,
    pub(super) bytes: u64,
}

#[derive(Default)]
pub(super) struct Listing {
    /// The parts that may be unused or surplus, sorted.
    pub(super) open: Vec<Stored>,
    /// The number of the other parts, and their bytes.
    pub(super) kept_chunks: u64,
    pub(super) kept_bytes: u64,
}

/// The chunks that records link, as hashes of eight bytes.
#[derive(Default)]
struct Linked {
    hashes: PackedMap<()>,
    /// Random per collection, so a hash collision between an unused and a linked chunk does not recur.
    chance: RandomState,
}

impl Linked {
    /// Blocks.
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
