//! One transaction that adds dropped records to the trash, and updates their earlier versions.

use super::{Position, Snapshots, Trash, Version, carry::Carrier, entry::Entry};
use crate::{Change, camera::Cameras, moves::late, record::Record};
use althing_keys::Keys;
use althing_machine::capsules::AtPath;
use althing_protocol::Result;
use althing_realm::View;
use std::{collections::HashSet, mem::take};
use uuid::Uuid;

pub(super) struct Batch<'a> {
    trash: &'a Trash,
    view: &'a View,
    keys: &'a Keys,
    snapshots: Snapshots,
    cameras: Cameras,
    change: Change,
    unlisted: Unlisted,
}

/// What a batch has added. The catalog lacks it, so a record that depends on it must wait for the next batch.
#[derive(Default)]
struct Unlisted {
    /// The capsules of the versions that are not hidden.
    visible: HashSet<Uuid>,
    paths: HashSet<String>,
}

/// Whether a step has done all its work. If not, the next batch repeats it for the same record.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Progress {
    Done,
    Postponed,
}

impl Progress {
    fn unless(is_postponed: bool) -> Self {
        if is_postponed { Self::Postponed } else { Self::Done }
    }
}

impl<'a> Batch<'a> {
    /// Blocks.
    pub(super) fn new(trash: &'a Trash, view: &'a View, keys: &'a Keys) -> Result<Self> {
        Ok(Self {
            trash,
            view,
            keys,
            snapshots: Snapshots::of(view)?,
            // An unreadable list must not stop the trash.
            cameras: Cameras::read(view, keys).unwrap_or_default(),
            change: Change::default(),
            unlisted: Unlisted::default(),
        })
    }

    pub(super) fn into_change(self) -> Change {
        self.change
    }

    /// Adds `old`, which `entry` dropped at `position`. Blocks.
    pub(super) fn add(
        &mut self,
        entry: &Entry,
        old: &AtPath,
        position: Position,
    ) -> Result<Progress> {
        if self.change.is_full() {
            return Ok(Progress::Postponed);
        }
        let successor = entry.successor(old)?;
        if let Some(record) = entry.record_for_trash(old, successor)?
            && let Some(version) = Version::of(position, &record)
        {
            if self.hide_earlier_paths(&version)? == Progress::Postponed
                || self.follow_file(entry, &record, &version)? == Progress::Postponed
            {
                return Ok(Progress::Postponed);
            }
            self.add_record(entry, &record, &version)?;
        }
        self.change = entry.add_marker(take(&mut self.change), old, position, successor)?;
        Ok(Progress::Done)
    }

    /// If the capsule is private, hides its versions at the paths that it had before.
    fn hide_earlier_paths(&mut self, version: &Version) -> Result<Progress> {
        let Self { trash, view, keys, change, unlisted, .. } = self;
        let Some(hiding) = trash.hiding_of(version)? else { return Ok(Progress::Done) };
        *change = trash.hide_earlier(take(change), view, keys, &hiding)?;
        Ok(Progress::unless(change.is_full() || unlisted.visible.contains(&hiding.id)))
    }

    /// If `entry` hid or moved the file, does the same to its earlier versions.
    fn follow_file(&mut self, entry: &Entry, record: &Record, last: &Version) -> Result<Progress> {
        match (entry.hidden_at(record)?, entry.moved_to(last)) {
            (Some(to), _) => self.hide_past(entry, record, last, &to),
            (None, Some(to)) => self.carry_past(record, last, to),
            (None, None) => Ok(Progress::Done),
        }
    }

    fn hide_past(
        &mut self,
        entry: &Entry,
        record: &Record,
        last: &Version,
        to: &str,
    ) -> Result<Progress> {
        let Self { trash, view, keys, change, unlisted, .. } = self;
        if !unlisted.visible.is_empty() {
            return Ok(Progress::Postponed);
        }
        *change = trash.hide_past(take(change), view, keys, (last, record), to)?;
        if change.is_full() {
            return Ok(Progress::Postponed);
        }
        let marks = late::mark_hidden(keys, &last.path, to)?;
        *change = take(change).and(marks).and(entry.note_oldest_as_hidden(record, last)?);
        Ok(Progress::Done)
    }

    fn carry_past(&mut self, record: &Record, last: &Version, to: &str) -> Result<Progress> {
        let Self { trash, view, keys, snapshots, change, unlisted, .. } = self;
        if unlisted.paths.contains(&*last.path) {
            return Ok(Progress::Postponed);
        }
        let versions = trash.versions_left_by(last, &record.identity(&last.path))?;
        if versions.is_empty() {
            return Ok(Progress::Done);
        }
        let carrier = Carrier::new(&trash.records, view, keys, snapshots)?;
        for version in versions {
            if change.is_full() || change.txn.writes.contains_key(&version.position.key()) {
                return Ok(Progress::Postponed);
            }
            let relocation =
                carrier.relocate(&version, &version.path.replacen(&*last.path, to, 1))?;
            if !relocation.is_empty() {
                unlisted.visible.insert(version.id);
                unlisted.paths.insert(to.to_owned());
            }
            *change = take(change).and(relocation);
        }
        Ok(Progress::Done)
    }

    fn add_record(&mut self, entry: &Entry, record: &Record, version: &Version) -> Result<()> {
        let Self { trash, view, keys, snapshots, cameras, change, unlisted } = self;
        let receipt = cameras.adopt(view, keys, &version.path, record)?;
        let is_companion =
            trash.finder.get().is_some_and(|it| it.photo_of(&version.path).is_some());
        let marks = entry.note_tidying(record, version, is_companion)?;
        let noted = take(change).and(receipt).and(marks).and(trash.note_shot(view, keys, version)?);
        *change = entry.add_record(noted, record, version.position, snapshots)?;
        if change.txn.writes.contains_key(&version.position.key()) {
            unlisted.visible.extend((!version.is_hidden()).then_some(version.id));
            unlisted.paths.insert(version.path.to_string());
        }
        Ok(())
    }
}
