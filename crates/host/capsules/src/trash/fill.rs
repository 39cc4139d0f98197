//! Moves records deleted or overwritten by log entries into the trash.
//!
//! All nodes see the same records. A cursor advances in the same transaction, so each record is added exactly once,
//! and a lagging node cannot bring back a version that was destroyed.

use super::{
    Fate, KEPT_US, Origin, Position, Snapshots, Trash, VERSIONS, Version, VersionId, Versioning,
    detour::Hiding, file_of, hidden, private_drops::PrivateDrops, release::Marker,
};
use crate::{
    Change, Rule, attached, camera::Cameras, chunk::Link, json, keys::Keys, maintenance::Place,
    mount, record::Record, records::Records,
};
use althing_machine::capsules::{AtPath, Dropped};
use althing_operations::text::encode_base64;
use althing_protocol::{Kind, Result};
use althing_realm::{Freshness, View, access::is_private, blocking_with, kv};
use althing_transforms::TRASH_TIME_DEFAULT;
use parking_lot::Mutex;
use std::{
    collections::{BTreeMap, HashMap, HashSet},
    ops::ControlFlow,
    sync::Arc,
};
use uuid::Uuid;

/// Key that stores the first unprocessed log position.
const CURSOR: &str = "/.althing/nodes/trash-cursor";
/// Maximum copies of a deleted capsule to search for a private one. The per-request access check covers the rest.
const COPIES_SEARCHED_MAX: usize = 256;

struct Cursor {
    next: Position,
    /// The revision of the cursor's key, or 0 if the key does not exist.
    revision: u64,
}

/// One transaction that adds records to the trash and advances the cursor.
struct Batch {
    change: Change,
    cursor_revision: u64,
}

impl Trash {
    /// Moves all dropped records into the trash, up to the freshness that `read` requires.
    pub(crate) async fn fill(self: &Arc<Self>, read: Freshness) -> Result<()> {
        let last = self.records.realm.view(read).await?.applied().index;
        let _guard = self.filling.lock().await;
        let mut read = Freshness::Local;
        let mut conflict_revision = None;
        let later = Arc::new(Mutex::default());
        loop {
            let view = self.records.realm.view(read).await?;
            self.update_catalog().await?;
            let later = Arc::clone(&later);
            let batch = blocking_with(self, move |this| this.next_batch(&view, last, &later));
            let Some(batch) = batch.await? else { return Ok(()) };
            let is_retry = conflict_revision == Some(batch.cursor_revision);
            match self.records.commit(batch.change).await {
                // Another node advanced the cursor first. A second conflict at one revision has some other cause.
                Err(error) if error.kind == Kind::Conflict && !is_retry => {
                    conflict_revision = Some(batch.cursor_revision);
                }
                committed => committed?,
            }
            read = Freshness::Linearizable;
        }
    }

    /// The catalog must be as new as a batch's view, or a move to a private folder would be recorded as a plain
    /// deletion, and miss the file's earlier versions. The trash is filled even if this update fails.
    async fn update_catalog(self: &Arc<Self>) -> Result<()> {
        let caught_up =
            if self.records.inspect_with(self, Freshness::Local, Self::has_pending).await? {
                self.records.catch_up(Freshness::Local).await
            } else {
                self.records.try_catch_up(Freshness::Local).await.map(drop)
            };
        if let Err(error) = caught_up {
            tracing::debug!(%error, "trash: the catalog is behind");
        }
        Ok(())
    }

    /// Whether dropped records are waiting to enter the trash. Blocks.
    fn has_pending(&self, view: &View) -> Result<bool> {
        let next = self.cursor(view)?.next;
        Ok(self.records.realm.dropped_from(view, next.index)?.is_some())
    }

    /// Reads the trash cursor from `view`. Blocks.
    fn cursor(&self, view: &View) -> Result<Cursor> {
        let mut cursor = match kv::get(view, CURSOR)? {
            Some(stored) => {
                Cursor { next: json::decode(CURSOR, &stored.value)?, revision: stored.modify }
            }
            None => Cursor { next: Position::default(), revision: 0 },
        };
        // A new member replays deletions from before it joined, whose chunks may have been collected already.
        let realm = &self.records.realm;
        let me = realm.members()?.into_iter().find(|member| member.id == realm.me());
        let joined = me.map_or(view.applied().index + 1, |member| member.joined);
        cursor.next = cursor.next.max(Position { index: joined, number: 0 });
        Ok(cursor)
    }

