//! Decides who sees a version. Every route into the trash asks here.
//!
//! The grants of the old path are not enough: the file may have gone to a private folder, by a move, or by a copy and
//! a deletion as S3 clients do it.

use super::{Fate, Position, Trash, Version};
use crate::{
    access::{may, need},
    care::Place,
    path::RESERVED,
    records::Records,
};
use althing_operations::Context;
use althing_protocol::Result;
use althing_realm::access::{Clearance, ReadCheck};
use parking_lot::Mutex;
use std::{collections::HashMap, sync::Arc};
use uuid::Uuid;

/// The access check of one request.
pub(crate) struct VersionCheck {
    grants: ReadCheck,
    records: Arc<Records>,
    is_owner: bool,
    /// A capsule may have thousands of copies, so they are looked at once.
    copies: Mutex<HashMap<Uuid, Copies>>,
}

/// Where a capsule exists, from the caller's point of view.
#[derive(Default)]
struct Copies {
    /// The caller can read the capsule at one of its present paths.
    is_readable: bool,
    /// The private folders that are closed to the caller, and until when each had the capsule.
    closed: HashMap<String, Position>,
}

impl Trash {
    /// The access check for using `method` on the versions at or below `path`.
    pub(crate) async fn read_check(
        &self,
        context: &Context,
        method: &str,
        path: &str,
    ) -> Result<VersionCheck> {
        let realm = &self.records.realm;
        let grants = ReadCheck::of(realm, context, need(method, path))?;
        Ok(VersionCheck {
            grants: grants.with_past(realm).await?,
            records: Arc::clone(&self.records),
            is_owner: may(context, "put", RESERVED),
            copies: Mutex::default(),
        })
    }
}

impl VersionCheck {
    /// Clears a version in the trash, or in the history of its path.
    pub(super) fn clear(&self, version: &Version) -> Option<Clearance> {
        self.clear_path(version).filter(|_| !self.has_become_private(version))
    }

    /// Clears a version in a snapshot. Owners get all of a snapshot, or else any member could empty it by a move.
    pub(super) fn clear_in_snapshot(&self, version: &Version) -> Option<Clearance> {
        if self.is_owner { self.clear_path(version) } else { self.clear(version) }
    }

    /// Clears only the fact that the version's path existed.
    pub(super) fn clear_path(&self, version: &Version) -> Option<Clearance> {
        self.grants.past(&*version.path, version.position.index)
    }

    fn has_become_private(&self, version: &Version) -> bool {
        let is_old_file = !version.is_marker && version.position != Position::LAST;
        // Somebody's private copy must not keep the others from undoing an edit.
        if !is_old_file || version.fate == Some(Fate::Overwritten) {
            return false;
        }
        let mut known = self.copies.lock();
        let copies = known.entry(version.id).or_insert_with(|| self.find_copies(version.id));
        let destination = match &version.fate {
            Some(Fate::MovedTo(path)) => self.grants.closed_folder(path),
            _ => None,
        };
        // The fate misses a file that took a detour, or that an older node has put into the trash.
        let later = copies.closed.iter().filter(|(_, until)| **until > version.position);
        let mut folders = destination.iter().chain(later.map(|(folder, _)| folder));
        // If two people each keep a private copy, each must get their own one back.
        !copies.is_readable && folders.any(|folder| !self.grants.are_apart(&version.path, folder))
    }

    fn find_copies(&self, id: Uuid) -> Copies {
        let names = Vec::from_iter(self.records.index().census.names(id));
        let mut copies = Copies::default();
        for name in names {
            if let Some(folder) = self.grants.closed_folder(&name.path) {
                let until = match name.place {
                    Place::Trash(position) => position,
                    Place::Path | Place::Hold(_) => Position::LAST,
                };
                let latest = copies.closed.entry(folder).or_default();
                *latest = until.max(*latest);
            } else if matches!(name.place, Place::Path) {
                copies.is_readable |= self.grants.may_get(&name.path);
            }
        }
        copies
    }
}
