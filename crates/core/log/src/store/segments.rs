//! The on-disk storage backend.

use super::codec::Change;
use super::dir::{Dir, io_error};
use super::files::Files;
use super::guard::{self, Damage};
use super::index::{Index, SavedIndex};
use super::mark::Mark;
use super::page::Page;
use super::recent::Recent;
use super::scan::scan;
use super::tail::Tail;
use super::writer::{Job, Writer};
use super::{Done, FlushStats, Id, Later, Record, State, Storage, Vote};
use crate::LogConfig;
use crate::fault::REMEDY;
use althing_protocol::Error;
use std::io;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

/// Maximum number of cached entries, however small they are.
const CACHE_ENTRIES_MAX: usize = 100_000;

/// Stores entries and votes in segments. Each call updates the state and the cache at once, and a thread writes the
/// changes.
pub(crate) struct Segments {
    files: Arc<Files>,
    writer: Writer,
    state: State,
    recent: Recent,
    /// Changes since the last flush. Only a flush wakes the writer thread.
    changes: Vec<Change>,
    appended: u64,
    // The last field, so that the directory is unlocked only after the thread has ended.
    _dir: Dir,
}

impl Segments {
    /// Opens the log in `dir`. An empty directory is an empty log.
    pub(crate) fn open(dir: Dir, config: &LogConfig) -> Result<Self, Error> {
        let path = dir.wal();
        let mark =
            Mark::open(&dir.durable()).map_err(|error| io_error("open", &dir.durable(), &error))?;
        let unread = |error| io_error("check", &path, &error);
        guard::repair_tail(&path, mark.offset(), dir.salt).map_err(unread)?.map_err(damaged)?;
        let saved = config.index_interval_bytes.map(|interval| SavedIndex {
            file: dir.index(),
            wal: dir.wal(),
            interval_bytes: interval.get(),
        });
        let index = scan(&path, saved.as_ref()).map_err(unread)?.map_err(damaged)?;
        check_first(&index, &path)?;
        let state = index.state;
        let files = Arc::new(Files::new(path, index, saved));
        let tail = Tail::open(Arc::clone(&files), mark, dir.salt, config.segment_bytes_max as u64)
            .map_err(|error| io_error("write in", &files.dir, &error))?;
        let writer = Writer::start(tail, Duration::from_micros(config.flush_wait_us))
            .map_err(|error| Error::unavailable(format!("thread althing-log: {error}")))?;
        let recent = Recent::new(state.held().end, CACHE_ENTRIES_MAX, config.cache_bytes_max);
        Ok(Self { files, writer, state, recent, changes: Vec::new(), appended: 0, _dir: dir })
    }

    fn held(&self, range: Range<u64>) -> Range<u64> {
        let held = self.state.held();
        range.start.max(held.start)..range.end.min(held.end)
    }

    /// Applies a change to the state and queues it for writing. Rejected changes are never written.
    fn change(&mut self, change: Change) -> io::Result<()> {
        self.state.change(&change)?;
        self.changes.push(change);
        Ok(())
    }
}

/// Checks that the entry after the last purged one exists. If it does not, a segment is missing.
fn check_first(index: &Index, path: &Path) -> Result<(), Error> {
    let Range { start, end } = index.state.held();
    if start >= end || index.find(&(start..start + 1)).is_some() {
        return Ok(());
    }
    Err(Error::internal(format!(
        "the log in {} does not begin at entry {start}: a segment is missing; {REMEDY}",
        path.display()
    )))
}

fn damaged(damage: Damage) -> Error {
    Error::internal(format!("the log is damaged: {damage}; nothing was changed; {REMEDY}"))
}

impl Storage for Segments {
    fn state(&self) -> State {
        self.state
    }

    fn append(&mut self, records: Vec<Record>) -> io::Result<()> {
        for record in records {
            // `Tail::push` sets the mark.
            self.change(Change::Append { record: record.clone(), mark: 0 })?;
            self.appended += 1;
            self.recent.append(record);
        }
        self.recent.trim((self.appended - self.writer.entries_written()) as usize);
        Ok(())
    }

    fn truncate_after(&mut self, last: Option<Id>) -> io::Result<()> {
        if last < self.state.last {
            self.change(Change::TruncateAfter(last))?;
            self.recent.truncate(self.state.held().end);
        }
        Ok(())
    }

    fn purge(&mut self, upto: Id) -> io::Result<()> {
        if upto.index < self.state.held().start {
            return Ok(());
        }
        self.change(Change::Purge(upto))
    }

    fn save_vote(&mut self, vote: Vote) -> io::Result<()> {
        self.change(Change::Vote(vote))
    }

    fn save_committed(&mut self, committed: Id) -> io::Result<()> {
        self.change(Change::Commit(committed))
    }

    fn flush(&mut self, done: Done) -> io::Result<()> {
        self.writer.send(Job { changes: std::mem::take(&mut self.changes), done });
        Ok(())
    }

