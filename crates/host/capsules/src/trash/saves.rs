//! Some programs save a file by deleting it and storing it anew. No log entry has both versions, so only the times
//! connect them. The new one inherits a photo's ties once it is dropped itself, or once the old one leaves the trash.
//! Until then, they are read from the old one.

use super::{Position, Trash, Version, entry::COPIES_SEARCHED_MAX};
use crate::{Change, Found, maintenance::Place, moves::pass_on_ties, saves::SAVE_US_MAX};
use althing_protocol::Result;
use althing_realm::{View, kv};
use std::sync::Arc;
use uuid::Uuid;

impl Version {
    pub(super) fn is_plain_deletion(&self) -> bool {
        self.is_file() && self.fate.is_none() && self.replaced_by.is_none()
    }
}

impl Trash {
    /// The present file at the path of `deleted`, if an editor saved it by deleting. Blocks.
    pub(super) fn saved_over(&self, deleted: &Version) -> Option<Uuid> {
        let file = self.records.find(&self.records.realm.local_view(), &deleted.path).ok()??;
        let details = &file.record.details;
        (deleted.dropped_us.abs_diff(details.modified_us) < SAVE_US_MAX).then_some(details.id)
    }

    /// The present file that inherits the ties of `version`, if that was deleted in order to save it. Blocks.
    fn heir_of(&self, view: &View, version: &Version) -> Result<Option<Uuid>> {
        match self.saved_over(version).filter(|_| version.is_plain_deletion()) {
            Some(id) if self.is_edit(view, version, id, arrival(view, &version.path)?)? => {
                Ok(Some(id))
            }
            _ => Ok(None),
        }
    }

    /// The present files that were saved by deleting the capsule `id`. Blocks.
    pub(crate) fn saves_over(&self, view: &View, id: Uuid) -> Result<Vec<Uuid>> {
        let index = self.records.index();
        let names = index.census.names(id).take(COPIES_SEARCHED_MAX);
        let versions = Vec::from_iter(names.filter_map(|name| match name.place {
            Place::Trash(position) => index.trash.at(position),
            Place::Path | Place::Hold(_) => None,
        }));
        drop(index);
        versions.iter().filter_map(|version| self.heir_of(view, version).transpose()).collect()
    }

    /// The capsule that was deleted in order to save `next`, which came to its path with the entry `arrival`. Blocks.
    pub(super) fn deleted_for(
        &self,
        view: &View,
        next: &Version,
        arrival: u64,
    ) -> Result<Option<Uuid>> {
        match self.draft_before(next).filter(Version::is_plain_deletion) {
            Some(deleted) if self.is_edit(view, &deleted, next.id, arrival)? => {
                Ok(Some(deleted.id))
            }
            _ => Ok(None),
        }
    }

    /// The UUIDs under which the ties of `file` are stored. Blocks.
    pub(crate) fn ids_with_ties(&self, view: &View, file: &Found) -> Result<Vec<Uuid>> {
        let details = &file.record.details;
        let present = Version { id: details.id, ..Version::present(file) };
        let deleted = self.deleted_for(view, &present, arrival(view, &file.path)?)?;
        Ok(details.ids().chain(deleted).collect())
    }

    /// Hands the ties of the versions that are `leaving` the trash to the files that were saved over them.
    pub(super) async fn pass_on_ties_of(self: &Arc<Self>, leaving: Vec<Position>) -> Result<()> {
        self.commit_in_steps(leaving, Self::pass_on_some).await
    }

    /// Fills one transaction, and removes the versions that it completes from `pending`. Blocks.
    fn pass_on_some(&self, view: &View, pending: &mut Vec<Position>) -> Result<Change> {
        let mut change = Change::default();
        let keys = self.records.keyring.get(view)?;
        while let Some(position) = pending.pop() {
            let deleted = self.records.index().trash.at(position);
            if let Some(deleted) = deleted
                && let Some((heir, keys)) = self.heir_of(view, &deleted)?.zip(keys.as_ref())
            {
                pass_on_ties(&mut change, view, keys, [deleted.id], heir)?;
            }
            if change.is_full() {
                pending.push(position);
                break;
            }
        }
        Ok(change)
    }
}

/// The entry that created `path`, or 0 for a file of a dataset. Blocks.
fn arrival(view: &View, path: &str) -> Result<u64> {
    Ok(kv::get(view, path)?.map_or(0, |stored| stored.create))
}
