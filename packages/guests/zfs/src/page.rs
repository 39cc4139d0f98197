//! Query pagination.

use althing_sdk::{Reply, Result, ensure, reply, serde_json};
use serde::Serialize;

/// The maximum number of items per page.
pub const PAGE_ITEMS_MAX: usize = 1_000;
/// A page ends once its JSON reaches this size. A reply is limited to 64 KiB.
const BYTES_MAX: usize = 48 << 10;

#[derive(Serialize)]
pub(crate) struct Page<T> {
    items: Vec<T>,
    /// Cursor for the next page, set once this page is full.
    #[serde(skip_serializing_if = "Option::is_none")]
    next: Option<String>,
    #[serde(skip)]
    limit: usize,
    #[serde(skip)]
    bytes: usize,
}

impl<T: Serialize> Page<T> {
    pub(crate) fn new(limit: Option<usize>) -> Result<Self> {
        let limit = limit.unwrap_or(PAGE_ITEMS_MAX);
        ensure!((1..=PAGE_ITEMS_MAX).contains(&limit), "limit {limit}: use 1 to {PAGE_ITEMS_MAX}");
        Ok(Self { items: Vec::new(), next: None, limit, bytes: 0 })
    }

    /// Appends `item`. If that fills the page, `place` becomes the cursor for the next one.
    pub(crate) fn push(&mut self, place: &str, item: T) {
        self.bytes += serde_json::to_vec(&item).map_or(0, |json| json.len() + 1);
        self.items.push(item);
        if self.items.len() == self.limit || self.bytes >= BYTES_MAX {
            self.end_at(place);
        }
    }

    pub(crate) fn end_at(&mut self, place: &str) {
        self.next = Some(place.to_owned());
    }

    pub(crate) fn has_room(&self) -> bool {
        self.next.is_none()
    }

    pub(crate) fn reply(self) -> Result<Reply> {
        reply(self)
    }
}
