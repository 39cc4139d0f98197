//! Finds the earlier versions of a file, so that they can be hidden with it.

use super::{Fate, Position, Trash, Version, entry::COPIES_SEARCHED_MAX};
use crate::{maintenance::Place, moves::hides, record::Record, saves::SAVE_US_MAX};
use althing_protocol::Result;
use std::{
    collections::{BTreeMap, HashSet},
    iter,
};
use uuid::Uuid;

type Drafts = BTreeMap<Position, Version>;

impl Trash {
    /// The still visible versions that led up to `file`, which left `path` at `position`, under any of its names.
    pub(super) fn drafts(
        &self,
        file: &Record,
        path: &str,
        position: Position,
    ) -> Result<Vec<Position>> {
        let mut drafts = self.drafts_at(file, path, position);
        let mut pending = Vec::from_iter(file.details.ids().chain(drafts.values().map(|it| it.id)));
        let mut seen = HashSet::new();
        while let Some(id) = pending.pop() {
            if !seen.insert(id) {
                continue;
            }
            let replaced = self.records.index().trash.replaced_by(id);
            for version in replaced {
                if !drafts.contains_key(&version.position)
                    && !self.has_open_branch(&version, id, &drafts)?
                {
                    pending.push(version.id);
                    drafts.insert(version.position, version);
                }
            }
        }
        drafts.retain(|_, version| !matches!(version.fate, Some(Fate::MovedTo(_))));
        Ok(drafts.into_keys().collect())
    }

    /// The versions at the file's last path. They end at a deletion, because what came before was another file.
    /// Editors also save by deleting, which the times give away.
    fn drafts_at(&self, file: &Record, path: &str, position: Position) -> Drafts {
        let older = |position| self.records.index().trash.after(path.into(), position);
        let versions = iter::successors(older(position), |last| older(last.position));
        let mut drafts = Drafts::new();
        let mut next_id = file.details.id;
        let mut next_written_us = file.details.modified_us;
        for version in versions.take_while(|it| *it.path == *path).filter(|it| !it.is_marker) {
            let goes_on =
                version.id == next_id || version.dropped_us.abs_diff(next_written_us) < SAVE_US_MAX;
            if version.fate.is_none() && !goes_on {
                break;
            }
            next_id = version.id;
            next_written_us = version.modified_us;
            drafts.insert(version.position, version);
        }
        drafts
    }

    /// Whether a copy of `replacement`, which overwrote `version`, is still in the open or was edited there. Copies
    /// share a UUID, and hiding one must not take the history of the other.
    fn has_open_branch(
        &self,
        version: &Version,
        replacement: Uuid,
        drafts: &Drafts,
    ) -> Result<bool> {
        let (grants, now_us) = self.records.realm.grants()?;
        let index = self.records.index();
        let names = index.census.names(replacement).take(COPIES_SEARCHED_MAX);
        let mut open = names.filter(|name| !hides(&grants, &version.path, &name.path, now_us));
        Ok(open.any(|name| match name.place {
            Place::Path => true,
            Place::Hold(_) => false,
            Place::Trash(at) => {
                at > version.position
                    && !drafts.contains_key(&at)
                    && index.trash.at(at).is_some_and(|it| it.fate == Some(Fate::Overwritten))
            }
        }))
    }
}
