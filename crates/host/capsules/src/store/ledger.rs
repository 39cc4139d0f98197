//! The chunks that puts may share, and the chunks that work on this node depends on.
//!
//! One lock covers both. So a put finds and holds a chunk in one step, and a collection either sees the hold or has
//! taken the chunk out of reach before. `docs/internals/capsules.md` has the whole argument.

use crate::chunk::{Link, Print};
use althing_protocol::Hash;
use parking_lot::Mutex;
use std::{
    collections::{BTreeMap, HashMap, HashSet},
    sync::Arc,
};
use tokio::sync::watch;

#[derive(Clone, Default)]
pub(crate) struct Ledger(Arc<Mutex<Pages>>);

#[derive(Default)]
struct Pages {
    by_print: BTreeMap<Print, Hash>,
    /// Records in a state before this entry may name chunks that a collection deletes.
    collected_at: u64,
    holds: HashMap<u64, Vec<Link>>,
    /// For each collection that runs: the links of the holds that have ended since it began.
    witnesses: HashMap<u64, HashSet<Link>>,
    next_id: u64,
    /// On a node that is often off: the last entry that it has applied.
    applied: Option<watch::Receiver<u64>>,
}

impl Pages {
    fn id(&mut self) -> u64 {
        self.next_id += 1;
        self.next_id
    }

    fn learn(&mut self, links: &[Link]) {
        if self.applied.is_none() {
            self.by_print.extend(links.iter().filter_map(|link| Some((link.print?, link.name))));
        }
    }
}

impl Ledger {
    /// For a node that collections may pass over. Its puts share no chunks, because it may not know which are being
    /// deleted, and each hold notes the entry at which it began.
    pub(crate) fn often_off(applied: watch::Receiver<u64>) -> Self {
        Self(Arc::new(Mutex::new(Pages { applied: Some(applied), ..Pages::default() })))
    }

    pub(crate) fn hold(&self, links: &[Link]) -> Arc<Hold> {
        let mut pages = self.0.lock();
        let id = pages.id();
        pages.holds.insert(id, links.to_vec());
        let unwitnessed_since = pages.applied.as_ref().map(|applied| *applied.borrow());
        Arc::new(Hold { ledger: self.clone(), id, unwitnessed_since })
    }

    /// Lets puts share the chunks of a record in the state at entry `index`. False if that state is too old.
    pub(crate) fn learn(&self, links: &[Link], index: u64) -> bool {
        let mut pages = self.0.lock();
        let is_fresh = index >= pages.collected_at;
        if is_fresh {
            pages.learn(links);
        }
        is_fresh
    }

    /// Notes all holds from now on, for a collection.
    pub(crate) fn witness(&self) -> Witness {
        let mut pages = self.0.lock();
        let id = pages.id();
        pages.witnesses.insert(id, HashSet::new());
        Witness { ledger: self.clone(), id }
    }
}

/// Keeps chunks from being collected, on all nodes, until it is dropped.
pub(crate) struct Hold {
    ledger: Ledger,
    id: u64,
    /// On a node that is often off: a collection after this entry may have missed the hold.
    pub(crate) unwitnessed_since: Option<u64>,
}

impl Hold {
    pub(crate) fn add(&self, link: Link) {
        self.ledger.0.lock().holds.entry(self.id).or_default().push(link);
    }

    /// Finds and holds a chunk that has this plaintext.
    pub(super) fn find(&self, print: Print, size: u64) -> Option<Link> {
        let mut pages = self.ledger.0.lock();
        let link =
            Link { name: *pages.by_print.get(&print)?, print: Some(print), size, is_list: false };
        pages.holds.entry(self.id).or_default().push(link);
        Some(link)
    }

    /// Lets other puts share chunks of this hold.
    pub(super) fn share(&self, links: &[Link]) {
        self.ledger.0.lock().learn(links);
    }
}

impl Drop for Hold {
    fn drop(&mut self) {
        let mut pages = self.ledger.0.lock();
        let links = pages.holds.remove(&self.id).unwrap_or_default();
        pages.witnesses.values_mut().for_each(|seen| seen.extend(&links));
    }
}

/// This node's part in one collection.
pub(crate) struct Witness {
    ledger: Ledger,
    id: u64,
}

impl Witness {
    /// Takes `unused`, which no record names at entry `index`, out of the reach of puts. Gives the links that were
    /// held at any time since the witness began.
    pub(crate) fn retire(self, unused: &HashSet<Hash>, index: u64) -> HashSet<Link> {
        let mut pages = self.ledger.0.lock();
        pages.collected_at = pages.collected_at.max(index);
        pages.by_print.retain(|_, name| !unused.contains(name));
        let mut held = pages.witnesses.remove(&self.id).unwrap_or_default();
        held.extend(pages.holds.values().flatten());
        held
    }
}

impl Drop for Witness {
    fn drop(&mut self) {
        self.ledger.0.lock().witnesses.remove(&self.id);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PRINT: Print = [2; 16];
    const LINK: Link = Link { name: Hash([1; 32]), print: Some(PRINT), size: 3, is_list: false };

    #[test]
    fn a_put_that_begins_and_ends_during_a_collection_is_witnessed() {
        let ledger = Ledger::default();
        ledger.learn(&[LINK], 1);
        let witness = ledger.witness();
        assert_eq!(ledger.hold(&[]).find(PRINT, 3), Some(LINK));
        assert_eq!(witness.retire(&[LINK.name].into(), 2), [LINK].into());
    }

    #[test]
    fn a_retired_chunk_is_not_found_and_no_old_state_brings_it_back() {
        let ledger = Ledger::default();
        ledger.learn(&[LINK], 1);
        assert_eq!(ledger.witness().retire(&[LINK.name].into(), 2), [].into());
        assert!(!ledger.learn(&[LINK], 1));
        assert_eq!(ledger.hold(&[]).find(PRINT, 3), None);
    }
}
