//! Copies and shards as files: `chunks/AB/NAME` and `shards/FORM/AB/NAME`. All functions block.

use crate::{
    Part, cache_dir::CacheDir, disk_id, group_commit::Queue, layout::Form, part::PART_BYTES_MAX,
};
use althing_context::durable::{failed, make_folder};
use althing_protocol::{Cause, Error, Hash, Result, if_exists};
use bytes::Bytes;
use rustix::fs::{Advice, StatVfs, fadvise};
use std::{
    collections::BTreeSet,
    fs::{self, DirEntry, File},
    io::{self, Read, Write},
    path::{Path, PathBuf},
};
use tempfile::NamedTempFile;

/// A node's directory of copies and shards.
pub struct Disk {
    pub(crate) dir: PathBuf,
    free_bytes_min: u64,
    /// Directories whose entries this process has fsynced. Existence is not enough: the fsync may have failed or still
    /// be running on another thread.
    flushed: parking_lot::Mutex<BTreeSet<PathBuf>>,
    pub(crate) queue: parking_lot::Mutex<Queue>,
    /// Cached files, which give way to chunks.
    pub cache: CacheDir,
}

impl Disk {
    /// Touches nothing on the disk yet.
    pub fn new(dir: PathBuf, free_bytes_min: u64) -> Self {
        let cache = CacheDir::new(dir.join("cache"));
        Self { dir, cache, free_bytes_min, flushed: Default::default(), queue: Default::default() }
    }

    fn root(&self, form: Form) -> PathBuf {
        match form {
            Form::Copy => self.dir.join("chunks"),
            Form::Shard { .. } => self.dir.join(format!("shards/{form}")),
        }
    }

    fn folder(&self, part: Part) -> PathBuf {
        self.root(part.form).join(format!("{:02x}", part.name.0[0]))
    }

    /// Where `part` is stored.
    pub fn file(&self, part: Part) -> PathBuf {
        self.folder(part).join(part.name.to_string())
    }

    /// Lists the copy and shard forms that may exist on this disk. There are few, so shard lookups can probe each
    /// instead of listing a large directory.
    fn all_forms(&self) -> io::Result<Vec<Form>> {
        let mut forms = vec![Form::Copy];
        for entry in if_exists(fs::read_dir(self.dir.join("shards")))?.into_iter().flatten() {
            forms.extend(Form::of_shard(&entry?.file_name().to_string_lossy()));
        }
        Ok(forms)
    }

    /// Returns the path of the keyring's backup of the wrapped keys.
    pub fn spare_keys(&self) -> PathBuf {
        self.dir.join("keys.json")
    }

    /// Holds incomplete files. Emptied at startup.
    fn scratch(&self) -> PathBuf {
        self.dir.join("scratch")
    }

    pub(crate) fn clear_scratch(&self) -> Result<()> {
        if_exists(fs::remove_dir_all(self.scratch())).map(drop).map_err(failed(&self.dir))
    }

    /// A file that is deleted on drop.
    pub fn temporary(&self) -> io::Result<NamedTempFile> {
        make_folder(&self.scratch())?;
        NamedTempFile::new_in(self.scratch())
    }

    fn file_system(&self) -> Option<StatVfs> {
        self.dir.ancestors().find_map(|dir| rustix::fs::statvfs(dir).ok())
    }

    /// The file system's free space, if it can be read.
    pub fn free_bytes(&self) -> Option<u64> {
        self.file_system().map(|disk| disk.f_bavail.saturating_mul(disk.f_frsize))
    }

    /// The file system's size, if it can be read.
    pub fn size_bytes(&self) -> Option<u64> {
        self.file_system().map(|disk| disk.f_blocks.saturating_mul(disk.f_frsize))
    }

    /// Whether the directory is on the disk that it was set up on.
    pub fn is_mounted(&self) -> bool {
        !disk_id::is_other_disk(&self.dir)
    }

    /// The bytes still available for chunks, including those that the cache would give up. None if the disk does not
    /// report them, or is not mounted.
    pub fn room_bytes(&self) -> Option<u64> {
        let free = self.free_bytes().filter(|_| self.is_mounted())?;
        Some(free.saturating_add(self.cache.bytes()).saturating_sub(self.free_bytes_min))
    }

    /// Checks for free space, evicting cached files if necessary. Leaves a reserve because the log may share this disk,
    /// and a leader steps down when space is low.
    pub fn check_room(&self, bytes: u64) -> Result<()> {
        let needed = self.free_bytes_min.saturating_add(bytes);
        if self.free_bytes().is_none_or(|free| self.cache.evict(needed.saturating_sub(free))) {
            return Ok(());
        }
        let dir = self.dir.display();
        let reserve = self.free_bytes_min;
        Err(Error::exhausted(format!(
            "disk under {dir}: is too full for more files, since {reserve} bytes must stay free; \
             add a machine or a larger disk, or delete files: `althing status` says what would help"
        ))
        .because(Cause::DiskFull))
    }

    /// Stores and flushes `parts`.
    pub fn put(&self, parts: &[(Part, Bytes)]) -> Result<()> {
        disk_id::claim(&self.dir)?;
        self.check_room(parts.iter().map(|(_, bytes)| bytes.len() as u64).sum())?;
        self.write(parts).map_err(failed(&self.dir))
    }

