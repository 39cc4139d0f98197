//! Compares two trees without loading their shared nodes.

use crate::{
    cursor::{Cursor, behind},
    node::{Item, NodeId},
    page::Page,
};
use althing_sdk::{Reply, Result};
use serde::Serialize;
use std::cmp::Ordering;

/// Maximum unchanged files scanned per page. Unshared nodes can still contain identical files.
const EQUAL_FILES_MAX: u32 = 20_000;

#[derive(Serialize)]
struct Difference {
    name: String,
    change: &'static str,
}

pub(crate) fn page(
    (from, to): (Option<NodeId>, Option<NodeId>),
    after: Option<&str>,
    limit: Option<usize>,
) -> Result<Reply> {
    let start = after.map(behind).unwrap_or_default();
    let (mut old, mut new) = (Cursor::at(from, &start)?, Cursor::at(to, &start)?);
    let (mut page, mut equal) = (Page::new(limit)?, 0);
    while page.has_room() {
        let order = match (old.peek(), new.peek()) {
            (None, None) => break,
            (Some(_), None) => Ordering::Less,
            (None, Some(_)) => Ordering::Greater,
            (Some((old_level, a)), Some((new_level, b))) => {
                if matches!((a.item, b.item), (Item::Child(a), Item::Child(b)) if a == b) {
                    old.skip();
                    new.skip();
                    continue;
                }
                // For equal names, expand the higher node first, because it may contain the lower one.
                a.name.cmp(&b.name).then(new_level.cmp(old_level))
            }
        };
        let before = if order.is_le() { old.step()? } else { None };
        let now = if order.is_ge() { new.step()? } else { None };
        let (name, change) = match (before, now) {
            (None, None) => continue,
            (Some((name, _)), None) => (name, "removed"),
            (None, Some((name, _))) => (name, "added"),
            (Some((name, a)), Some((_, b))) if a.id != b.id => (name, "changed"),
            (Some((name, _)), Some(_)) => {
                equal += 1;
                if equal == EQUAL_FILES_MAX {
                    page.end_at(&name);
                }
                continue;
            }
        };
        page.push(&name.clone(), Difference { name, change });
    }
    page.reply()
}
