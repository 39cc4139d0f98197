//! Caches recent results in memory only, because text from private files must not be written to disk.

use althing_operations::{memory, task::spawn};
use althing_protocol::{Error, Result};
use bytes::Bytes;
use futures::future::BoxFuture;
use std::{
    collections::{HashMap, VecDeque},
    hash::Hash,
    sync::Arc,
};
use tokio::sync::Mutex;

/// The per-result overhead for its key and collection entries.
const OVERHEAD_BYTES: usize = 256;

/// A result cache for one kind of work, such as OCR.
pub struct Cache<K> {
    work: &'static str,
    kept: Arc<Mutex<Entries<K>>>,
}

impl<K: Copy + Eq + Hash + Send + 'static> Cache<K> {
    /// Creates a cache, scaling `bytes_max` down on low-memory machines. `work` labels error messages.
    pub fn new(work: &'static str, bytes_max: usize) -> Self {
        Self { work, kept: Arc::new(Mutex::new(Entries::new(memory::share(bytes_max)))) }
    }

    /// Returns the cached result for `key`. On a miss, waits for `turn` and runs `make`.
    pub async fn get_or_make<T: Send + 'static>(
        &self,
        key: K,
        turn: impl Future<Output = Result<T>>,
        make: impl FnOnce(&mut T) -> BoxFuture<'_, Result<Bytes>> + Send + 'static,
    ) -> Result<Bytes> {
        if let Some(result) = self.kept.lock().await.get(&key) {
            return Ok(result);
        }
        let kept = Arc::clone(&self.kept);
        let mut turn = turn.await?;
        // Check again: an earlier call may have computed this key while we waited.
        if let Some(result) = kept.lock().await.get(&key) {
            return Ok(result);
        }
        // Spawn so that the result is cached even if the caller cancels, letting each retry make progress.
        let task = spawn(async move {
            let result = make(&mut turn).await?;
            kept.lock().await.insert(key, result.clone());
            Ok(result)
        });
        task.await.map_err(|error| {
            Error::unavailable(format!("{} was interrupted ({error}); try again", self.work))
        })?
    }
}

/// Evicts the oldest result when full.
struct Entries<K> {
    results: HashMap<K, Bytes>,
    order: VecDeque<K>,
    bytes: usize,
    bytes_max: usize,
}

impl<K: Copy + Eq + Hash> Entries<K> {
    fn new(bytes_max: usize) -> Self {
        Self { results: HashMap::new(), order: VecDeque::new(), bytes: 0, bytes_max }
    }

    fn get(&self, key: &K) -> Option<Bytes> {
        self.results.get(key).cloned()
    }

    /// Inserts a result, unless `key` is already cached.
    fn insert(&mut self, key: K, result: Bytes) {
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
        let mut cache = Entries::new(3 * (100 + OVERHEAD_BYTES));
        for (key, size) in [(1, 100), (2, 100), (3, 100), (3, 100), (4, 101)] {
            cache.insert(key, vec![0; size].into());
        }
        assert_eq!([1, 2, 3, 4].map(|key| cache.get(&key).is_some()), [false, false, true, true]);
    }
}
