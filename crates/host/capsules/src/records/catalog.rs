//! In-memory index of capsule paths, built by an initial scan and then updated from the log.
//!
//! The tree may hold millions of other keys. The index makes a listing's cost proportional to its output.

use super::Records;
use crate::{
    Rule,
    derive::Written,
    halted,
    identity::{COPIES_SEARCHED_MAX, FileId, Identity},
    maintenance::{Census, Hint, LayoutOverride, Name, Place, each_held},
    path,
    record::Record,
    spelling,
    trash::{Position, Snapshots, Version, Versions},
};
use althing_chunks::{packed::PackedMap, packed_fields};
use althing_context::{Followed, Follower};
use althing_keys::Keys;
use althing_machine::capsules as holds;
use althing_protocol::{Hash, Result, is_prefix};
use althing_realm::{Freshness, LogEntry, View, blocking_with, changed_keys, kv};
use althing_transforms::Trigger;
use std::{
    collections::{BTreeSet, HashMap},
    ops::ControlFlow,
    sync::Arc,
};
use uuid::Uuid;

const FOLLOWER: Follower = Follower { entries_max: 1_024, bytes_max: 4 << 20 };

pub(crate) type Path = Arc<str>;

/// The capsule at a path.
struct Listed {
    hint: Hint,
    size: u64,
    /// The other capsules that its file and that file's sources began with.
    firsts: Vec<Uuid>,
}

packed_fields!(Listed { hint, size, firsts });

fn edited_key(first: Uuid, path: &[u8]) -> Vec<u8> {
    [first.as_bytes(), path].concat()
}

#[derive(Default)]
pub(crate) struct Index {
    /// Whether the initial scan has finished.
    is_scanned: bool,
    paths: PackedMap<Listed>,
    /// The paths whose files have other content than they began with, by [`edited_key`].
    edited: PackedMap<()>,
    /// Count and total size of capsules, excluding reserved paths.
    pub(crate) totals: (u64, u64),
    /// The prefixes whose policies have `on-read` transforms.
    transforming: BTreeSet<Path>,
    /// Capsules whose transformed size and ETag may still need computing. Only the leader processes this queue.
    pub(crate) to_measure: BTreeSet<Path>,
    /// See [`Capsules::take_written`](crate::Capsules::take_written).
    pub(crate) written: Written,
    pub(crate) twins: spelling::Candidates,
    /// Capsules held by contracts, keyed by id.
    holds: HashMap<Hash, (Uuid, Name)>,
    /// Value of the hold change counter when `holds` was last updated.
    hold_changes: u64,
    pub(crate) trash: Versions,
    pub(crate) census: Census,
}

impl Index {
    fn note(&mut self, keys: &Keys, key: &[u8], value: Option<&[u8]>) {
        let Ok(path) = str::from_utf8(key) else { return };
        if let Some(prefix) = path.strip_prefix(path::POLICIES) {
            let rule = value.and_then(|value| Rule::decode(path, value).ok());
            self.transforming.remove(prefix);
            self.transforming
                .extend(rule.filter(|it| it.has(Trigger::OnRead)).map(|_| prefix.into()));
            self.to_measure.extend(self.transformed(prefix));
        }
        if let Some(id) = LayoutOverride::id(path) {
            let row = value.and_then(|value| LayoutOverride::open(keys, path, value));
            return self.census.set_row(id, row.as_ref());
        }
        if let Some(position) = Position::of_key(key) {
            let record = value.and_then(|value| Record::open_any(keys, key, value).ok()?);
            return self.note_trash(position, record);
        }
        let weight = u64::from(!path::is_reserved(path));
        if let Some(Listed { hint, size, firsts }) = self.paths.remove(key) {
            for first in firsts {
                self.edited.remove(&edited_key(first, key));
            }
            self.totals = (self.totals.0 - weight, self.totals.1 - weight * size);
            self.to_measure.remove(path);
            let name = Name { path: path.into(), place: Place::Path };
            if let Some(id) = self.census.find(hint, &name) {
                self.census.remove(id, name);
            }
        }
        // Skip records sealed with a lost key. Reading such a path reports the missing key.
        if let Some(Ok(Some(record))) = value.map(|value| Record::open(keys, key, value)) {
            self.written.note(path);
            self.twins.note(&self.paths, path);
            let path = Path::from(path);
            self.totals = (self.totals.0 + weight, self.totals.1 + weight * record.size());
            self.census.add(Name { path: Arc::clone(&path), place: Place::Path }, &record);
            self.to_measure.extend(self.is_transformed(&path).then_some(path));
            let id = record.details.id;
            let files = record.details.identity.iter().flat_map(Identity::files);
            let firsts = BTreeSet::from_iter(files.map(|it| it.file.first).filter(|it| *it != id));
            for first in &firsts {
                self.edited.insert(&edited_key(*first, key), &());
            }
            let firsts = Vec::from_iter(firsts);
            self.paths.insert(key, &Listed { hint: Hint::of(id), size: record.size(), firsts });
        }
    }

