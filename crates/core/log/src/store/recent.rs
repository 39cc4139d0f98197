//! In-memory cache of the newest entries.

use super::Record;
use super::page::Page;
use std::collections::VecDeque;
use std::ops::Range;

/// A cache of the newest consecutive entries, bounded in count and size. Unwritten entries are never evicted.
pub(crate) struct Recent {
    records: VecDeque<Record>,
    bytes: usize,
    /// The index after the last entry.
    next: u64,
    entries_max: usize,
    bytes_max: usize,
}

impl Recent {
    /// An empty cache that begins at the index `next`.
    pub(crate) fn new(next: u64, entries_max: usize, bytes_max: usize) -> Self {
        Self { records: VecDeque::new(), bytes: 0, next, entries_max, bytes_max }
    }

    pub(crate) fn append(&mut self, record: Record) {
        if record.id.index != self.next {
            // A snapshot replaced the entries in the gap.
            self.records.clear();
            self.bytes = 0;
        }
        self.next = record.id.index + 1;
        self.bytes += record.body.len();
        self.records.push_back(record);
    }

    /// Evicts the oldest entries until the bounds hold, but keeps the last `unwritten` entries.
    pub(crate) fn trim(&mut self, unwritten: usize) {
        while self.records.len() > unwritten
            && (self.records.len() > self.entries_max || self.bytes > self.bytes_max)
            && let Some(record) = self.records.pop_front()
        {
            self.bytes -= record.body.len();
        }
    }

    pub(crate) fn truncate(&mut self, next: u64) {
        while self.next > next
            && let Some(record) = self.records.pop_back()
        {
            self.bytes -= record.body.len();
            self.next -= 1;
        }
        self.next = self.next.min(next);
    }

    pub(crate) fn first(&self) -> u64 {
        self.next - self.records.len() as u64
    }

    /// Copies the entries in `range` into `page` until it is full.
    pub(crate) fn read(&self, range: Range<u64>, page: &mut Page) {
        let from = range.start.saturating_sub(self.first()) as usize;
        let records = self.records.iter().skip(from);
        let records = records.take_while(|record| record.id.index < range.end);
        for record in records {
            if !page.take(record.clone()) {
                break;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::{Body, Id};

    fn record(index: u64, size: usize) -> Record {
        let body = Body::Command(vec![0; size].into());
        Record { id: Id { term: 1, node: 1, index }, body }
    }

    #[test]
    fn cache_keeps_the_newest_entries_within_count_and_size_limits() {
        let mut recent = Recent::new(10, 3, 100);
        assert_eq!(recent.first(), 10);
        for (index, size, first) in
            [(10, 40, 10), (11, 40, 10), (12, 40, 11), (13, 0, 11), (14, 0, 12), (15, 101, 16)]
        {
            recent.append(record(index, size));
            recent.trim(0);
            assert_eq!(recent.first(), first, "{index}");
        }
    }

    #[test]
    fn unwritten_entries_are_not_evicted() {
        let mut recent = Recent::new(0, 9, 100);
        (0..4).for_each(|index| recent.append(record(index, 60)));
        recent.trim(3);
        assert_eq!(recent.first(), 1);
        let read = |range, bytes_max| {
            let mut page = Page::new(bytes_max);
            recent.read(range, &mut page);
            page.into_records().iter().map(|record| record.id.index).collect::<Vec<_>>()
        };
        assert_eq!(read(1..9, usize::MAX), [1, 2, 3]);
        assert_eq!(read(2..3, usize::MAX), [2]);
        assert_eq!(read(1..4, 120), [1, 2]);
        assert_eq!(read(1..4, 0), [1], "one at least");
        assert!(read(4..9, 0).is_empty());
    }

    #[test]
    fn removed_entries_are_not_returned() {
        let mut recent = Recent::new(0, 9, 100);
        (0..6).for_each(|index| recent.append(record(index, 10)));
        recent.truncate(4);
        recent.append(record(4, 70));
        recent.trim(0);
        assert_eq!(recent.first(), 1, "0 went, since all were 110 bytes");
        recent.truncate(0);
        assert_eq!(recent.first(), 0);
        recent.append(record(0, 1));
        assert_eq!(recent.first(), 0);
        recent.append(record(70, 1));
        assert_eq!(recent.first(), 70, "behind a snapshot");
    }
}
