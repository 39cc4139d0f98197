//! Detects whether this node was rolled back, by comparing its own records with another member's record of it.
//!
//! An old copy of a stopped node is missing later restarts. An old copy of a running node is missing flushed entries or
//! has a lower hour counter. Restarts, power cuts and snapshots never cause either.

use prost::Message;

/// Maximum number of runs retained. Records of older runs are inconclusive.
const RUNS_MAX: usize = 64;

/// A member's last reported progress.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub(super) struct Mark {
    /// Number of times the member has recovered from a rollback.
    #[prost(uint64, tag = "1")]
    pub(super) returns: u64,
    #[prost(message, required, tag = "2")]
    pub(super) run: Run,
    /// Index of a committed entry that the member had flushed.
    #[prost(uint64, tag = "3")]
    pub(super) held: u64,
    /// See [`Past::count_hour`].
    #[prost(uint64, tag = "4")]
    pub(super) hours: u64,
}

impl Mark {
    /// Merges two marks from the same run, keeping the higher values. Responses may arrive out of order.
    pub(super) fn or_later(self, other: Self) -> Self {
        Self { held: self.held.max(other.held), hours: self.hours.max(other.hours), ..self }
    }

    pub(super) fn is_of_same_run(self, other: Self) -> bool {
        (self.returns, self.run) == (other.returns, other.run)
    }
}

/// One run of a node, from startup to the next restart.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub(super) struct Run {
    /// Run number, starting at 1.
    #[prost(uint64, tag = "1")]
    number: u64,
    /// Random id, needed because a rolled-back node reuses run numbers.
    #[prost(fixed64, tag = "2")]
    nonce: u64,
    /// Last log index at startup.
    #[prost(uint64, tag = "3")]
    began_at: u64,
    /// Hour counter at startup.
    #[prost(uint64, tag = "4")]
    hours_before: u64,
}

/// A node's progress before a rollback, as recorded by its peers.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub(super) struct Setback {
    #[prost(uint64, tag = "1")]
    returns: u64,
    #[prost(uint64, tag = "2")]
    pub(super) held: u64,
}

/// A node's own restart and rollback history.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Past {
    #[prost(uint64, tag = "1")]
    returns: u64,
    /// Recent runs, oldest first.
    #[prost(message, repeated, tag = "2")]
    runs: Vec<Run>,
    /// Set from the detection of a rollback until this node has caught up.
    #[prost(message, optional, tag = "3")]
    pub(super) setback: Option<Setback>,
    /// The members whose records revealed the latest rollback.
    #[prost(uint64, repeated, tag = "4")]
    revealed_by: Vec<u64>,
    #[prost(uint64, tag = "5")]
    hours: u64,
}

impl Past {
    pub(super) fn begin_run(&mut self, nonce: u64, began_at: u64) {
        self.runs.push(Run {
            number: self.run().number + 1,
            nonce,
            began_at,
            hours_before: self.hours,
        });
        self.runs.drain(..self.runs.len().saturating_sub(RUNS_MAX));
    }

    /// Increments the hour counter, the only evidence of a rollback in an idle realm. The only lost write may be the
    /// last before a power cut, which no node has recorded as committed.
    pub(super) fn count_hour(&mut self) {
        self.hours += 1;
    }

    pub(super) fn mark(&self, held: u64) -> Mark {
        Mark { returns: self.returns, run: self.run(), held, hours: self.hours }
    }

    /// Checks `member`'s record of this node (`seen`) against the local log, which ends at `reached`. Returns whether
    /// the record reveals a rollback, or revealed the last one.
    pub(super) fn hear(&mut self, member: u64, seen: Mark, reached: u64) -> bool {
        if seen.returns < self.returns {
            // The record predates this node's last recovery from a rollback, so it is obsolete.
            return self.revealed_by.contains(&member);
        }
        if seen.returns == self.returns && self.includes(seen, reached) {
            return false;
        }
        if self.setback.is_none() {
            self.revealed_by.clear();
        }
        if !self.revealed_by.contains(&member) {
            self.revealed_by.push(member);
        }
        let setback = self.setback.get_or_insert_default();
        setback.returns = setback.returns.max(seen.returns);
        setback.held = setback.held.max(seen.held);
        true
    }