    fn note_trash(&mut self, position: Position, record: Option<Record>) {
        let name = |version: &Version| Name {
            path: Arc::clone(&version.path),
            place: Place::Trash(position),
        };
        if let Some(old) = self.trash.remove(position).filter(|old| !old.is_marker) {
            self.census.remove(old.id, name(&old));
        }
        if let Some(record) = record
            && let Some(version) = Version::of(position, &record)
        {
            if !version.is_marker {
                self.census.add(name(&version), &record);
            }
            self.trash.insert(&version);
        }
    }

    fn note_hold(&mut self, keys: &Keys, held: &holds::Capsule) {
        if let Ok(Some(record)) = Record::open(keys, held.path.as_bytes(), &held.record) {
            let name =
                Name { path: held.path.as_str().into(), place: Place::Hold(held.id.to_string()) };
            self.census.add(name.clone(), &record);
            self.holds.insert(held.id, (record.details.id, name));
        }
    }

    fn forget_holds(&mut self, ids: Vec<Hash>, changes: u64) {
        for id in ids {
            if let Some((capsule, name)) = self.holds.remove(&id) {
                self.census.remove(capsule, name);
            }
        }
        self.hold_changes = changes;
    }

    /// Iterates over paths in byte order, starting at `start`.
    pub(crate) fn from(&self, start: &str) -> impl Iterator<Item = Path> {
        self.paths.from(start).map(|(path, _)| String::from_utf8_lossy(&path).into())
    }

    /// The path `prefix`, and all paths below it.
    pub(crate) fn under(&self, prefix: &str) -> impl Iterator<Item = Path> {
        let alike = self.from(prefix).take_while(move |path| path.starts_with(prefix));
        alike.filter(move |path| is_prefix(prefix.as_bytes(), path.as_bytes()))
    }

    /// Returns the paths under `prefix` that may have `on-read` transforms.
    pub(crate) fn transformed(&self, prefix: &str) -> Vec<Path> {
        self.under(prefix).filter(|path| self.is_transformed(path)).collect()
    }

    fn is_transformed(&self, path: &str) -> bool {
        path::has_policy(path) && path::prefixes(path).any(|it| self.transforming.contains(it))
    }

    /// Whether the capsule is referenced by a path, a hold or the trash.
    pub(crate) fn knows(&self, id: Uuid) -> bool {
        self.census.names(id).next().is_some()
    }

    /// Whether anything may be left of `file`. Errs towards yes while it has copies.
    pub(crate) fn knows_file(&self, file: FileId) -> bool {
        self.knows(file.first)
            || self.edited_from(file.first).next().is_some()
            || self.trash.edited_from(file.first).next().is_some()
    }

    /// A path by which to name the capsule. For a version of a hidden file, it is the private path, so that the
    /// access check on that path covers it.
    pub(crate) fn last_path(&self, id: Uuid) -> String {
        let names = || self.census.names(id).take(COPIES_SEARCHED_MAX);
        let present = names().find(|name| !matches!(name.place, Place::Trash(_)));
        let Some(name) = present.or_else(|| names().next()) else { return String::new() };
        let version = match name.place {
            Place::Trash(position) => self.trash.at(position),
            Place::Path | Place::Hold(_) => None,
        };
        version.and_then(Version::hidden_at).unwrap_or_else(|| name.path.to_string())
    }

