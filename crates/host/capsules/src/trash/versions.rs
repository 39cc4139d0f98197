//! The versions in the trash, by path and by age. The catalog keeps them current.

use super::{Fate, KEPT_US, Position, VersionId, file_of};
use crate::{Found, record::Record, records::Path};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    ops::Bound,
    sync::Arc,
};
use uuid::Uuid;

/// What a search needs to know about a record in the trash.
#[derive(Clone, Debug, Default)]
pub(crate) struct Version {
    pub(crate) path: Path,
    pub(crate) position: Position,
    pub(crate) id: Uuid,
    pub(crate) size: u64,
    /// The entry that gave the version its path.
    pub(super) revision: u64,
    pub(crate) modified_us: u64,
    pub(crate) dropped_us: u64,
    pub(crate) until_us: u64,
    pub(super) version_id: VersionId,
    pub(crate) is_marker: bool,
    pub(super) fate: Option<Fate>,
}

impl Version {
    pub(crate) fn of(position: Position, record: &Record) -> Option<Self> {
        let origin = record.details.origin.as_ref()?;
        Some(Self {
            path: origin.path.as_str().into(),
            position,
            id: record.details.id,
            size: record.size(),
            revision: origin.revision,
            modified_us: record.details.modified_us,
            dropped_us: origin.dropped_us,
            until_us: origin.until_us,
            version_id: record.details.version_id,
            is_marker: origin.is_marker,
            fate: origin.fate.clone(),
        })
    }

    /// A stand-in for the capsule that is currently at its path.
    pub(super) fn present(found: &Found) -> Self {
        Self {
            path: found.path.as_str().into(),
            position: Position::LAST,
            version_id: found.version_id(),
            modified_us: found.record.details.modified_us,
            ..Self::default()
        }
    }

    /// Whether versioning keeps the version. If so, it neither expires nor is removed to free space.
    pub(crate) fn is_kept(&self) -> bool {
        self.is_marker || self.until_us == KEPT_US
    }

    pub(crate) fn is_file(&self) -> bool {
        !self.is_marker && file_of(&self.path) == &*self.path
    }

    /// Whether the version had its path in the state after the entry `index`.
    pub(super) fn lived_at(&self, index: u64) -> bool {
        // A file in a mount has no revision. Its dataset has separate snapshots.
        self.revision > 0 && (self.revision..self.position.index).contains(&index)
    }

    /// The `after` of the page that follows this version.
    pub(crate) fn cursor(&self) -> String {
        format!("{}{}", self.position, self.path)
    }

    /// The `after` of the page that begins with this version's path.
    pub(crate) fn cursor_of_path(&self) -> String {
        format!("{}{}", Position::LAST, self.path)
    }
}

/// Versions sorted by path, and newest first within a path.
type PathIndex = BTreeSet<(Path, Reverse<Position>)>;

#[derive(Default)]
pub(crate) struct Versions {
    by_age: BTreeMap<Position, Version>,
    by_path: PathIndex,
    /// The part of `by_path` that versioning keeps.
    kept: PathIndex,
    /// The number of files, without sidecars and delete markers.
    pub(crate) count: u64,
    pub(crate) bytes: u64,
}

impl Versions {
    pub(crate) fn insert(&mut self, version: Version) {
        self.count += u64::from(version.is_file());
        self.bytes += version.size;
        let name = (Arc::clone(&version.path), Reverse(version.position));
        if version.is_kept() {
            self.kept.insert(name.clone());
        }
        self.by_path.insert(name);
        self.by_age.insert(version.position, version);
    }

    pub(crate) fn remove(&mut self, position: Position) -> Option<Version> {
        let version = self.by_age.remove(&position)?;
        self.count -= u64::from(version.is_file());
        self.bytes -= version.size;
        self.by_path.remove(&(Arc::clone(&version.path), Reverse(position)));
        self.kept.remove(&(Arc::clone(&version.path), Reverse(position)));
        Some(version)
    }

    pub(super) fn at(&self, position: Position) -> Option<&Version> {
        self.by_age.get(&position)
    }

    pub(crate) fn oldest_first(&self) -> impl Iterator<Item = &Version> {
        self.by_age.values()
    }

    /// The next older version of `path`, or else the newest version of the next path.
    pub(super) fn after(&self, path: Path, position: Position) -> Option<Version> {
        self.next_in(&self.by_path, path, position)
    }

    /// Like [`Self::after`], but only among the versions that versioning keeps.
    pub(super) fn kept_after(&self, path: Path, position: Position) -> Option<Version> {
        self.next_in(&self.kept, path, position)
    }

    fn next_in(&self, names: &PathIndex, path: Path, position: Position) -> Option<Version> {
        let start = Bound::Excluded((path, Reverse(position)));
        let (_, Reverse(position)) = names.range((start, Bound::Unbounded)).next()?;
        self.by_age.get(position).cloned()
    }
}
