//! Bounded queues between a node's single log reader and its consumers: extensions and subscribers.
//!
//! A full queue does not drop events. It keeps its log position, and the reader resumes there once it has capacity.

use crate::letter::{Interests, Letter, Reason};
use althing_realm::now_us;
use parking_lot::Mutex;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{
    collections::VecDeque,
    ops::RangeInclusive,
    sync::{Arc, Weak},
};
use tokio::sync::{Notify, watch};

/// Limits on a queue's events and bytes. The events of one entry stay together, so they may exceed these.
const QUEUE_LETTERS_MAX: usize = 4_096;
const QUEUE_BYTES_MAX: usize = 1 << 20;

/// A consumer's event filter, or `None` while it is disabled. Its events then remain in the log.
pub(crate) type Listening = Option<Arc<Interests>>;

/// How far an instance is behind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Lag {
    /// The events in its queue, including the one being handled.
    pub events: u64,
    /// The number of log entries not yet scanned for events.
    pub entries: u64,
    /// The time of the oldest event in its queue, in microseconds since the Unix epoch.
    pub oldest_us: Option<u64>,
}

/// The events of consecutive log entries.
pub(crate) struct Page {
    pub(crate) entries: RangeInclusive<u64>,
    pub(crate) letters: Vec<Arc<Letter>>,
}

/// All queues of a node.
#[derive(Default)]
pub(crate) struct Queues {
    all: Mutex<Vec<Weak<Queue>>>,
    /// Wakes the reader when a queue is added or regains capacity.
    pub(crate) hungry: Arc<Notify>,
}

impl Queues {
    /// A queue for the events after the entry `cursor`. The reader fills it until it is dropped.
    pub(crate) fn open(&self, listening: watch::Receiver<Listening>, cursor: u64) -> Arc<Queue> {
        let queue = Arc::new(Queue {
            listening,
            held: Mutex::new(Backlog { read_to: cursor, ..Backlog::default() }),
            changed: Notify::new(),
            hungry: Arc::clone(&self.hungry),
        });
        self.all.lock().push(Arc::downgrade(&queue));
        self.hungry.notify_one();
        queue
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.all.lock().iter().all(|queue| queue.strong_count() == 0)
    }

    pub(crate) fn living(&self) -> Vec<Arc<Queue>> {
        let mut all = self.all.lock();
        all.retain(|queue| queue.strong_count() > 0);
        all.iter().filter_map(Weak::upgrade).collect()
    }
}

pub(crate) struct Queue {
    listening: watch::Receiver<Listening>,
    held: Mutex<Backlog>,
    changed: Notify,
    hungry: Arc<Notify>,
}

#[derive(Default)]
struct Backlog {
    letters: VecDeque<Arc<Letter>>,
    bytes: usize,
    /// The last log entry whose events were queued.
    read_to: u64,
    /// Wake the consumer when `read_to` reaches this entry.
    mark: u64,
}

impl Backlog {
    fn is_full(&self) -> bool {
        self.letters.len() >= QUEUE_LETTERS_MAX || self.bytes >= QUEUE_BYTES_MAX
    }

    /// Whether the queue is at most half full, making another log read worthwhile.
    fn is_roomy(&self) -> bool {
        self.letters.len() <= QUEUE_LETTERS_MAX / 2 && self.bytes <= QUEUE_BYTES_MAX / 2
    }

    fn push(&mut self, letter: Arc<Letter>) {
        self.bytes += letter.payload.len();
        self.letters.push_back(letter);
    }

    /// Removes up to `count_max` of the oldest events.
    fn pop(&mut self, count_max: usize) -> Vec<Arc<Letter>> {
        let oldest = Vec::from_iter(self.letters.drain(..count_max.min(self.letters.len())));
        self.bytes -= oldest.iter().map(|letter| letter.payload.len()).sum::<usize>();
        oldest
    }

    fn cursor(&self) -> u64 {
        self.letters.front().map_or(self.read_to, |letter| letter.cursor)
    }
}

/// Methods used by the log reader.
impl Queue {
    pub(crate) fn listening(&self) -> Listening {
        self.listening.borrow().clone()
    }

    /// Returns the next log index to read, or `None` if the queue is full.
    pub(crate) fn wants(&self) -> Option<u64> {
        let held = self.held.lock();
        (!held.is_full()).then_some(held.read_to + 1)
    }

    pub(crate) fn is_roomy(&self) -> bool {
        self.held.lock().is_roomy()
    }

    /// Queues the events that fit, if `page` contains the next entry. Returns whether the consumer was woken.
    pub(crate) fn offer(&self, page: &Page, interests: &Interests) -> bool {
        let mut held = self.held.lock();
        let before = held.read_to;
        let mut read_to = *page.entries.end();
        let mut last_taken = None;
        if !page.entries.contains(&(before + 1)) {
            return false;
        }
        let is_meant = |letter: &&Arc<Letter>| letter.cursor >= before && interests.include(letter);
        for letter in page.letters.iter().filter(is_meant) {
            if last_taken != Some(letter.cursor) && held.is_full() {
                read_to = letter.cursor;
                break;
            }
            last_taken = Some(letter.cursor);
            held.push(Arc::clone(letter));
        }
        held.read_to = read_to;
        let wakes = last_taken.is_some() || (before + 1..=read_to).contains(&held.mark);
        if wakes {
            self.changed.notify_one();
        }
        wakes
    }

