//! Tells the followers of queries when a part of the state has changed. `althing_machine::Consulted` names the parts.

use crate::Realm;
use althing_machine::source_of;
use althing_state::Writes;
use parking_lot::Mutex;
use std::collections::HashMap;
use tokio::sync::watch;

/// The last entry that has changed each source. The applier keeps this, and announces it with the state.
#[derive(Default)]
pub(crate) struct LastChanges {
    by_source: HashMap<String, u64>,
    /// The index of the last snapshot that has replaced the state.
    replaced: u64,
}

impl LastChanges {
    pub(crate) fn note(&mut self, index: u64, writes: &Writes) {
        for source in writes.iter().filter_map(|(key, _)| source_of(key)) {
            match self.by_source.get_mut(source) {
                Some(last) => *last = index,
                None => drop(self.by_source.insert(source.to_owned(), index)),
            }
        }
    }

    pub(crate) fn note_replaced(&mut self, index: u64) {
        self.replaced = index;
    }

    fn of(&self, source: &str) -> u64 {
        self.by_source.get(source).copied().unwrap_or(0).max(self.replaced)
    }
}

/// The sources that somebody follows.
#[derive(Default)]
pub(crate) struct Followed(Mutex<HashMap<String, watch::Sender<u64>>>);

impl Followed {
    /// Call this once the state with these changes is published.
    pub(crate) fn announce(&self, changes: &LastChanges) {
        self.0.lock().retain(|source, followers| {
            let last = changes.of(source);
            if *followers.borrow() < last {
                followers.send_replace(last);
            }
            !followers.is_closed()
        });
    }
}

impl Realm {
    /// Watches an index after which `source` has not changed.
    pub fn changes_of(&self, source: &str) -> watch::Receiver<u64> {
        let mut followed = self.core.execution.followed.0.lock();
        let now = || watch::Sender::new(self.local_view().applied().index);
        followed.entry(source.to_owned()).or_insert_with(now).subscribe()
    }
}
