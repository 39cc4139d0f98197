//! The chunks that puts may share, and the chunks that work on this node depends on.
//!
//! One lock covers both. So a put finds and holds a chunk atomically, and a collection either sees the hold or has
//! already made the chunk unavailable for reuse. `docs/internals/capsules.md` has the full argument.

use super::{Root, Roots};
use crate::{
    chunk::{Link, Print},
    packed::PackedMap,
};
use althing_protocol::{Hash, Result};
use parking_lot::Mutex;
use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
};
use tokio::sync::watch;

#[derive(Clone, Default)]
pub(crate) struct Ledger(Arc<Mutex<Pages>>);

#[derive(Default)]
struct Pages {
    by_print: PackedMap<Hash>,
    /// Records in a state before this entry may name chunks that a collection deletes.
    collected_at: u64,
    holds: HashMap<u64, Vec<Link>>,
    /// The holds of backups, each on all chunks of a state.
    state_holds: HashMap<u64, Arc<Roots>>,
    /// For each collection that runs: the holds that have ended since it began.
    witnesses: HashMap<u64, Held>,
    next_id: u64,
    /// The entry by which this node last returned from being passed over.
    returned_at: u64,
    /// On a node that is often off: the last entry that it has applied.
    applied: Option<watch::Receiver<u64>>,
}

impl Pages {
    fn id(&mut self) -> u64 {
        self.next_id += 1;
        self.next_id
    }

    fn learn(&mut self, links: &[Link]) {
        if self.applied.is_some() {
            return;
        }
        for link in links {
            if let Some(print) = link.print {
                self.by_print.insert(&print, &link.name);
            }
        }
    }

    fn forget(&mut self, names: &HashSet<Hash>) {
        if names.is_empty() {
            return;
        }
        let pairs = self.by_print.iter().filter(|(_, name)| names.contains(name));
        for print in Vec::from_iter(pairs.map(|(print, _)| print)) {
            self.by_print.remove(&print);
        }
    }
}

/// The chunks that work has held.
#[derive(Default)]
pub(crate) struct Held {
    pub(crate) links: HashSet<Link>,
    /// These stay packed, because they name all chunks of the realm.
    states: Vec<Arc<Roots>>,
}

impl Held {
    pub(crate) fn contains(&self, link: &Link) -> bool {
        self.links.contains(link) || self.states.iter().any(|it| it.contains(Root::of(link)))
    }

    /// At least the links that may lead to one of the chunks `names`.
    pub(crate) fn links_to(mut self, names: &HashSet<Hash>) -> HashSet<Link> {
        for roots in &self.states {
            let data = names.iter().map(|name| Root::data(*name)).filter(|it| roots.contains(*it));
            self.links.extend(data.chain(roots.lists()).map(Root::link));
        }
        self.links
    }

    /// Blocks.
    pub(crate) fn all_links(self) -> Result<Vec<Link>> {
        let mut links = Vec::from_iter(self.links);
        for roots in &self.states {
            roots.each(|root| {
                links.push(root.link());
                Ok(())
            })?;
        }
        Ok(links)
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
        let unwitnessed_since =
            pages.applied.as_ref().map_or(pages.returned_at, |applied| *applied.borrow());
        Arc::new(Hold { ledger: self.clone(), id, unwitnessed_since })
    }

    pub(crate) fn hold_state(&self, roots: Arc<Roots>) -> Arc<Hold> {
        let hold = self.hold(&[]);
        self.0.lock().state_holds.insert(hold.id, roots);
        hold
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

    /// Whether the fingerprints may point to chunks deleted by a collection that skipped this node at entry `index`.
    pub(crate) fn predates(&self, index: u64) -> bool {
        let pages = self.0.lock();
        pages.applied.is_none() && pages.returned_at < index
    }

    /// Clears all fingerprints, and accepts new ones only from states since the entry `index`. Returns whether there
    /// were any.
    pub(crate) fn return_at(&self, index: u64) -> bool {
        let mut pages = self.0.lock();
        if pages.returned_at >= index {
            return false;
        }
        (pages.returned_at, pages.collected_at) = (index, pages.collected_at.max(index));
        std::mem::take(&mut pages.by_print).len() > 0
    }

    /// Notes all holds from now on, for a collection.
    pub(crate) fn witness(&self) -> Witness {
        let mut pages = self.0.lock();
        let id = pages.id();
        pages.witnesses.insert(id, Held::default());
        Witness { ledger: self.clone(), id }
    }
}

/// Keeps chunks from being collected, on all nodes, until it is dropped.
pub(crate) struct Hold {
    ledger: Ledger,
    id: u64,
    /// A collection that passes this node over after this entry may miss the hold.
    pub(crate) unwitnessed_since: u64,
}

impl Hold {
    pub(crate) fn add(&self, link: Link) {
        self.ledger.0.lock().holds.entry(self.id).or_default().push(link);
    }

