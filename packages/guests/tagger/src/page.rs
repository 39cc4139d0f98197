//! Query pagination.

use crate::rule::Rule;
use althing_sdk::{Error, Reply, Result, db, reply, serde_json};
use serde::Serialize;

/// Maximum items per page.
const ITEMS_MAX: u32 = 1_000;
/// The maximum size of a page's items, so that the page fits the output limit.
const BYTES_MAX: usize = 56 << 10;

/// One page of sorted results.
#[derive(Debug, Serialize)]
pub(crate) struct Page {
    items: Vec<Item>,
    /// Whether another page follows.
    more: bool,
}

/// An item on a page.
#[derive(Debug, Serialize)]
#[serde(untagged)]
pub(crate) enum Item {
    Path(String),
    Count { tag: String, files: u64 },
    Rule { tag: String, rule: Rule },
}

impl Item {
    pub(crate) fn plain(path: String) -> Self {
        Self::Path(path)
    }
}

impl Page {
    /// Reads up to `limit` keys that start with `prefix` and whose suffix sorts after `after`. `item` receives the
    /// suffix and the value.
    pub(crate) fn of(
        prefix: &[u8],
        after: Option<&str>,
        limit: u32,
        item: impl Fn(String, &[u8]) -> Result<Item>,
    ) -> Result<Reply> {
        let limit = limit.clamp(1, ITEMS_MAX);
        // Fetch one extra item to detect another page.
        let mut scan = db::scan(prefix).page(limit + 1);
        if let Some(after) = after {
            scan = scan.after([prefix, after.as_bytes()].concat());
        }
        let mut page = Self { items: Vec::new(), more: false };
        let mut bytes = 0;
        for pair in scan {
            let (key, value) = pair?;
            if page.items.len() == limit as usize {
                page.more = true;
                break;
            }
            let name = key.get(prefix.len()..).unwrap_or_default().to_vec();
            let name = String::from_utf8(name).map_err(|_| Error::new("a key is no text"))?;
            let item = item(name, &value)?;
            bytes += serde_json::to_string(&item).map_err(|e| Error::new(e.to_string()))?.len() + 1;
            if bytes > BYTES_MAX {
                page.more = true;
                break;
            }
            page.items.push(item);
        }
        reply(page)
    }
}
