//! Tracks recent elections and the slowest poll response, to help diagnose frequent leader changes on slow machines.

use crate::Realm;
use parking_lot::Mutex;
use std::{
    collections::VecDeque,
    time::{Duration, Instant},
};

/// The elections that this node has seen within [`Elections::WINDOW`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Elections {
    /// Number of elections. Several within a second count as one.
    pub count: u64,
    /// This node's election timeout.
    pub timeout: Duration,
    /// The member with the slowest poll response, and its latency.
    pub slowest: Option<(u64, Duration)>,
}

impl Elections {
    /// Length of the sliding window over which elections are counted.
    pub const WINDOW: Duration = Duration::from_secs(600);
}

#[derive(Debug, Default)]
pub(super) struct Record(Mutex<History>);

#[derive(Debug, Default)]
struct History {
    term: u64,
    elections: VecDeque<Instant>,
    slowest: Option<Answer>,
}

#[derive(Clone, Copy, Debug)]
struct Answer {
    member: u64,
    took: Duration,
    at: Instant,
}

impl Record {
    pub(super) fn term_is(&self, term: u64) {
        let mut history = self.0.lock();
        if std::mem::replace(&mut history.term, term) != term {
            history.elections.push_back(Instant::now());
        }
        history.elections.retain(|at| at.elapsed() < Elections::WINDOW);
    }

    pub(super) fn answered(&self, member: u64, took: Duration) {
        let slowest = &mut self.0.lock().slowest;
        if slowest.is_none_or(|last| last.took < took || last.at.elapsed() > Elections::WINDOW) {
            *slowest = Some(Answer { member, took, at: Instant::now() });
        }
    }
}

impl Realm {
    /// Returns statistics on recent elections.
    pub fn elections(&self) -> Elections {
        let history = self.core.cluster.elections.0.lock();
        Elections {
            count: history.elections.len() as u64,
            timeout: self.core.options.election_timeout,
            slowest: history.slowest.map(|answer| (answer.member, answer.took)),
        }
    }
}
