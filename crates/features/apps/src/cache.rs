//! Remembers verified secrets until their record changes, which saves most requests a switch of threads.

use althing_protocol::Result;
use althing_realm::{View, blocking, kv};
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::Arc;

/// A cache of this size starts over.
const ENTRIES_MAX: usize = 1_024;

/// Holds only successful lookups, so strangers cannot fill it.
pub(crate) struct Cache<T>(Mutex<HashMap<blake3::Hash, Entry<T>>>);

/// What a secret stands for, and the key of the record that says so.
pub(crate) struct Verified<T> {
    pub(crate) value: T,
    pub(crate) record: String,
}

struct Entry<T> {
    value: Arc<T>,
    record: String,
    revision: u64,
    /// A log index at which the record had that revision.
    checked_at: u64,
}

impl<T: Send + Sync + 'static> Cache<T> {
    pub(crate) fn new() -> Self {
        Self(Mutex::default())
    }

    /// Returns what `read` finds in `view`. Its result must depend only on `key` and the record. It may block.
    pub(crate) async fn get(
        &self,
        view: View,
        key: blake3::Hash,
        read: impl FnOnce(&View) -> Result<Option<Verified<T>>> + Send + 'static,
    ) -> Result<Option<Arc<T>>> {
        if let Some(known) = self.known(&view, &key)? {
            return Ok(Some(known));
        }
        let lookup = move || -> Result<Option<Entry<T>>> {
            let Some(Verified { value, record }) = read(&view)? else { return Ok(None) };
            let revision = kv::revision(&view, &record)?;
            let checked_at = view.applied().index;
            Ok(Some(Entry { value: Arc::new(value), record, revision, checked_at }))
        };
        let Some(entry) = blocking(lookup).await? else { return Ok(None) };
        let value = Arc::clone(&entry.value);
        let mut entries = self.0.lock();
        if entries.len() >= ENTRIES_MAX {
            entries.clear();
        }
        entries.insert(key, entry);
        Ok(Some(value))
    }

    fn known(&self, view: &View, key: &blake3::Hash) -> Result<Option<Arc<T>>> {
        let index = view.applied().index;
        let record = match self.0.lock().get(key) {
            None => return Ok(None),
            Some(entry) if entry.checked_at == index => return Ok(Some(Arc::clone(&entry.value))),
            Some(entry) => entry.record.clone(),
        };
        // This small record was read before, so a blocking thread would usually cost more than the read.
        let revision = kv::revision(view, &record)?;
        let mut entries = self.0.lock();
        let Some(entry) = entries.get_mut(key).filter(|entry| entry.revision == revision) else {
            return Ok(None);
        };
        entry.checked_at = index;
        Ok(Some(Arc::clone(&entry.value)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::sys;
    use althing_test_host::TestHost;

    #[tokio::test]
    async fn only_a_change_of_its_record_ends_an_entry() {
        let node = TestHost::new(Vec::new()).node().await;
        let cache = Cache::<u8>::new();
        for (written, value, expected) in [("/record", 1, 1), ("/other", 2, 1), ("/record", 3, 3)] {
            node.submit(sys::put(written, "x")).await;
            let read = move |_: &View| Ok(Some(Verified { value, record: "/record".to_owned() }));
            let found = cache.get(node.realm.local_view(), blake3::hash(b"secret"), read).await;
            assert_eq!(*found.unwrap().unwrap(), expected);
        }
    }
}
