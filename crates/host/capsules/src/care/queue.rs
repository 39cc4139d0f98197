//! Capsules that wait for a kind of work.

use std::{
    collections::BTreeMap,
    ops::Bound,
    sync::atomic::{AtomicU64, Ordering},
};
use uuid::Uuid;

/// Stamps are unique in the process, so work that outlives a queue ends nothing in the next queue.
static STAMPS: AtomicU64 = AtomicU64::new(0);

/// A capsule stays in its queue during the work. If it is queued again meanwhile, the ticket ends nothing.
#[derive(Clone, Copy, Debug)]
pub(super) struct Ticket {
    pub(super) id: Uuid,
    stamp: Mark,
}

/// A moment in the order of all pushes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Mark(u64);

impl Mark {
    pub(super) fn now() -> Self {
        Self(STAMPS.fetch_add(1, Ordering::Relaxed))
    }
}

struct Slot<T> {
    /// The first push and the last one.
    since: Mark,
    stamp: Mark,
    work: T,
}

#[derive(Default)]
pub(super) struct Queue<T>(BTreeMap<Uuid, Slot<T>>);

impl<T> Queue<T> {
    pub(super) fn push(&mut self, id: Uuid, work: T) {
        self.push_since(id, None, work);
    }

    /// Queues work that goes on from work in another queue, which has waited `since` then.
    pub(super) fn push_since(&mut self, id: Uuid, since: Option<Mark>, work: T) {
        let stamp = Mark::now();
        let since = self.since(id).into_iter().chain(since).min().unwrap_or(stamp);
        self.0.insert(id, Slot { since, stamp, work });
    }

    pub(super) fn since(&self, id: Uuid) -> Option<Mark> {
        self.0.get(&id).map(|slot| slot.since)
    }

    /// The capsules that have waited since before `mark`. A busy realm always has newer ones.
    pub(super) fn before(&self, mark: Mark) -> impl Iterator<Item = &Uuid> {
        self.0.iter().filter(move |(_, slot)| slot.since < mark).map(|(id, _)| id)
    }

    pub(super) fn remove(&mut self, id: Uuid) -> Option<T> {
        self.0.remove(&id).map(|slot| slot.work)
    }

    /// The next tickets behind the capsule `after`.
    pub(super) fn page(&self, after: Option<Uuid>, count: usize) -> Vec<Ticket> {
        let rest =
            self.0.range((after.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded));
        rest.take(count).map(|(id, slot)| Ticket { id: *id, stamp: slot.stamp }).collect()
    }

    /// None if the ticket is out of date.
    pub(super) fn get(&mut self, ticket: Ticket) -> Option<&mut T> {
        let slot = self.0.get_mut(&ticket.id)?;
        (slot.stamp == ticket.stamp).then_some(&mut slot.work)
    }

    /// None if the ticket is out of date.
    pub(super) fn finish(&mut self, ticket: Ticket) -> Option<T> {
        self.get(ticket)?;
        self.remove(ticket.id)
    }

    pub(super) fn contains(&self, id: Uuid) -> bool {
        self.0.contains_key(&id)
    }

    pub(super) fn len(&self) -> u64 {
        self.0.len() as u64
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (Uuid, &T)> {
        self.0.iter().map(|(id, slot)| (*id, &slot.work))
    }
}
