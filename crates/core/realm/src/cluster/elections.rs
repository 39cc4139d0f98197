//! Counts the elections of the last minutes, and remembers the slowest answer. So a person learns why a realm on slow
//! machines keeps changing its leader.

use crate::Realm;
use parking_lot::Mutex;
use std::{
    collections::VecDeque,
    time::{Duration, Instant},
};

/// The elections that this node has seen within [`Elections::WINDOW`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Elections {
    /// Their number. Several within a second count as one.
    pub count: u64,
    /// This node's election timeout.
    pub timeout: Duration,
    /// The member whose answer to a poll took longest, and that time.
    pub slowest: Option<(u64, Duration)>,
}

impl Elections {
    /// The time for which an election counts.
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
    /// The elections of the last minutes.
    pub fn elections(&self) -> Elections {
        let history = self.core.cluster.elections.0.lock();
        Elections {
            count: history.elections.len() as u64,
            timeout: self.core.options.election_timeout,
            slowest: history.slowest.map(|answer| (answer.member, answer.took)),
        }
    }
}
