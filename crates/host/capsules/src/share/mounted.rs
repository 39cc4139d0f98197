//! The identity of a shared folder in a mount.
//!
//! A rollback or a clone can put old files at any path, so a file's age does not prove that it was in the folder. The
//! link therefore names its witnesses.

use super::{item::Identity, links::State};
use crate::{
    FolderPath, Selection,
    mount::{self, Mounted},
};
use althing_protocol::{Kind, Result};
use std::collections::BTreeMap;

/// How many witnesses are chosen for a folder.
const WITNESSES: usize = 8;
/// Witnesses are spread over this many files, because concurrent deletions tend to hit neighbours.
const CANDIDATES: usize = 256;
/// The smallest page to request, so that skipping files takes few queries.
const PAGE_ITEMS_MIN: usize = 32;

/// Returns `None` if a mount's contract failed, so that it cannot break the links to other files.
pub(super) fn unless_broken<T>(result: Result<T>) -> Result<Option<T>> {
    match result {
        Err(error) if error.kind == Kind::GuestFailed => Ok(None),
        result => result.map(Some),
    }
}

impl State<'_> {
    pub(super) fn is_mounted(&self, path: &str) -> Result<bool> {
        mount::is_mounted(self.view, path)
    }

    /// Whether `path` is in a mount's snapshot, or is a whole mount, which includes its snapshots.
    pub(super) fn covers_snapshots(&self, path: &str) -> Result<bool> {
        let folder = FolderPath::new(path);
        let Some(mount) = mount::of(self.view, &folder)? else { return Ok(false) };
        Ok(folder == FolderPath::new(&mount.path) || mount::live(&mount, &folder).is_some())
    }

    /// Identifies the mounted `folder` by its file `witness`, and by some others that are expected to stay.
    pub(super) fn mounted_folder(
        &self,
        folder: &str,
        witness: &str,
        stays: impl Fn(&str) -> bool,
    ) -> Result<Identity> {
        let seen = self.index();
        let privacy = self.private_folder(folder);
        let is_candidate = |path: &str| stays(path) && self.private_folder(path) == privacy;
        let candidates = self.mounted_files(folder, CANDIDATES, is_candidate)?;
        let step = candidates.len().div_ceil(WITNESSES).max(1);
        let mut witnesses = BTreeMap::new();
        for path in candidates.iter().rev().step_by(step).map(String::as_str).chain([witness]) {
            if let Some(name) = path.strip_prefix(folder)
                && let Some(id) = self.id_at(path, seen)?
            {
                witnesses.insert(name.to_owned(), id);
            }
        }
        Ok(Identity::MountedFolder { witnesses, seen })
    }

    /// The paths of the first `count` wanted files in the mounted `folder`.
    pub(super) fn mounted_files(
        &self,
        folder: &str,
        count: usize,
        is_wanted: impl Fn(&str) -> bool,
    ) -> Result<Vec<String>> {
        let limit = count.max(PAGE_ITEMS_MIN);
        let selection = Selection { prefix: folder.to_owned(), limit, ..Selection::default() };
        let mut listing = Mounted::new(&self.capsules.records, self.view, &selection)?;
        let mut paths = Vec::new();
        while paths.len() < count
            && let Some((_, file)) = listing.next_before(None)?
        {
            if is_wanted(&file.path) {
                paths.push(file.path);
            }
        }
        Ok(paths)
    }
}
