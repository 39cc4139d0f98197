//! Finds versions in the trash.

use super::{Position, Snapshots, Trash, Version, VersionCheck, file_of};
use crate::{attached, records::Path};
use althing_protocol::{Error, Result, is_prefix};
use althing_realm::{Freshness, View, access::Clearance};
use std::{iter, sync::Arc};

/// Selects a part of the trash.
pub(crate) struct Filter {
    /// A file or a folder.
    pub(crate) path: String,
    /// Whether the paths below `path` are left out.
    pub(crate) exact: bool,
    /// A [cursor](Version::cursor).
    pub(crate) after: Option<String>,
}

impl Filter {
    pub(super) fn matches(&self, version: &Version) -> bool {
        if self.exact {
            file_of(&version.path) == self.path
        } else {
            is_prefix(self.path.as_bytes(), version.path.as_bytes())
        }
    }
}

impl Trash {
    /// Updates the trash and the catalogue to the freshness that `read` requires.
    pub(crate) async fn catch_up(self: &Arc<Self>, read: Freshness) -> Result<()> {
        self.fill(read).await?;
        self.records.catch_up(Freshness::Local).await
    }

    /// All versions that match `filter`, with their sidecars, sorted by path and then newest first.
    pub(crate) fn versions(&self, filter: &Filter) -> Result<impl Iterator<Item = Version>> {
        let (position, path) = match &filter.after {
            None => (Position::LAST, filter.path.as_str()),
            Some(after) => Position::split(after).ok_or_else(|| {
                Error::invalid("after: expected the `next` value of an earlier response")
            })?,
        };
        // The lock is released between steps, because callers read from disk.
        let after = |path: Path, position| self.records.index().trash.after(path, position);
        let all = iter::successors(after(path.into(), position), move |last| {
            after(Arc::clone(&last.path), last.position)
        });
        let candidates = all.take_while(|it| it.path.starts_with(&filter.path));
        Ok(candidates.filter(|it| filter.matches(it)))
    }

    /// The sidecars that were dropped together with `file`.
    pub(super) fn sidecars(&self, file: &Version) -> Result<Vec<Version>> {
        let filter = Filter { path: attached::key(&file.path, ""), exact: false, after: None };
        let all = self.versions(&filter)?;
        Ok(all.filter(|sidecar| sidecar.position.index == file.position.index).collect())
    }

    /// The matching files that pass `check`: those in `snapshot` if one is given, otherwise the unexpired ones. Blocks.
    pub(crate) fn restorable(
        &self,
        view: &View,
        filter: &Filter,
        snapshot: Option<&str>,
        check: &VersionCheck,
    ) -> Result<impl Iterator<Item = (Clearance, Version)>> {
        let snapshot_index = match snapshot {
            Some(name) => Some(Snapshots::of(view)?.find(&filter.path, name)?.index),
            None => None,
        };
        let clock = self.records.realm.age_clock();
        let is_available = move |version: &Version| match snapshot_index {
            Some(index) => version.lived_at(index),
            None => !version.has_ended(&clock),
        };
        let files = self.versions(filter)?.filter(Version::is_file).filter(is_available);
        Ok(files.filter_map(move |version| {
            let clearance = match snapshot_index {
                Some(_) => check.clear_in_snapshot(&version)?,
                None => check.clear(&version)?,
            };
            Some((clearance, version))
        }))
    }
}