    /// The next transaction for the entries up to `last`, or None if all are processed. Blocks.
    fn next_batch(
        &self,
        view: &View,
        last: u64,
        later: &Mutex<PrivateDrops>,
    ) -> Result<Option<Batch>> {
        let realm = &self.records.realm;
        let Cursor { mut next, revision } = self.cursor(view)?;
        realm.forget_dropped(next.index);
        let pending_from = |index| -> Result<_> {
            Ok(realm.dropped_from(view, index)?.filter(|(at, _)| *at <= last))
        };
        if pending_from(next.index)?.is_none() {
            return Ok(None);
        }
        let Some(keys) = self.records.keyring.get(view)? else {
            // A realm without keys never had a capsule, so these values only look like records.
            realm.forget_dropped(last + 1);
            return Ok(None);
        };
        let snapshots = Snapshots::of(view)?;
        // An unreadable list must not stop the trash.
        let cameras = Cameras::read(view, &keys).unwrap_or_default();
        let mut change = Change::default();
        // The catalog lacks this batch's versions, so only the next batch can hide them.
        let mut unlisted = HashSet::new();
        'batch: while !change.is_full()
            && let Some((index, dropped)) = pending_from(next.index)?
        {
            next = next.max(Position { index, number: 0 });
            let entry = Entry::new(&self.records, view, &keys, index, &dropped, later);
            while !change.is_full()
                && let Some(old) = dropped.old.get(next.number as usize)
            {
                let successor = entry.successor(old)?;
                if let Some(record) = entry.record_for_trash(old, successor)? {
                    if let Some(hiding) = Hiding::of(realm, &record)? {
                        change = self.hide_earlier(change, view, &keys, &hiding)?;
                        if change.is_full() || hiding.ids.iter().any(|id| unlisted.contains(id)) {
                            break 'batch;
                        }
                    }
                    change = change.and(cameras.adopt(view, &keys, &old.path, &record)?);
                    unlisted.insert(record.details.id);
                    change = entry.add_record(change, &record, next, &snapshots)?;
                }
                change = entry.add_marker(change, old, next, successor)?;
                next.number += 1;
            }
            if next.number as usize >= dropped.old.len() {
                next = Position { index: index + 1, number: 0 };
            }
        }
        let change = change.expect(CURSOR, Some(revision)).put(CURSOR, json::encode(&next));
        Ok(Some(Batch { change, cursor_revision: revision }))
    }

    /// Returns the links of records trashed after `index` or still pending, which a GC based on that index would
    /// otherwise miss. Blocks.
    pub(crate) fn new_links(&self, view: &View, index: u64) -> Result<HashSet<Link>> {
        let mut links = HashSet::new();
        let mut next = self.cursor(view)?.next.index;
        while let Some((at, dropped)) = self.records.realm.dropped_from(view, next)? {
            let records = dropped.old.iter().filter_map(|old| Record::claimed_links(&old.value));
            links.extend(records.flatten());
            next = at + 1;
        }
        kv::each(view, VERSIONS, None, |_, stored| {
            if stored.modify > index {
                links.extend(Record::claimed_links(&stored.value).unwrap_or_default());
            }
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(links)
    }
}

/// Describes how a log entry deleted, moved or replaced a file.
struct Loss {
    /// The entry wrote the same capsule again, at another path or the same one.
    is_moved: bool,
    /// The entry wrote a new record at the file's path.
    is_replaced: bool,
    /// The replacement has identical content.
    has_same_content: bool,
    /// Versioning applies, and the next version of the path has a different id.
    has_newer_version: bool,
    /// The file is litter, a placeholder, or in the trash already.
    is_disposable: bool,
}

/// How long a dropped record stays in the trash.
enum Retention {
    /// Until the version is removed from its path's history.
    Versioning,
    /// For the retention period in the path's policy.
    TrashTime,
    /// Only while a snapshot contains it.
    SnapshotsOnly,
}

impl Loss {
    fn retention(&self) -> Retention {
        // A copy onto its own path is not a move.
        let has_left_its_path = self.is_moved && !self.is_replaced;
        if self.has_newer_version && !has_left_its_path {
            return Retention::Versioning;
        }
        // Readers of the old folder must not be able to restore a file that was moved to a private one.
        if self.is_moved || self.has_same_content || self.is_disposable {
            return Retention::SnapshotsOnly;
        }
        Retention::TrashTime
    }
}

/// The records that one log entry dropped and wrote.
struct Entry<'a> {
    records: &'a Records,
    view: &'a View,
    keys: &'a Keys,
    index: u64,
    time_us: u64,
    /// Dropped values, grouped by the file they belong to.
    old: HashMap<&'a str, Vec<&'a AtPath>>,
    new: HashMap<&'a str, Record>,
    new_ids: HashSet<Uuid>,
    later: &'a Mutex<PrivateDrops>,
}

impl<'a> Entry<'a> {
    fn new(
        records: &'a Records,
        view: &'a View,
        keys: &'a Keys,
        index: u64,
        dropped: &'a Dropped,
        later: &'a Mutex<PrivateDrops>,
    ) -> Self {
        let mut old = HashMap::<_, Vec<_>>::new();
        for value in &dropped.old {
            old.entry(file_of(&value.path)).or_default().push(value);
        }
        let new: HashMap<_, _> =
            dropped.new.iter().filter_map(|it| Some((it.path.as_str(), open(keys, it)?))).collect();
        let new_ids = new.values().map(|record| record.details.id).collect();
        Self { records, view, keys, index, time_us: dropped.time_us, old, new, new_ids, later }
    }

