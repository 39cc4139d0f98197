//! Looks at this node's disk: reports the free space as a label, and notices a disk that was replaced.

use crate::{Options, records::Records, store::Store};
use althing_protocol::Result;
use althing_realm::blocking;
use parking_lot::Mutex;
use std::{fs, sync::Arc, time::SystemTime};

/// The label with the bytes that a member can still take. A member without the label sets no bound.
pub(super) const LABEL: &str = "capsules_free";
/// A full disk counts as full until it has this much room again.
const STEP_BYTES_MIN: u64 = 64 << 20;
/// The folders of the store that hold parts.
const FOLDERS: [&str; 2] = ["chunks", "shards"];

/// For each of the folders that exists, the time at which it was made, if the file system knows that time.
type Births = [Option<Option<SystemTime>>; FOLDERS.len()];

/// `free`, rounded down to a power of two. A disk near the edge of a step keeps the step that it has `said`.
fn step(free: u64, said: Option<u64>) -> u64 {
    match said {
        Some(0) if free < STEP_BYTES_MIN => 0,
        Some(said @ 1..) if free >= said - said / 4 && free / 5 < said / 2 => said,
        _ => free.checked_ilog2().map_or(0, |bits| 1 << bits),
    }
}

pub(super) struct DiskWatch {
    records: Arc<Records>,
    store: Arc<Store>,
    options: Options,
    births: Mutex<Births>,
}

impl DiskWatch {
    pub(super) fn new(records: Arc<Records>, store: Arc<Store>, options: Options) -> Arc<Self> {
        Arc::new(Self { records, store, options, births: Mutex::default() })
    }

    pub(super) async fn watch(self: Arc<Self>, has_programs: bool) -> Result<()> {
        if self.records.index().census.is_empty() && !has_programs {
            return Ok(());
        }
        blocking(move || {
            self.notice_new_disk();
            if has_programs { self.report_space() } else { Ok(()) }
        })
        .await
    }

    /// If a folder of parts is gone, new or back, all capsules need a check. Blocks.
    pub(super) fn notice_new_disk(&self) {
        for (name, before) in FOLDERS.iter().zip(self.births.lock().iter_mut()) {
            let folder = fs::metadata(self.options.dir.join(name)).ok();
            let birth = folder.map(|it| it.created().unwrap_or(std::time::UNIX_EPOCH));
            // A folder that comes back may bring parts that a running repair has not seen.
            if before.is_some_and(|before| before != birth) {
                self.records.index().census.check_where(|_| true);
            }
            if before.is_some() || birth.is_some() {
                *before = Some(birth);
            }
        }
    }

    /// Each new label is an entry of the log, so only a realm with a placement program pays for it. Blocks.
    fn report_space(&self) -> Result<()> {
        let local_chunks = &self.store.local_chunks;
        let free = local_chunks.disk.free_bytes().filter(|_| self.options.bucket.is_none());
        let room = |free: u64| free.saturating_sub(self.options.free_bytes_min);
        let free = free.map(|free| if local_chunks.is_full() { 0 } else { room(free) });
        let members = self.records.realm.members()?;
        let own = members.iter().filter(|member| member.id == self.records.realm.me());
        let label = own.flat_map(|member| &member.labels).find(|label| label.name == LABEL);
        let said = label.and_then(|label| label.value.parse().ok());
        self.records.realm.set_label(LABEL, free.map(|free| step(free, said).to_string()));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_disk_that_wavers_at_an_edge_says_nothing_new() {
        const GIB: u64 = 1 << 30;
        assert_eq!(step(5 * GIB, None), 4 * GIB);
        for free in [3 * GIB, 4 * GIB - 1, 8 * GIB, 9 * GIB] {
            assert_eq!(step(free, Some(4 * GIB)), 4 * GIB);
        }
        assert_eq!(step(3 * GIB - 1, Some(4 * GIB)), 2 * GIB);
        assert_eq!(step(11 * GIB, Some(4 * GIB)), 8 * GIB);
        assert_eq!(step(0, Some(1)), 0);
        assert_eq!(step(STEP_BYTES_MIN - 1, Some(0)), 0);
        assert_eq!(step(STEP_BYTES_MIN, Some(0)), STEP_BYTES_MIN);
    }
}
