//! The cache's finished files, which are deleted whenever their space is needed. All functions block.
//!
//! A file is named `KEY.SOURCE.BYTES`, so a directory listing is enough to rebuild the index after a restart.

use crate::limits::CACHED_RESULTS_MAX;
use althing_protocol::Hash;
use parking_lot::{Mutex, MutexGuard};
use std::{
    cmp::Reverse,
    collections::{BinaryHeap, HashMap},
    fs::{self, File},
    io,
    path::{Path, PathBuf},
    sync::{Arc, OnceLock, Weak},
};
use tempfile::TempPath;
use uuid::Uuid;

/// The usual allocation unit of a file system.
const DISK_BLOCK_BYTES: u64 = 4 << 10;

/// The cached files of one disk.
pub struct CacheDir {
    dir: PathBuf,
    index: OnceLock<Mutex<Index>>,
}

#[derive(Default)]
struct Index {
    items: HashMap<Hash, Item>,
    bytes: u64,
    /// Counts accesses.
    clock: u64,
}

struct Item {
    /// The capsule that the file was derived from.
    source: Uuid,
    bytes: u64,
    /// The clock at the last access, or zero if there was none since the node started.
    used: u64,
    /// The handle that readers share. Deleting an open file would free no space.
    open: Weak<File>,
}

impl Index {
    fn add(&mut self, key: Hash, item: Item) {
        self.bytes += item.bytes;
        self.bytes -= self.items.insert(key, item).map_or(0, |replaced| replaced.bytes);
    }

    fn tick(&mut self) -> u64 {
        self.clock += 1;
        self.clock
    }
}

impl CacheDir {
    pub(crate) fn new(dir: PathBuf) -> Self {
        Self { dir, index: OnceLock::new() }
    }

    /// Their total size.
    pub fn bytes(&self) -> u64 {
        self.index().bytes
    }

    /// Whether another file would exceed the limit on their number.
    pub fn is_full(&self) -> bool {
        self.index().items.len() >= CACHED_RESULTS_MAX
    }

    /// Whether a file is cached under `key`.
    pub fn contains(&self, key: &Hash) -> bool {
        self.index().items.contains_key(key)
    }

    /// Opens a file, which is not evicted while the handle lives.
    pub fn open(&self, key: &Hash) -> Option<Arc<File>> {
        let mut index = self.index();
        let now = index.tick();
        let item = index.items.get_mut(key)?;
        let reopen = || File::open(self.path(key, item)).ok().map(Arc::new);
        let file = item.open.upgrade().or_else(reopen)?;
        item.open = Arc::downgrade(&file);
        item.used = now;
        Some(file)
    }

    /// Moves `file` from `path` into the cache. It is not flushed, because readers detect a torn file and replace it.
    pub fn insert(
        &self,
        key: Hash,
        source: Uuid,
        file: &Arc<File>,
        path: TempPath,
    ) -> io::Result<()> {
        self.remove(&key);
        if self.is_full() {
            self.evict(1);
        }
        fs::create_dir_all(&self.dir)?;
        let bytes = file.metadata()?.len().next_multiple_of(DISK_BLOCK_BYTES);
        let mut index = self.index();
        let item = Item { source, bytes, used: index.tick(), open: Arc::downgrade(file) };
        path.persist(self.path(&key, &item))?;
        index.add(key, item);
        Ok(())
    }

    /// Deletes the file under `key`.
    pub fn remove(&self, key: &Hash) {
        let mut index = self.index();
        if let Some(item) = index.items.remove(key) {
            index.bytes -= item.bytes;
            // If this fails, `prune` tries again.
            let _ = fs::remove_file(self.path(key, &item));
        }
    }

    /// Deletes the least recently used files to free `bytes`. Returns false if it freed less.
    pub fn evict(&self, mut bytes: u64) -> bool {
        if bytes == 0 {
            return true;
        }
        let index = self.index();
        let idle = index.items.iter().filter(|(_, item)| item.open.strong_count() == 0);
        let mut by_age: BinaryHeap<_> = idle.map(|(key, item)| (Reverse(item.used), key)).collect();
        let mut oldest = Vec::new();
        while bytes > 0
            && let Some((_, key)) = by_age.pop()
        {
            bytes = bytes.saturating_sub(index.items[key].bytes);
            oldest.push(*key);
        }
        drop(index);
        oldest.iter().for_each(|key| self.remove(key));
        bytes == 0
    }

