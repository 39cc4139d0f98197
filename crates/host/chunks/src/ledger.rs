//! Tracks deduplication fingerprints and the chunks pinned by in-progress work.
//!
//! A single lock covers both, so a put looks up and pins a chunk atomically, and GC either sees the pin or has already
//! withdrawn the chunk from reuse. See `docs/internals/capsules.md` for the full argument.

use crate::{
    Root, Roots,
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

/// Knows which chunks can be reused, and which are held.
#[derive(Clone, Default)]
pub struct Ledger(Arc<Mutex<LedgerState>>);

#[derive(Default)]
struct LedgerState {
    by_print: PackedMap<Hash>,
    /// Log index of the last GC. Records from older states may reference deleted chunks.
    collected_at: u64,
    holds: HashMap<u64, Vec<Link>>,
    /// Holds taken by backups, each pinning every chunk of one state.
    state_holds: HashMap<u64, Arc<Roots>>,
    /// For each running GC, the holds released since it started.
    witnesses: HashMap<u64, Held>,
    next_id: u64,
    /// Log index at which this node last rejoined after being skipped by GC.
    returned_at: u64,
    /// The last applied log index. Only set on `often_off` nodes.
    applied: Option<watch::Receiver<u64>>,
}

impl LedgerState {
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

/// Chunks pinned during a garbage collection.
#[derive(Default)]
pub struct Held {
    /// The links that writes hold.
    pub links: HashSet<Link>,
    /// Chunks pinned by backups. Kept packed, since each set covers the entire realm.
    states: Vec<Arc<Roots>>,
}

impl Held {
    /// Whether `link` is held.
    pub fn contains(&self, link: &Link) -> bool {
        self.links.contains(link) || self.states.iter().any(|it| it.contains(Root::of(link)))
    }

    /// Returns a superset of the pinned links that may reference any chunk in `names`.
    pub fn links_to(mut self, names: &HashSet<Hash>) -> HashSet<Link> {
        for roots in &self.states {
            let data = names.iter().map(|name| Root::data(*name)).filter(|it| roots.contains(*it));
            self.links.extend(data.chain(roots.lists()).map(Root::link));
        }
        self.links
    }

    /// Returns all pinned links, including those of backups. Blocks.
    pub fn all_links(self) -> Result<Vec<Link>> {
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
    /// Creates a ledger for a node that GC may skip. Deduplication is off, since the node may miss deletions, and each
    /// hold records its starting log index.
    pub(crate) fn often_off(applied: watch::Receiver<u64>) -> Self {
        Self(Arc::new(Mutex::new(LedgerState { applied: Some(applied), ..LedgerState::default() })))
    }

    /// Keeps garbage collection from deleting `links`, until the hold is dropped.
    pub fn hold(&self, links: &[Link]) -> Arc<Hold> {
        let mut pages = self.0.lock();
        let id = pages.id();
        pages.holds.insert(id, links.to_vec());
        let unwitnessed_since =
            pages.applied.as_ref().map_or(pages.returned_at, |applied| *applied.borrow());
        Arc::new(Hold { ledger: self.clone(), id, unwitnessed_since })
    }

    /// The same for all chunks of a state.
    pub fn hold_state(&self, roots: Arc<Roots>) -> Arc<Hold> {
        let hold = self.hold(&[]);
        self.0.lock().state_holds.insert(hold.id, roots);
        hold
    }

    /// Registers a record's chunks for deduplication. Returns false if its state, at `index`, predates the last GC.
    pub fn learn(&self, links: &[Link], index: u64) -> bool {
        let mut pages = self.0.lock();
        let is_fresh = index >= pages.collected_at;
        if is_fresh {
            pages.learn(links);
        }
        is_fresh
    }

    /// Whether the fingerprints may point to chunks deleted by a collection that skipped this node at entry `index`.
    pub fn predates(&self, index: u64) -> bool {
        let pages = self.0.lock();
        pages.applied.is_none() && pages.returned_at < index
    }

    /// Clears all fingerprints and rejects new ones from states older than `index`. Returns whether any were cleared.
    pub fn return_at(&self, index: u64) -> bool {
        let mut pages = self.0.lock();
        if pages.returned_at >= index {
            return false;
        }
        (pages.returned_at, pages.collected_at) = (index, pages.collected_at.max(index));
        !std::mem::take(&mut pages.by_print).is_empty()
    }

    /// Starts recording holds for a garbage collection.
    pub fn witness(&self) -> Witness {
        let mut pages = self.0.lock();
        let id = pages.id();
        pages.witnesses.insert(id, Held::default());
        Witness { ledger: self.clone(), id }
    }
}

/// Guard that protects chunks from garbage collection on all nodes until dropped.
pub struct Hold {
    ledger: Ledger,
    id: u64,
    /// A GC that skips this node after this log index may miss the hold.
    pub unwitnessed_since: u64,
}

impl Hold {
    /// Holds one more link.
    pub fn add(&self, link: Link) {
        self.ledger.0.lock().holds.entry(self.id).or_default().push(link);
    }

    /// Looks up a chunk by plaintext fingerprint and pins it.
    pub(crate) fn find(&self, print: Print, size: u64) -> Option<Link> {
        let mut pages = self.ledger.0.lock();
        let link =
            Link { name: pages.by_print.get(&print)?, print: Some(print), size, is_list: false };
        pages.holds.entry(self.id).or_default().push(link);
        Some(link)
    }

    /// Makes `links` available to other puts for deduplication.
    pub(crate) fn share(&self, links: &[Link]) {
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

/// Records this node's holds for the duration of one garbage collection.
pub struct Witness {
    ledger: Ledger,
    id: u64,
}

impl Witness {
    /// Stops puts from reusing `unused`, which no record references at entry `index`. Returns the chunks held at any
    /// time since the witness began.
    pub fn retire(self, unused: &HashSet<Hash>, index: u64) -> Held {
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
    fn gc_sees_a_put_that_starts_and_finishes_while_it_runs() {
        let ledger = Ledger::default();
        ledger.learn(&[LINK], 1);
        let witness = ledger.witness();
        assert_eq!(ledger.hold(&[]).find(PRINT, 3), Some(LINK));
        assert_eq!(witness.retire(&[LINK.name].into(), 2).links, [LINK].into());
    }

    #[test]
    fn gc_sees_list_chunks_and_candidate_chunks_pinned_by_a_backup() -> Result<()> {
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
    fn collected_chunk_is_not_reused_or_relearned_from_stale_state() {
        let ledger = Ledger::default();
        ledger.learn(&[LINK], 1);
        assert_eq!(ledger.witness().retire(&[LINK.name].into(), 2).links, [].into());
        assert!(!ledger.learn(&[LINK], 1));
        assert_eq!(ledger.hold(&[]).find(PRINT, 3), None);
    }
}