    /// Adds a delete marker to `change`, if `old` was deleted under versioning.
    fn add_marker(
        &self,
        change: Change,
        old: &AtPath,
        position: Position,
        successor: Option<VersionId>,
    ) -> Result<Change> {
        let is_deleted = !self.new.contains_key(old.path.as_str());
        let Some(id) = successor.filter(|_| is_deleted) else { return Ok(change) };
        let marker = Marker::new(position, &old.path, id, self.time_us);
        Ok(change.put(&marker.key(), marker.seal(self.keys)?))
    }

    /// Adds the trashed record and a moved-to-private marker to `change`, as applicable.
    fn add_record(
        &self,
        mut change: Change,
        record: &Record,
        position: Position,
        snapshots: &Snapshots,
    ) -> Result<Change> {
        if let Some(key) = hidden::key(record)
            && self.has_become_private(record)?
        {
            change = change.put(&key, Vec::new());
        }
        if let Some(version) = Version::of(position, record)
            && (version.until_us > version.dropped_us || snapshots.have(&version))
        {
            change = change.put(&position.key(), record.seal(self.keys, &position.seal())?);
        }
        Ok(change)
    }

    /// Whether `record`'s file was moved from a shared path to a private one.
    fn has_become_private(&self, record: &Record) -> Result<bool> {
        let Some(Origin { path, fate: Some(Fate::MovedTo(_)), .. }) = &record.details.origin else {
            return Ok(false);
        };
        let (grants, now_us) = self.records.realm.grants()?;
        Ok(!is_private(&grants, path.as_bytes(), now_us))
    }

    /// Returns the id of the version or delete marker that supersedes `old`, if it was a versioned file. Blocks.
    fn successor(&self, old: &AtPath) -> Result<Option<VersionId>> {
        let path = old.path.as_str();
        let Some(versioning) = Versioning::of(self.view, path)? else { return Ok(None) };
        let is_file = old.modify > 0 && file_of(path) == path && open(self.keys, old).is_some();
        if !is_file {
            return Ok(None);
        }
        Ok(Some(match self.new.get(path) {
            Some(new) => new.details.version_id,
            None => versioning.marker_id(self.index),
        }))
    }

