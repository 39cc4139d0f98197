//! Access control for trashed versions. All trash access goes through this module.
//!
//! Checking grants on the old path is not enough, because the file may since have moved to a private folder, by rename
//! or by S3-style copy and delete.

use super::{Fate, Position, Trash, Version};
use crate::{
    access::{may, need},
    maintenance::Place,
    path::RESERVED,
    records::Records,
};
use althing_operations::Context;
use althing_protocol::Result;
use althing_realm::access::{Clearance, ReadCheck};
use parking_lot::Mutex;
use std::{collections::HashMap, sync::Arc};
use uuid::Uuid;

/// Per-request access check for trashed versions.
pub(crate) struct VersionCheck {
    grants: ReadCheck,
    records: Arc<Records>,
    is_owner: bool,
    /// The file or folder that the request names.
    path: String,
    /// Cached per capsule, since one may have thousands of copies.
    copies: Mutex<HashMap<Uuid, Copies>>,
}

/// Summary of the caller's access to a capsule's copies.
#[derive(Default)]
struct Copies {
    /// The caller can read the capsule at one of its present paths.
    is_readable: bool,
    /// Private folders that the caller cannot read, each with the last log position at which it held the capsule.
    closed: HashMap<String, Position>,
}

impl Trash {
    /// Builds the access check for `method` on versions at or below `path`.
    pub(crate) async fn read_check(
        self: &Arc<Self>,
        context: &Context,
        method: &str,
        path: &str,
    ) -> Result<VersionCheck> {
        self.require_migration(path).await?;
        self.check_for_newest(context, method, path).await
    }

    /// Like [`Self::read_check`], but only for the present file or its delete marker, which need no migration.
    pub(super) async fn check_for_newest(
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
            path: path.to_owned(),
            copies: Mutex::default(),
        })
    }
}

impl VersionCheck {
    /// Authorises access to a version in the trash or in a path's history.
    pub(super) fn clear(&self, version: &Version) -> Option<Clearance> {
        self.clear_path(version)
            .filter(|_| self.is_rescue(version) || !self.has_become_private(version))
    }

    /// Whether an owner asks for a hidden draft by its path. Otherwise, any user could take a file from everybody by
    /// overwriting it and hiding the result. A request for a folder does not count, so it reveals no draft by accident.
    fn is_rescue(&self, version: &Version) -> bool {
        self.is_owner && version.is_draft && *version.path == *self.path
    }

    /// Authorises access to a version in a snapshot. Owners also see files since made private, or any user could empty
    /// a snapshot by moving them.
    pub(super) fn clear_in_snapshot(&self, version: &Version) -> Option<Clearance> {
        if self.is_owner { self.clear_path(version) } else { self.clear(version) }
    }

    /// Authorises revealing only that the version's path existed.
    pub(super) fn clear_path(&self, version: &Version) -> Option<Clearance> {
        self.grants.past(&*version.path, version.position.index)
    }

    fn has_become_private(&self, version: &Version) -> bool {
        let is_old_file = !version.is_marker && version.position != Position::LAST;
        // One user's private copy must not stop others from undoing an edit.
        if !is_old_file || version.fate == Some(Fate::Overwritten) {
            return false;
        }
        let mut known = self.copies.lock();
        let copies = known.entry(version.id).or_insert_with(|| self.find_copies(version.id));
        let destination = match &version.fate {
            Some(Fate::MovedTo(path)) => self.grants.closed_folder(path),
            _ => None,
        };
        // Also check the copies, since `fate` misses folders made private later, and old trash records have none.
        let later = copies.closed.iter().filter(|(_, until)| **until > version.position);
        let mut folders = destination.iter().chain(later.map(|(folder, _)| folder));
        // Two users with separate private copies must each be able to restore their own.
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
