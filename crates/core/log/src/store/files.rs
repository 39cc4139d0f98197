//! The segment files, shared by readers and the writer thread.

use super::codec::{Change, Changes};
use super::index::{Index, SavedIndex, Stretch};
use super::page::Page;
use bytes::Bytes;
use std::fs::{self, File};
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// Returns the path of the segment starting at offset `start`, such as `r-00_000_000_000_004_194_304.wal`.
pub(super) fn path(dir: &Path, start: u64) -> PathBuf {
    let mut digits = format!("{start:020}");
    for at in (2..digits.len()).step_by(3).rev() {
        digits.insert(at, '_');
    }
    dir.join(format!("r-{digits}.wal"))
}

/// Lists the start offsets of the segments in `dir`, oldest first.
pub(super) fn list(dir: &Path) -> io::Result<Vec<u64>> {
    let mut starts = Vec::new();
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        let digits = entry.file_name().to_string_lossy().replace(|c: char| !c.is_ascii_digit(), "");
        starts.extend(digits.parse().ok().filter(|start| path(dir, *start) == entry.path()));
    }
    starts.sort_unstable();
    Ok(starts)
}

pub(super) struct Files {
    pub(super) dir: PathBuf,
    index: Mutex<Index>,
    saved: Option<SavedIndex>,
}

impl Files {
    pub(super) fn new(dir: PathBuf, index: Index, saved: Option<SavedIndex>) -> Self {
        Self { dir, index: Mutex::new(index), saved }
    }

    /// Saves the index if that is due. The `segment` at these offsets must be the newest one, full and flushed.
    pub(super) fn note_closed(&self, segment: Range<u64>) {
        if let Some(saved) = self.saved.as_ref().filter(|saved| saved.is_due(segment)) {
            let unsaved = self.index().to_save();
            saved.save(unsaved);
        }
    }

    /// Locks the index. Never hold this lock during disk I/O.
    pub(super) fn index(&self) -> MutexGuard<'_, Index> {
        self.index.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Reads the entries in `range` into `page` until it is full. A concurrent purge may end the page early.
    pub(super) fn read(&self, range: Range<u64>, page: &mut Page) -> io::Result<()> {
        // On error, discard the saved index so that the next start detects the corruption even though the segment looks
        // unmodified.
        self.read_stretches(range, page)
            .inspect_err(|_| self.saved.iter().for_each(SavedIndex::discard))
    }

    fn read_stretches(&self, mut range: Range<u64>, page: &mut Page) -> io::Result<()> {
        while let Some(stretch) = self.find(&range) {
            let bytes = match self.load(&stretch) {
                Err(_) if self.index().state.held().start >= stretch.entries.end => break,
                loaded => loaded?,
            };
            let mut changes = Changes::at(&bytes, 0);
            range.start = range.start.max(stretch.entries.start);
            while range.start < range.end.min(stretch.entries.end) {
                match changes.next() {
                    Some(Change::Append { record, .. }) if record.id.index == range.start => {
                        if !page.take(record) {
                            return Ok(());
                        }
                        range.start += 1;
                    }
                    Some(_) => {}
                    None => return Err(self.damaged(&stretch, changes.end)),
                }
            }
        }
        Ok(())
    }

    fn find(&self, range: &Range<u64>) -> Option<Stretch> {
        self.index().find(range).cloned()
    }

    fn load(&self, Stretch { segment, bytes, .. }: &Stretch) -> io::Result<Bytes> {
        let file = path(&self.dir, *segment);
        let mut loaded = vec![0; (bytes.end - bytes.start) as usize];
        let read = File::open(&file)
            .and_then(|open| open.read_exact_at(&mut loaded, bytes.start - segment));
        read.map_err(|error| io::Error::other(format!("{}: {error}", file.display())))?;
        Ok(loaded.into())
    }

    fn damaged(&self, stretch: &Stretch, whole_bytes: usize) -> io::Error {
        let file = path(&self.dir, stretch.segment);
        let at = stretch.bytes.start - stretch.segment + whole_bytes as u64;
        io::Error::other(format!("{}: a record is damaged at byte {at}", file.display()))
    }
}
