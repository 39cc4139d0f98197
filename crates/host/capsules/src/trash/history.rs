//! Reads the history of a path under versioning: its present capsule, its old versions and its delete markers.

use super::{Position, Trash, Version, VersionId, Versioning, record};
use crate::{Capsules, Found, Rule, Selection, path};
use althing_operations::Context;
use althing_protocol::{Kind, Result};
use althing_realm::{Freshness, View, access::ReadCheck};
use std::{
    collections::{BTreeMap, HashSet},
    iter,
    sync::Arc,
};

/// One version of a path. Times are microseconds since the Unix epoch.
pub struct PathVersion {
    /// The path.
    pub path: String,
    /// The id.
    pub id: VersionId,
    /// None for a delete marker.
    pub found: Option<Found>,
    /// The time of the put or the deletion.
    pub modified_us: u64,
    /// The number of later versions.
    pub newer: usize,
    /// If there is a later version, the time at which the first one came.
    pub replaced_us: u64,
    /// Whether the path has no earlier version.
    pub is_oldest: bool,
}

/// One page of versions: by path, and the newest first.
#[derive(Default)]
pub struct VersionListing {
    /// The versions.
    pub versions: Vec<PathVersion>,
    /// The folders.
    pub folders: Vec<String>,
    /// If there is another page, the path or folder that it follows.
    pub next: Option<String>,
    /// The last version of that path, if the path may have more.
    pub next_id: Option<VersionId>,
}

impl Trash {
    /// The next older version of `path` that versioning keeps, or else the newest one of the next path.
    pub(super) fn kept_after(&self, path: &str, position: Position) -> Option<Version> {
        self.records.index().trash.after(path.into(), position, true)
    }

    /// The versions of `path` that versioning keeps, the newest first.
    pub(super) fn kept(&self, path: &str) -> impl Iterator<Item = Version> {
        let first = self.kept_after(path, Position::LAST);
        iter::successors(first, move |last| self.kept_after(path, last.position))
            .take_while(move |it| &*it.path == path)
    }

    /// The versions of `path`, the newest first. A version hides the earlier ones that have its id.
    pub(super) fn history(
        &self,
        path: &str,
        present: Option<&Found>,
    ) -> impl Iterator<Item = Version> {
        let (last, mut ids) = (present.map_or(u64::MAX, |found| found.index), HashSet::new());
        let old = self.kept(path).filter(move |it| it.position.index <= last);
        let all = present.map(Version::present).into_iter().chain(old);
        all.filter(move |it| ids.insert(it.version_id))
    }

    /// An old version under the policy that its path has now. None if it has just left the trash. Blocks.
    fn open(&self, view: &View, version: &Version) -> Result<Option<Found>> {
        let Some(keys) = self.records.keyring.get(view)? else { return Ok(None) };
        let Some(record) = record(view, &keys, version.position)? else { return Ok(None) };
        let rule = Rule::of(view, &version.path)?;
        Found::new(view, keys, &version.path, record, version.revision, rule).map(Some)
    }

    /// The versions of `path` that pass `check`, behind the version `after`. If that version is gone, the list begins
    /// anew, and so leaves nothing out. Blocks.
    fn shown(
        &self,
        view: &View,
        check: &ReadCheck,
        (path, present): (&str, Option<&Found>),
        after: Option<VersionId>,
        limit: usize,
    ) -> Result<Vec<PathVersion>> {
        let passed =
            after.and_then(|id| self.history(path, present).position(|it| it.version_id == id));
        let (mut shown, mut successor_us) = (Vec::new(), 0);
        let mut history = self.history(path, present).enumerate().peekable();
        while shown.len() < limit
            && let Some((newer, version)) = history.next()
            && check.past(path, version.position.index).is_some()
        {
            let replaced_us = version.dropped_us.max(successor_us);
            successor_us = version.modified_us;
            let found = match version.position {
                _ if Some(newer) <= passed => continue,
                _ if version.is_marker => None,
                Position::LAST => present.cloned(),
                _ => self.open(view, &version)?,
            };
            if found.is_some() || version.is_marker {
                let (path, is_oldest) = (path.into(), history.peek().is_none());
                let Version { version_id: id, modified_us, .. } = version;
                shown.push(PathVersion {
                    path,
                    id,
                    found,
                    modified_us,
                    newer,
                    replaced_us,
                    is_oldest,
                });
            }
        }
        Ok(shown)
    }