    /// Records that the log no longer has the entries up to `last`.
    pub(crate) fn lose(&self, last: u64) {
        let mut held = self.held.lock();
        let gap = Letter::resync(Reason::Gap, held.read_to, now_us());
        held.push(gap);
        held.read_to = held.read_to.max(last);
        self.changed.notify_one();
    }

    /// Advances the queue of a consumer that subscribes to nothing.
    pub(crate) fn skip(&self, last: u64) {
        let mut held = self.held.lock();
        held.read_to = held.read_to.max(last);
    }
}

/// Methods used by the consumer.
impl Queue {
    /// Returns the log index up to which all events have been handled.
    pub(crate) fn cursor(&self) -> u64 {
        self.held.lock().cursor()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.held.lock().letters.is_empty()
    }

    /// Returns the time of the oldest event.
    pub(crate) fn oldest_us(&self) -> Option<u64> {
        self.held.lock().letters.front().map(|letter| letter.time_us)
    }

    pub(crate) fn lag(&self, applied: u64) -> Lag {
        let held = self.held.lock();
        Lag {
            events: held.letters.len() as u64,
            entries: applied.saturating_sub(held.read_to),
            oldest_us: held.letters.front().map(|letter| letter.time_us),
        }
    }

    /// Waits until there is an event, or the reader has reached the entry `mark`.
    pub(crate) async fn wait(&self, mark: u64) {
        loop {
            {
                let mut held = self.held.lock();
                if !held.letters.is_empty() || held.read_to >= mark {
                    return;
                }
                held.mark = mark;
            }
            self.changed.notified().await;
        }
    }

    /// Of the oldest `count_max` events, returns those that match `is_heard` and drops the rest.
    pub(crate) fn sift(
        &self,
        count_max: usize,
        is_heard: impl Fn(&Letter) -> bool,
    ) -> Vec<Arc<Letter>> {
        self.shrink(|held| {
            let mut heard = held.pop(count_max);
            heard.retain(|letter| is_heard(letter));
            heard.iter().for_each(|letter| held.push(Arc::clone(letter)));
            // Move the matching events back to the front.
            held.letters.rotate_right(heard.len());
            heard
        })
    }

    /// Removes the oldest `count` events.
    pub(crate) fn pop(&self, count: usize) {
        self.shrink(|held| held.pop(count));
    }

    /// Takes `count` events, rounded up to a whole log entry. Also returns the new cursor.
    pub(crate) fn take(&self, count: usize) -> (Vec<Arc<Letter>>, u64) {
        self.shrink(|held| {
            let last = held.letters.iter().take(count).next_back().map(|letter| letter.cursor);
            let count = held.letters.partition_point(|letter| Some(letter.cursor) <= last);
            (held.pop(count), held.cursor())
        })
    }

    fn shrink<T>(&self, change: impl FnOnce(&mut Backlog) -> T) -> T {
        let mut held = self.held.lock();
        let was_roomy = held.is_roomy();
        let result = change(&mut held);
        if !was_roomy && held.is_roomy() {
            self.hungry.notify_one();
        }
        result
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{letter::Cause, topic};
    use futures::FutureExt;

    /// Builds a page with two events for each entry from 1 to `last`.
    fn page(last: u64, bytes: usize) -> Page {
        let letter = |cursor| {
            let cause = Cause::Published {
                topic: "a".into(),
                need: topic::subscribe_need("a"),
                publisher: String::new(),
            };
            Arc::new(Letter { cause, payload: "x".repeat(bytes), cursor, time_us: cursor })
        };
        let letters = (0..last).flat_map(|cursor| [letter(cursor), letter(cursor)]).collect();
        Page { entries: 1..=last, letters }
    }

    fn open(queues: &Queues) -> (Arc<Queue>, Interests) {
        let queue = queues.open(watch::channel(None).1, 0);
        (queue, Interests { topics: vec!["a".into()], ..Interests::default() })
    }

    #[test]
    fn a_full_queue_keeps_its_position_and_misses_nothing() {
        for (bytes, most) in [(1, QUEUE_LETTERS_MAX), (QUEUE_BYTES_MAX / 64, 64)] {
            let queues = Queues::default();
            let last = most as u64 * 2;
            let ((queue, interests), page) = (open(&queues), page(last, bytes));
            let mut heard = Vec::new();
            while queue.cursor() < last {
                assert!(queues.hungry.notified().now_or_never().is_some());
                assert!(queue.offer(&page, &interests) && queue.wants().is_none());
                assert!(!queue.offer(&page, &interests));
                let lag = queue.lag(last);
                assert_eq!(lag.events, most as u64);
                assert_eq!(lag.entries, last - (heard.len() + most) as u64 / 2);
                heard.extend(queue.take(most).0.iter().map(|letter| letter.cursor));
            }
            assert!(heard.into_iter().eq(page.letters.iter().map(|letter| letter.cursor)));
        }
    }

    #[test]
    fn the_cursor_never_passes_an_unhandled_event() {
        let queues = Queues::default();
        let (queue, interests) = open(&queues);
        queue.offer(&page(4, 1), &interests);
        assert_eq!(queue.sift(6, |letter| letter.cursor != 1).len(), 4);
        queue.pop(1);
        assert_eq!(queue.cursor(), 0);
        queue.pop(1);
        let (taken, cursor) = queue.take(1);
        assert_eq!((taken.len(), cursor), (2, 3));
        drop(queue);
        assert!(queues.living().is_empty());
    }
}
