//! Hides the versions that a file left in the trash on its way to a private folder.
//!
//! A move by copy and delete leaves a version at each stop. The private copy may be destroyed before they expire, so
//! each of them must record where the file went.

use super::{Fate, Position, Trash, file_of, record};
use crate::{Change, keys::Keys, maintenance::Place, record::Record};
use althing_protocol::Result;
use althing_realm::{Realm, View, blocking_with};
use std::{cmp::Reverse, collections::HashSet, sync::Arc};
use uuid::Uuid;

/// A file that has reached a private path.
pub(super) struct Hiding {
    /// Its UUID, and those that it had before policies rewrote it.
    pub(super) ids: Vec<Uuid>,
    path: String,
    /// Only the versions before this position are hidden.
    until: Position,
}

impl Hiding {
    /// Returns `None` unless the `dropped` record was at a private path or went to one.
    pub(super) fn of(realm: &Realm, dropped: &Record) -> Result<Option<Self>> {
        let details = &dropped.details;
        let Some(origin) = details.origin.as_ref().filter(|it| file_of(&it.path) == it.path) else {
            return Ok(None);
        };
        let path = match &origin.fate {
            Some(Fate::MovedTo(path)) => path,
            _ => &origin.path,
        };
        let privacy = realm.privacy()?;
        let hiding =
            || Self { ids: details.ids().collect(), path: path.clone(), until: Position::LAST };
        Ok(privacy.is_private(path.as_bytes()).then(hiding))
    }
}

impl Trash {
    /// Call this before versions leave the trash. If a folder became private after a file was deleted there, that
    /// version is the only evidence that hides the file at its earlier paths.
    pub(crate) async fn keep_hidden(self: &Arc<Self>, leaving: Vec<Position>) -> Result<()> {
        self.pass_on_ties_of(leaving.clone()).await?;
        self.bridge(leaving.iter().copied().collect()).await?;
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
                hidings.push(Hiding {
                    ids: vec![version.id],
                    path: version.path.to_string(),
                    until,
                });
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
        let mut positions = self.unhidden(&hiding.ids)?;
        positions.retain(|position| *position < hiding.until);
        hide_versions(change, view, keys, positions, &hiding.path, Reason::Moved)
    }

    /// The deleted versions of these capsules that name no private path yet.
    fn unhidden(&self, ids: &[Uuid]) -> Result<Vec<Position>> {
        let privacy = self.records.realm.privacy()?;
        let index = self.records.index();
        let names = ids.iter().flat_map(|id| index.census.names(*id));
        let versions = names.filter_map(|name| match name.place {
            Place::Trash(position) => index.trash.at(position),
            Place::Path | Place::Hold(_) => None,
        });
        let unhidden = versions.filter(|version| match &version.fate {
            None => true,
            Some(Fate::MovedTo(path)) => !privacy.is_private(path.as_bytes()),
            Some(Fate::Overwritten) => false,
        });
        Ok(unhidden.map(|version| version.position).collect())
    }
}

/// Why a version is hidden.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Reason {
    /// Its own content went to the private path.
    Moved,
    /// A later version went there.
    Draft,
}

/// Records in the versions at `positions` that their file went to `path`, until `change` is full. Blocks.
pub(super) fn hide_versions(
    mut change: Change,
    view: &View,
    keys: &Keys,
    positions: Vec<Position>,
    path: &str,
    reason: Reason,
) -> Result<Change> {
    for position in positions {
        if change.is_full() {
            break;
        }
        let Some(mut record) = record(view, keys, position)? else { continue };
        let Some(origin) = &mut record.details.origin else { continue };
        let fate = Some(Fate::MovedTo(path.to_owned()));
        // The catalog may be behind, and the same writes would then fill every batch.
        if origin.fate == fate || change.txn.writes.contains_key(&position.key()) {
            continue;
        }
        origin.fate = fate;
        origin.is_draft = reason == Reason::Draft;
        change = change.and(position.rewrite(view, keys, &record)?);
    }
    Ok(change)
}
