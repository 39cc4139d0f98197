//! Monitors free disk space and restricts writes when it runs low.
//!
//! The log is truncated more aggressively near the low-water mark (`compaction.rs`). Below the mark, only instructions
//! that free space are accepted.

use crate::cluster::Cluster;
use althing_protocol::{Cause, Error, Result};
use std::{
    fs::{self, File},
    io::Write,
    os::unix::fs::OpenOptionsExt,
    path::{Path, PathBuf},
    sync::atomic::{AtomicU64, Ordering},
};

/// Retry delay suggested to callers during a leadership transfer, in milliseconds.
const HAND_OVER_RETRY_MS: u64 = 500;

/// The free space, as of the last poll.
#[derive(Debug)]
pub(crate) struct Disk {
    dir: PathBuf,
    free_bytes: AtomicU64,
    low_water_bytes: u64,
}

impl Disk {
    pub(crate) fn new(dir: PathBuf, low_water_bytes: u64) -> Self {
        Self { dir, free_bytes: AtomicU64::new(u64::MAX), low_water_bytes }
    }

    fn is_below(&self, bytes: u64) -> bool {
        self.free_bytes.load(Ordering::Relaxed) < bytes
    }

    /// Returns whether free space is below twice the low-water mark.
    pub(crate) fn is_short(&self) -> bool {
        self.is_below(self.low_water_bytes.saturating_mul(2))
    }

    /// Returns whether free space is below the low-water mark.
    pub(crate) fn is_low(&self) -> bool {
        self.is_below(self.low_water_bytes)
    }

    /// Returns whether the disk is too full even for instructions that free space, since they need some first.
    pub(crate) fn is_full(&self) -> bool {
        self.is_below(self.low_water_bytes / 4)
    }

    fn update(&self, free_bytes: u64) {
        let was_low = self.is_low();
        self.free_bytes.store(free_bytes, Ordering::Relaxed);
        match (was_low, self.is_low()) {
            (false, true) => {
                tracing::error!(free_bytes, "disk below its low-water mark: writes are refused");
            }
            (true, false) => {
                tracing::info!(
                    free_bytes,
                    "disk above its low-water mark: writes are accepted again"
                )
            }
            _ => {}
        }
    }

    /// # Errors
    /// `exhausted` if free space is below the low-water mark, or `unavailable` if another node can take over as leader.
    pub(crate) fn check(&self, cluster: &Cluster) -> Result<()> {
        if !self.is_low() {
            return Ok(());
        }
        let dir = self.dir.display();
        let mark = self.low_water_bytes;
        if !cluster.successors().is_empty() {
            return Err(Error::unavailable(format!(
                "disk under {dir}: less than {mark} bytes are free, so this node is handing over the leadership; \
                 try again"
            ))
            .retry_after_ms(HAND_OVER_RETRY_MS));
        }
        Err(Error::exhausted(format!(
            "disk under {dir}: less than {mark} bytes are free, so writes are refused but reads still work; \
             delete keys that are not needed, free some space, or lower disk_low_water_bytes"
        ))
        .because(Cause::DiskFull))
    }

    /// Returns the free bytes on the realm's file system, or `None` if unavailable.
    pub(crate) fn free_bytes(&self) -> Option<u64> {
        free_bytes(&self.dir)
    }

    pub(crate) fn refresh(&self) {
        if let Some(free) = self.free_bytes() {
            self.update(free);
        }
    }
}

/// Returns the free bytes on the file system containing `dir`, or `None` if unavailable.
pub(crate) fn free_bytes(dir: &Path) -> Option<u64> {
    let stat = rustix::fs::statvfs(dir).ok()?;
    Some(stat.f_bavail.saturating_mul(stat.f_frsize))
}

/// Replaces the file at `path` durably. A crash leaves the old file or the new one.
pub(crate) fn write_whole(path: &Path, bytes: &[u8]) -> Result<()> {
    write_whole_with(path, |_| bytes)
}

/// Like [`write_whole`], for contents that depend on the new file's metadata.
pub(crate) fn write_whole_with<B: AsRef<[u8]>>(
    path: &Path,
    contents: impl FnOnce(&fs::Metadata) -> B,
) -> Result<()> {
    let write = || {
        let unfinished = path.with_extension("new");
        let mut options = File::options();
        let mut file =
            options.write(true).create(true).truncate(true).mode(0o600).open(&unfinished)?;
        file.write_all(contents(&file.metadata()?).as_ref())?;
        file.sync_all()?;
        fs::rename(unfinished, path)?;
        File::open(path.parent().unwrap_or(path))?.sync_all()
    };
    write().map_err(|error| Error::unavailable(format!("{}: {error}", path.display())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn free_space_thresholds_trigger_in_order() {
        let disk = Disk::new(PathBuf::new(), 100);
        let states = [200, 199, 100, 99, 25, 24].map(|free| {
            disk.update(free);
            [disk.is_short(), disk.is_low(), disk.is_full()]
        });
        let expected = [0, 1, 1, 2, 2, 3].map(|count| [count > 0, count > 1, count > 2]);
        assert_eq!(states, expected);
        assert!(!Disk::new(PathBuf::new(), u64::MAX).is_low(), "nobody has looked");
    }
}
