//! A size-limited page of entries.

use super::Record;

/// Consecutive records whose bodies total at most `bytes_max` bytes, unless the first alone is larger.
pub(crate) struct Page {
    records: Vec<Record>,
    bytes: usize,
    bytes_max: usize,
    is_full: bool,
}

impl Page {
    pub(crate) fn new(bytes_max: usize) -> Self {
        Self { records: Vec::new(), bytes: 0, bytes_max, is_full: false }
    }

    /// Adds a record if it fits. After a gap, or a record that does not fit, the page accepts no more.
    pub(crate) fn take(&mut self, record: Record) -> bool {
        self.bytes = self.bytes.saturating_add(record.body.len());
        self.is_full |= self.bytes > self.bytes_max && !self.records.is_empty();
        self.is_full |=
            self.records.last().is_some_and(|last| last.id.index + 1 != record.id.index);
        if !self.is_full {
            self.records.push(record);
        }
        !self.is_full
    }

    pub(crate) fn into_records(self) -> Vec<Record> {
        self.records
    }
}
