//! The files that one caller sees in one folder.

use super::{
    changes::{Changes, Rights},
    order::{Clock, Order},
};
use crate::{Media, clutter::is_clutter, discretion::Filter, media_file::MediaFile};
use althing_capsules::{FolderPath, Listing, Selection, limits::PAGE_ITEMS_MAX};
use althing_operations::Context;
use althing_protocol::{Kind, Result};
use althing_realm::Freshness;
use std::{collections::BTreeMap, sync::Arc};

pub(super) const ENTRIES_MAX: usize = 100_000;
/// The home page and the Photos page show different parts of one index.
const ORDERS_MAX: usize = 2;

#[derive(Clone, PartialEq)]
pub(super) struct Scope {
    pub(super) folder: FolderPath,
    pub(super) is_recursive: bool,
}

impl Scope {
    /// Returns the path of the entry that a write to `path` affects: the file itself, or its subfolder.
    pub(super) fn entry_of<'a>(&self, path: &'a str) -> Option<&'a str> {
        let below = path.strip_prefix(&*self.folder).filter(|below| !below.is_empty())?;
        let slash = below.find('/').filter(|_| !self.is_recursive);
        Some(slash.map_or(path, |slash| &path[..=self.folder.len() + slash]))
    }
}

enum Entry {
    Media(Arc<MediaFile>),
    Folder,
    OtherFile,
}

type Entries = BTreeMap<Arc<str>, Entry>;

pub(super) struct Index {
    pub(super) scope: Scope,
    /// All log entries up to this one are reflected.
    pub(super) position: u64,
    /// The rights under which the entries were listed. `None` if the index must be rebuilt.
    rights: Option<Rights>,
    entries: Entries,
    /// The first path that did not fit. Nothing from there on is indexed.
    cut_at: Option<Arc<str>>,
    /// The newest first.
    orders: Vec<Arc<Order>>,
}

impl Index {
    pub(super) fn new(scope: Scope) -> Self {
        Self {
            scope,
            position: 0,
            rights: None,
            entries: Entries::new(),
            cut_at: None,
            orders: Vec::new(),
        }
    }

    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(super) fn is_complete(&self) -> bool {
        self.cut_at.is_none()
    }

    /// The pictures and videos, sorted by path.
    pub(super) fn files(&self) -> impl Iterator<Item = &Arc<MediaFile>> {
        self.entries.values().filter_map(|entry| match entry {
            Entry::Media(file) => Some(file),
            Entry::Folder | Entry::OtherFile => None,
        })
    }

    pub(super) fn folders(&self) -> impl Iterator<Item = &str> {
        let folders = self.entries.iter().filter(|(_, entry)| matches!(entry, Entry::Folder));
        folders.map(|(path, _)| &**path)
    }

    /// Returns the tiles, sorting them only if something has changed. Blocks.
    pub(super) fn order(&mut self, clock: Clock, filter: Option<Filter>) -> Arc<Order> {
        let kept = self.orders.iter().find(|order| order.clock == clock && order.filter == filter);
        if let Some(order) = kept {
            return Arc::clone(order);
        }
        let order = Arc::new(Order::new(self, clock, filter));
        self.orders.insert(0, Arc::clone(&order));
        self.orders.truncate(ORDERS_MAX);
        order
    }

    /// Catches up with this node's state. After an error, the next call rebuilds the index.
    pub(super) async fn update(&mut self, media: &Media, context: &Context) -> Result<()> {
        let goal = media.capsules.realm().view(Freshness::Local).await?.applied().index;
        let rights = Rights::of(media, context).await?;
        // Removals may have made room for the files behind the cut.
        let has_room = !self.is_complete() && self.len() + PAGE_ITEMS_MAX < ENTRIES_MAX;
        let is_reusable = self.rights.take().as_ref() == Some(&rights) && !has_room;
        let changes = if is_reusable { Changes::since(self, media, goal).await? } else { None };
        if let Some(changes) = changes {
            for path in &changes.paths {
                self.reload(media, context, path).await?;
            }
            for folder in &changes.folders {
                self.scan(media, context, folder).await?;
            }
        } else {
            self.cut_at = None;
            self.scan(media, context, &self.scope.folder.clone()).await?;
        }
        self.position = goal;
        self.rights = Some(rights);
        Ok(())
    }

