//! Snapshots that a node keeps by itself, so that explaining an entry replays only a short stretch of the log.
//!
//! A base is due once a replay from the newest would cost more than restoring one, and before the log is cut beyond the
//! newest. Bases are dense near the present, and further apart towards the beginning of the log.

use crate::{blocking_with, realm::Core, replica::RealmLog, snapshot};
use althing_protocol::{Result, file_error, if_exists};
use std::{
    fs,
    path::{Path, PathBuf},
    sync::Arc,
    time::Instant,
};

/// The folder of the bases, in the realm's directory. Each is named after its index.
pub(crate) const FOLDER: &str = "bases";
const BASES_MAX: usize = 6;
/// The costs of replaying an entry and of running guests, in bytes of a snapshot that take as long to restore.
const BYTES_PER_ENTRY: u64 = 256;
const FUEL_PER_BYTE: u64 = 2_000;
/// A replay that costs less than this needs no base.
const REPLAY_BYTES_MIN: u64 = 1 << 20;
/// A base is saved only while the free space is this many times the size of the last one.
const DISK_SHARE: u64 = 4;
/// After saving a base, the node rests this many times as long.
const REST: u32 = 20;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Base {
    index: u64,
    bytes: u64,
}

/// The bases of a realm.
pub(crate) struct Bases {
    dir: PathBuf,
    /// The oldest first.
    kept: Vec<Base>,
    /// The node's count of fuel at the newest base.
    fuel: u64,
    rests_until: Instant,
}

impl Bases {
    /// Lists the bases, and removes what a crash has left half written. Blocks.
    pub(crate) fn open(realm_dir: &Path) -> Self {
        let dir = realm_dir.join(FOLDER);
        let mut kept = Vec::new();
        for file in fs::read_dir(&dir).into_iter().flatten().flatten() {
            match (file.file_name().to_string_lossy().parse(), file.metadata()) {
                (Ok(index), Ok(metadata)) => kept.push(Base { index, bytes: metadata.len() }),
                _ => drop(fs::remove_file(file.path())),
            }
        }
        kept.sort_by_key(|base| base.index);
        Self { dir, kept, fuel: 0, rests_until: Instant::now() }
    }

    /// Saves a base if one is due, and removes those that are no longer worth their room.
    pub(crate) async fn tend(&mut self, core: &Arc<Core>, log: &RealmLog) -> Result<()> {
        let first_kept = log.first_kept()?;
        let applied = core.progress.applied();
        let [_, _, fuel] = core.progress.counts();
        let room_bytes = if core.disk.is_short() { 0 } else { core.options.log_bytes_keep };
        let newest = self.kept.last().copied().unwrap_or_default();
        let replay_bytes = applied.saturating_sub(newest.index) * BYTES_PER_ENTRY
            + (fuel - self.fuel) / FUEL_PER_BYTE;
        let safe_from = log.first_within(core.options.log_bytes_keep / 2)?.max(first_kept);
        let is_due = replay_bytes >= newest.bytes.max(REPLAY_BYTES_MIN)
            || (newest.index + 1 < safe_from && newest.index < applied);
        let has_room = room_bytes > 0
            && core.disk.free_bytes().is_none_or(|free| free > DISK_SHARE * newest.bytes);
        if is_due && has_room && Instant::now() >= self.rests_until {
            self.fuel = fuel;
            self.save(core).await?;
        }
        while let Some(place) = surplus(&self.kept, first_kept..applied + 1, room_bytes) {
            let path = self.dir.join(self.kept.remove(place).index.to_string());
            if_exists(tokio::fs::remove_file(&path).await).map_err(|it| file_error(&path, &it))?;
        }
        Ok(())
    }

    async fn save(&mut self, core: &Arc<Core>) -> Result<()> {
        let begun = Instant::now();
        let dir = self.dir.clone();
        let saved = blocking_with(core, move |core| {
            fs::create_dir_all(&dir).map_err(|error| file_error(&dir, &error))?;
            let held = core.flusher.hold_to_save(&core.store);
            let index = held.view.applied().index;
            let path = dir.join(index.to_string());
            snapshot::save(&held.view, &path, |temp| temp.persist(&path))?;
            let metadata = fs::metadata(&path).map_err(|error| file_error(&path, &error))?;
            Ok(Base { index, bytes: metadata.len() })
        });
        let saved = saved.await;
        self.rests_until = Instant::now() + REST * begun.elapsed();
        let base = saved?;
        self.kept.retain(|kept| kept.index != base.index);
        self.kept.push(base);
        Ok(())
    }
}

/// The place of a base to remove, while the log has the entries `logged` and the bases may take `room_bytes`.
fn surplus(kept: &[Base], logged: std::ops::Range<u64>, room_bytes: u64) -> Option<usize> {
    let is_useless = |base: &Base| base.index + 1 < logged.start || base.index >= logged.end;
    if let Some(place) = kept.iter().position(|base| is_useless(base) || room_bytes == 0) {
        return Some(place);
    }
    let bytes: u64 = kept.iter().map(|base| base.bytes).sum();
    if kept.len() <= 1 || (kept.len() <= BASES_MAX && bytes <= room_bytes) {
        return None;
    }
    // The gap that a removal would leave, beside its distance from the present. The offset keeps the newest bases
    // from crowding out all others.
    let offset = (logged.end - kept[0].index) / 16;
    let loss = |place: &usize| {
        let (before, after) = (kept[place - 1].index, kept[place + 1].index);
        (after - before) * 1_000 / (logged.end - after + offset)
    };
    (1..kept.len() - 1).min_by_key(loss).or(Some(0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bases_stay_near_the_present_and_reach_back_into_the_log() {
        let mut kept = Vec::new();
        for index in (1..=1_000).map(|step| step * 100) {
            kept.push(Base { index, bytes: 1 });
            let logged = index.saturating_sub(20_000)..index + 1;
            while let Some(place) = surplus(&kept, logged.clone(), 100) {
                kept.remove(place);
            }
            assert!(kept.len() <= BASES_MAX && kept.last().unwrap().index == index);
            assert!(index - kept[0].index >= (index - 100).min(5_000), "{kept:?}");
        }
    }

    #[test]
    fn only_a_short_disk_costs_the_newest_base() {
        let kept = [10, 20].map(|index| Base { index, bytes: 60 });
        assert_eq!(surplus(&kept, 1..30, 120), None);
        assert_eq!(surplus(&kept, 1..30, 100), Some(0));
        assert_eq!(surplus(&kept[1..], 1..30, 50), None);
        assert_eq!(surplus(&kept[1..], 1..30, 0), Some(0));
    }
}
