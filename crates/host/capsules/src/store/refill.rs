//! Fills the folder of capsules of a stopped node, with few flushes. All functions block.

use super::{Disk, Part, disk_id, failed};
use althing_protocol::{Hash, Result};
use bytes::Bytes;
use rustix::fs::{fstatfs, syncfs};
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, Write};
use std::sync::mpsc::{SyncSender, sync_channel};
use std::thread::{self, JoinHandle};
use std::{iter, path::Path};
use tempfile::TempPath;

/// The chunks that are written during a flush share the next flush, up to this number.
const BATCH_CHUNKS_MAX: usize = 4_096;
/// ext4, XFS, Btrfs and F2FS. On others, such as FUSE, `syncfs` may return before the files are on disk.
const FLUSHED_BY_SYNCFS: [u32; 4] = [0xef53, 0x5846_5342, 0x9123_683e, 0xf2f5_2010];

type Written = (TempPath, Part);

/// Adds chunks to a folder. Chunks that are there already stay. A disk that fails or is full gives an error.
pub struct Refill {
    disk: Disk,
    flusher: Option<(SyncSender<Written>, JoinHandle<io::Result<()>>)>,
}

impl Refill {
    /// `dir` is the node's folder for chunks. Removes the unnamed files of a killed restore.
    pub fn begin(dir: &Path) -> Result<Self> {
        let [disk, target] = [dir; 2].map(|dir| Disk::new(dir.to_owned(), 0));
        disk_id::claim(dir)?;
        disk.clear_scratch()?;
        // `syncfs` reports the errors since its file was opened, so this file is older than all writes.
        let file_system = disk.temporary().map_err(failed(dir))?.into_file();
        let (sender, written) = sync_channel(BATCH_CHUNKS_MAX);
        let flusher = thread::Builder::new().name("restore-flush".into()).spawn(move || {
            let batch = |first| iter::once(first).chain(written.try_iter()).take(BATCH_CHUNKS_MAX);
            written.iter().try_for_each(|it| persist(&target, &file_system, batch(it).collect()))
        });
        Ok(Self { disk, flusher: Some((sender, flusher.map_err(failed(dir))?)) })
    }

    /// Whether the disk has a whole copy of the chunk.
    pub fn has(&self, name: Hash) -> bool {
        matches!(self.disk.get(Part::copy(name)), Ok(Some(_)))
    }

    /// Adds a copy of a chunk. The caller has compared `pieces` with `name`.
    pub fn chunk(&mut self, name: Hash, pieces: &[Bytes]) -> Result<()> {
        let mut file = self.disk.temporary().map_err(failed(&self.disk.dir))?;
        pieces.iter().try_for_each(|it| file.write_all(it)).map_err(failed(&self.disk.dir))?;
        let written = (file.into_temp_path(), Part::copy(name));
        let is_sent = self.flusher.as_ref().is_some_and(|(sender, _)| sender.send(written).is_ok());
        if is_sent { Ok(()) } else { self.finish() }
    }

    /// Waits until all chunks are durable. No chunk may follow.
    pub fn finish(&mut self) -> Result<()> {
        // Without its sender, the thread ends.
        let flushed = self.flusher.take().map(|(_, thread)| thread).map(JoinHandle::join);
        let flushed = flushed.and_then(Result::ok).unwrap_or(Err(io::ErrorKind::BrokenPipe.into()));
        flushed.map_err(failed(&self.disk.dir))
    }
}

/// The caller may remove the folder next, and a running flush would make it again.
impl Drop for Refill {
    fn drop(&mut self) {
        drop(self.finish());
    }
}

/// The files get their names only after a flush, so a power cut leaves no torn chunk.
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