    /// Whether the capsule exists only in the trash and is not retained by versioning or a snapshot.
    pub(crate) fn is_expiring(&self, id: Uuid, snapshots: &Snapshots) -> bool {
        let expires =
            |at| self.trash.at(at).is_some_and(|it| !it.is_kept() && !snapshots.have(&it));
        self.census.only_in_trash(id).is_some_and(|positions| positions.into_iter().all(expires))
    }

    pub(crate) fn has(&self, path: &str) -> bool {
        self.paths.get(path.as_bytes()).is_some()
    }

    /// The paths of the files that began with the capsule `first`, or have such a source, but have other content now.
    pub(crate) fn edited_from(&self, first: Uuid) -> impl Iterator<Item = Path> {
        self.edited.from(first.into_bytes()).map_while(move |(key, ())| {
            key.strip_prefix(first.as_bytes()).map(|path| String::from_utf8_lossy(path).into())
        })
    }

    /// The versions in the trash that are the capsule `id`.
    pub(crate) fn versions_with(&self, id: Uuid) -> impl Iterator<Item = Version> {
        self.census.names(id).filter_map(|name| match name.place {
            Place::Trash(position) => self.trash.at(position),
            Place::Path | Place::Hold(_) => None,
        })
    }

    /// The versions that may be of a file that began with the capsule `first`.
    pub(crate) fn versions_from(&self, first: Uuid) -> impl Iterator<Item = Version> {
        self.versions_with(first).chain(self.trash.edited_from(first))
    }

    pub(crate) fn paths_of(&self, id: Uuid) -> Vec<Path> {
        let paths = self.census.names(id).filter(|name| matches!(name.place, Place::Path));
        paths.map(|name| name.path).collect()
    }
}

impl Records {
    /// Updates the catalogue to the freshness that `read` requires.
    pub(crate) async fn catch_up(self: &Arc<Self>, read: Freshness) -> Result<()> {
        self.realm.view(read).await?;
        let this = Arc::clone(self);
        // Runs as a task, so that a disconnecting client cannot leave the index out of step with its position.
        self.tasks.spawn(async move { this.advance().await }).await
    }

    /// Like [`Self::catch_up`], but returns false instead of waiting for the initial scan. The state is refreshed
    /// either way.
    pub(crate) async fn try_catch_up(self: &Arc<Self>, read: Freshness) -> Result<bool> {
        let is_scanned = self.index().is_scanned;
        match is_scanned {
            true => self.catch_up(read).await.map(|()| true),
            false => self.realm.view(read).await.map(|_| false),
        }
    }

    async fn advance(self: &Arc<Self>) -> Result<()> {
        let mut position = self.position.lock().await;
        let known = position.1;
        let now = self.inspect(Freshness::Local, move |this, view| {
            let Some(keys) = this.keyring.get(view)? else { return Ok(None) };
            // Apply new holds first and releases last, so that a capsule moving between a path and a hold stays
            // referenced and keeps its layout override.
            let released =
                if known == keys.all().len() { this.follow_holds(view, &keys)? } else { None };
            Ok(Some((view.applied().index, keys, released, this.fleet(view)?)))
        });
        // A realm without keys has no capsules to index.
        let Some((last, keys, released, fleet)) = now.await? else { return Ok(()) };
        while released.is_some() && position.0 < last {
            let keys = Arc::clone(&keys);
            let note = |entries| blocking_with(self, move |this| this.follow(&keys, entries));
            match FOLLOWER.follow(&self.realm, position.0 + 1, last, note).await? {
                Followed::Entries(index, ()) => position.0 = index,
                Followed::Cut(_) => break,
            }
        }
        if let Some((ids, changes)) = released.filter(|_| position.0 >= last) {
            let mut index = self.index();
            index.forget_holds(ids, changes);
            index.census.set_fleet(fleet);
        } else {
            *position =
                self.inspect(Freshness::Local, move |this, view| this.scan(view, &keys)).await?;
        }
        Ok(())
    }

