//! Permanently deletes trashed versions and their attachments at an owner's request.

use super::{Fate, Filter, Position, Snapshots, Trash, Version, record};
use crate::{Change, access::may, attached, limits::PATHS_SHOWN_MAX};
use althing_operations::Context;
use althing_protocol::{Result, is_prefix};
use althing_realm::{View, access::ReadCheck, kv};
use std::collections::BTreeSet;

/// The versions to destroy.
pub(crate) struct Emptying {
    pub(crate) filter: Filter,
    /// Also destroy the versions in snapshots, and those under earlier paths of the files.
    pub(crate) includes_snapshots: bool,
    pub(crate) is_dry_run: bool,
}

/// One transaction that empties a part of the trash, and its summary.
#[derive(Default)]
pub(crate) struct Destruction {
    pub(crate) change: Change,
    pub(crate) files: u64,
    pub(crate) bytes: u64,
    /// Number of files skipped because a snapshot contains them.
    pub(crate) in_snapshots: u64,
    /// Private folders that were skipped.
    pub(crate) spared: BTreeSet<String>,
    /// Older names of the destroyed files, under which their earlier versions remain.
    pub(crate) earlier_paths: BTreeSet<String>,
    pub(crate) next: Option<String>,
}

impl Destruction {
    /// The versions that the transaction destroys.
    pub(crate) fn positions(&self) -> Vec<Position> {
        self.change.txn.writes.keys().filter_map(|key| Position::of_key(key.as_bytes())).collect()
    }

    /// Whether to skip `version` because it is in a private folder that the caller cannot read and did not target
    /// explicitly. Records skipped folders.
    fn spare(&mut self, check: &ReadCheck, named: &str, version: &Version) -> bool {
        // The owner's listing lacks the drafts of a hidden file, so they count as part of its private folder.
        let path = match &version.fate {
            Some(Fate::MovedTo(to)) if version.is_draft && *version.path != *named => to.as_str(),
            _ => &version.path,
        };
        let closed = check.closed_folder(path).or_else(|| check.closed_folder(&version.path));
        let Some(folder) = closed else { return false };
        if is_prefix(folder.as_bytes(), named.as_bytes()) {
            return false;
        }
        if self.spared.len() < PATHS_SHOWN_MAX {
            self.spared.insert(folder);
        }
        true
    }
}

impl Trash {
    /// Prepares the next transaction. Blocks.
    pub(crate) fn plan_destruction(
        &self,
        view: &View,
        context: &Context,
        request: &Emptying,
    ) -> Result<Destruction> {
        let named = request.filter.path.as_str();
        let check = ReadCheck::of_list(&self.records.realm, context, named)?;
        let snapshots = Snapshots::of(view)?;
        let mut plan = Destruction::default();
        for version in self.versions(&request.filter)? {
            if plan.spare(&check, named, &version) {
                continue;
            }
            // Do not count already restored versions: listings hide them, and deleting them loses nothing.
            let file_count = u64::from(version.is_file() && !self.is_at_its_path(view, &version));
            if !request.includes_snapshots && snapshots.have(&version) {
                plan.in_snapshots += file_count;
                continue;
            }
            if request.includes_snapshots && !request.is_dry_run {
                for draft in self.drafts_elsewhere(view, &version, &request.filter)? {
                    if plan.earlier_paths.len() < PATHS_SHOWN_MAX
                        && check.present(&*draft.path).is_some()
                    {
                        plan.earlier_paths.insert(draft.path.to_string());
                    }
                }
                // The version itself is deleted last, because the next call finds the remaining copies through it.
                for copy in self.other_copies(&version) {
                    if plan.spare(&check, named, &copy) {
                        continue;
                    }
                    plan.change = plan.change.and(self.removal(view, context, &copy)?);
                    if plan.change.is_full() {
                        plan.next = Some(version.cursor_of_path());
                        return Ok(plan);
                    }
                }
            }
            plan.files += file_count;
            plan.bytes += version.size;
            if !request.is_dry_run {
                plan.change = plan.change.and(self.removal(view, context, &version)?);
            }
            if plan.change.is_full() {
                plan.next = Some(version.cursor());
                break;
            }
        }
        Ok(plan)
    }

    /// Returns the capsule's other trashed versions, provided it exists only in the trash.
    fn other_copies(&self, version: &Version) -> Vec<Version> {
        let index = self.records.index();
        let positions = index.census.only_in_trash(version.id).unwrap_or_default();
        let others = positions.into_iter().filter(|it| *it != version.position);
        others.filter_map(|position| index.trash.at(position)).collect()
    }

    /// The earlier versions of a file that `filter` misses. They stay, because they may be other documents that it
    /// overwrote, and the owner has not seen them.
    fn drafts_elsewhere(
        &self,
        view: &View,
        version: &Version,
        filter: &Filter,
    ) -> Result<Vec<Version>> {
        // The file's last version leads to all others.
        if !version.is_file() || version.fate == Some(Fate::Overwritten) {
            return Ok(Vec::new());
        }
        let Some(keys) = self.records.keyring.get(view)? else { return Ok(Vec::new()) };
        let Some(last) = record(view, &keys, version.position)? else { return Ok(Vec::new()) };
        let mut drafts = self.records.versions_of(view, &last.identity(&version.path));
        drafts.retain(|it| it.id != version.id && !it.is_hidden() && !filter.matches(it));
        Ok(drafts)
    }

    /// Builds a change that deletes `version`, its sidecars, and any attached keys orphaned by `kv del`. Blocks.
    fn removal(&self, view: &View, context: &Context, version: &Version) -> Result<Change> {
        let mut change = Change::default().delete(&version.position.key());
        if !version.is_file() {
            return Ok(change);
        }
        for sidecar in self.sidecars(version)?.iter().take(attached::KEYS_MAX) {
            change = change.delete(&sidecar.position.key());
        }
        let path = &*version.path;
        let leftovers = attached::removal(view, path)?;
        if !leftovers.is_empty() && kv::revision(view, path)? == 0 && may(context, "delete", path) {
            change = change.and(leftovers).expect(path, Some(0));
        }
        Ok(change)
    }

    /// Whether the same capsule is currently at the version's path. Blocks.
    fn is_at_its_path(&self, view: &View, version: &Version) -> bool {
        let present = self.records.find(view, &version.path).ok().flatten();
        present.is_some_and(|found| found.record.details.id == version.id)
    }
}