    /// Builds the trash record for `old`. Returns `None` unless it was a file or a removed file's sidecar. Blocks.
    fn record_for_trash(
        &self,
        old: &AtPath,
        successor: Option<VersionId>,
    ) -> Result<Option<Record>> {
        let path = file_of(&old.path);
        let is_sidecar = old.path != path;
        // A sidecar dropped in the same entry as its file is treated like that file.
        let file = if is_sidecar { self.dropped_at(path).unwrap_or(old) } else { old };
        let Some(mut record) = open(self.keys, old) else { return Ok(None) };
        let Some(content) = open(self.keys, file) else { return Ok(None) };

        // Releasing a hold only counts as a deletion inside a mount.
        let was_only_held = file.modify == 0;
        if was_only_held && !mount::is_mounted(self.view, path)? {
            return Ok(None);
        }
        let replacement = self.new.get(path);
        let mark = content.details.disposable.as_ref();
        let loss = Loss {
            is_moved: self.new_ids.contains(&content.details.id),
            is_replaced: replacement.is_some(),
            has_same_content: replacement
                .is_some_and(|new| new.details.hash == content.details.hash),
            has_newer_version: successor.is_some_and(|id| id != record.details.version_id),
            is_disposable: mark
                .is_some_and(|it| it.skips_trash(path, replacement.is_some(), self.time_us)),
        };
        let predates_file = old.modify < file.create;
        if is_sidecar && (loss.is_moved || predates_file) {
            return Ok(None);
        }

        let until_us = match loss.retention() {
            Retention::Versioning => KEPT_US,
            Retention::TrashTime => self.time_us.saturating_add(trash_time_us(self.view, path)),
            Retention::SnapshotsOnly => self.time_us,
        };
        let attached =
            if is_sidecar || loss.is_moved { BTreeMap::new() } else { self.attached(file) };
        record.details.origin = Some(Origin {
            path: old.path.clone(),
            create: file.create,
            revision: file.modify,
            dropped_us: self.time_us,
            until_us,
            is_marker: false,
            attached,
            fate: self.fate(&content, &loss)?,
        });
        Ok(Some(record))
    }

    /// Determines whether the file was overwritten or made private. The private path is recorded now, since that file
    /// may later be edited or destroyed.
    fn fate(&self, file: &Record, loss: &Loss) -> Result<Option<Fate>> {
        if loss.is_replaced && !loss.is_moved && !loss.has_same_content {
            return Ok(Some(Fate::Overwritten));
        }
        let (grants, now_us) = self.records.realm.grants()?;
        let written = self.new.iter().filter(|(_, new)| is_made_from(new, file));
        let mut paths = Vec::from_iter(written.map(|(path, _)| (*path).to_owned()));
        for name in self.records.index().census.names(file.details.id).take(COPIES_SEARCHED_MAX) {
            let was_gone = matches!(name.place, Place::Trash(at) if at.index <= self.index);
            if !was_gone {
                paths.push(name.path.to_string());
            }
        }
        let realm = &self.records.realm;
        paths.extend(self.later.lock().after(realm, self.keys, self.index, file.details.id)?);
        let private = paths.into_iter().find(|path| is_private(&grants, path.as_bytes(), now_us));
        Ok(private.map(Fate::MovedTo))
    }

    /// Returns the dropped value of the file itself, excluding its attached keys.
    fn dropped_at(&self, path: &str) -> Option<&AtPath> {
        self.old[path].iter().copied().find(|value| value.path == path)
    }

    /// Returns the dropped values attached to `file` that have a valid seal.
    fn attached(&self, file: &AtPath) -> BTreeMap<String, String> {
        let sealed = |it: &&AtPath| {
            let (_, name) = attached::split(&it.path).filter(|_| it.modify >= file.create)?;
            self.keys.unseal(it.path.as_bytes(), &it.value).ok()??;
            Some((name.to_owned(), encode_base64(&it.value)))
        };
        self.old[file.path.as_str()].iter().filter_map(sealed).take(attached::KEYS_MAX).collect()
    }
}

/// Whether `new` was created from `old`'s content. Compares hashes, since moving to a stricter policy assigns a new
/// UUID.
fn is_made_from(new: &Record, old: &Record) -> bool {
    let input = new.details.sent.as_ref().map(|(hash, _)| hash);
    new.details.hash == old.details.hash || input == Some(&old.details.hash)
}

/// Returns the trash retention for `path`. An unreadable policy yields the default, so that it neither blocks nor
/// disables the trash. Blocks.
pub(crate) fn trash_time_us(view: &View, path: &str) -> u64 {
    let time = Rule::nearest(view, path).and_then(|rule| rule.policy.trash_time());
    time.unwrap_or(TRASH_TIME_DEFAULT).as_micros().try_into().unwrap_or(u64::MAX)
}

pub(super) fn open(keys: &Keys, at: &AtPath) -> Option<Record> {
    Record::open(keys, at.path.as_bytes(), &at.value).ok()?
}
