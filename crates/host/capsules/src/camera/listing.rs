//! A sync client's listings: the real files, overlaid with its receipts.

use super::{
    SyncClient,
    folders::{Camera, Memory},
    names::Name,
};
use crate::{Capsule, Capsules, Selection, sealed};
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, access::ReadCheck, kv};
use futures::FutureExt;
use parking_lot::Mutex;
use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    ops::{Bound, ControlFlow},
    sync::Arc,
};

/// Maximum clients whose names a node keeps in memory. The cache is cleared when full.
const CACHED_CLIENTS_MAX: usize = 16;
/// Memory for one client's names. Beyond it, a phone is refused. An S3 key sends the rest again, to be left out.
const CACHED_BYTES_MAX: usize = 64 << 20;
/// The memory that a name takes beyond its text.
const NAME_OVERHEAD_BYTES: usize = 48;

/// Hashed keys have no useful order, so a node sorts the names in memory. Keyed by the prefix of a client's names.
#[derive(Default)]
pub(super) struct NameCache(Mutex<HashMap<String, Arc<Mutex<SortedNames>>>>);

impl NameCache {
    fn of(&self, prefix: &str) -> Arc<Mutex<SortedNames>> {
        let mut all = self.0.lock();
        if all.len() >= CACHED_CLIENTS_MAX && !all.contains_key(prefix) {
            all.clear();
        }
        Arc::clone(all.entry(prefix.into()).or_default())
    }
}

/// All names written up to `revision`. Some may be gone, so each is looked up before it is listed.
#[derive(Default)]
struct SortedNames {
    names: BTreeSet<Box<str>>,
    bytes: usize,
    revision: u64,
}

impl SortedNames {
    fn insert(&mut self, name: &str) {
        if self.bytes < CACHED_BYTES_MAX && self.names.insert(name.into()) {
            self.bytes += name.len() + NAME_OVERHEAD_BYTES;
        }
    }

    fn first_from(&self, start: &str) -> Option<&str> {
        let mut rest = self.names.range::<str, _>((Bound::Included(start), Bound::Unbounded));
        rest.next().map(|name| &**name)
    }
}

/// An item of a sync client's listing.
pub enum Listed<T> {
    /// A real file or folder.
    Actual(T),
    /// An upload, as in [`Sent::capsule`](super::Sent::capsule).
    Sent(Box<Capsule>),
    /// A folder that has uploads.
    Folder,
}

/// One page of a sync client's listing. It may be empty although another follows.
pub struct SyncPage<T> {
    /// The items by path.
    pub items: BTreeMap<String, Listed<T>>,
    /// The `after` value for the next page, if there is one.
    pub next: Option<String>,
}

enum Overlay {
    Sent(Box<Capsule>),
    Folder,
    Deleted,
}

/// A sync client's receipts for one page of a listing.
pub struct Receipts {
    /// One item beyond the limit shows that another page follows.
    items: BTreeMap<String, Overlay>,
    limit: usize,
}

impl Receipts {
    /// Lays the receipts over the `actual` page for the same selection, which continues after `next`.
    pub fn merge<T>(
        self,
        actual: impl IntoIterator<Item = (String, T)>,
        mut next: Option<String>,
    ) -> SyncPage<T> {
        let actual = actual.into_iter().map(|(path, item)| (path, Some(Listed::Actual(item))));
        let mut all: BTreeMap<_, _> = actual.collect();
        for (path, overlay) in self.items {
            let item = match overlay {
                Overlay::Sent(capsule) => Some(Listed::Sent(capsule)),
                Overlay::Folder => Some(Listed::Folder),
                Overlay::Deleted => None,
            };
            if next.as_ref().is_none_or(|last| path <= *last) {
                all.insert(path, item);
            }
        }
        if all.len() > self.limit {
            next = all.keys().take(self.limit).next_back().cloned();
        }
        let shown = all.into_iter().take(self.limit);
        SyncPage { items: shown.filter_map(|(path, item)| Some((path, item?))).collect(), next }
    }
}

