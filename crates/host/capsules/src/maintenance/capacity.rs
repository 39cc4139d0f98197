//! Estimates the remaining storage capacity under the default placement.

use crate::{limits::COPIES_MIN, placement::usable};
use althing_chunks::limits::COPIES_MAX;
use std::collections::BTreeMap;

/// Space is low when less than `stored / LOW_DIVISOR` is free, which is a fifth of the total.
const LOW_DIVISOR: u64 = 4;
/// Rebalancing must increase free space by `1 / GAIN_DIVISOR`, which exceeds the error in members' reports.
const GAIN_DIVISOR: u64 = 8;
const GAIN_BYTES_MIN: u64 = 4 << 20;

/// The capacity of a realm. Sizes count files, not their copies. `u64::MAX` means unlimited.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Capacity {
    /// Target number of copies per file: one per keeper, up to three.
    pub copies: usize,
    /// Total size of files with default placement, including the trash, before compression and deduplication.
    pub stored_bytes: u64,
    /// The current free space.
    pub free_bytes: u64,
    /// The free space after optimal rebalancing.
    pub balanced_bytes: u64,
    /// The current free space for files with only two copies.
    pub two_copies_bytes: u64,
    /// The free space after adding a keeper with a disk large enough for all files.
    pub grown_bytes: u64,
    /// The id of the keeper with the least free space.
    pub fullest: u64,
}

impl Capacity {
    /// Computes the capacity from each eligible keeper's `free` space, and the bytes assigned to each member in
    /// `loads`.
    pub(super) fn of(
        free: &BTreeMap<u64, u64>,
        loads: &BTreeMap<u64, u64>,
        stored_bytes: u64,
    ) -> Self {
        let copies = free.len().min(COPIES_MAX);
        let whole =
            || free.iter().map(|(id, free)| free.saturating_add(*loads.get(id).unwrap_or(&0)));
        let left = |all: u64| if all == u64::MAX { all } else { all.saturating_sub(stored_bytes) };
        Self {
            copies,
            stored_bytes,
            free_bytes: usable(free.values().copied(), copies),
            balanced_bytes: left(usable(whole(), copies)),
            two_copies_bytes: usable(free.values().copied(), COPIES_MIN),
            grown_bytes: left(usable(whole().chain([u64::MAX]), COPIES_MAX.min(copies + 1))),
            fullest: free.iter().min_by_key(|(_, free)| **free).map_or(0, |(id, _)| *id),
        }
    }

    /// Whether `room_bytes` is low relative to the stored bytes.
    pub fn is_low(&self, room_bytes: u64) -> bool {
        room_bytes < self.stored_bytes / LOW_DIVISOR
    }

    /// Returns whether rebalancing would free enough space to be worthwhile.
    pub fn gains_by_moving(&self) -> bool {
        let gain = self.balanced_bytes.saturating_sub(self.free_bytes);
        gain > GAIN_BYTES_MIN.max(self.free_bytes / GAIN_DIVISOR)
    }
}
