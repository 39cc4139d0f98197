//! Decides what the trash keeps of the records that one log entry dropped, and where their files went.

use super::{
    Fate, KEPT_US, Origin, Position, Snapshots, Version, VersionId, Versioning, file_of,
    fill::{open, trash_time_us},
    ingested,
    private_drops::PrivateDrops,
    record,
    release::Marker,
    tidied::{self, Tidying},
};
use crate::{
    Change, attached, hidden_folder,
    identity::{COPIES_SEARCHED_MAX, FileId},
    maintenance::Place,
    mount,
    moves::{copies, hides},
    record::Record,
    records::Records,
};
use althing_keys::Keys;
use althing_machine::capsules::{AtPath, Dropped};
use althing_operations::text::encode_base64;
use althing_protocol::{PublicKey, Result};
use althing_realm::View;
use parking_lot::Mutex;
use std::collections::{BTreeMap, HashMap, HashSet};
use uuid::Uuid;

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
pub(super) struct Entry<'a> {
    records: &'a Records,
    view: &'a View,
    keys: &'a Keys,
    index: u64,
    time_us: u64,
    author: Option<PublicKey>,
    /// Dropped values, grouped by the file they belong to.
    old: HashMap<&'a str, Vec<&'a AtPath>>,
    new: HashMap<&'a str, Record>,
    new_ids: HashSet<Uuid>,
    /// Where the entry wrote each file, or one that continues it.
    new_paths: HashMap<FileId, &'a str>,
    later: &'a Mutex<PrivateDrops>,
}

impl<'a> Entry<'a> {
    pub(super) fn new(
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
        let new: HashMap<_, Record> =
            dropped.new.iter().filter_map(|it| Some((it.path.as_str(), open(keys, it)?))).collect();
        let new_ids = new.values().map(|record| record.details.id).collect();
        let mut new_paths = HashMap::new();
        for (path, record) in &new {
            let identity = record.identity(path);
            new_paths.insert(identity.file, *path);
            for source in identity.sources {
                new_paths.entry(source.file).or_insert(*path);
            }
        }
        let author = PublicKey::try_from(dropped.author.as_slice()).ok();
        Self {
            records,
            view,
            keys,
            index,
            time_us: dropped.time_us,
            author,
            old,
            new,
            new_ids,
            new_paths,
            later,
        }
    }

