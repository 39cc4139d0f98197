//! Measures the apply time of each author's calls. Fuel is not a substitute, because it excludes instantiation.

use althing_protocol::{Batch, PublicKey, SYS, v1};
use std::{
    collections::HashMap,
    hash::{BuildHasher, RandomState},
    time::Duration,
};

/// At this many entries, the table is cleared and costs are measured again.
const KNOWN_MAX: usize = 16_384;
/// Estimated cost of an unmeasured call. Lets a burst in one or two calls at a time until the first is measured.
const UNKNOWN: Duration = Duration::from_millis(1);
/// Cap on measured costs. A slower call was probably waiting for its image.
const COST_MAX: Duration = Duration::from_secs(1);
/// A call above this cost is slow. Cheaper calls rely on a full pipeline, and would lose more by a pause than writers
/// would gain. On a fast machine, a call takes about half of this in Rust, and twice as much in an interpreter.
const CHEAP_MAX: Duration = Duration::from_micros(100);

/// The estimated cost of an envelope.
#[derive(Clone, Copy, Default)]
pub(super) struct Cost {
    pub(super) time: Duration,
    /// Whether any of its calls is slow.
    pub(super) is_slow: bool,
}

impl Cost {
    pub(super) fn of_call(time: Duration) -> Self {
        Self { time, is_slow: time > CHEAP_MAX }
    }

    fn plus(self, other: Self) -> Self {
        Self { time: self.time + other.time, is_slow: self.is_slow || other.is_slow }
    }
}

/// Measured costs by author, program and method, so that one author's slow calls do not affect another's estimates.
#[derive(Default)]
pub(super) struct Costs {
    known: HashMap<u64, Duration>,
    hasher: RandomState,
}

impl Costs {
    /// Estimates an instruction's apply time. Zero if it does not run a guest.
    pub(super) fn of(&self, author: &PublicKey, instruction: &v1::Instruction) -> Duration {
        let guess = if instruction.program_id == SYS { Duration::ZERO } else { UNKNOWN };
        if self.known.is_empty() {
            return guess;
        }
        self.known.get(&self.key(author, instruction)).copied().unwrap_or(guess)
    }

    pub(super) fn of_batch(&self, batch: &Batch) -> Cost {
        let times =
            batch.instructions.iter().map(|instruction| self.of(&batch.author, instruction));
        times.map(Cost::of_call).fold(Cost::default(), Cost::plus)
    }

    /// Splits an entry's apply time among its instructions in proportion to their fuel.
    pub(super) fn learn(&mut self, batch: &Batch, outcomes: &[v1::Outcome], took: Duration) {
        let fuel = outcomes.iter().map(|outcome| outcome.fuel as f64).sum::<f64>().max(1.0);
        for (instruction, outcome) in batch.instructions.iter().zip(outcomes) {
            let cost = took.mul_f64(outcome.fuel as f64 / fuel).min(COST_MAX);
            if cost != self.of(&batch.author, instruction) {
                self.note(self.key(&batch.author, instruction), cost);
            }
        }
    }

    fn note(&mut self, key: u64, cost: Duration) {
        if self.known.len() >= KNOWN_MAX {
            self.known.clear();
        }
        self.known.entry(key).and_modify(|mean| *mean = (*mean * 3 + cost) / 4).or_insert(cost);
    }

    fn key(&self, author: &PublicKey, instruction: &v1::Instruction) -> u64 {
        self.hasher.hash_one((author, &instruction.program_id, &instruction.method))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::{RealmId, sys};

    #[test]
    fn apply_time_is_attributed_by_fuel_used() {
        let call = |method| v1::Instruction::new("shop", method, Vec::new());
        let instructions = vec![call("buy"), call("refused"), call("count"), sys::put("/a", [])];
        let author = PublicKey([1; 32]);
        let batch =
            Batch { realm: RealmId([0; 32]), author, session: 1, sequence: 1, instructions };
        let outcomes = [300, 0, 100, 0].map(|fuel| v1::Outcome { fuel, ..Default::default() });
        let mut costs = Costs::default();
        assert_eq!(costs.of_batch(&batch).time, 3 * UNKNOWN);

        costs.learn(&batch, &outcomes, Duration::from_millis(40));
        let millis = batch.instructions.iter().map(|it| costs.of(&author, it).as_millis());
        assert_eq!(Vec::from_iter(millis), [30, 0, 10, 0]);
        assert_eq!(costs.of(&PublicKey([2; 32]), &call("buy")), UNKNOWN);
    }
}
