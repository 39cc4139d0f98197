//! Checks free space and flush latency.

use super::{diagnosis::Notes, words::size};
use std::{
    io::{self, Write},
    path::Path,
    time::{Duration, Instant},
};

/// A disk is slow if its fastest flush exceeds this. Other programs can delay individual flushes on any disk.
pub(super) const FLUSH_MAX: Duration = Duration::from_millis(250);
/// Maximum flushes per probe. The probe stops early once `PROBE_TIME` has elapsed.
const FLUSHES: usize = 9;
const PROBE_TIME: Duration = Duration::from_secs(3);

/// Flush latencies in ascending order, or the write error.
pub(super) type Probe = Result<Vec<Duration>, String>;

/// Measures flush latency by appending and flushing pages, as the log does. Uses an unnamed temporary file in `dir`.
/// Blocks.
pub(super) fn probe(dir: &Path) -> Probe {
    let measure = || -> io::Result<Vec<Duration>> {
        let mut file = tempfile::tempfile_in(dir)?;
        let mut times = Vec::new();
        let begun = Instant::now();
        while times.len() < FLUSHES && (times.is_empty() || begun.elapsed() < PROBE_TIME) {
            file.write_all(&[1; 4 << 10])?;
            let before = Instant::now();
            file.sync_data()?;
            times.push(before.elapsed());
        }
        times.sort_unstable();
        Ok(times)
    };
    measure().map_err(|error| format!("{}: {error}", dir.display()))
}

pub(super) fn check(free_bytes: Option<u64>, low_water_bytes: u64, probe: &Probe) -> Notes {
    let mut notes = Notes::default();
    if let Some(free_bytes) = free_bytes {
        space(&mut notes, free_bytes, low_water_bytes);
    }
    match probe {
        Ok(times) => latency(&mut notes, times),
        Err(why) => notes.find(
            "disk-fails",
            format!("The disk cannot be written to: {why}."),
            "Check that the file system has room and is not read-only. The kernel's log names faults of the disk.",
            None,
        ),
    }
    notes
}

fn space(notes: &mut Notes, free_bytes: u64, low_water_bytes: u64) {
    let free = size(free_bytes);
    let mark = size(low_water_bytes);
    notes.see(format!("{free} are free."));
    let remedy = "Delete or move other files on this disk, or remove files from the realm and free their space.";
    let (id, finding) = if free_bytes < low_water_bytes {
        ("disk-full", format!("Only {free} are free. Below {mark}, the node refuses writes."))
    } else if free_bytes < low_water_bytes.saturating_mul(2) {
        let then = format!("The node keeps a shorter log. Below {mark}, it will refuse writes.");
        ("disk-short", format!("Only {free} are free. {then}"))
    } else {
        return;
    };
    notes.find(id, finding, remedy, Some("althing file gc"));
}

fn latency(notes: &mut Notes, times: &[Duration]) {
    let (Some(fastest), Some(median)) = (times.first(), times.get(times.len() / 2)) else { return };
    let ms = |time: &Duration| format!("{:.1} ms", time.as_secs_f64() * 1e3);
    notes.see(format!("A flush (fsync) takes {}, the median of {}.", ms(median), times.len()));
    if *fastest > FLUSH_MAX {
        notes.find(
            "disk-slow",
            format!("The fastest flush took {}. Each write waits for a flush.", ms(fastest)),
            "Stop other programs that write heavily to this disk, or move the data directory to a faster \
             disk. A memory card that has become slow may be worn out.",
            None,
        );
    }
}
