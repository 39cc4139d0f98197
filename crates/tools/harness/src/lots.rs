//! Seeded randomness and round counts for tests.
#![allow(missing_docs, reason = "a test fixture")]

use rand::{Rng as _, RngExt as _, SeedableRng as _, rngs::StdRng, seq::SliceRandom as _};
use std::env;

/// A reproducible random number generator.
pub struct Lots(StdRng);

impl Lots {
    /// Uses the seed from the environment, or a random one, and prints it.
    pub fn draw() -> Self {
        Self::of(seed().unwrap_or_else(rand::random))
    }

    /// Creates a generator from `seed`, and prints the seed for reproduction.
    pub fn of(seed: u64) -> Self {
        eprintln!("lots are drawn with ALTHING_FAULT_SEED={seed}");
        Self(StdRng::seed_from_u64(seed))
    }

    /// Forks an independent generator, so results do not depend on which task draws first.
    pub fn part(&mut self) -> Self {
        Self(StdRng::seed_from_u64(self.0.next_u64()))
    }

    /// Returns a random number in `0..end`.
    pub fn below(&mut self, end: usize) -> usize {
        self.0.random_range(0..end)
    }

    /// True with a probability of 1 in `times`.
    pub fn once_in(&mut self, times: usize) -> bool {
        self.below(times) == 0
    }

    pub fn shuffle<T>(&mut self, items: &mut [T]) {
        items.shuffle(&mut self.0);
    }
}

/// Returns `ALTHING_FAULT_ROUNDS`, defaulting to `usual`.
pub fn rounds(usual: usize) -> usize {
    number("ALTHING_FAULT_ROUNDS").map_or(usual, |rounds| rounds as usize)
}

/// Returns `ALTHING_FAULT_SEED`, if set.
pub fn seed() -> Option<u64> {
    number("ALTHING_FAULT_SEED")
}

pub fn number(name: &str) -> Option<u64> {
    let text = env::var(name).ok()?;
    Some(text.parse().unwrap_or_else(|_| panic!("{name}={text}: is no number")))
}
