//! Verifies the segments' records on opening, and builds the index.
//!
//! Startup waits for this, and a log may be a gigabyte. So segments covered by the saved index are skipped, and the
//! rest are split into runs across several threads.

#[cfg(test)]
mod tests;

use super::codec::{Change, Changes};
use super::files;
use super::guard::Damage;
use super::index::{Index, SavedIndex};
use bytes::Bytes;
use rustix::fs::{Advice, fadvise};
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::thread;

/// Maximum number of scan threads. More would be limited by memory or disk bandwidth.
const THREADS_MAX: usize = 4;
/// Read buffer size, small enough that the data is still in the CPU cache when verified.
const WINDOW_BYTES: u64 = 256 << 10;

const GAP: &str = "the segment before it is missing or lacks its end: the log has a gap";

/// Verifies the segments and builds the index, skipping those that `saved` covers.
pub(super) fn scan(wal: &Path, saved: Option<&SavedIndex>) -> io::Result<Result<Index, Damage>> {
    let starts = files::list(wal)?;
    let Some((&newest, closed)) = starts.split_last() else { return Ok(Ok(Index::default())) };
    let known = saved.and_then(|saved| saved.load(closed)).unwrap_or_default();
    let unknown = &closed[closed.partition_point(|start| *start < known.end)..];
    let threads = thread::available_parallelism().map_or(1, usize::from).min(THREADS_MAX);
    let index = match scan_on(wal, unknown, known, threads)? {
        Ok(index) => index,
        damage => return Ok(damage),
    };
    // Save now, so that the next start after an upgrade or move is fast even if the log does not grow.
    if let (Some(saved), Some(&first)) = (saved, unknown.first())
        && saved.is_due(first..index.end)
    {
        saved.save(index.to_save());
    }
    scan_run(wal, &[newest], index)
}

/// Adds the segments that begin at the offsets `starts` to `index`.
fn scan_on(
    wal: &Path,
    starts: &[u64],
    mut index: Index,
    threads: usize,
) -> io::Result<Result<Index, Damage>> {
    let runs: Vec<_> = starts.chunks(starts.len().div_ceil(threads).max(1)).collect();
    thread::scope(|scope| {
        let mut scans = Vec::new();
        for &run in &runs {
            let scan = move || scan_run(wal, run, Index::default());
            scans.push(thread::Builder::new().spawn_scoped(scope, scan)?);
        }
        for (run, scan) in runs.iter().zip(scans) {
            match scan.join().map_err(|_| io::Error::other("a thread panicked"))?? {
                Ok(later) if follows(&index, run[0]) => index.extend(later),
                // Reporting the last entry before the damage needs a scan that includes the earlier runs.
                _ => match scan_run(wal, run, index)? {
                    Ok(longer) => index = longer,
                    Err(damage) => return Ok(Err(damage)),
                },
            }
        }
        Ok(Ok(index))
    })
}

/// Whether a segment at the offset `start` follows `index` without a gap.
fn follows(index: &Index, start: u64) -> bool {
    index.newest().is_none() || index.end == start
}

/// Like [`scan_on`], but single-threaded.
fn scan_run(wal: &Path, run: &[u64], mut index: Index) -> io::Result<Result<Index, Damage>> {
    let mut window = Bytes::new();
    for &start in run {
        let file = files::path(wal, start);
        let checked = match follows(&index, start) {
            true => scan_segment(&File::open(&file)?, start, &mut window, &mut index)?,
            false => Err(GAP),
        };
        if let Err(what) = checked {
            let at = index.end.saturating_sub(start);
            return Ok(Err(Damage { file, at, last: index.state.last, what }));
        }
    }
    Ok(Ok(index))
}

fn scan_segment(
    file: &File,
    start: u64,
    window: &mut Bytes,
    index: &mut Index,
) -> io::Result<Result<(), &'static str>> {
    // Without this hint, a spinning disk would seek between the small reads of the threads.
    let _ = fadvise(file, 0, None, Advice::WillNeed);
    let length = file.metadata()?.len();
    let mut window_bytes = WINDOW_BYTES;
    // The file offset after the last complete record.
    let mut checked = 0;
    loop {
        let from = checked;
        let to = length.min(from + window_bytes);
        read(file, from, (to - from) as usize, window)?;
        let mut changes = Changes::at(window, 0);
        while let Some(change) = changes.next() {
            let end = from + changes.end as u64;
            let is_in_place = matches!(change, Change::Begin(_)) == (checked == 0);
            if !is_in_place || index.note(&change, start + checked..start + end).is_err() {
                return Ok(Err("a record is out of place"));
            }
            checked = end;
        }
        if to == length {
            // Zeros are the unused end of the newest segment. In an older one, they leave a gap before the next.
            let is_whole = checked > 0 && window[changes.end..].iter().all(|byte| *byte == 0);
            return Ok(if is_whole { Ok(()) } else { Err("a record is damaged") });
        }
        // The record may be larger than the window.
        if checked == from {
            window_bytes *= 2;
        }
    }
}

/// Reads into `window`, reusing its allocation because faulting in new pages is slow.
fn read(file: &File, offset: u64, length: usize, window: &mut Bytes) -> io::Result<()> {
    let mut buffer = Vec::from(std::mem::take(window));
    buffer.resize(length, 0);
    file.read_exact_at(&mut buffer, offset)?;
    *window = buffer.into();
    Ok(())
}
