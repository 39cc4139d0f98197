//! Appends to the newest segment. `guard.rs` relies on the order of writes and flushes here.
//!
//! A flush that makes a file longer must also write its metadata. So small batches overwrite zeros that an earlier
//! flush has written. Reserving the space with `fallocate` would not do, since its first use changes the metadata
//! too. A closed segment has no zeros at its end.

use super::codec::Change;
use super::files::{self, Files};
use super::mark::Mark;
use std::fs::{self, File};
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Arc;

/// Maximum buffer capacity retained between flushes.
const BUFFER_KEPT_BYTES_MAX: usize = 256 << 10;
/// How many zeros are written at once.
const ZEROS_BYTES: usize = 128 << 10;
/// Larger batches are appended, because writing their place twice would cost more than the metadata.
const OVERWRITING_BYTES_MAX: usize = 16 << 10;

/// The newest segment. After an error, it must not be used again.
pub(super) struct Tail {
    files: Arc<Files>,
    mark: Mark,
    salt: u64,
    segment_bytes_max: u64,
    file: File,
    /// The segment's byte range within the log, including `buffer`.
    segment: Range<u64>,
    /// The length of `file`, including the zeros after its records.
    file_bytes: u64,
    buffer: Vec<u8>,
    /// The changes in `buffer`, with their offsets.
    unwritten: Vec<(Change, Range<u64>)>,
}

impl Tail {
    /// Opens the newest segment for appending. Creates the first one if there is none.
    pub(super) fn open(
        files: Arc<Files>,
        mark: Mark,
        salt: u64,
        segment_bytes_max: u64,
    ) -> io::Result<Self> {
        let newest = files.index().newest();
        let file = match newest {
            Some(start) => File::options().write(true).open(files::path(&files.dir, start))?,
            None => create(&files.dir, 0)?,
        };
        let segment = newest.unwrap_or(0)..files.index().end;
        Ok(Self {
            files,
            mark,
            salt,
            segment_bytes_max,
            file_bytes: file.metadata()?.len(),
            file,
            segment,
            buffer: Vec::new(),
            unwritten: Vec::new(),
        })
    }

    /// Adds a change. A new segment begins only after the full one is durable.
    pub(super) fn push(&mut self, mut change: Change) -> io::Result<()> {
        if self.records_bytes() > self.segment_bytes_max {
            self.flush()?;
            self.cut_zeros()?;
            self.files.note_closed(self.segment.clone());
            self.file = create(&self.files.dir, self.segment.end)?;
            self.segment.start = self.segment.end;
            self.file_bytes = 0;
        }
        if self.segment.is_empty() {
            let state = self.files.index().state;
            self.encode(Change::Begin(state))?;
        }
        if let Change::Append { mark, .. } = &mut change {
            *mark = self.mark.offset() ^ self.salt;
        }
        self.encode(change)
    }

    fn records_bytes(&self) -> u64 {
        self.segment.end - self.segment.start
    }

    fn encode(&mut self, change: Change) -> io::Result<()> {
        let start = self.segment.end;
        let buffered = self.buffer.len();
        change.encode(&mut self.buffer)?;
        self.segment.end += (self.buffer.len() - buffered) as u64;
        self.unwritten.push((change, start..self.segment.end));
        Ok(())
    }

    /// Makes all changes durable, advances the durable mark, and publishes them to readers.
    pub(super) fn flush(&mut self) -> io::Result<()> {
        let offset = self.records_bytes() - self.buffer.len() as u64;
        if self.records_bytes() > self.file_bytes && self.buffer.len() <= OVERWRITING_BYTES_MAX {
            let room = self.segment_bytes_max.saturating_sub(self.records_bytes());
            self.buffer.resize(self.buffer.len() + room.min(ZEROS_BYTES as u64) as usize, 0);
        }
        self.file.write_all_at(&self.buffer, offset)?;
        self.file_bytes = self.file_bytes.max(offset + self.buffer.len() as u64);
        self.file.sync_data()?;
        self.mark.advance(self.segment.end)?;
        self.buffer.clear();
        self.buffer.shrink_to(BUFFER_KEPT_BYTES_MAX);
        let mut index = self.files.index();
        self.unwritten.drain(..).try_for_each(|(change, bytes)| index.note(&change, bytes))
    }

    /// Deletes the segments covered by a durable purge, oldest first so that a crash cannot leave a gap.
    pub(super) fn remove_purged(&self) -> io::Result<()> {
        let purged: Vec<_> = std::iter::from_fn(|| self.files.index().take_purged()).collect();
        for start in &purged {
            fs::remove_file(files::path(&self.files.dir, *start))?;
        }
        if purged.is_empty() { Ok(()) } else { File::open(&self.files.dir)?.sync_all() }
    }

    /// Makes the flushed segment end with its last record.
    fn cut_zeros(&self) -> io::Result<()> {
        if self.file_bytes > self.records_bytes() {
            self.file.set_len(self.records_bytes())?;
            self.file.sync_all()?;
        }
        Ok(())
    }

    pub(super) fn close(self) -> io::Result<()> {
        self.cut_zeros()?;
        self.mark.sync()
    }
}

/// Creates a segment file and makes its directory entry durable before anything is written to it.
fn create(dir: &Path, start: u64) -> io::Result<File> {
    let file = File::create_new(files::path(dir, start))?;
    File::open(dir)?.sync_all()?;
    Ok(file)
}
