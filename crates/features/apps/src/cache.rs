//! Remembers verified secrets until the state changes, which saves most requests a switch of threads.

use althing_protocol::Result;
use althing_realm::{View, blocking};
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::Arc;

/// Holds only successful lookups, so strangers cannot make it grow.
pub(crate) struct Cache<T>(Mutex<AtIndex<T>>);

struct AtIndex<T> {
    index: u64,
    found: HashMap<blake3::Hash, Arc<T>>,
}

impl<T: Send + 'static> Cache<T> {
    pub(crate) fn new() -> Self {
        Self(Mutex::new(AtIndex { index: 0, found: HashMap::new() }))
    }

    /// Returns what `read` finds in `view`. `key` must cover all other inputs of `read`, which may block.
    pub(crate) async fn get(
        &self,
        view: View,
        key: blake3::Hash,
        read: impl FnOnce(&View) -> Result<Option<T>> + Send + 'static,
    ) -> Result<Option<Arc<T>>> {
        let index = view.applied().index;
        if let Some(known) = self.known(index, &key) {
            return Ok(Some(known));
        }
        let Some(value) = blocking(move || read(&view)).await? else { return Ok(None) };
        let value = Arc::new(value);
        let mut cached = self.0.lock();
        if cached.index != index {
            cached.index = index;
            cached.found.clear();
        }
        cached.found.insert(key, Arc::clone(&value));
        Ok(Some(value))
    }

    fn known(&self, index: u64, key: &blake3::Hash) -> Option<Arc<T>> {
        let cached = self.0.lock();
        cached.found.get(key).filter(|_| cached.index == index).cloned()
    }
}
