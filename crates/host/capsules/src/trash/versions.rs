//! In-memory index of trashed versions by path and age, maintained by the catalogue.

use super::{Fate, KEPT_US, Position, VersionId, file_of};
use crate::{Found, identity::FileId, record::Record, records::Path};
use althing_chunks::{packed::PackedMap, packed_fields};
use althing_realm::AgeClock;
use uuid::Uuid;

/// Indexed metadata for a trashed record.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Version {
    pub(crate) path: Path,
    pub(crate) position: Position,
    pub(crate) id: Uuid,
    pub(crate) size: u64,
    /// Log index at which the version was written to its path.
    pub(crate) revision: u64,
    pub(crate) modified_us: u64,
    pub(crate) dropped_us: u64,
    pub(crate) until_us: u64,
    pub(super) version_id: VersionId,
    pub(crate) is_marker: bool,
    pub(crate) fate: Option<Fate>,
    /// Absent if it can be derived.
    pub(crate) stored_file: Option<FileId>,
    pub(super) is_draft: bool,
}

packed_fields!(Version {
    path,
    position,
    id,
    size,
    revision,
    modified_us,
    dropped_us,
    until_us,
    version_id,
    is_marker,
    fate,
    stored_file,
    is_draft,
});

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
            stored_file: record.details.identity.as_ref().map(|identity| identity.file),
            is_draft: origin.is_draft,
        })
    }

    /// Represents the current, live capsule as a version.
    pub(super) fn present(found: &Found) -> Self {
        Self {
            path: found.path.as_str().into(),
            position: Position::LAST,
            version_id: found.version_id(),
            modified_us: found.record.details.modified_us,
            ..Self::default()
        }
    }

    pub(crate) fn file(&self) -> FileId {
        self.stored_file.unwrap_or_else(|| FileId::derived(self.id, &self.path))
    }

    /// Builds an index key that groups edited versions by the capsule that their file began with.
    fn edited_key(&self) -> Option<Vec<u8>> {
        let first = self.stored_file.map(|file| file.first).filter(|first| *first != self.id)?;
        Some([first.as_bytes().to_vec(), age_key(self.position)].concat())
    }

    /// Whether the version is retained by versioning, which exempts it from expiry and eviction.
    pub(crate) fn is_kept(&self) -> bool {
        self.is_marker || self.until_us == KEPT_US
    }

    /// Returns the expiry time, extended to compensate for clock jumps.
    pub(crate) fn ends_us(&self, clock: &AgeClock) -> u64 {
        if self.is_kept() || !self.has_trash_time() {
            return self.until_us;
        }
        self.until_us.saturating_add(clock.delay_us(self.position.index, self.dropped_us))
    }

    pub(super) fn has_ended(&self, clock: &AgeClock) -> bool {
        !self.has_trash_time()
            || (self.until_us <= clock.now_us && self.ends_us(clock) <= clock.now_us)
    }

    /// Whether the version has its own retention period, rather than being kept only for a snapshot.
    pub(super) fn has_trash_time(&self) -> bool {
        self.until_us > self.dropped_us
    }

    pub(crate) fn is_file(&self) -> bool {
        !self.is_marker && file_of(&self.path) == &*self.path
    }

    pub(crate) fn is_hidden(&self) -> bool {
        matches!(self.fate, Some(Fate::MovedTo(_)))
    }

    /// The private path to which the file has gone.
    pub(crate) fn hidden_at(self) -> Option<String> {
        match self.fate? {
            Fate::MovedTo(path) => Some(path),
            Fate::Overwritten => None,
        }
    }

    /// Whether this was the current version at log index `index`.
    pub(super) fn lived_at(&self, index: u64) -> bool {
        // Files in mounts have revision 0 and are excluded, since datasets have their own snapshots.
        self.revision > 0 && (self.revision..self.position.index).contains(&index)
    }

    /// Returns a pagination cursor that resumes after this version.
    pub(crate) fn cursor(&self) -> String {
        format!("{}{}", self.position, self.path)
    }

    /// Returns a pagination cursor that starts at this version's path.
    pub(crate) fn cursor_of_path(&self) -> String {
        format!("{}{}", Position::LAST, self.path)
    }
}

/// Builds an index key that sorts oldest first.
fn age_key(position: Position) -> Vec<u8> {
    [&position.index.to_be_bytes()[..], &position.number.to_be_bytes()].concat()
}

/// Builds an index key that sorts by path, then newest first. NUL is a safe separator, as paths never contain it.
fn path_key(path: &str, position: Position) -> Vec<u8> {
    let newest_first = age_key(position).into_iter().map(|byte| !byte);
    path.bytes().chain([0]).chain(newest_first).collect()
}

#[derive(Default)]
pub(crate) struct Versions {
    /// Keyed by [`age_key`].
    by_age: PackedMap<Version>,
    /// Keyed by [`path_key`].
    by_path: PackedMap<Position>,
    /// The subset of `by_path` retained by versioning.
    kept: PackedMap<Position>,
    /// Keyed by [`Version::edited_key`].
    edited: PackedMap<Position>,
    /// The number of files, without sidecars and delete markers.
    pub(crate) count: u64,
    pub(crate) bytes: u64,
}

impl Versions {
    pub(crate) fn insert(&mut self, version: &Version) {
        self.count += u64::from(version.is_file());
        self.bytes += version.size;
        let key = path_key(&version.path, version.position);
        if version.is_kept() {
            self.kept.insert(&key, &version.position);
        }
        if let Some(key) = version.edited_key() {
            self.edited.insert(&key, &version.position);
        }
        self.by_path.insert(&key, &version.position);
        self.by_age.insert(&age_key(version.position), version);
    }

