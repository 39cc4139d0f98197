//! One transaction that adds dropped records to the trash, and updates their earlier versions.

use super::{
    Position, Snapshots, Trash, Version,
    detour::{Hiding, Reason, hide_versions},
    entry::Entry,
    lineage::{UnlistedLinks, link},
};
use crate::{
    Change,
    camera::Cameras,
    keys::Keys,
    moves::{NotedIds, late, pass_on_ties},
    record::Record,
};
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
    ids: HashSet<Uuid>,
    /// Those of `ids` that were not hidden.
    shared_ids: HashSet<Uuid>,
    paths: HashSet<String>,
    links: UnlistedLinks,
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
            if self.pass_on_ties(&record, &version)? == Progress::Postponed
                || self.hide_earlier_paths(&record)? == Progress::Postponed
                || self.hide_drafts(entry, &record, &version)? == Progress::Postponed
                || self.link_predecessors(&version)? == Progress::Postponed
            {
                return Ok(Progress::Postponed);
            }
            self.add_record(entry, &record, &version)?;
        }
        self.change = entry.add_marker(take(&mut self.change), old, position, successor)?;
        Ok(Progress::Done)
    }

    /// Gives `version` the ties of the file that it was saved over and those to its shot, and hands all on to its
    /// replacement. Later steps can read them only once they are committed.
    fn pass_on_ties(&mut self, record: &Record, version: &Version) -> Result<Progress> {
        let Self { trash, view, keys, change, unlisted, .. } = self;
        let arrival = record.details.origin.as_ref().map_or(0, |origin| origin.create);
        let deleted = trash.deleted_for(view, version, arrival)?;
        if unlisted.links.lacks_heir(&version.path)
            || !pass_on_ties(change, view, keys, deleted, version.id)?
            || !trash.note_shot(change, view, keys, version)?
        {
            return Ok(Progress::Postponed);
        }
        let Some(heir) = version.replaced_by else { return Ok(Progress::Done) };
        if !trash.is_edit(view, version, heir, version.position.index)? {
            return Ok(Progress::Done);
        }
        Ok(Progress::unless(!pass_on_ties(change, view, keys, record.details.ids(), heir)?))
    }

    /// If the file is private, hides its versions at the paths that it had before.
    fn hide_earlier_paths(&mut self, record: &Record) -> Result<Progress> {
        let Self { trash, view, keys, change, unlisted, .. } = self;
        let Some(hiding) = Hiding::of(&trash.records.realm, record)? else {
            return Ok(Progress::Done);
        };
        *change = trash.hide_earlier(take(change), view, keys, &hiding)?;
        let has_unlisted = hiding.ids.iter().any(|id| unlisted.ids.contains(id));
        Ok(Progress::unless(change.is_full() || has_unlisted))
    }

    /// If `entry` hid the file, hides the versions that led up to it, and the deleted companions of a photo.
    fn hide_drafts(
        &mut self,
        entry: &Entry,
        record: &Record,
        version: &Version,
    ) -> Result<Progress> {
        let Self { trash, view, keys, change, unlisted, .. } = self;
        let Some(to) = entry.hidden_at(record)? else {
            unlisted.shared_ids.insert(version.id);
            return Ok(Progress::Done);
        };
        let noted = NotedIds::of(view, keys, record)?;
        if unlisted.links.has_heirs()
            || unlisted.paths.contains(&*version.path)
            || !unlisted.shared_ids.is_disjoint(&noted.companions)
        {
            return Ok(Progress::Postponed);
        }
        let mut drafts =
            Vec::from_iter(trash.drafts_of(version, record.details.ids())?.into_keys());
        drafts.extend(trash.companion_versions(&noted, &version.path, &to)?);
        *change = hide_versions(take(change), view, keys, drafts, &to, Reason::Draft)?;
        if change.is_full() {
            return Ok(Progress::Postponed);
        }
        *change = take(change).and(late::mark_hidden(keys, &version.path, &to)?);
        Ok(Progress::Done)
    }

    fn link_predecessors(&mut self, version: &Version) -> Result<Progress> {
        let Self { trash, view, keys, change, unlisted, .. } = self;
        let Some(heir) = version.heir() else { return Ok(Progress::Done) };
        if heir != version.id && unlisted.links.has_heir(version.id) {
            return Ok(Progress::Postponed);
        }
        for earlier in trash.predecessors(version, heir) {
            if change.is_full() {
                return Ok(Progress::Postponed);
            }
            *change = link(take(change), view, keys, earlier.position, heir)?;
            if change.txn.writes.contains_key(&earlier.position.key()) {
                unlisted.ids.insert(earlier.id);
                unlisted.links.add(&earlier.path, Some(heir));
            }
        }
        Ok(Progress::Done)
    }

    fn add_record(&mut self, entry: &Entry, record: &Record, version: &Version) -> Result<()> {
        let Self { view, keys, snapshots, cameras, change, unlisted, .. } = self;
        let adopted = take(change).and(cameras.adopt(view, keys, &version.path, record)?);
        *change = entry.add_record(adopted, record, version.position, snapshots)?;
        unlisted.ids.insert(version.id);
        unlisted.paths.insert(version.path.to_string());
        if change.txn.writes.contains_key(&version.position.key()) {
            unlisted.links.add(&version.path, version.replaced_by);
        }
        Ok(())
    }
}
