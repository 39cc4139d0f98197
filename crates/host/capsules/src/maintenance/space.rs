//! Monitors this node's disk: reports the free space as a label, and detects a replaced disk.

use crate::{Options, records::Records};
use althing_chunks::{Disk, Placement, Store, limits::COPIES_MAX};
use althing_protocol::{Result, limits::LABELS_MAX, v1};
use althing_realm::blocking;
use parking_lot::Mutex;
use std::{fs, sync::Arc, time::SystemTime};

/// The label for a member's free bytes. A member without it counts as unlimited.
pub(super) const LABEL: &str = "capsules_free";
/// A disk counts as full until this many bytes, or this fraction of its size, are free again.
const REOPEN_BYTES_MAX: u64 = 64 << 20;
const REOPEN_DIVISOR: u64 = 64;
/// Each report costs a log entry, so the free space must first change by this fraction.
const STEP_DIVISOR: u64 = 16;
/// Significant bits kept in the size label, because some file systems' sizes fluctuate slightly.
const SIZE_BITS: u32 = 5;
/// The store's subdirectories for copies and shards.
const FOLDERS: [&str; 2] = ["chunks", "shards"];

/// The creation time of each folder that exists, if the file system records it.
type CreationTimes = [Option<Option<SystemTime>>; FOLDERS.len()];

/// The free space to report for a disk of `size`. `said` is the previously reported value.
fn step(free: u64, said: Option<u64>, size: u64) -> u64 {
    match said {
        Some(0) if free < REOPEN_BYTES_MAX.min(size / REOPEN_DIVISOR) => 0,
        Some(said) if free.abs_diff(said) <= said / STEP_DIVISOR => said,
        _ => free,
    }
}

/// Returns the free space last reported by `member`.
pub(super) fn reported(member: &v1::Member) -> Option<u64> {
    member.labels.iter().find(|label| label.name == LABEL)?.value.parse().ok()
}

/// Whether the other labels of `member` leave no room for its free space.
pub(super) fn cannot_report(member: &v1::Member) -> bool {
    member.labels.len() >= LABELS_MAX && reported(member).is_none()
}

impl Options {
    /// The value of [`SIZE_LABEL`](crate::SIZE_LABEL): `u64::MAX` for a bucket. Blocks.
    pub fn size_bytes(&self) -> u64 {
        let size = Disk::new(self.dir.clone(), 0).size_bytes().filter(|_| self.bucket.is_none());
        size.map_or(u64::MAX, |size| {
            let dropped = (u64::BITS - size.leading_zeros()).saturating_sub(SIZE_BITS);
            size >> dropped << dropped
        })
    }
}

pub(super) struct DiskWatch {
    records: Arc<Records>,
    store: Arc<Store>,
    options: Options,
    births: Mutex<CreationTimes>,
}

impl DiskWatch {
    pub(super) fn new(records: Arc<Records>, store: Arc<Store>, options: Options) -> Arc<Self> {
        Arc::new(Self { records, store, options, births: Mutex::default() })
    }

    pub(super) async fn watch(self: Arc<Self>, has_programs: bool) -> Result<()> {
        blocking(move || {
            self.notice_new_disk();
            self.report_space(has_programs)
        })
        .await
    }

    /// Rechecks all capsules if a storage directory has disappeared, been replaced or reappeared. Blocks.
    pub(super) fn notice_new_disk(&self) {
        for (name, before) in FOLDERS.iter().zip(self.births.lock().iter_mut()) {
            let folder = fs::metadata(self.options.dir.join(name)).ok();
            let birth = folder.map(|it| it.created().unwrap_or(std::time::UNIX_EPOCH));
            // A directory that reappears may contain parts that a running repair has not seen.
            if before.is_some_and(|before| before != birth) {
                self.records.index().census.check_where(|_| true);
            }
            if before.is_some() || birth.is_some() {
                *before = Some(birth);
            }
        }
    }

    /// Publishes the free space label. With at most three keepers and no placement program, waits until a disk is full.
    /// Blocks.
    fn report_space(&self, has_programs: bool) -> Result<()> {
        let realm = &self.records.realm;
        let free = self.store.local_chunks.offered_bytes();
        let members = realm.members()?;
        let keepers = Placement::of(&members).willing;
        let said = members.iter().find(|member| member.id == realm.me()).and_then(reported);
        let has_layouts = || self.records.index().census.tally.keys().any(|it| it.layout.is_some());
        let matters = keepers.len() > COPIES_MAX
            || (keepers.len() == COPIES_MAX && free == 0)
            || has_layouts();
        if has_programs || said.is_some() || (matters && keepers.contains(&realm.me())) {
            realm.set_label(LABEL, Some(step(free, said, self.options.size_bytes()).to_string()));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_fluctuations_in_free_space_are_not_reported() {
        const GIB: u64 = 1 << 30;
        let step = |free, said| step(free, said, 100 * GIB);
        assert_eq!(step(32 * GIB, None), 32 * GIB);
        let reports = [29, 30, 34, 35, 0].map(|free| step(free * GIB, Some(32 * GIB)) / GIB);
        assert_eq!(reports, [29, 32, 32, 35, 0]);
        assert_eq!(step(REOPEN_BYTES_MAX - 1, Some(0)), 0);
        assert_eq!(step(REOPEN_BYTES_MAX, Some(0)), REOPEN_BYTES_MAX);
    }
}