    pub(crate) fn remove(&mut self, position: Position) -> Option<Version> {
        let version = self.by_age.remove(&age_key(position))?;
        self.count -= u64::from(version.is_file());
        self.bytes -= version.size;
        let key = path_key(&version.path, position);
        self.by_path.remove(&key);
        self.kept.remove(&key);
        if let Some(key) = version.edited_key() {
            self.edited.remove(&key);
        }
        Some(version)
    }

    pub(crate) fn at(&self, position: Position) -> Option<Version> {
        self.by_age.get(&age_key(position))
    }

    /// The versions of the files that began with the capsule `first`, but had other content by then. Oldest first.
    pub(crate) fn edited_from(&self, first: Uuid) -> impl Iterator<Item = Version> {
        let later = self.edited.from(first.into_bytes());
        let matching = later.take_while(move |(key, _)| key.starts_with(first.as_bytes()));
        matching.filter_map(|(_, position)| self.at(position))
    }

    pub(crate) fn oldest_first(&self) -> impl Iterator<Item = Version> {
        self.by_age.iter().map(|(_, version)| version)
    }

    /// The next older version of `path`, or else the newest version of the next path.
    pub(super) fn after(&self, path: Path, position: Position) -> Option<Version> {
        self.next_in(&self.by_path, &path, position)
    }

    /// The first path at or after `start` that has a version.
    pub(crate) fn first_path(&self, start: &str) -> Option<Path> {
        self.after(start.into(), Position::LAST).map(|version| version.path)
    }

    /// The versions of all paths that start with `prefix`, in the order of [`Self::after`].
    pub(crate) fn starting_with(&self, prefix: &str) -> impl Iterator<Item = Version> {
        let next = |version: &Version| self.after((*version.path).into(), version.position);
        std::iter::successors(self.after(prefix.into(), Position::LAST), next)
            .take_while(move |version| version.path.starts_with(prefix))
    }

    /// Like [`Self::after`], but only among the versions that versioning keeps.
    pub(super) fn kept_after(&self, path: Path, position: Position) -> Option<Version> {
        self.next_in(&self.kept, &path, position)
    }

    fn next_in(
        &self,
        by_path: &PackedMap<Position>,
        path: &str,
        position: Position,
    ) -> Option<Version> {
        let start = match path.split_once('\0') {
            // A cursor containing NUL sorts after all versions of the path preceding the NUL, and before the next path.
            Some((before, _)) => [before.as_bytes(), &[1]].concat(),
            None => [path_key(path, position), vec![0]].concat(),
        };
        let (_, next) = by_path.from(start).next()?;
        self.at(next)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::trash::Versioning;
    use althing_protocol::Hash;
    use std::{cmp::Reverse, collections::BTreeMap};

    #[test]
    fn version_index_matches_a_reference_map() {
        const PATHS: [&str; 5] = ["/a", "/a b", "/a/b", "/ab", "/ä"];
        const CURSORS: [&str; 7] = ["", "/a", "/a\0", "/a\0z", "/a/", "/ab", "/ä"];
        let mut versions = Versions::default();
        let mut plain = BTreeMap::<Position, Version>::new();
        for step in 0..1_500_u64 {
            let [index, number, path, cursor, kind, ..] = Hash::of(&step.to_le_bytes()).0;
            let position =
                Position { index: u64::from(index % 64) << 5, number: u32::from(number % 2) };
            let cursor = CURSORS[usize::from(cursor) % CURSORS.len()];
            let next = |only_kept: bool| {
                let all = plain.values().filter(|it| it.is_kept() || !only_kept);
                let behind = all
                    .filter(|it| (&*it.path, Reverse(it.position)) > (cursor, Reverse(position)));
                behind.min_by_key(|it| (&it.path, Reverse(it.position))).cloned()
            };
            assert_eq!(versions.after(cursor.into(), position), next(false), "step {step}");
            assert_eq!(versions.kept_after(cursor.into(), position), next(true), "step {step}");
            assert_eq!(versions.remove(position), plain.remove(&position));
            let fates = [None, Some(Fate::Overwritten), Some(Fate::MovedTo("/b".into()))];
            let version = Version {
                path: PATHS[usize::from(path) % PATHS.len()].into(),
                position,
                id: Uuid::from_u64_pair(step, 1),
                size: step,
                revision: step + 1,
                modified_us: step + 2,
                dropped_us: step + 3,
                until_us: if kind % 4 == 0 { KEPT_US } else { step + 4 },
                version_id: Versioning::Enabled.marker_id(step),
                is_marker: kind % 5 == 0,
                fate: fates[usize::from(kind % 3)].clone(),
                stored_file: (kind % 3 == 1).then(|| FileId::derived(Uuid::nil(), "/a")),
                is_draft: kind % 6 == 2,
            };
            if kind > 64 {
                versions.insert(&version);
                plain.insert(position, version);
            }
        }
        let edited = plain.values().filter(|it| it.stored_file.is_some());
        assert!(versions.edited_from(Uuid::nil()).eq(edited.cloned()));
        assert!(versions.oldest_first().eq(plain.into_values()));
    }

    #[test]
    fn a_version_takes_at_most_150_bytes() {
        const NOW_US: u64 = 1_800_000_000_000_000;
        let mut versions = Versions::default();
        for number in 0..2_000 {
            versions.insert(&Version {
                path: format!("/photos/2026/album-{:05}/DSC_{number:07}.jpg", number / 20).into(),
                position: Position { index: 1_000_000 + number, number: 0 },
                size: 3 << 20,
                revision: 1_000_000,
                modified_us: NOW_US,
                dropped_us: NOW_US,
                until_us: NOW_US,
                ..Version::default()
            });
        }
        let bytes = (versions.by_age.bytes() + versions.by_path.bytes()) / 2_000;
        assert!(bytes <= 150, "{bytes} bytes");
    }
}
