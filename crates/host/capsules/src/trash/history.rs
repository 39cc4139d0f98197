//! Reads the history of a path under versioning: its current capsule, its old versions and its delete markers.

use super::{Filter, Position, Trash, Version, VersionCheck, VersionId, Versioning, record};
use crate::{Capsules, FilePath, Found, Rule, Selection, access::need, path};
use althing_operations::Context;
use althing_protocol::{Error, Kind, Result};
use althing_realm::{Freshness, View};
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
    /// The capsule, or `None` for a delete marker.
    pub found: Option<Found>,
    /// When the file was written or deleted.
    pub modified_us: u64,
    /// The number of later versions.
    pub newer: usize,
    /// If there is a later version, the time at which this one was replaced.
    pub replaced_us: u64,
    /// Whether the path has no earlier version.
    pub is_oldest: bool,
}

/// One page of versions: sorted by path, and then newest first.
#[derive(Default)]
pub struct VersionListing {
    /// The versions.
    pub versions: Vec<PathVersion>,
    /// The folders.
    pub folders: Vec<String>,
    /// The path or folder to resume after, if there is another page.
    pub next: Option<String>,
    /// The version to resume after, if the path in `next` may have more.
    pub next_id: Option<VersionId>,
}

impl Trash {
    /// Returns the next older history version of `path`, or else the newest of the next path.
    pub(super) fn kept_after(&self, path: &str, position: Position) -> Option<Version> {
        self.records.index().trash.kept_after(path.into(), position)
    }

    /// Iterates over the version history of `path`, newest first.
    pub(super) fn kept(&self, path: &str) -> impl Iterator<Item = Version> {
        let first = self.kept_after(path, Position::LAST);
        iter::successors(first, move |last| self.kept_after(path, last.position))
            .take_while(move |it| &*it.path == path)
    }

    /// The versions of `path`, the newest first. A version hides earlier ones with the same id.
    pub(super) fn history(
        &self,
        path: &str,
        present: Option<&Found>,
    ) -> impl Iterator<Item = Version> {
        let last = present.map_or(u64::MAX, |found| found.index);
        let old = self.kept(path).filter(move |it| it.position.index <= last);
        let all = present.map(Version::present).into_iter().chain(old);
        let mut seen_ids = HashSet::new();
        all.filter(move |it| seen_ids.insert(it.version_id))
    }

    /// Opens an old version under the current policy of its path. None if it was just removed. Blocks.
    fn open(&self, view: &View, version: &Version) -> Result<Option<Found>> {
        let Some(keys) = self.records.keyring.get(view)? else { return Ok(None) };
        let Some(record) = record(view, &keys, version.position)? else { return Ok(None) };
        let rule = Rule::of(view, &version.path)?;
        Found::new(view, keys, &version.path, record, version.revision, rule).map(Some)
    }

    /// The versions of `path` that pass `check` and are older than the version `after`. If that version is gone, the
    /// list starts over, so that nothing is skipped. Blocks.
    fn visible_versions(
        &self,
        view: &View,
        check: &VersionCheck,
        path: &str,
        present: Option<&Found>,
        after: Option<VersionId>,
        limit: usize,
    ) -> Result<Vec<PathVersion>> {
        let last_listed =
            after.and_then(|id| self.history(path, present).position(|it| it.version_id == id));
        let mut visible = Vec::new();
        let mut successor_us = 0;
        let mut history = self.history(path, present).enumerate().peekable();
        while visible.len() < limit
            && let Some((newer, version)) = history.next()
            && check.clear_path(&version).is_some()
        {
            let replaced_us = version.dropped_us.max(successor_us);
            successor_us = version.modified_us;
            if last_listed.is_some_and(|last| newer <= last) || check.clear(&version).is_none() {
                continue;
            }
            let found = if version.is_marker {
                None
            } else if version.position == Position::LAST {
                present.cloned()
            } else {
                self.open(view, &version)?
            };
            if found.is_some() || version.is_marker {
                visible.push(PathVersion {
                    path: path.into(),
                    id: version.version_id,
                    found,
                    modified_us: version.modified_us,
                    newer,
                    replaced_us,
                    is_oldest: history.peek().is_none(),
                });
            }
        }
        Ok(visible)
    }

    /// Returns the paths and folders in `selection` with a history version that passes `check`.
    fn kept_items(
        &self,
        selection: &Selection,
        check: &VersionCheck,
    ) -> impl Iterator<Item = String> {
        let after = selection.after.as_deref().unwrap_or_default();
        let mut next = self.kept_after(after.max(&selection.prefix), Position::LAST);
        iter::from_fn(move || {
            loop {
                let version = next.take().filter(|it| it.path.starts_with(&selection.prefix))?;
                let is_visible = check.clear_path(&version).is_some();
                let folder = selection.folder(&version.path).filter(|_| is_visible);
                // Skip the whole folder, or all versions of the path, in one step.
                let folder_end = folder.map(|folder| format!("{folder}{}", char::MAX));
                let skip_to = folder_end.unwrap_or_default().max(version.path.to_string());
                next = self.kept_after(&skip_to, Position::default());
                let item = folder.unwrap_or(&version.path);
                if is_visible && item > after {
                    return Some(item.to_owned());
                }
            }
        })
    }
}

