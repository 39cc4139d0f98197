//! A work queue of capsules. After startup, every capsule is queued.

use althing_chunks::packed::{Packed, PackedMap};
use std::sync::atomic::{AtomicU64, Ordering};
use uuid::Uuid;

/// Process-wide sequence counter, so that a ticket from a replaced queue cannot complete an item in the new one.
static STAMPS: AtomicU64 = AtomicU64::new(0);

/// A handle to an item, which stays queued while being processed. Requeuing the capsule invalidates it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Ticket {
    pub(super) id: Uuid,
    stamp: Mark,
}

/// A position in the global sequence of queue insertions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Mark(u64);

impl Mark {
    pub(super) fn now() -> Self {
        Self(STAMPS.fetch_add(1, Ordering::Relaxed))
    }
}

struct Slot<T> {
    /// When the item was first queued. `stamp` is when it was last queued.
    since: Mark,
    stamp: Mark,
    work: T,
}

impl<T: Packed> Packed for Slot<T> {
    fn pack(&self, out: &mut Vec<u8>) {
        self.since.0.pack(out);
        // The delta is usually 0, which encodes to one byte.
        (self.stamp.0 - self.since.0).pack(out);
        self.work.pack(out);
    }

    fn unpack(bytes: &mut &[u8]) -> Option<Self> {
        let since = Mark(u64::unpack(bytes)?);
        let stamp = Mark(since.0 + u64::unpack(bytes)?);
        Some(Self { since, stamp, work: T::unpack(bytes)? })
    }
}

#[derive(Default)]
pub(super) struct Queue<T>(PackedMap<Slot<T>>);

impl<T: Packed> Queue<T> {
    pub(super) fn push(&mut self, id: Uuid, work: T) {
        self.push_since(id, None, work);
    }

    /// Queues work carried over from another queue, keeping its original position `since`.
    pub(super) fn push_since(&mut self, id: Uuid, since: Option<Mark>, work: T) {
        let stamp = Mark::now();
        let since = self.since(id).into_iter().chain(since).min().unwrap_or(stamp);
        self.0.insert(id.as_bytes(), &Slot { since, stamp, work });
    }

    pub(super) fn since(&self, id: Uuid) -> Option<Mark> {
        self.0.get(id.as_bytes()).map(|slot| slot.since)
    }

    /// Returns the capsules queued before `mark`, ignoring the newer ones that a busy realm always has.
    pub(super) fn before(&self, mark: Mark) -> impl Iterator<Item = Uuid> {
        self.0.by_uuid(Uuid::nil()).filter(move |(_, slot)| slot.since < mark).map(|(id, _)| id)
    }

    pub(super) fn remove(&mut self, id: Uuid) -> Option<T> {
        self.0.remove(id.as_bytes()).map(|slot| slot.work)
    }

    /// Returns up to `count` tickets, starting after the capsule `after`.
    pub(super) fn page(&self, after: Option<Uuid>, count: usize) -> Vec<Ticket> {
        let rest = self.0.by_uuid(after.unwrap_or_default()).filter(|(id, _)| Some(*id) != after);
        rest.take(count).map(|(id, slot)| Ticket { id, stamp: slot.stamp }).collect()
    }

    /// Returns the queued work, or `None` if the ticket is stale.
    pub(super) fn get(&self, ticket: Ticket) -> Option<T> {
        self.slot(ticket).map(|slot| slot.work)
    }

    /// Modifies the queued work, unless the ticket is stale.
    pub(super) fn update(&mut self, ticket: Ticket, change: impl FnOnce(&mut T)) {
        if let Some(mut slot) = self.slot(ticket) {
            change(&mut slot.work);
            self.0.insert(ticket.id.as_bytes(), &slot);
        }
    }

    /// Removes and returns the queued work, unless the ticket is stale.
    pub(super) fn finish(&mut self, ticket: Ticket) -> Option<T> {
        self.slot(ticket)?;
        self.remove(ticket.id)
    }

    /// Removes the capsule, unless it was requeued after `mark`.
    pub(super) fn finish_before(&mut self, id: Uuid, mark: Mark) {
        if self.0.get(id.as_bytes()).is_some_and(|slot| slot.stamp < mark) {
            self.remove(id);
        }
    }

    fn slot(&self, ticket: Ticket) -> Option<Slot<T>> {
        self.0.get(ticket.id.as_bytes()).filter(|slot| slot.stamp == ticket.stamp)
    }

    pub(super) fn contains(&self, id: Uuid) -> bool {
        self.since(id).is_some()
    }

    pub(super) fn len(&self) -> u64 {
        self.0.len() as u64
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (Uuid, T)> {
        self.0.by_uuid(Uuid::nil()).map(|(id, slot)| (id, slot.work))
    }

    #[cfg(test)]
    pub(super) fn bytes(&self) -> usize {
        self.0.bytes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requeuing_invalidates_the_ticket_and_keeps_the_age() {
        let mut queue = Queue::default();
        queue.push(Uuid::nil(), 1_u64);
        queue.push(Uuid::max(), 2);
        let mark = Mark::now();
        let tickets = queue.page(None, 9);
        assert_eq!(queue.page(Some(Uuid::nil()), 9)[0].id, Uuid::max());
        queue.push(Uuid::nil(), 3);
        tickets.iter().for_each(|ticket| queue.update(*ticket, |work| *work += 10));
        assert_eq!(queue.before(mark).count(), 2);
        assert_eq!(queue.finish(tickets[0]), None);
        assert_eq!(queue.finish(tickets[1]), Some(12));
        assert!(queue.iter().eq([(Uuid::nil(), 3)]));
    }
}
