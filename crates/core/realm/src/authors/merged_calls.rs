//! Merges calls into shared envelopes and distributes the outcomes back to the callers.

use super::session::is_refusal;
use crate::{
    intake::{Answer, reply},
    realm::Core,
};
use althing_protocol::{PublicKey, Result, limits, v1};
use std::{
    collections::{HashSet, VecDeque},
    time::Instant,
};
use tokio::sync::OwnedSemaphorePermit;

/// Maximum calls per envelope, chosen so that their outcomes always fit in one peer message.
const CALLS_MAX: usize = 128;
/// Maximum total argument size per envelope. Above this, sharing a signature saves nothing.
const ARGS_BYTES_MAX: usize = 256 << 10;
/// Minimum fuel needed to exhaust the write budget shared by an entry's calls. A contract pays at least two units per
/// byte.
const FUEL_OF_FULL_ENTRY: u64 = 2 * (limits::SCOPE_WRITES_BYTES_MAX - 2 * ARGS_BYTES_MAX) as u64;

/// The instructions of one request.
pub(super) struct Call {
    pub(super) instructions: Vec<v1::Instruction>,
    pub(super) answer: Answer,
    pub(super) came: Instant,
    pub(super) _permits: OwnedSemaphorePermit,
}

/// Calls that share an envelope. Only single-instruction calls are merged.
pub(super) struct MergedCalls {
    pub(super) calls: Vec<Call>,
    /// Whether this is a single call that must have an entry to itself.
    pub(super) is_apart: bool,
}

/// Packs calls into envelopes, in order. Two writes to the same key never share an entry: they would get the same
/// revision, and a compare-and-swap would miss the second. Slow calls go in small envelopes, so that others can
/// interleave.
pub(super) fn pack(core: &Core, author: &PublicKey, calls: Vec<Call>) -> VecDeque<MergedCalls> {
    let view = core.store.view();
    let weights = core.intake.shares.weigh(author, calls.iter().map(|call| &call.instructions[0]));
    let mut batches = VecDeque::<MergedCalls>::new();
    let mut written = HashSet::new();
    let mut bytes = 0;
    let mut work = 0.0;
    for (call, weight) in calls.into_iter().zip(weights) {
        let (keys, size) = match call.instructions.as_slice() {
            // State read errors are ignored here because the intake reports them.
            [only] => (core.machine.footprint(&view, only).ok().flatten(), only.args.len()),
            _ => (None, 0),
        };
        let fits = bytes + size <= ARGS_BYTES_MAX
            && (work < 1.0 || weight == 0.0)
            && keys.as_ref().is_some_and(|keys| !keys.iter().any(|key| written.contains(key)));
        match batches.back_mut() {
            Some(last) if fits && !last.is_apart && last.calls.len() < CALLS_MAX => {
                last.calls.push(call)
            }
            _ => {
                batches.push_back(MergedCalls { calls: vec![call], is_apart: keys.is_none() });
                written.clear();
                (bytes, work) = (0, 0.0);
            }
        }
        written.extend(keys.into_iter().flatten());
        bytes += size;
        work += weight;
    }
    batches
}

impl MergedCalls {
    fn of(calls: Vec<Call>) -> Self {
        Self { calls, is_apart: false }
    }

    pub(super) fn instructions(&self) -> Vec<v1::Instruction> {
        self.calls.iter().flat_map(|call| call.instructions.iter().cloned()).collect()
    }

    /// Answers the calls. Returns those that must be retried, because another call may have caused their failure.
    pub(super) fn answer(self, result: Result<Vec<v1::Outcome>>) -> Vec<Self> {
        match (<[Call; 1]>::try_from(self.calls), result) {
            (Ok([only]), result) => reply(only.answer, result),
            (Err(calls), Ok(outcomes)) => return hand_out(calls, outcomes),
            // Bisect to find the rejected call, because each batch forwarded to another node costs a flush.
            (Err(mut calls), Err(error)) if is_refusal(&error) => {
                let later = calls.split_off(calls.len() / 2);
                return vec![Self::of(calls), Self::of(later)];
            }
            (Err(calls), Err(error)) => {
                calls.into_iter().for_each(|call| reply(call.answer, Err(error.clone())))
            }
        }
        Vec::new()
    }
}

/// Sends each call its outcome. A call that failed in an entry that may have been full is retried alone.
fn hand_out(calls: Vec<Call>, outcomes: Vec<v1::Outcome>) -> Vec<MergedCalls> {
    let mut again = Vec::new();
    let mut fuel_before = 0;
    for (call, outcome) in calls.into_iter().zip(outcomes) {
        if matches!(outcome.result, Some(v1::outcome::Result::Output(_))) {
            fuel_before += outcome.fuel;
        } else if fuel_before > 0 && fuel_before + outcome.fuel > FUEL_OF_FULL_ENTRY {
            again.push(MergedCalls::of(vec![call]));
            continue;
        }
        reply(call.answer, Ok(vec![outcome]));
    }
    again
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::Error;
    use std::sync::Arc;
    use tokio::sync::{Semaphore, oneshot};

    /// Returns the number of retries, given the fuel used by one successful and one failed call.
    fn again(succeeded: u64, failed: u64) -> usize {
        let call = || {
            let _permits = Arc::new(Semaphore::new(1)).try_acquire_owned().unwrap();
            Call {
                instructions: Vec::new(),
                answer: oneshot::channel().0,
                came: Instant::now(),
                _permits,
            }
        };
        let outcome =
            |fuel, result| v1::Outcome { fuel, result: Some(result), ..Default::default() };
        let failure = v1::outcome::Result::Failure((&Error::invalid("the guest's words")).into());
        let outcomes =
            vec![outcome(succeeded, v1::outcome::Result::Output(vec![])), outcome(failed, failure)];
        MergedCalls::of(vec![call(), call()]).answer(Ok(outcomes)).len()
    }

    #[test]
    fn a_failed_call_is_retried_only_if_earlier_calls_may_have_filled_the_entry() {
        assert_eq!(again(limits::FUEL_MAX, 0), 1);
        assert_eq!(again(20_000, limits::FUEL_DEFAULT), 0);
        assert_eq!(again(0, limits::FUEL_MAX), 0);
    }
}