    /// The paths and folders of `selection` that have a kept version that passes `check`.
    fn kept_items(&self, selection: &Selection, check: &ReadCheck) -> impl Iterator<Item = String> {
        let after = selection.after.as_deref().unwrap_or_default();
        let mut next = self.kept_after(after.max(&selection.prefix), Position::LAST);
        iter::from_fn(move || {
            loop {
                let version = next.take().filter(|it| it.path.starts_with(&selection.prefix))?;
                let is_shown = check.past(&*version.path, version.position.index).is_some();
                let folder = selection.folder(&version.path).filter(|_| is_shown);
                // One step leaves the whole folder behind, or all versions of the path.
                let behind = folder.map(|folder| format!("{folder}{}", char::MAX));
                let behind = behind.unwrap_or_default().max(version.path.to_string());
                next = self.kept_after(&behind, Position::default());
                let item = folder.unwrap_or(&version.path);
                if is_shown && item > after {
                    return Some(item.to_owned());
                }
            }
        })
    }
}

impl Capsules {
    /// The version `id` of `path`, or else its newest version. With `raw`, reads give the original.
    ///
    /// # Errors
    /// `denied`. A version from before the caller's right does not exist for that caller.
    pub async fn open_version(
        self: &Arc<Self>,
        context: &Context,
        path: &str,
        id: Option<VersionId>,
        raw: bool,
    ) -> Result<Option<PathVersion>> {
        let path = path::parse(path)?;
        // The present comes first. So the trash has each version that this state lacks.
        let present = match self.open(context, &path, false).await {
            Err(error) if error.kind == Kind::NotFound => None,
            opened => Some(opened?),
        };
        self.trash.catch_up(context.read).await?;
        let check = self.trash.read_check(context, "get", &path).await?;
        let shown = self.records.look_with(&self.trash, Freshness::Local, move |trash, view| {
            let history = trash.history(&path, present.as_ref()).map(|it| it.version_id);
            let after = history.take_while(|it| id.is_some_and(|id| id != *it)).last();
            let mut shown = trash.shown(view, &check, (&path, present.as_ref()), after, 1)?;
            Ok(shown.pop().filter(|it| id.is_none_or(|id| id == it.id)))
        });
        let mut version = shown.await?;
        if raw && let Some(version) = &mut version {
            version.make_raw(context).await?;
        }
        Ok(version)
    }

    /// One page of the versions that the caller may list. With `after_id`, the page begins with the earlier
    /// versions of the path `selection.after`.
    ///
    /// # Errors
    /// Those of [`list`](Self::list).
    pub async fn list_versions(
        self: &Arc<Self>,
        context: &Context,
        selection: Selection,
        after_id: Option<VersionId>,
    ) -> Result<VersionListing> {
        let present = self.list(context, selection.clone()).await?;
        let mut items = BTreeMap::from_iter(present.folders.into_iter().map(|it| (it, None)));
        items.extend(present.capsules.into_iter().map(|it| (it.path.clone(), Some(it))));
        let after = selection.after.clone().unwrap_or_default();
        let is_listed = after.starts_with(&selection.prefix) && selection.folder(&after).is_none();
        if after_id.is_some() && is_listed && !path::is_reserved(&after) {
            let at = after.clone();
            let resumed = self.look(Freshness::Local, move |this, view| {
                Versioning::of(view, &at)?.map(|_| this.find(view, &at)).transpose()
            });
            items.extend(resumed.await?.map(|present| (after.clone(), present)));
        }
        self.trash.catch_up(context.read).await?;
        let check = self.trash.read_check(context, "list", &selection.prefix).await?;
        let (is_raw, end) = (selection.raw, present.next);
        let page = self.records.look_with(&self.trash, Freshness::Local, move |trash, view| {
            for item in trash.kept_items(&selection, &check).take(selection.limit + 1) {
                items.entry(item).or_default();
            }
            // Behind the end of the present capsules, a path would seem to have lost its capsule.
            items.retain(|item, _| end.as_ref().is_none_or(|end| item <= end));
            let mut page = VersionListing::default();
            for (item, found) in items {
                let room = selection.limit - page.versions.len() - page.folders.len();
                if room == 0 {
                    return Ok(page);
                }
                if selection.folder(&item).is_some() {
                    (page.next, page.next_id) = (Some(item.clone()), None);
                    page.folders.push(item);
                    continue;
                }
                let after_id = after_id.filter(|_| item == after);
                let shown =
                    trash.shown(view, &check, (&item, found.as_ref()), after_id, room + 1)?;
                let has_more = shown.len() > room;
                page.versions.extend(shown.into_iter().take(room));
                (page.next, page.next_id) = (Some(item), page.versions.last().map(|it| it.id));
                if has_more {
                    return Ok(page);
                }
            }
            let is_last = end.is_none();
            Ok(if is_last { VersionListing { next: None, next_id: None, ..page } } else { page })
        });
        let mut page = page.await?;
        if is_raw {
            for version in &mut page.versions {
                version.make_raw(context).await?;
            }
        }
        Ok(page)
    }
}

impl PathVersion {
    async fn make_raw(&mut self, context: &Context) -> Result<()> {
        if let Some(found) = self.found.take() {
            self.found = Some(found.raw(context).await?);
        }
        Ok(())
    }
}