    /// Whether two records of one node show that it started twice from the same data, and has not caught up since.
    pub(super) fn contradicts(&self, other: &Self) -> bool {
        let is_rival = |run: &Run| other.runs.iter().any(|it| it.number == run.number && it != run);
        self.returns == other.returns && self.runs.iter().any(is_rival)
    }

    /// Whether the node restarted from an earlier point of a run than a member has `seen`, and has not caught up since.
    pub(super) fn restarted_before(&self, seen: Mark) -> bool {
        let next = self.runs.iter().skip_while(|run| **run != seen.run).nth(1);
        self.returns == seen.returns
            && next.is_some_and(|next| next.began_at < seen.held || next.hours_before < seen.hours)
    }

    pub(super) fn end_setback(&mut self) {
        if let Some(setback) = self.setback.take() {
            self.returns = self.returns.max(setback.returns).saturating_add(1);
        }
    }

    fn run(&self) -> Run {
        self.runs.last().copied().unwrap_or_default()
    }

    fn includes(&self, seen: Mark, reached: u64) -> bool {
        let Some(at) = self.runs.iter().position(|run| run.number == seen.run.number) else {
            return seen.run.number <= self.run().number && seen.held <= reached;
        };
        if self.runs[at] != seen.run {
            return false;
        }
        if at + 1 == self.runs.len() {
            return seen.held <= reached && seen.hours <= self.hours;
        }
        // The log may since have regrown with different entries.
        !self.restarted_before(seen)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn restarted(past: &Past, nonce: u64, began_at: u64) -> Past {
        let mut past = past.clone();
        past.begin_run(nonce, began_at);
        past
    }

    #[test]
    fn restarts_are_never_mistaken_for_a_rollback() {
        let mut past = restarted(&Past::default(), 0, 0);
        let seen = past.mark(10);
        for nonce in 1..200 {
            past.begin_run(nonce, 10);
            assert!(!past.hear(2, seen, 10));
        }
        assert_eq!((past.setback, past.runs.len()), (None, RUNS_MAX));
    }

    #[test]
    fn rollback_of_a_stopped_node_is_detected_without_missing_entries() {
        let copy = restarted(&Past::default(), 1, 0);
        let seen = restarted(&copy, 2, 10).mark(10);
        let started_once = restarted(&copy, 3, 10);
        let started_twice = restarted(&started_once, 4, 10);
        for mut past in [copy, started_once, started_twice] {
            assert!(past.hear(2, seen, 10));
            assert!(past.setback.is_some());
        }
    }

    #[test]
    fn rollback_of_a_running_node_is_detected_after_the_log_regrows() {
        let mut resumed = restarted(&Past::default(), 1, 0);
        let seen = resumed.mark(20);
        assert!(restarted(&resumed, 2, 19).hear(2, seen, 500));
        assert!(resumed.hear(2, seen, 19));
    }

    #[test]
    fn rollback_of_an_idle_node_is_detected_by_the_hour_counter() {
        let mut copy = restarted(&Past::default(), 1, 0);
        let mut original = copy.clone();
        original.count_hour();
        let seen = original.mark(20);
        assert!(!restarted(&original, 2, 20).hear(2, seen, 20));

        let mut started = restarted(&copy, 2, 20);
        started.count_hour();
        assert!(started.restarted_before(seen) && started.hear(2, seen, 20));
        assert!(copy.hear(2, seen, 20));
    }

    #[test]
    fn after_catching_up_old_records_are_ignored_but_a_second_rollback_is_detected() {
        let copy = restarted(&Past::default(), 1, 0);
        let seen = restarted(&copy, 2, 10).mark(20);
        let mut past = restarted(&copy, 3, 10);
        past.hear(2, seen, 10);
        past.end_setback();
        assert!(!past.hear(3, seen, 30));
        assert!(past.hear(2, seen, 30), "member 2 must still learn what its memory showed");
        assert_eq!(past.setback, None);

        let mut again = restarted(&copy, 4, 10);
        assert!(again.hear(2, past.mark(30), 10));
        again.end_setback();
        assert!(!again.hear(3, past.mark(30), 40));
    }
}
