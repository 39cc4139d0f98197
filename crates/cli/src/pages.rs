//! `query:kv.list.v1`, page by page.

use crate::context::Remote;
use althing_node::{
    api::realm::{KV_LIST, KvListInput},
    outputs::kv::{Item, Page},
};
use althing_operations::text::text_or_base64;
use althing_protocol::{Result, limits};

/// Items of one page: as many as the node gives.
const PAGE_ITEMS: u64 = limits::SCAN_PAIRS_MAX as u64;

/// The keys that begin with a prefix, in order.
pub(crate) struct Pages<'a> {
    remote: &'a Remote,
    input: KvListInput,
    left: u64,
    more: bool,
}

impl<'a> Pages<'a> {
    /// All of them.
    pub(crate) fn new(remote: &'a Remote, prefix: &[u8]) -> Self {
        let (prefix, prefix_base64) = text_or_base64(prefix.to_vec());
        let input = KvListInput { prefix, prefix_base64, ..Default::default() };
        Self { remote, input, left: u64::MAX, more: true }
    }

    /// Without their values.
    pub(crate) fn keys_only(mut self) -> Self {
        self.input.keys_only = true;
        self
    }

    /// At most `limit` of them.
    pub(crate) fn limit(mut self, limit: u64) -> Self {
        self.left = limit;
        self
    }

    /// Those after `key`.
    pub(crate) fn after(mut self, key: Option<String>) -> Self {
        self.input.after = key;
        self
    }

    /// Whether there are more than were given.
    pub(crate) fn more(&self) -> bool {
        self.more
    }

    /// The next page; `None` when all or the limit are given.
    pub(crate) async fn next(&mut self) -> Result<Option<Vec<Item>>> {
        if !self.more || self.left == 0 {
            return Ok(None);
        }
        self.input.limit = Some(self.left.min(PAGE_ITEMS));
        let Page { items, more, .. } = self.remote.send(KV_LIST, &self.input).await?;
        self.more = more;
        self.left = self.left.saturating_sub(items.len() as u64);
        match items.last().map(Item::key_bytes).transpose()? {
            Some(key) => (self.input.after, self.input.after_base64) = text_or_base64(key),
            None => self.more = false,
        }
        Ok(Some(items.into()))
    }
}
