//! How many more bytes of files the keepers can take with the default placement.

use crate::{
    decide::usable,
    limits::{COPIES_MAX, COPIES_MIN},
};
use std::collections::BTreeMap;

/// Space is low below the stored bytes divided by this, which is a fifth of the total.
const LOW_DIVISOR: u64 = 4;
/// Data moves only if free space grows by this fraction, which exceeds the error in the members' reports.
const GAIN_DIVISOR: u64 = 8;
const GAIN_BYTES_MIN: u64 = 4 << 20;

/// The capacity of a realm. Sizes count files, not their copies. `u64::MAX` means unlimited.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Capacity {
    /// The copies that a file should get: one on each keeper, and at most three.
    pub copies: usize,
    /// The files with the default placement, before compression and dedupe. The trash counts too.
    pub stored_bytes: u64,
    /// The current free space.
    pub free_bytes: u64,
    /// The room once the files have moved to where they fit best.
    pub balanced_bytes: u64,
    /// The current free space for files with only two copies.
    pub two_copies_bytes: u64,
    /// The room after the join of a keeper whose disk is large enough for all files.
    pub grown_bytes: u64,
    /// The keeper with the least room.
    pub fullest: u64,
}

impl Capacity {
    /// `free` has the keepers that count, and `loads` the bytes that the default placement gives each member.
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

    /// Whether moving files would raise the room enough to be worth it.
    pub fn gains_by_moving(&self) -> bool {
        let gain = self.balanced_bytes.saturating_sub(self.free_bytes);
        gain > GAIN_BYTES_MIN.max(self.free_bytes / GAIN_DIVISOR)
    }
}