    /// Adds a delete marker to `change`, if `old` was deleted under versioning.
    pub(super) fn add_marker(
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

    /// Adds the trashed record, and the mark that an ingested file was hidden, to `change`, as applicable.
    pub(super) fn add_record(
        &self,
        mut change: Change,
        record: &Record,
        position: Position,
        snapshots: &Snapshots,
    ) -> Result<Change> {
        if let Some(key) = ingested::key(record)
            && self.has_become_private(record)?
        {
            change = change.put(&key, Vec::new());
        }
        let Some(version) = Version::of(position, record) else { return Ok(change) };
        if version.until_us > version.dropped_us || snapshots.have(&version) {
            change = change.put(&position.key(), record.seal(self.keys, &position.seal())?);
        }
        Ok(change)
    }

    /// Returns the marks of what the author has done with a photo, or with a companion of a hidden one.
    pub(super) fn note_tidying(
        &self,
        record: &Record,
        version: &Version,
        is_companion: bool,
    ) -> Result<Change> {
        let is_photo = tidied::is_photo(&version.path, record);
        let has_left =
            version.is_file() && version.size > 0 && !self.new.contains_key(&*version.path);
        let Some(author) = self.author.filter(|_| has_left && (is_photo || is_companion)) else {
            return Ok(Change::default());
        };
        let step = self.tidying(version)?;
        // What replaced a photo may be another one, so only hiding and unhiding reach that far.
        let concerns_hiding = step == Tidying::Hidden
            || hidden_folder::contains(&self.records.realm.privacy()?, &version.path);
        if !is_photo && !concerns_hiding {
            return Ok(Change::default());
        }
        tidied::note(self.keys, &author, record, step, concerns_hiding)
    }

    /// Returns the mark that the author has hidden the oldest version of a photo. That is what the camera has, if the
    /// photo was edited before its record named an original. Blocks.
    pub(super) fn note_oldest_as_hidden(&self, photo: &Record, last: &Version) -> Result<Change> {
        let versions = self.records.versions_of(self.view, &photo.identity(&last.path));
        let oldest = versions.iter().map(|version| version.position).min();
        if let Some((author, position)) = self.author.zip(oldest)
            && let Some(original) = record(self.view, self.keys, position)?
            && tidied::is_photo(&last.path, &original)
        {
            return tidied::note(self.keys, &author, &original, Tidying::Hidden, false);
        }
        Ok(Change::default())
    }

    /// What this entry has done with the file of `version`, which has left its path.
    fn tidying(&self, version: &Version) -> Result<Tidying> {
        let privacy = self.records.realm.privacy()?;
        let is_in_hidden = |path| hidden_folder::contains(&privacy, path);
        Ok(match &version.fate {
            Some(Fate::MovedTo(to)) if hides(&privacy, &version.path, to) || is_in_hidden(to) => {
                Tidying::Hidden
            }
            _ if self.new_ids.contains(&version.id) => Tidying::Moved,
            _ if is_in_hidden(&version.path) => Tidying::Hidden,
            _ => Tidying::Deleted,
        })
    }

    /// Whether `record`'s file went to a private path that has fewer readers.
    fn has_become_private(&self, record: &Record) -> Result<bool> {
        let Some(Origin { path, fate: Some(Fate::MovedTo(to)), .. }) = &record.details.origin
        else {
            return Ok(false);
        };
        let privacy = self.records.realm.privacy()?;
        Ok(hides(&privacy, path, to))
    }

    /// Returns the private path of `record`'s file, if this entry hid it. A file that merely has a private copy may
    /// have been renamed or rewritten in the open.
    pub(super) fn hidden_at(&self, record: &Record) -> Result<Option<String>> {
        let Some(Origin { path, fate: Some(Fate::MovedTo(to)), .. }) = &record.details.origin
        else {
            return Ok(None);
        };
        if file_of(path) != path || !self.has_become_private(record)? {
            return Ok(None);
        }
        let privacy = self.records.realm.privacy()?;
        let mut written = self.new.iter().filter(|(_, new)| new.is_made_from(record));
        let stays_open = written.any(|(new_path, _)| !hides(&privacy, path, new_path));
        Ok((!stays_open).then(|| to.clone()))
    }

    /// Returns the new path of the file of `version`, if this entry moved it.
    pub(super) fn moved_to(&self, version: &Version) -> Option<&str> {
        if !version.is_file() || self.new.contains_key(&*version.path) {
            return None;
        }
        self.new_paths.get(&version.file()).copied()
    }

    /// Returns the id of the version or delete marker that supersedes `old`, if it was a versioned file. Blocks.
    pub(super) fn successor(&self, old: &AtPath) -> Result<Option<VersionId>> {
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
    pub(super) fn record_for_trash(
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
        // Copying a folder may replace one file, and write a copy of its old content at another path.
        let is_edited = replacement.is_some_and(|new| {
            new.details.id != content.details.id
                && new.identity(path).file == content.identity(path).file
        });
        let loss = Loss {
            is_moved: self.new_ids.contains(&content.details.id) && !is_edited,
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
            fate: self.fate(path, &content, &loss)?,
            is_draft: false,
        });
        Ok(Some(record))
    }

    /// Determines whether the file was overwritten or made private. The private path is recorded now, since that file
    /// may later be edited or destroyed.
    fn fate(&self, from: &str, file: &Record, loss: &Loss) -> Result<Option<Fate>> {
        if loss.is_replaced && !loss.is_moved && !loss.has_same_content {
            return Ok(Some(Fate::Overwritten));
        }
        let privacy = self.records.realm.privacy()?;
        if privacy.exclusive_grants().next().is_none() {
            return Ok(None);
        }
        let written = self.new.iter().filter(|(_, new)| new.is_made_from(file));
        let mut paths = Vec::from_iter(written.map(|(path, _)| (*path).to_owned()));
        for name in self.records.index().census.names(file.details.id).take(COPIES_SEARCHED_MAX) {
            let was_gone = matches!(name.place, Place::Trash(at) if at.index <= self.index);
            if !was_gone {
                paths.push(name.path.to_string());
            }
        }
        let realm = &self.records.realm;
        paths.extend(self.later.lock().after(realm, self.keys, self.index, file.details.id)?);
        paths.extend(copies::noted(self.records, self.view, self.keys, file.details.id)?);
        paths.retain(|path| privacy.is_private(path.as_bytes()));
        let hidden = paths.iter().find(|path| hides(&privacy, from, path));
        Ok(hidden.or(paths.first()).cloned().map(Fate::MovedTo))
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
