//! Checks the last segment on opening, and distinguishes a tail torn by power loss from damage.
//!
//! Bytes are written, flushed and acknowledged in non-overlapping batches. So an unreadable record at offset `at` was
//! acknowledged if a durable offset, from the `durable` file or a later record, exceeds `at`. Otherwise it belongs to
//! the batch that was being flushed, and the log is truncated at `at`. If only zeros follow, they are the unused end that
//! `tail.rs` has written, and stay.

use super::Id;
use super::codec::{APPEND, Change, Changes};
use super::files;
use bytes::Bytes;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

/// The location of acknowledged data that is corrupt or missing.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}: {what} at byte {at}, after entry {}", file.display(), last.map_or("none".into(), |id| id.index.to_string()))]
pub(crate) struct Damage {
    pub(crate) file: PathBuf,
    /// Offset in the file.
    pub(crate) at: u64,
    /// The last entry before the damage.
    pub(crate) last: Option<Id>,
    pub(crate) what: &'static str,
}

/// The intact records at the start of a segment.
struct IntactPrefix {
    end: usize,
    last: Option<Id>,
}

/// Truncates a torn tail that was never acknowledged. Reports unreadable acknowledged bytes as damage.
pub(crate) fn repair_tail(wal: &Path, mark: u64, salt: u64) -> io::Result<Result<(), Damage>> {
    let mut segments = files::list(wal)?;
    while let Some(start) = segments.pop() {
        let file = files::path(wal, start);
        let bytes = read_from_disk(&file)?;
        let whole = walk(&bytes);
        let at = start + whole.end as u64;
        let damage = |what| {
            Ok(Err(Damage { file: file.clone(), at: whole.end as u64, last: whole.last, what }))
        };
        if at < mark {
            let missing = whole.end == bytes.len();
            return damage(if missing {
                "acknowledged bytes are missing"
            } else {
                "an acknowledged record is damaged"
            });
        }
        let torn =
            bytes[whole.end..].iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
        if torn == 0 && whole.end > 0 {
            return Ok(Ok(()));
        }
        if durable_beyond(&bytes, whole.end, start, salt) {
            return damage("an acknowledged record is damaged");
        }
        tracing::warn!(file = %file.display(), at = whole.end, dropped = torn,
            "dropping a tail that was never acknowledged");
        if whole.end > 0 {
            let file = File::options().write(true).open(&file)?;
            file.set_len(whole.end as u64)?;
            file.sync_all()?;
            return Ok(Ok(()));
        }
        // A segment begins only after the previous one is flushed. The previous one is now the tail.
        fs::remove_file(&file)?;
        File::open(wal)?.sync_all()?;
    }
    if mark > 0 {
        let what = "acknowledged bytes are missing";
        return Ok(Err(Damage { file: wal.to_owned(), at: 0, last: None, what }));
    }
    Ok(Ok(()))
}

/// Reads a file from the disk, not from the page cache. After a failed flush, Linux marks the pages as clean, and would
/// keep serving bytes that the disk lacks.
fn read_from_disk(file: &Path) -> io::Result<Bytes> {
    let open = File::open(file)?;
    // `DontNeed` does not evict dirty pages.
    open.sync_all()?;
    rustix::fs::fadvise(&open, 0, None, rustix::fs::Advice::DontNeed)?;
    fs::read(file).map(Bytes::from)
}

fn walk(bytes: &Bytes) -> IntactPrefix {
    let mut changes = Changes::at(bytes, 0);
    let mut last = None;
    for change in &mut changes {
        if let Change::Append { record, .. } = change {
            last = Some(record.id);
        }
    }
    IntactPrefix { end: changes.end, last }
}

/// Whether a record after `from` shows that the log was durable beyond `from` when it was written.
fn durable_beyond(bytes: &Bytes, from: usize, start: u64, salt: u64) -> bool {
    let append = APPEND.to_be_bytes();
    let behind = from + 1;
    bytes.get(behind..).unwrap_or_default().windows(append.len()).enumerate().any(|(i, tag)| {
        if tag != append {
            return false;
        }
        let at = behind + i;
        let Some(Change::Append { mark, .. }) = Changes::at(bytes, at).next() else {
            return false;
        };
        let mark = mark ^ salt;
        // A genuine record's durable offset never exceeds its own offset.
        mark > start + from as u64 && mark <= start + at as u64
    })
}
