//! Hides what a hidden file has left in the trash.
//!
//! That is its earlier versions, the deleted companions of a photo, and the version at each stop of a move by copy and
//! delete. The private file may be destroyed before they expire, so each of them must record where it went.

use super::{Fate, Position, Trash, Version, record};
use crate::{Change, identity::Identity, moves::hides, record::Record, records::Records};
use althing_keys::Keys;
use althing_protocol::Result;
use althing_realm::{View, blocking_with};
use std::{cmp::Reverse, collections::HashSet, sync::Arc};
use uuid::Uuid;

/// A capsule that has reached a private path.
pub(super) struct Hiding {
    pub(super) id: Uuid,
    path: String,
    /// Only the versions before this position are hidden.
    until: Position,
}

impl Trash {
    /// Returns `None` unless the `dropped` version was at a private path or went to one.
    pub(super) fn hiding_of(&self, dropped: &Version) -> Result<Option<Hiding>> {
        let path = dropped.clone().hidden_at().unwrap_or_else(|| dropped.path.to_string());
        let is_private =
            dropped.is_file() && self.records.realm.privacy()?.is_private(path.as_bytes());
        Ok(is_private.then_some(Hiding { id: dropped.id, path, until: Position::LAST }))
    }

    /// Hides the versions that led up to the file `last`, which went to `to`, and the deleted companions of a photo. If
    /// `change` comes back full, some may remain. Blocks.
    pub(super) fn hide_past(
        &self,
        change: Change,
        view: &View,
        keys: &Keys,
        (last, record): (&Version, &Record),
        to: &str,
    ) -> Result<Change> {
        let identity = record.identity(&last.path);
        let visible = |versions: Vec<Version>| {
            let earlier =
                versions.into_iter().filter(|it| it.position.index <= last.position.index);
            earlier.filter(|it| !it.is_hidden()).map(|it| it.position).collect()
        };
        let own = visible(self.records.versions_of(view, &identity));
        let change = hide_versions(change, view, keys, own, to, |old| !record.is_made_from(old))?;
        let companions = visible(self.companion_versions(view, keys, last, &identity, to)?);
        hide_versions(change, view, keys, companions, to, |_| true)
    }

    /// None count while a copy of the photo is shared, since they may be that copy's. Blocks.
    fn companion_versions(
        &self,
        view: &View,
        keys: &Keys,
        photo: &Version,
        identity: &Identity,
        to: &str,
    ) -> Result<Vec<Version>> {
        let privacy = self.records.realm.privacy()?;
        // What was more private than the photo is somebody else's.
        let gives_away =
            |path: &str| hides(&privacy, path, to) && !hides(&privacy, &photo.path, path);
        let copies = self.records.index().paths_of(photo.id);
        if copies.iter().any(|path| gives_away(path)) {
            return Ok(Vec::new());
        }
        let notes = self.records.notes_of(view, keys, identity)?.into_iter();
        let versions =
            notes.flat_map(|it| self.records.versions_of(view, &it.companion.file.into()));
        Ok(versions.filter(|version| gives_away(&version.path)).collect())
    }

    /// Call this before versions leave the trash. If a folder became private after a file was deleted there, that
    /// version is the only evidence that hides the file at its earlier paths.
    pub(crate) async fn keep_hidden(self: &Arc<Self>, leaving: Vec<Position>) -> Result<()> {
        let hidings = blocking_with(self, move |this| this.hidings(leaving)).await?;
        self.commit_in_steps(hidings, Self::hide_some).await
    }

    /// The last private path of each file among `positions`. Blocks.
    fn hidings(&self, mut positions: Vec<Position>) -> Result<Vec<Hiding>> {
        let privacy = self.records.realm.privacy()?;
        positions.sort_unstable_by_key(|position| Reverse(*position));
        let mut seen = HashSet::new();
        let mut hidings = Vec::new();
        for until in positions {
            let Some(version) = self.records.index().trash.at(until) else { continue };
            if version.is_file()
                && privacy.is_private(version.path.as_bytes())
                && seen.insert(version.id)
            {
                hidings.push(Hiding { id: version.id, path: version.path.to_string(), until });
            }
        }
        Ok(hidings)
    }

    /// Fills one transaction, and removes the files that it completes from `pending`. Blocks.
    fn hide_some(&self, view: &View, pending: &mut Vec<Hiding>) -> Result<Change> {
        let mut change = Change::default();
        let keys = self.records.keyring.get(view)?;
        while let Some(hiding) = pending.pop() {
            let Some(keys) = &keys else { continue };
            change = self.hide_earlier(change, view, keys, &hiding)?;
            if change.is_full() {
                pending.push(hiding);
                break;
            }
        }
        Ok(change)
    }

    /// Records the private path in the file's versions. If `change` comes back full, some may remain. Blocks.
    pub(super) fn hide_earlier(
        &self,
        change: Change,
        view: &View,
        keys: &Keys,
        hiding: &Hiding,
    ) -> Result<Change> {
        let mut positions = deleted_copies(&self.records, hiding.id)?;
        positions.retain(|position| *position < hiding.until);
        hide_versions(change, view, keys, positions, &hiding.path, |_| false)
    }
}

/// The deleted versions of the capsule `id` that name no private path yet.
pub(super) fn deleted_copies(records: &Records, id: Uuid) -> Result<Vec<Position>> {
    let privacy = records.realm.privacy()?;
    let index = records.index();
    let unhidden = index.versions_with(id).filter(|version| match &version.fate {
        None => true,
        Some(Fate::MovedTo(path)) => !privacy.is_private(path.as_bytes()),
        Some(Fate::Overwritten) => false,
    });
    Ok(unhidden.map(|version| version.position).collect())
}

/// Records in the versions at `positions` that their file went to `path`, until `change` is full. A draft is a version
/// whose own content did not go there. Blocks.
pub(super) fn hide_versions(
    mut change: Change,
    view: &View,
    keys: &Keys,
    positions: Vec<Position>,
    path: &str,
    is_draft: impl Fn(&Record) -> bool,
) -> Result<Change> {
    for position in positions {
        if change.is_full() {
            break;
        }
        let Some(mut record) = record(view, keys, position)? else { continue };
        let is_draft = is_draft(&record);
        let Some(origin) = &mut record.details.origin else { continue };
        let is_done = matches!(&origin.fate, Some(Fate::MovedTo(to)) if to == path);
        // The catalog may be behind, and the same writes would then fill every batch.
        if is_done || change.txn.writes.contains_key(&position.key()) {
            continue;
        }
        origin.hide(path, is_draft);
        change = change.and(position.rewrite(view, keys, &record)?);
    }
    Ok(change)
}