    /// Indexes new holds and returns the released ones and the change count, or `None` if the change history was
    /// truncated. Blocks.
    fn follow_holds(&self, view: &View, keys: &Keys) -> Result<Option<(Vec<Hash>, u64)>> {
        let seen = self.index().hold_changes;
        let Some(changed) = holds::changed_since(view, seen).map_err(halted)? else {
            return Ok(None);
        };
        let mut ids = Vec::new();
        for id in changed {
            match holds::find(view, &id).map_err(halted)? {
                Some(held) => self.index().note_hold(keys, &held),
                None => ids.push(id),
            }
        }
        Ok(Some((ids, holds::changes(view).map_err(halted)?)))
    }

    /// Applies the changes of `entries` to the index. Blocks.
    fn follow(&self, keys: &Keys, entries: Vec<LogEntry>) -> Result<()> {
        for entry in entries {
            let changes = changed_keys(&entry)?;
            let mut index = self.index();
            for change in changes {
                index.note(keys, &change.key, change.value.as_deref());
            }
        }
        Ok(())
    }

    fn scan(&self, view: &View, keys: &Keys) -> Result<(u64, usize)> {
        let hold_changes = holds::changes(view).map_err(halted)?;
        let mut index = Index { is_scanned: true, hold_changes, ..Index::default() };
        index.census.set_fleet(self.fleet(view)?);
        kv::each(view, "/", None, |key, stored| {
            index.note(keys, &key, Some(&stored.value));
            Ok(ControlFlow::Continue(()))
        })?;
        each_held(view, |held| {
            index.note_hold(keys, held);
            Ok(())
        })?;
        *self.index() = index;
        Ok((view.applied().index, keys.all().len()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::record::Details;
    use althing_chunks::chunk::Link;
    use althing_keys::Secret;

    #[test]
    fn removing_a_path_does_not_affect_capsules_with_a_similar_uuid() {
        const PATHS: [&str; 5] = ["/a", "/b", "/c/a", "/c/b", "/d"];
        let keys = Keys::of(Secret::random());
        let ids = [0, 1, 2, u128::MAX - 1, u128::MAX].map(Uuid::from_u128);
        let mut index = Index::default();
        let mut plain = std::collections::BTreeMap::new();
        for step in 0..500_u32 {
            let [path, id, ..] = Hash::of(&step.to_le_bytes()).0;
            let path = PATHS[usize::from(path) % PATHS.len()];
            let id = ids.get(usize::from(id % 7)).copied();
            let record =
                |id| Record { links: Vec::new(), details: Details { id, ..Details::default() } };
            let value = id.map(|id| record(id).seal(&keys, path).unwrap());
            index.note(&keys, path.as_bytes(), value.as_deref());
            plain.insert(path, id);
            for id in ids {
                let expected = plain.iter().filter(|(_, it)| **it == Some(id));
                let expected = Vec::from_iter(expected.map(|(path, _)| Path::from(*path)));
                assert_eq!(index.paths_of(id), expected, "step {step}");
            }
        }
    }

    #[test]
    fn index_uses_at_most_120_bytes_per_photo_including_startup_queues() {
        const PHOTOS: usize = 3_000;
        let keys = Keys::of(Secret::random());
        let mut index = Index::default();
        for photo in 0..PHOTOS {
            let path = format!("/photos/2026/album-{:05}/IMG_{photo:07}.jpg", photo / 200);
            let name = Hash::of(path.as_bytes());
            let id = Uuid::from_slice(&name.0[..16]).unwrap();
            let links = vec![Link { name, print: None, size: 3 << 20, is_list: false }];
            let record = Record { links, details: Details { id, ..Details::default() } };
            index.note(&keys, path.as_bytes(), Some(&record.seal(&keys, &path).unwrap()));
        }
        assert_eq!(index.totals.0, PHOTOS as u64);
        let bytes = (index.paths.bytes() + index.census.memory_bytes()) / PHOTOS;
        assert!(bytes <= 120, "{bytes} bytes");
    }
}