    /// Finds and holds a chunk that has this plaintext.
    pub(super) fn find(&self, print: Print, size: u64) -> Option<Link> {
        let mut pages = self.ledger.0.lock();
        let link =
            Link { name: pages.by_print.get(&print)?, print: Some(print), size, is_list: false };
        pages.holds.entry(self.id).or_default().push(link);
        Some(link)
    }

    /// Lets other puts share chunks of this hold.
    pub(super) fn share(&self, links: &[Link]) {
        let mut pages = self.ledger.0.lock();
        if self.unwitnessed_since >= pages.returned_at {
            pages.learn(links);
        }
    }
}

impl Drop for Hold {
    fn drop(&mut self) {
        let mut pages = self.ledger.0.lock();
        let links = pages.holds.remove(&self.id).unwrap_or_default();
        let state = pages.state_holds.remove(&self.id);
        for seen in pages.witnesses.values_mut() {
            seen.links.extend(&links);
            seen.states.extend(state.clone());
        }
    }
}

/// This node's part in one collection.
pub(crate) struct Witness {
    ledger: Ledger,
    id: u64,
}

impl Witness {
    /// Stops puts from reusing `unused`, which no record references at entry `index`. Returns the chunks held at any
    /// time since the witness began.
    pub(crate) fn retire(self, unused: &HashSet<Hash>, index: u64) -> Held {
        let mut pages = self.ledger.0.lock();
        pages.collected_at = pages.collected_at.max(index);
        pages.forget(unused);
        let mut held = pages.witnesses.remove(&self.id).unwrap_or_default();
        held.links.extend(pages.holds.values().flatten());
        held.states.extend(pages.state_holds.values().cloned());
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
        assert_eq!(witness.retire(&[LINK.name].into(), 2).links, [LINK].into());
    }

    #[test]
    fn a_backup_is_witnessed_with_its_lists_and_the_chunks_in_question() -> Result<()> {
        let other = Root::data(Hash([2; 32]));
        let list = Root { name: Hash([3; 32]), is_list: true };
        let mut roots = Roots::new(&std::env::temp_dir())?;
        [Root::of(&LINK), other, list].into_iter().try_for_each(|root| roots.insert(root))?;
        let ledger = Ledger::default();
        let hold = ledger.hold_state(Arc::new(roots));
        let hear = |witness: Witness| witness.retire(&HashSet::new(), 0);
        assert_eq!(hear(ledger.witness()).all_links()?.len(), 3);
        let running = hear(ledger.witness());
        let ending = ledger.witness();
        drop(hold);
        for held in [running, hear(ending)] {
            assert!(held.contains(&LINK));
            let links = held.links_to(&[LINK.name, Hash([4; 32])].into());
            assert_eq!(links, [Root::of(&LINK).link(), list.link()].into());
        }
        assert!(!hear(ledger.witness()).contains(&LINK));
        Ok(())
    }

    #[test]
    fn a_fingerprint_takes_at_most_56_bytes() {
        let ledger = Ledger::default();
        for number in 0..3_000_u32 {
            let name = Hash::of(&number.to_le_bytes());
            ledger.learn(&[Link { name, print: name.0.first_chunk().copied(), ..LINK }], 1);
        }
        let bytes = ledger.0.lock().by_print.bytes() / 3_000;
        assert!((48..=56).contains(&bytes), "{bytes} bytes");
    }

    #[test]
    fn a_retired_chunk_is_not_found_and_no_old_state_brings_it_back() {
        let ledger = Ledger::default();
        ledger.learn(&[LINK], 1);
        assert_eq!(ledger.witness().retire(&[LINK.name].into(), 2).links, [].into());
        assert!(!ledger.learn(&[LINK], 1));
        assert_eq!(ledger.hold(&[]).find(PRINT, 3), None);
    }
}
