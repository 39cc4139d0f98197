//! Recent results. They stay in memory, because the text of a private file must not reach the disk.

use bytes::Bytes;
use std::{
    collections::{HashMap, VecDeque},
    hash::Hash,
};

/// Each result counts this much more, for its key and its places in the collections.
const OVERHEAD_BYTES: usize = 256;

/// If the cache is full, the oldest result goes.
pub struct Cache<K> {
    results: HashMap<K, Bytes>,
    order: VecDeque<K>,
    bytes: usize,
    bytes_max: usize,
}

impl<K: Copy + Eq + Hash> Cache<K> {
    /// An empty cache.
    pub fn new(bytes_max: usize) -> Self {
        Self { results: HashMap::new(), order: VecDeque::new(), bytes: 0, bytes_max }
    }

    /// The result for `key`, if the cache still has it.
    pub fn get(&self, key: &K) -> Option<Bytes> {
        self.results.get(key).cloned()
    }

    /// Adds a result, unless `key` has one.
    pub fn insert(&mut self, key: K, result: Bytes) {
        if self.results.contains_key(&key) {
            return;
        }
        self.bytes += result.len() + OVERHEAD_BYTES;
        self.results.insert(key, result);
        self.order.push_back(key);
        while self.bytes > self.bytes_max
            && let Some(oldest) = self.order.pop_front().and_then(|key| self.results.remove(&key))
        {
            self.bytes -= oldest.len() + OVERHEAD_BYTES;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_cache_drops_the_oldest_results() {
        let mut cache = Cache::new(3 * (100 + OVERHEAD_BYTES));
        for (key, size) in [(1, 100), (2, 100), (3, 100), (3, 100), (4, 101)] {
            cache.insert(key, vec![0; size].into());
        }
        assert_eq!([1, 2, 3, 4].map(|key| cache.get(&key).is_some()), [false, false, true, true]);
    }
}
