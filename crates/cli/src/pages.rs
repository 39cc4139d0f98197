//! Pagination for `query:kv.list.v1`.

use crate::context::Remote;
use althing_node::{
    api::realm::{KV_LIST, KvListInput},
    outputs::kv::{Item, Page},
};
use althing_operations::text::text_or_base64;
use althing_protocol::{Result, limits};

/// Maximum page size supported by the node.
const PAGE_ITEMS: u64 = limits::SCAN_PAIRS_MAX as u64;

/// Pages through the keys with a given prefix, in order.
pub(crate) struct Pages<'a> {
    remote: &'a Remote,
    /// The request for the next page.
    pub input: KvListInput,
    /// Whether more pages remain.
    pub more: bool,
}

impl<'a> Pages<'a> {
    /// Like [`Self::new`], but fetches keys without their values.
    pub(crate) fn of_keys(remote: &'a Remote, prefix: &[u8]) -> Self {
        let mut pages = Self::new(remote, prefix);
        pages.input.keys_only = true;
        pages
    }

    pub(crate) fn new(remote: &'a Remote, prefix: &[u8]) -> Self {
        let (prefix, prefix_base64) = text_or_base64(prefix.to_vec());
        let input = KvListInput { prefix, prefix_base64, ..Default::default() };
        Self { remote, input, more: true }
    }

    /// Fetches the next page of up to `limit` items. Returns `None` at the end or if `limit` is 0.
    pub(crate) async fn next(&mut self, limit: u64) -> Result<Option<Vec<Item>>> {
        if !self.more || limit == 0 {
            return Ok(None);
        }
        self.input.limit = Some(limit.min(PAGE_ITEMS));
        let Page { items, more, .. } = self.remote.send(KV_LIST, &self.input).await?;
        self.more = more;
        match items.last().map(Item::key_bytes).transpose()? {
            Some(key) => (self.input.after, self.input.after_base64) = text_or_base64(key),
            None => self.more = false,
        }
        Ok(Some(items.into()))
    }
}