    /// Replaces all entries in `folder`.
    async fn scan(&mut self, media: &Media, context: &Context, folder: &FolderPath) -> Result<()> {
        self.orders.clear();
        self.entries.retain(|path, _| !folder.contains(path));
        // The caller may lack a grant for `folder` itself, so list the scope from there on.
        let mut next = Some(folder.to_string());
        while let Some(after) = next.filter(|path| folder.contains(path) && self.covers(path)) {
            let selection = Selection {
                prefix: self.scope.folder.to_string(),
                delimiter: (!self.scope.is_recursive).then(|| "/".into()),
                after: Some(after),
                limit: PAGE_ITEMS_MAX,
                raw: false,
            };
            let mut listing = media.capsules.list(context, selection).await?;
            next = listing.next.take();
            for (path, entry) in self.entries_of(media, context, listing).await? {
                self.insert(path, entry);
            }
        }
        Ok(())
    }

    /// Replaces the entry at `path`.
    async fn reload(&mut self, media: &Media, context: &Context, path: &str) -> Result<()> {
        let listing = match path.strip_suffix('/').filter(|_| !self.scope.is_recursive) {
            // A subfolder is listed by its parent. `after` sorts directly before it, since `.` precedes `/`.
            Some(name) => {
                let after = Some(format!("{name}.{}", char::MAX));
                media
                    .capsules
                    .list(context, Selection { after, ..first_of(&self.scope.folder) })
                    .await?
            }
            None => first_at(media, context, path).await?,
        };
        let entry = self.entries_of(media, context, listing).await?.remove(path);
        if self.entries.remove(path).is_some() || entry.is_some() {
            self.orders.clear();
        }
        if let Some(entry) = entry {
            self.insert(path.into(), entry);
        }
        Ok(())
    }

    fn covers(&self, path: &str) -> bool {
        self.cut_at.as_deref().is_none_or(|cut| path < cut)
    }

    fn insert(&mut self, path: Arc<str>, entry: Entry) {
        if self.covers(&path) {
            self.entries.insert(path, entry);
        }
        if self.len() > ENTRIES_MAX {
            self.cut_at = self.entries.pop_last().map(|(path, _)| path);
        }
    }

    async fn entries_of(
        &self,
        media: &Media,
        context: &Context,
        listing: Listing,
    ) -> Result<Entries> {
        let scope = self.scope.clone();
        let context = context.clone();
        let entries = media.capsules.inspect(Freshness::Local, move |_, view| {
            let folders = listing.folders.into_iter().map(|path| (path.into(), Entry::Folder));
            let mut entries = Entries::from_iter(folders);
            for found in &listing.capsules {
                let file = MediaFile::of(view, &context, found)?;
                if let Some(file) = file.filter(|_| !is_clutter(&scope.folder, found)) {
                    entries.insert(Arc::clone(&file.path), Entry::Media(Arc::new(file)));
                } else if !scope.is_recursive {
                    entries.insert(found.show(&context).path.into(), Entry::OtherFile);
                }
            }
            Ok(entries)
        });
        entries.await
    }
}

/// Lists the first file or folder that starts with `prefix`. The result is empty if the caller may not list there.
pub(super) async fn first_at(media: &Media, context: &Context, prefix: &str) -> Result<Listing> {
    let context = Context { read: Freshness::Local, ..context.clone() };
    match media.capsules.list(&context, first_of(prefix)).await {
        Err(error) if error.kind == Kind::Denied => Ok(Listing::default()),
        listing => listing,
    }
}

pub(super) fn first_of(prefix: &str) -> Selection {
    Selection {
        prefix: prefix.into(),
        delimiter: Some("/".into()),
        limit: 1,
        ..Selection::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn full_index_keeps_the_first_paths_and_reports_the_cut() {
        let mut index = Index::new(Scope { folder: FolderPath::new("/"), is_recursive: false });
        for number in 0..ENTRIES_MAX {
            index.insert(format!("/b{number:06}/").into(), Entry::Folder);
        }
        assert!(index.is_complete());
        index.insert("/a/".into(), Entry::Folder);
        index.insert("/c/".into(), Entry::Folder);
        assert!(!index.is_complete());
        assert_eq!(index.len(), ENTRIES_MAX);
        assert_eq!(index.folders().last(), Some("/b099998/"));
    }
}
