//! Fills the folder of capsules of a stopped node, with few flushes. All functions block.

use super::{Disk, Part, disk_id, failed};
use althing_protocol::{Hash, Result};
use bytes::Bytes;
use rustix::fs::{fstatfs, syncfs};
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, Write};
use std::thread::{self, JoinHandle};
use std::{mem, path::Path, sync::Arc};
use tempfile::TempPath;

/// So many chunks, or so many bytes, are flushed together while the next ones are written.
const BATCH_CHUNKS: usize = 4_096;
const BATCH_BYTES: usize = 64 << 20;
/// ext4, XFS, Btrfs and F2FS. On others, such as FUSE, `syncfs` may return before the files are on disk.
const FLUSHED_BY_SYNCFS: [u32; 4] = [0xef53, 0x5846_5342, 0x9123_683e, 0xf2f5_2010];

/// Adds chunks to a folder. Chunks that are there already stay. A disk that fails or is full gives an error.
pub struct Refill {
    disk: Arc<Disk>,
    /// `syncfs` reports the errors since its file was opened, so this file is older than all writes.
    file_system: Arc<File>,
    batch: Vec<(TempPath, Part)>,
    batch_bytes: usize,
    flushing: Option<JoinHandle<io::Result<()>>>,
}

impl Refill {
    /// `dir` is the node's folder for chunks. Removes the unnamed files of a killed restore.
    pub fn begin(dir: &Path) -> Result<Self> {
        let disk = Arc::new(Disk::new(dir.to_owned(), 0));
        disk_id::claim(dir)?;
        disk.clear_scratch()?;
        let file_system = Arc::new(disk.temporary().map_err(failed(dir))?.into_file());
        Ok(Self { disk, file_system, batch: Vec::new(), batch_bytes: 0, flushing: None })
    }

    /// Whether the disk has a whole copy of the chunk.
    pub fn has(&self, name: Hash) -> bool {
        matches!(self.disk.get(Part::copy(name)), Ok(Some(_)))
    }

    /// Adds a copy of a chunk at the next [`flush`](Self::flush). The caller has compared `pieces` with `name`.
    pub fn chunk(&mut self, name: Hash, pieces: &[Bytes]) -> Result<()> {
        let mut file = self.disk.temporary().map_err(failed(&self.disk.dir))?;
        pieces.iter().try_for_each(|it| file.write_all(it)).map_err(failed(&self.disk.dir))?;
        self.batch.push((file.into_temp_path(), Part::copy(name)));
        self.batch_bytes += pieces.iter().map(Bytes::len).sum::<usize>();
        let is_full = self.batch.len() >= BATCH_CHUNKS || self.batch_bytes >= BATCH_BYTES;
        if is_full { self.begin_flush().map_err(failed(&self.disk.dir)) } else { Ok(()) }
    }

    /// Makes the added chunks durable.
    pub fn flush(&mut self) -> Result<()> {
        self.begin_flush().and_then(|()| self.wait()).map_err(failed(&self.disk.dir))
    }

    fn begin_flush(&mut self) -> io::Result<()> {
        self.wait()?;
        let (disk, file_system) = (Arc::clone(&self.disk), Arc::clone(&self.file_system));
        let batch = mem::take(&mut self.batch);
        self.batch_bytes = 0;
        let flushing = thread::Builder::new().spawn(move || persist(&disk, &file_system, batch));
        flushing.map(|flushing| self.flushing = Some(flushing))
    }

    fn wait(&mut self) -> io::Result<()> {
        let joined = self.flushing.take().map_or(Ok(Ok(())), JoinHandle::join);
        joined.map_err(|_| io::Error::other("a flush has failed"))?
    }
}

/// The caller may remove the folder next, and a running flush would make it again.
impl Drop for Refill {
    fn drop(&mut self) {
        drop(self.wait());
    }
}

/// The files get their names only after a flush, so a power cut leaves no torn chunk.
fn persist(disk: &Disk, file_system: &File, batch: Vec<(TempPath, Part)>) -> io::Result<()> {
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
        // The next chunks reuse these pages, and push nothing else out of the page cache.
        disk.uncache(part);
    }
    sync(file_system, folders.iter())
}

fn sync(file_system: &File, mut paths: impl Iterator<Item: AsRef<Path>>) -> io::Result<()> {
    if !FLUSHED_BY_SYNCFS.contains(&(fstatfs(file_system)?.f_type as u32)) {
        return paths.try_for_each(|path| File::open(path)?.sync_all());
    }
    syncfs(file_system)?;
    // Without a journal, ext4 writes its last blocks after it has flushed the disk's cache.
    file_system.sync_all()
}