    /// Writes `parts` in phases, so that the file system can merge their flushes.
    fn write(&self, parts: &[(Part, Bytes)]) -> io::Result<()> {
        let write = |(_, bytes): &(Part, Bytes)| {
            let mut file = self.temporary()?;
            file.write_all(bytes)?;
            // This hint makes Linux start writeback now instead of at fsync.
            let _ = fadvise(&file, 0, None, Advice::DontNeed);
            Ok(file)
        };
        let files = parts.iter().map(write).collect::<io::Result<Vec<_>>>()?;
        files.iter().try_for_each(|file| file.as_file().sync_data())?;
        let folders: BTreeSet<_> = parts.iter().map(|(part, _)| self.folder(*part)).collect();
        folders.iter().try_for_each(|folder| self.make_durable_folder(folder))?;
        for (file, (part, _)) in files.into_iter().zip(parts) {
            file.persist(self.file(*part))?;
        }
        folders.iter().try_for_each(|folder| File::open(folder)?.sync_all())
    }

    /// Creates `folder` and fsyncs its directory entry and those of its ancestors.
    fn make_durable_folder(&self, folder: &Path) -> io::Result<()> {
        if self.flushed.lock().contains(folder) && folder.exists() {
            return Ok(());
        }
        let Some(parent) = folder.parent() else { return Ok(()) };
        if folder != self.dir {
            self.make_durable_folder(parent)?;
        }
        fs::create_dir_all(folder)?;
        File::open(parent)?.sync_all()?;
        self.flushed.lock().insert(folder.to_owned());
        Ok(())
    }

    /// Reads and verifies a part. Returns `None` if it is missing or corrupt.
    pub fn get(&self, part: Part) -> Result<Option<Vec<u8>>> {
        Ok(read_file(&self.file(part)).map_err(failed(&self.dir))?.filter(|bytes| part.is(bytes)))
    }

    /// Evicts the part from the page cache, so that the next read hits the disk.
    pub(crate) fn uncache(&self, part: Part) {
        if let Ok(file) = File::open(self.file(part)) {
            let _ = fadvise(&file, 0, None, Advice::DontNeed);
        }
    }

    /// Whether `part` has a file.
    pub fn has(&self, part: Part) -> bool {
        self.file(part).exists()
    }

    /// Returns the copies and shards stored on this disk for each of `names`.
    pub fn forms(&self, names: &[Hash]) -> Result<Vec<Vec<Form>>> {
        let all = self.all_forms().map_err(failed(&self.dir))?;
        let forms = |name| all.iter().copied().filter(move |&form| self.has(Part { name, form }));
        Ok(names.iter().map(|name| forms(*name).collect()).collect())
    }

    /// Returns the total size of all local copies and shards of `names`.
    pub fn stored_bytes(&self, names: &[Hash]) -> Result<u64> {
        let forms = self.all_forms().map_err(failed(&self.dir))?;
        let parts =
            names.iter().flat_map(|&name| forms.iter().map(move |&form| Part { name, form }));
        Ok(parts.filter_map(|part| self.file(part).metadata().ok()).map(|file| file.len()).sum())
    }

    /// Deletes the file of `part`.
    pub fn remove(&self, part: Part) -> Result<()> {
        if_exists(fs::remove_file(self.file(part))).map(drop).map_err(failed(&self.dir))
    }

    /// Calls `take` with each part and its size.
    pub(crate) fn each(&self, mut take: impl FnMut(Part, u64)) -> io::Result<()> {
        self.each_entry(|part, entry| {
            if let Some(file) = if_exists(entry.metadata())? {
                take(part, file.len());
            }
            Ok(())
        })
    }

    /// Calls `take` for each part using only directory listings, which is much faster than a `stat` per file.
    pub fn each_name(&self, mut take: impl FnMut(Part)) -> Result<()> {
        let name = |part, _: &DirEntry| {
            take(part);
            Ok(())
        };
        self.each_entry(name).map_err(failed(&self.dir))
    }

    fn each_entry(
        &self,
        mut take: impl FnMut(Part, &DirEntry) -> io::Result<()>,
    ) -> io::Result<()> {
        for form in self.all_forms()? {
            for folder in (0..=u8::MAX).map(|first| self.root(form).join(format!("{first:02x}"))) {
                for entry in if_exists(fs::read_dir(folder))?.into_iter().flatten() {
                    let entry = entry?;
                    if let Ok(name) = entry.file_name().to_string_lossy().parse() {
                        take(Part { name, form }, &entry)?;
                    }
                }
            }
        }
        Ok(())
    }
}

/// Reads `file` without verifying it, up to the maximum part size.
pub fn read_file(file: &Path) -> io::Result<Option<Vec<u8>>> {
    let Some(file) = if_exists(File::open(file))? else { return Ok(None) };
    let length = file.metadata()?.len().min(PART_BYTES_MAX as u64);
    let mut bytes = Vec::with_capacity(length as usize);
    file.take(length).read_to_end(&mut bytes)?;
    Ok(Some(bytes))
}