impl Capsules {
    /// Returns the caller's receipts in `selection`, or `None` if it has none. This counts as a check-in. Reads the
    /// local state, so call it after [`Self::list`].
    pub async fn receipts_of_client(
        self: &Arc<Self>,
        client: &SyncClient,
        selection: Selection,
    ) -> Result<Option<Receipts>> {
        let cameras = self.cameras(&self.realm.local_view())?;
        if !cameras.folders.iter().any(|camera| camera.overlaps(&selection.prefix)) {
            return Ok(None);
        }
        self.renew_check_in(client, &selection.prefix).boxed().await;
        let client = client.clone();
        let receipts = self.recall(Freshness::Local, move |memory| {
            let mut items = BTreeMap::new();
            for camera in cameras.folders.iter().filter(|it| it.overlaps(&selection.prefix)) {
                items.extend(memory.overlay(camera, &client, &selection)?);
            }
            Ok((!items.is_empty()).then_some(Receipts { items, limit: selection.limit }))
        });
        receipts.await
    }
}

impl Memory<'_> {
    fn overlay(
        &self,
        camera: &Camera,
        client: &SyncClient,
        selection: &Selection,
    ) -> Result<Vec<(String, Overlay)>> {
        let mut items = Vec::new();
        let Some(sorted) = self.sorted_names(camera, client)? else { return Ok(items) };
        let sorted = sorted.lock();
        if client.is_phone() && sorted.bytes >= CACHED_BYTES_MAX {
            return Err(Error::denied(
                "this phone has sent more files than can be listed; set it up under another name",
            ));
        }
        let check = ReadCheck::of_list(&self.capsules.realm, client, selection.prefix.as_str())?;
        let after = selection.after.as_deref().unwrap_or_default();
        let mut start = after.max(&selection.prefix).to_owned();
        while items.len() <= selection.limit
            && let Some(shown) = sorted.first_from(&start)
            && shown.starts_with(&selection.prefix)
        {
            start = format!("{shown}\0");
            let Some(name) = self.name(client, shown)? else { continue };
            // A phone's listing must not shrink, and its receipts tell it only what it has sent.
            let is_shown = client.is_phone() || check.present(&name.path).is_some();
            if name.shown() != shown || !is_shown {
                continue;
            }
            let (path, overlay) = match (selection.folder(shown), name.receipt) {
                (Some(_), None) => continue,
                (Some(folder), Some(_)) => {
                    start = start.max(format!("{folder}{}", char::MAX));
                    (folder, Overlay::Folder)
                }
                (None, Some(receipt)) if self.is_due(&name.path, &receipt)? => {
                    (shown, Overlay::Sent(Box::new(receipt.unfinished().show(shown))))
                }
                (None, Some(receipt)) => (shown, Overlay::Sent(Box::new(receipt.show(shown)))),
                (None, None) => (shown, Overlay::Deleted),
            };
            if path > after {
                items.push((path.to_owned(), overlay));
            }
        }
        Ok(items)
    }

    /// Returns `None` unless the caller is a sync client of `camera`.
    fn sorted_names(
        &self,
        camera: &Camera,
        client: &SyncClient,
    ) -> Result<Option<Arc<Mutex<SortedNames>>>> {
        let revision = kv::revision(self.view, &self.client_key(camera, &client.identity()))?;
        if revision == 0 {
            return Ok(None);
        }
        let prefix = self.names_prefix(camera, &client.identity());
        let cached = self.capsules.camera.names.of(&prefix);
        let mut sorted = cached.lock();
        if sorted.revision < revision {
            kv::each(self.view, &prefix, None, |key, stored| {
                if stored.modify > sorted.revision
                    && let Some(name) = sealed::open::<Name>(&self.keys, &key, &stored.value)?
                {
                    sorted.insert(name.shown());
                }
                Ok(ControlFlow::Continue(()))
            })?;
            sorted.revision = revision;
        }
        drop(sorted);
        Ok(Some(cached))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cache_stops_growing_at_its_limits() {
        let mut sorted = SortedNames { bytes: CACHED_BYTES_MAX - 1, ..SortedNames::default() };
        sorted.insert("/last");
        sorted.insert("/beyond");
        assert_eq!(sorted.first_from("/"), Some("/last"));

        let cache = NameCache::default();
        for client in 0..=CACHED_CLIENTS_MAX {
            cache.of(&client.to_string());
        }
        assert!(cache.0.lock().len() <= CACHED_CLIENTS_MAX);
    }
}
