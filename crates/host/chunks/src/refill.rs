//! Bulk-loads chunks into a stopped node's store, batching flushes. All functions block.

use crate::{Disk, Part, disk_id};
use althing_context::durable::failed;
use althing_protocol::{Hash, Result};
use bytes::Bytes;
use rustix::fs::{fstatfs, syncfs};
use std::{
    collections::BTreeSet,
    fs::{self, File},
    io::{self, Write},
    iter,
    path::Path,
    sync::mpsc::{SyncSender, sync_channel},
    thread::{self, JoinHandle},
};
use tempfile::TempPath;

/// Maximum number of chunks per batched flush.
const BATCH_CHUNKS_MAX: usize = 4_096;
/// Magic numbers of ext4, XFS, Btrfs and F2FS. On other file systems, such as FUSE, `syncfs` may return before the data
/// is durable.
const FLUSHED_BY_SYNCFS: [u32; 4] = [0xef53, 0x5846_5342, 0x9123_683e, 0xf2f5_2010];

type Written = (TempPath, Part);

/// Adds chunks to a store, preserving existing ones. Fails on I/O errors or a full disk.
pub struct Refill {
    disk: Disk,
    flusher: Option<(SyncSender<Written>, JoinHandle<io::Result<()>>)>,
}

impl Refill {
    /// Opens the chunk folder `dir` and removes temporary files left by an interrupted restore.
    pub fn begin(dir: &Path) -> Result<Self> {
        let [disk, target] = [dir; 2].map(|dir| Disk::new(dir.to_owned(), 0));
        disk_id::claim(dir)?;
        disk.clear_scratch()?;
        // Open this before any write, because `syncfs` only reports errors that occur after its file was opened.
        let file_system = disk.temporary().map_err(failed(dir))?.into_file();
        let (sender, written) = sync_channel(BATCH_CHUNKS_MAX);
        let flusher = thread::Builder::new().name("restore-flush".into()).spawn(move || {
            let batch = |first| iter::once(first).chain(written.try_iter()).take(BATCH_CHUNKS_MAX);
            written.iter().try_for_each(|it| persist(&target, &file_system, batch(it).collect()))
        });
        Ok(Self { disk, flusher: Some((sender, flusher.map_err(failed(dir))?)) })
    }

    /// Whether the disk has an intact copy of the chunk.
    pub fn has(&self, name: Hash) -> bool {
        matches!(self.disk.get(Part::copy(name)), Ok(Some(_)))
    }

    /// Adds a chunk. The caller must have verified that `pieces` hash to `name`.
    pub fn chunk(&mut self, name: Hash, pieces: &[Bytes]) -> Result<()> {
        let mut file = self.disk.temporary().map_err(failed(&self.disk.dir))?;
        pieces.iter().try_for_each(|it| file.write_all(it)).map_err(failed(&self.disk.dir))?;
        let written = (file.into_temp_path(), Part::copy(name));
        let is_sent = self.flusher.as_ref().is_some_and(|(sender, _)| sender.send(written).is_ok());
        if is_sent { Ok(()) } else { self.finish() }
    }

    /// Waits until all chunks are durable. No more may be added afterwards.
    pub fn finish(&mut self) -> Result<()> {
        // Dropping the sender stops the flusher thread.
        let flushed = self.flusher.take().map(|(_, thread)| thread).map(JoinHandle::join);
        let flushed = flushed.and_then(Result::ok).unwrap_or(Err(io::ErrorKind::BrokenPipe.into()));
        flushed.map_err(failed(&self.disk.dir))
    }
}

/// Waits for the flusher, which could otherwise recreate the folder after the caller deletes it.
impl Drop for Refill {
    fn drop(&mut self) {
        drop(self.finish());
    }
}

/// Flushes the files before renaming them into place, so that a power cut cannot leave a torn chunk.
fn persist(disk: &Disk, file_system: &File, batch: Vec<Written>) -> io::Result<()> {
    sync(file_system, batch.iter().map(|(file, _)| file))?;
    let mut folders = BTreeSet::new();
    for (file, part) in batch {
        let path = disk.file(part);
        for folder in path.ancestors().skip(1).take_while(|it| it.starts_with(&disk.dir)) {
            if folders.insert(folder.to_owned()) {
                fs::create_dir_all(folder)?;
            }
        }
        file.persist(path)?;
        // Free these pages, so that later chunks do not evict other data from the page cache.
        disk.uncache(part);
    }
    sync(file_system, folders.iter())
}

fn sync(file_system: &File, mut paths: impl Iterator<Item: AsRef<Path>>) -> io::Result<()> {
    if !FLUSHED_BY_SYNCFS.contains(&(fstatfs(file_system)?.f_type as u32)) {
        return paths.try_for_each(|path| File::open(path)?.sync_all());
    }
    syncfs(file_system)?;
    // Flush again: without a journal, ext4 writes its last blocks after flushing the disk cache.
    file_system.sync_all()
}