    fn read(&self, range: Range<u64>, bytes_max: usize) -> io::Result<Vec<Record>> {
        let Range { start, end } = self.held(range);
        let in_memory = self.recent.first();
        let mut page = Page::new(bytes_max);
        if start < in_memory {
            self.files.read(start..end.min(in_memory), &mut page)?;
        }
        self.recent.read(start.max(in_memory)..end, &mut page);
        Ok(page.into_records())
    }

    fn read_later(&self, range: Range<u64>, bytes_max: usize) -> Option<Later> {
        let Range { start, end } = self.held(range);
        let in_memory = self.recent.first();
        let files = Arc::clone(&self.files);
        let read = move || {
            let mut page = Page::new(bytes_max);
            files.read(start..end.min(in_memory), &mut page)?;
            Ok(page.into_records())
        };
        (start < end && start < in_memory).then(|| Box::new(read) as Later)
    }

    fn first_within(&self, bytes_max: u64) -> u64 {
        self.files.index().first_within(bytes_max)
    }

    fn first_in_memory(&self) -> u64 {
        self.recent.first()
    }

    fn stats(&self) -> FlushStats {
        self.writer.stats()
    }

    fn close(mut self: Box<Self>) -> io::Result<()> {
        self.flush(Box::new(drop))?;
        self.writer.finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::Body;
    use std::sync::mpsc;

    fn open(dir: &Path) -> Box<Segments> {
        let config = LogConfig { cache_bytes_max: 0, ..LogConfig::new(dir, 1) };
        Box::new(Segments::open(Dir::create(dir, 1).unwrap(), &config).unwrap())
    }

    fn record(term: u64, index: u64, bytes: usize) -> Record {
        let body = Body::Command(vec![index as u8; bytes].into());
        Record { id: Id { term, node: 1, index }, body }
    }

    #[test]
    fn the_index_is_saved_as_the_log_grows_and_discarded_when_a_read_finds_damage() {
        let dir = tempfile::tempdir().unwrap();
        let config = LogConfig {
            cache_bytes_max: 0,
            segment_bytes_max: 1_000,
            index_interval_bytes: 5_000.try_into().ok(),
            ..LogConfig::new(dir.path(), 1)
        };
        let open = || Segments::open(Dir::create(dir.path(), 1).unwrap(), &config).map(Box::new);
        let records: Vec<_> = (0..40).map(|index| record(1, index, 300)).collect();
        let mut log = open().unwrap();
        log.append(records.clone()).unwrap();
        log.close().unwrap();
        assert!(dir.path().join("index").exists());

        let log = open().unwrap();
        assert_eq!(log.read(0..40, usize::MAX).unwrap(), records);
        let oldest = super::super::files::path(&log.files.dir, 0);
        let mut bytes = std::fs::read(&oldest).unwrap();
        bytes[200] ^= 1;
        std::fs::write(&oldest, bytes).unwrap();
        assert!(log.read(0..40, usize::MAX).is_err());
        assert!(!dir.path().join("index").exists());
        log.close().unwrap();
        assert!(open().err().unwrap().message.contains("the log is damaged"));
    }

    /// On a slow SD card, a flush or the creation of a segment takes seconds.
    #[test]
    fn appends_do_not_wait_for_a_busy_disk_and_then_share_one_flush() {
        let dir = tempfile::tempdir().unwrap();
        let mut log = open(dir.path());
        let (is_busy, became_busy) = mpsc::channel();
        let (release, released) = mpsc::channel();
        let hold_thread = move |_| {
            is_busy.send(()).unwrap();
            released.recv().unwrap()
        };
        log.flush(Box::new(hold_thread)).unwrap();
        became_busy.recv().unwrap();
        let records: Vec<_> = (0..5).map(|index| record(1, index, 10)).collect();
        let (done, told) = mpsc::channel();
        for record in &records {
            let done = done.clone();
            log.append(vec![record.clone()]).unwrap();
            log.flush(Box::new(move |result| done.send(result.is_ok()).unwrap())).unwrap();
        }
        assert_eq!(log.read(0..9, usize::MAX).unwrap(), records);
        assert_eq!(log.first_within(u64::MAX), 0);
        assert!(told.try_recv().is_err(), "nothing is written yet");
        release.send(()).unwrap();
        assert!(told.iter().take(5).all(|is_ok| is_ok));
        assert_eq!(log.stats().flushes, 2);
        log.close().unwrap();
        assert_eq!(open(dir.path()).read(0..9, usize::MAX).unwrap(), records);
    }

    #[test]
    fn entries_of_an_earlier_term_written_after_a_later_term_are_readable() {
        let dir = tempfile::tempdir().unwrap();
        let mut log = open(dir.path());
        let size = 64 << 10;
        log.append((0..62).map(|index| record(3, index, size)).collect()).unwrap();
        log.append((62..66).map(|index| record(5, index, size)).collect()).unwrap();
        log.truncate_after(Some(Id { term: 3, node: 1, index: 61 })).unwrap();
        log.append(vec![record(4, 62, size)]).unwrap();
        log.append((63..111).map(|index| record(6, index, size)).collect()).unwrap();
        log.close().unwrap();
        let read = open(dir.path()).read(62..111, usize::MAX).unwrap();
        assert_eq!(read.len(), 49);
        assert_eq!(read[0], record(4, 62, size));
    }
}
