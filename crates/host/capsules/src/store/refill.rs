//! Fills the folder of capsules of a stopped node, with few flushes. All functions block.

use super::{Disk, Part, disk_id, failed};
use althing_protocol::{Hash, Result};
use bytes::Bytes;
use rustix::fs::{Advice, fadvise, fstatfs, syncfs};
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use tempfile::{NamedTempFile, TempPath};

const BATCH_CHUNKS: usize = 4_096;
/// Linux joins smaller files into large writes, if it need not begin each file's write at once.
const EARLY_WRITE_BYTES_MIN: usize = 256 << 10;
/// ext4, XFS, Btrfs and F2FS. On others, such as FUSE, `syncfs` may return before the files are on disk.
const FLUSHED_BY_SYNCFS: [u32; 4] = [0xef53, 0x5846_5342, 0x9123_683e, 0xf2f5_2010];

/// Adds chunks to a folder. Chunks that are there already stay. A disk that fails or is full gives an error.
pub struct Refill {
    disk: Disk,
    /// `syncfs` reports the errors since its file was opened, so this file is older than all writes.
    file_system: NamedTempFile,
    /// These files get their names only after a flush, so a power cut leaves no torn chunk.
    batch: Vec<(TempPath, PathBuf)>,
}

impl Refill {
    /// `dir` is the node's folder for chunks. Removes the unnamed files of a killed restore.
    pub fn begin(dir: &Path) -> Result<Self> {
        let disk = Disk::new(dir.to_owned(), 0);
        disk_id::claim(dir)?;
        disk.clear_scratch()?;
        Ok(Self { file_system: disk.temporary().map_err(failed(dir))?, disk, batch: Vec::new() })
    }

    /// Whether the disk has a whole copy of the chunk.
    pub fn has(&self, name: Hash) -> bool {
        matches!(self.disk.get(Part::copy(name)), Ok(Some(_)))
    }

    /// Adds a copy of a chunk at the next [`flush`](Self::flush). The caller has compared `pieces` with `name`.
    pub fn chunk(&mut self, name: Hash, pieces: &[Bytes]) -> Result<()> {
        let failed = failed(&self.disk.dir);
        let mut file = self.disk.temporary().map_err(failed)?;
        pieces.iter().try_for_each(|piece| file.write_all(piece)).map_err(failed)?;
        if pieces.iter().map(Bytes::len).sum::<usize>() >= EARLY_WRITE_BYTES_MIN {
            // With this hint, the disk writes while the next chunks are decrypted.
            let _ = fadvise(&file, 0, None, Advice::DontNeed);
        }
        self.batch.push((file.into_temp_path(), self.disk.file(Part::copy(name))));
        if self.batch.len() < BATCH_CHUNKS { Ok(()) } else { self.flush() }
    }

    /// Makes the added chunks durable.
    pub fn flush(&mut self) -> Result<()> {
        let failed = failed(&self.disk.dir);
        self.sync(self.batch.iter().map(|(file, _)| file)).map_err(failed)?;
        let above = self.batch.iter().flat_map(|(_, path)| path.ancestors().skip(1));
        let inside = above.filter(|folder| folder.starts_with(&self.disk.dir));
        let folders: BTreeSet<_> = inside.map(Path::to_owned).collect();
        folders.iter().try_for_each(fs::create_dir_all).map_err(failed)?;
        let named = self.batch.drain(..).try_for_each(|(file, path)| file.persist(path));
        named.map_err(|it| failed(it.error))?;
        self.sync(folders.iter()).map_err(failed)
    }

    fn sync(&self, mut paths: impl Iterator<Item: AsRef<Path>>) -> io::Result<()> {
        if !FLUSHED_BY_SYNCFS.contains(&(fstatfs(&self.file_system)?.f_type as u32)) {
            return paths.try_for_each(|path| File::open(path)?.sync_all());
        }
        syncfs(&self.file_system)?;
        // Without a journal, ext4 writes its last blocks after it has flushed the disk's cache.
        self.file_system.as_file().sync_all()
    }
}