    /// Deletes the files whose source `is_gone`, and those that the index lacks, as after a late mount.
    pub fn prune(&self, is_gone: impl Fn(Uuid) -> bool) {
        for path in self.list() {
            let Some((key, listed)) = parse(&path) else { continue };
            if is_gone(listed.source) {
                self.remove(&key);
            }
            if self.index().items.get(&key).is_none_or(|item| self.path(&key, item) != path) {
                let _ = fs::remove_file(path);
            }
        }
    }

    fn index(&self) -> MutexGuard<'_, Index> {
        let load = || {
            let mut index = Index::default();
            for (key, item) in self.list().filter_map(|path| parse(&path)) {
                index.add(key, item);
            }
            Mutex::new(index)
        };
        self.index.get_or_init(load).lock()
    }

    fn list(&self) -> impl Iterator<Item = PathBuf> {
        let entries = fs::read_dir(&self.dir).into_iter().flatten();
        entries.map_while(Result::ok).map(|entry| entry.path())
    }

    fn path(&self, key: &Hash, item: &Item) -> PathBuf {
        self.dir.join(format!("{key}.{}.{}", item.source, item.bytes))
    }
}

fn parse(path: &Path) -> Option<(Hash, Item)> {
    let mut fields = path.file_name()?.to_str()?.split('.');
    let key = fields.next()?.parse().ok()?;
    let source = fields.next()?.parse().ok()?;
    let bytes = fields.next()?.parse().ok()?;
    Some((key, Item { source, bytes, used: 0, open: Weak::new() }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Write as _;
    use tempfile::{NamedTempFile, TempDir};

    fn key(number: u8) -> Hash {
        Hash([number; 32])
    }

    fn with_four_files(dir: &TempDir) -> CacheDir {
        let cache = CacheDir::new(dir.path().into());
        for number in 0..4 {
            let (mut file, path) = NamedTempFile::new_in(dir).unwrap().into_parts();
            file.write_all(b"tile").unwrap();
            let source = Uuid::from_u128(number.into());
            cache.insert(key(number), source, &Arc::new(file), path).unwrap();
        }
        cache
    }

    fn after_restart(dir: &TempDir) -> Vec<u8> {
        let cache = CacheDir::new(dir.path().into());
        (0..4).filter(|number| cache.contains(&key(*number))).collect()
    }

    #[test]
    fn eviction_takes_the_least_recently_used_files_and_spares_open_ones() {
        let dir = TempDir::new().unwrap();
        let cache = with_four_files(&dir);
        cache.open(&key(0)).unwrap();
        assert!(cache.evict(DISK_BLOCK_BYTES + 1));
        assert_eq!(after_restart(&dir), [0, 3]);

        let _reader = cache.open(&key(3)).unwrap();
        assert!(!cache.evict(2 * DISK_BLOCK_BYTES));
        assert_eq!(after_restart(&dir), [3]);
        assert_eq!(cache.bytes(), DISK_BLOCK_BYTES);
    }

    #[test]
    fn pruning_deletes_files_of_destroyed_capsules_and_untracked_files() {
        let dir = TempDir::new().unwrap();
        let before_mount = CacheDir::new(dir.path().into());
        assert_eq!(before_mount.bytes(), 0);
        with_four_files(&dir).prune(|source| source == Uuid::from_u128(2));
        assert_eq!(after_restart(&dir), [0, 1, 3]);
        before_mount.prune(|_| false);
        assert!(after_restart(&dir).is_empty());
    }

    #[test]
    fn the_number_of_files_is_limited() {
        let dir = TempDir::new().unwrap();
        let cache = CacheDir::new(dir.path().into());
        for number in 0..CACHED_RESULTS_MAX {
            let item = Item { source: Uuid::nil(), bytes: 1, used: 0, open: Weak::new() };
            cache.index().add(Hash::of(&number.to_be_bytes()), item);
        }
        let (file, path) = NamedTempFile::new_in(&dir).unwrap().into_parts();
        cache.insert(key(0), Uuid::nil(), &Arc::new(file), path).unwrap();
        assert!(cache.contains(&key(0)));
        assert_eq!(cache.index().items.len(), CACHED_RESULTS_MAX);
    }
}
