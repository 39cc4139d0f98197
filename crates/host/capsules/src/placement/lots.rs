//! Weighted rendezvous hashing for several copies.
//!
//! A member can store each file only once, so space beyond the [`usable`] amount adds no weight. Below that, its
//! probability is its fraction of that amount, and all disks fill up together. Ranking by odds (Pareto sampling)
//! preserves those probabilities when several members are drawn at once.

use std::cmp::Reverse;
use uuid::Uuid;

/// Returns the usable capacity, given each member's space in `rooms` and `width` copies per file on distinct members.
pub(crate) fn usable(rooms: impl IntoIterator<Item = u64>, width: usize) -> u64 {
    let mut rooms: Vec<_> = rooms.into_iter().map(u128::from).collect();
    rooms.sort_unstable_by_key(|room| Reverse(*room));
    // Even if the largest members take every file, the others must hold the remaining copies.
    let bound = |largest| rooms.iter().skip(largest).sum::<u128>() / (width - largest) as u128;
    (0..width).map(bound).min().unwrap_or(0).try_into().unwrap_or(u64::MAX)
}

/// A member's rank for one file. The lowest rank wins.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Rank {
    /// Bit pattern of a non-negative float, which sorts in the same order as the float.
    odds: u64,
    lot: Reverse<[u8; 32]>,
}

impl Rank {
    /// Ranks with equal weights. Changing the hash input would move all data in all realms.
    pub(crate) fn even(seed: Uuid, member: u64) -> Self {
        let mut hasher = blake3::Hasher::new();
        hasher.update(&seed.as_bytes()[..8]).update(&member.to_le_bytes());
        Self { odds: 0, lot: Reverse(hasher.finalize().into()) }
    }

    /// Ranks so that `member` is selected with probability `room / usable`.
    pub(crate) fn weighted(seed: Uuid, member: u64, room: u64, usable: u64) -> Self {
        let even = Self::even(seed, member);
        if room >= usable {
            return even;
        }
        let [a, b, c, d, ..] = even.lot.0;
        let lot = (f64::from(u32::from_be_bytes([a, b, c, d])) + 0.5) / 2_f64.powi(32);
        let odds = (1.0 - lot) / lot * (usable - room) as f64 / room as f64;
        Self { odds: odds.to_bits(), ..even }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn usable_capacity_excludes_space_that_cannot_be_replicated() {
        assert_eq!(usable([1, 1, 2, 4, 8, 8], 3), 8);
        assert_eq!(usable([10, 10, 10, 1_000], 3), 15);
        assert_eq!(usable([1, 50, 60], 3), 1);
        assert_eq!(usable([50, 60], 3), 0);
        assert_eq!(usable([u64::MAX; 4], 3), u64::MAX);
    }
}
