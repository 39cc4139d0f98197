//! The items that mounts add to a listing. A contract is queried only when the listing reaches its mount.

use super::{Item, ask, fault};
use crate::{Selection, halted, limits::PAGE_ITEMS_MAX, path, records::Records};
use althing_machine::capsules::{self as machine, Mount};
use althing_protocol::{Error, Result};
use althing_realm::View;
use serde::Deserialize;
use serde_json::json;
use std::{
    collections::VecDeque,
    time::{Duration, Instant},
};

/// Time budget for contract queries per listing page, since a contract could paginate forever.
const QUERY_TIME_MAX: Duration = Duration::from_secs(5);

#[derive(Default, Deserialize)]
struct Page {
    items: Vec<Item>,
    next: Option<String>,
}

/// Sorted cursor over the items of all mounts that match a selection.
pub(crate) struct Mounted<'a> {
    records: &'a Records,
    view: &'a View,
    selection: &'a Selection,
    /// Mounts still to be listed, each with its slash-terminated path.
    mounts: VecDeque<(String, Mount)>,
    /// Buffered items from the current mount.
    items: VecDeque<Item>,
    /// Whether `items` holds the current mount's last page.
    is_last_page: bool,
    /// The last path that a contract returned.
    after: String,
    /// The time of the first query.
    since: Option<Instant>,
}

impl<'a> Mounted<'a> {
    /// Finds the mounts that match `selection`. Blocks.
    pub(crate) fn new(
        records: &'a Records,
        view: &'a View,
        selection: &'a Selection,
    ) -> Result<Self> {
        let prefix = &selection.prefix;
        let after = selection.after.clone().unwrap_or_default();
        let mounts = machine::mounts(view).map_err(halted)?;
        let mut mounts: Vec<_> =
            mounts.into_iter().map(|it| (format!("{}/", it.path), it)).collect();
        mounts.retain(|(top, _)| {
            (top.starts_with(prefix) || prefix.starts_with(top))
                && (after < *top || after.starts_with(top))
        });
        mounts.sort_by(|a, b| a.0.cmp(&b.0));
        let mounts = mounts.into();
        let items = VecDeque::new();
        let since = None;
        Ok(Self { records, view, selection, mounts, items, is_last_page: false, after, since })
    }

    /// Returns the next item if it sorts before `bound`, the next path outside any mount. Blocks.
    pub(crate) fn next_before(&mut self, bound: Option<&str>) -> Result<Option<(Mount, Item)>> {
        while let Some((top, mount)) = self.mounts.front().cloned() {
            if bound.is_some_and(|bound| bound < top.as_str()) {
                break;
            }
            if let Some(item) = self.items.pop_front() {
                return Ok(Some((mount, item)));
            }
            if std::mem::take(&mut self.is_last_page) {
                self.mounts.pop_front();
            } else if self.selection.folder(&top).is_some() {
                // Skip the query, so that a broken contract cannot break the root listing.
                self.items.push_back(Item { path: top, id: None, revision: 0 });
                self.is_last_page = true;
            } else {
                self.fetch(&top, &mount)?;
            }
        }
        Ok(None)
    }

    /// Whether another contract query is needed but the time budget is spent.
    pub(crate) fn is_late(&self) -> bool {
        let must_ask = self.items.is_empty() && !self.is_last_page && !self.mounts.is_empty();
        must_ask && self.since.is_some_and(|since| since.elapsed() > QUERY_TIME_MAX)
    }

    fn fetch(&mut self, top: &str, mount: &Mount) -> Result<()> {
        let Selection { prefix, delimiter, limit, .. } = self.selection;
        if self.is_late() {
            return Err(Error::exhausted(format!(
                "list of {prefix}: found nothing that the caller may list in {} s; list a folder \
                 further down",
                QUERY_TIME_MAX.as_secs()
            )));
        }
        self.since.get_or_insert_with(Instant::now);
        let prefix = prefix.as_str().max(top);
        // Request one extra item to detect whether another page follows.
        let limit = limit.saturating_add(1).min(PAGE_ITEMS_MAX);
        let args = json!({ "prefix": prefix, "delimiter": delimiter, "after": self.after, "limit": limit });
        let page: Page = ask(self.records, self.view, mount, "list", &args)?.unwrap_or_default();
        if page.items.is_empty() && page.next.is_some() {
            return Err(fault(mount, "returned an empty page before the end of a list"));
        }
        for Item { path, id, .. } in &page.items {
            // Reject path traversal, since clients may create local files from these paths.
            let is_sound = match (id, self.selection.folder(path)) {
                (Some(_), None) => path::fault(path).is_none() && !path::is_reserved(path),
                (None, Some(folder)) => folder == path,
                _ => false,
            };
            if !is_sound || *path <= self.after || !path.starts_with(prefix) {
                return Err(fault(
                    mount,
                    format_args!(
                        "returned the path {path:?}, which is invalid, out of order, or outside the listed folder"
                    ),
                ));
            }
            self.after.clone_from(path);
        }
        (self.items, self.is_last_page) = (page.items.into(), page.next.is_none());
        Ok(())
    }
}