impl Capsules {
    /// Opens the trashed version `id` of `path`, applying the path's current policy.
    ///
    /// # Errors
    /// `denied`; `not-found` if the version is missing or hidden from the caller.
    pub async fn open_deleted(
        self: &Arc<Self>,
        context: &Context,
        path: &str,
        id: &str,
    ) -> Result<Found> {
        let path = FilePath::parse(path)?;
        context.allow(&need("get", &path)).await?;
        self.trash.catch_up(context.read).await?;
        let check = self.trash.read_check(context, "get", &path).await?;
        let filter = Filter { path: path.to_string(), exact: true, after: None };
        let id = uuid::Uuid::try_parse(id).ok();
        let found = self.records.inspect_with(&self.trash, Freshness::Local, move |trash, view| {
            let mut versions = trash.restorable(view, &filter, None, &check)?;
            match versions.find(|(_, version)| Some(version.id) == id) {
                Some((_, version)) => trash.open(view, &version),
                None => Ok(None),
            }
        });
        let found = found.await?.map(|found| self.for_reader(context, found)).transpose()?;
        found.ok_or_else(|| {
            Error::not_found(format!(
                "file {path}: the trash has no such version; see `althing file versions`"
            ))
        })
    }

    /// The version `id` of `path`, or else its newest version. With `raw`, reads return the original.
    ///
    /// # Errors
    /// `denied`. Versions that predate the caller's grant are treated as missing.
    pub async fn open_version(
        self: &Arc<Self>,
        context: &Context,
        path: &str,
        id: Option<VersionId>,
        raw: bool,
    ) -> Result<Option<PathVersion>> {
        let path = FilePath::parse(path)?;
        // Read the current capsule before the trash, so that a concurrently replaced version is not missed.
        let present = match self.open(context, &path, false).await {
            Err(error) if error.kind == Kind::NotFound => None,
            opened => Some(opened?),
        };
        self.trash.catch_up(context.read).await?;
        let check = match id {
            Some(_) => self.trash.read_check(context, "get", &path).await?,
            None => self.trash.check_for_newest(context, "get", &path).await?,
        };
        let version =
            self.records.inspect_with(&self.trash, Freshness::Local, move |trash, view| {
                let present = present.as_ref();
                let after = id.and_then(|id| {
                    let ids = trash.history(&path, present).map(|it| it.version_id);
                    ids.take_while(|newer| *newer != id).last()
                });
                let mut visible = trash.visible_versions(view, &check, &path, present, after, 1)?;
                Ok(visible.pop().filter(|it| id.is_none_or(|id| id == it.id)))
            });
        let mut version = version.await?;
        if let Some(version) = &mut version {
            version.prepare(self, context, raw).await?;
        }
        Ok(version)
    }

    /// One page of the versions that the caller may list. With `after_id`, the page begins with the earlier
    /// versions of the path `selection.after`.
    ///
    /// # Errors
    /// The same as [`list`](Self::list).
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
            let resumed = self.inspect(Freshness::Local, move |this, view| {
                Versioning::of(view, &at)?.map(|_| this.find(view, &at)).transpose()
            });
            items.extend(resumed.await?.map(|present| (after.clone(), present)));
        }
        self.trash.catch_up(context.read).await?;
        let check = self.trash.read_check(context, "list", &selection.prefix).await?;
        let is_raw = selection.raw;
        let end = present.next;
        let page = self.records.inspect_with(&self.trash, Freshness::Local, move |trash, view| {
            for item in trash.kept_items(&selection, &check).take(selection.limit + 1) {
                items.entry(item).or_default();
            }
            // Stop where the page of current capsules ends, or later paths would wrongly appear deleted.
            items.retain(|item, _| end.as_ref().is_none_or(|end| item <= end));
            let mut page = VersionListing::default();
            for (item, found) in items {
                let room = selection.limit - page.versions.len() - page.folders.len();
                if room == 0 {
                    return Ok(page);
                }
                if selection.folder(&item).is_some() {
                    page.next = Some(item.clone());
                    page.next_id = None;
                    page.folders.push(item);
                    continue;
                }
                let after_id = after_id.filter(|_| item == after);
                let visible = trash.visible_versions(
                    view,
                    &check,
                    &item,
                    found.as_ref(),
                    after_id,
                    room + 1,
                )?;
                let has_more = visible.len() > room;
                page.versions.extend(visible.into_iter().take(room));
                page.next = Some(item);
                page.next_id = page.versions.last().map(|it| it.id);
                if has_more {
                    return Ok(page);
                }
            }
            if end.is_none() {
                page.next = None;
                page.next_id = None;
            }
            Ok(page)
        });
        let mut page = page.await?;
        for version in &mut page.versions {
            version.prepare(self, context, is_raw).await?;
        }
        Ok(page)
    }
}

impl PathVersion {
    /// Applies the same redaction and `raw` handling as [`Capsules::open`].
    async fn prepare(&mut self, capsules: &Capsules, context: &Context, raw: bool) -> Result<()> {
        if let Some(found) = self.found.take() {
            let found = capsules.for_reader(context, found)?;
            self.found = Some(if raw { found.raw(context).await? } else { found });
        }
        Ok(())
    }
}
