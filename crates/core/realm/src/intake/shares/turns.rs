//! A fair queue that gives each author an equal share of apply time, regardless of the number or cost of its envelopes.
//!
//! Uses self-clocked fair queueing: envelopes are ordered by virtual finish time, i.e. when they would complete if
//! their author had the apply thread to itself.

use althing_protocol::PublicKey;
use std::{
    collections::{BTreeMap, HashMap},
    time::Duration,
};

/// How many envelopes are searched for one that is ready. The search holds a lock that the apply thread needs.
const SEARCHED_MAX: usize = 256;

pub(super) struct Turns<T> {
    waiting: BTreeMap<Due, Waiting<T>>,
    /// Virtual finish time of each author's last queued envelope.
    last: HashMap<PublicKey, Due>,
    /// Virtual clock: the latest finish time of any dequeued envelope.
    now: Duration,
    pushes: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Due {
    at: Duration,
    /// Insertion counter that keeps an author's envelopes in order, even those with zero cost.
    push: u64,
}

struct Waiting<T> {
    author: PublicKey,
    item: T,
}

impl<T> Default for Turns<T> {
    fn default() -> Self {
        Self { waiting: BTreeMap::new(), last: HashMap::new(), now: Duration::ZERO, pushes: 0 }
    }
}

impl<T> Turns<T> {
    pub(super) fn len(&self) -> usize {
        self.waiting.len()
    }

    pub(super) fn has(&self, author: &PublicKey) -> bool {
        self.last.contains_key(author)
    }

    pub(super) fn push(&mut self, author: PublicKey, cost: Duration, item: T) {
        let begins = self.last.get(&author).map_or(self.now, |last| last.at.max(self.now));
        self.pushes += 1;
        let due = Due { at: begins + cost, push: self.pushes };
        self.last.insert(author, due);
        self.waiting.insert(due, Waiting { author, item });
    }

    /// Removes the first envelope that is ready and has none of the same author before it.
    pub(super) fn pop(&mut self, is_ready: impl Fn(&T) -> bool) -> Option<T> {
        let due = self.first_ready(is_ready)?;
        let Waiting { author, item } = self.waiting.remove(&due)?;
        self.now = self.now.max(due.at);
        if self.last.get(&author) == Some(&due) {
            self.last.remove(&author);
        }
        Some(item)
    }

    fn first_ready(&self, is_ready: impl Fn(&T) -> bool) -> Option<Due> {
        let mut held_back = Vec::new();
        for (due, Waiting { author, item }) in self.waiting.iter().take(SEARCHED_MAX) {
            if !is_ready(item) {
                held_back.push(author);
            } else if !held_back.contains(&author) {
                return Some(*due);
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::iter;

    fn push(turns: &mut Turns<char>, name: char, millis: u64) {
        let author = PublicKey([name.to_ascii_lowercase() as u8; 32]);
        turns.push(author, Duration::from_millis(millis), name);
    }

    fn take(turns: &mut Turns<char>, count: usize) -> String {
        iter::from_fn(|| turns.pop(|_| true)).take(count).collect()
    }

    #[test]
    fn authors_get_equal_time_rather_than_equal_turns() {
        let mut turns = Turns::default();
        (0..100).for_each(|_| push(&mut turns, 's', 3));
        (0..100).for_each(|_| push(&mut turns, 'q', 1));
        assert_eq!(take(&mut turns, 8), "qqsqqqsq");
    }

    #[test]
    fn a_new_author_overtakes_a_backlog_and_each_author_stays_in_order() {
        let mut turns = Turns::default();
        (0..4).for_each(|_| push(&mut turns, 'a', 2));
        push(&mut turns, 'A', 0);
        assert_eq!(take(&mut turns, 1), "a");
        push(&mut turns, 'n', 1);
        assert_eq!(take(&mut turns, 9), "naaaA");
        assert!(turns.last.is_empty());
    }

    #[test]
    fn an_envelope_that_is_not_ready_holds_back_only_its_author() {
        let mut turns = Turns::default();
        push(&mut turns, 'A', 1);
        push(&mut turns, 'a', 1);
        push(&mut turns, 'b', 9);
        assert_eq!(turns.pop(char::is_ascii_lowercase), Some('b'));
        assert_eq!(turns.pop(char::is_ascii_lowercase), None);
        assert_eq!(take(&mut turns, 9), "Aa");
    }
}
