//! Finds the earlier versions of a file, so that they can be hidden with it, or named when it is destroyed.

use super::{Fate, Position, Trash, Version, entry::COPIES_SEARCHED_MAX};
use crate::{maintenance::Place, moves::hides, saves::SAVE_US_MAX};
use althing_protocol::Result;
use std::{
    collections::{BTreeMap, HashSet},
    iter,
};
use uuid::Uuid;

type Drafts = BTreeMap<Position, Version>;

impl Trash {
    /// The still visible versions that led up to `last` under any of its names. Its capsule has had these `ids`.
    pub(super) fn drafts_of(
        &self,
        last: &Version,
        ids: impl IntoIterator<Item = Uuid>,
    ) -> Result<Drafts> {
        let mut drafts = Drafts::from_iter(self.drafts_before(last).map(|it| (it.position, it)));
        let mut pending = Vec::from_iter(ids.into_iter().chain(drafts.values().map(|it| it.id)));
        let mut seen = HashSet::new();
        while let Some(id) = pending.pop() {
            if !seen.insert(id) {
                continue;
            }
            let replaced = self.records.index().trash.replaced_by(id);
            for newest in replaced {
                for version in iter::once(newest.clone()).chain(self.drafts_before(&newest)) {
                    if drafts.contains_key(&version.position)
                        || self.has_open_branch(&version, &drafts)?
                    {
                        break;
                    }
                    pending.push(version.id);
                    drafts.insert(version.position, version);
                }
            }
        }
        drafts.retain(|_, version| !matches!(version.fate, Some(Fate::MovedTo(_))));
        Ok(drafts)
    }

    /// The versions before `last` at its path, newest first. They end at a deletion, because what came before was
    /// another file. Editors also save by deleting, which the times give away.
    fn drafts_before(&self, last: &Version) -> impl Iterator<Item = Version> {
        iter::successors(self.draft_before(last), |next| self.draft_before(next))
    }

    pub(super) fn draft_before(&self, next: &Version) -> Option<Version> {
        let older =
            |it: &Version| self.records.index().trash.after((*next.path).into(), it.position);
        let mut versions =
            iter::successors(older(next), older).take_while(|it| it.path == next.path);
        let version = versions.find(|it| !it.is_marker)?;
        let goes_on = version.fate.is_some()
            || version.id == next.id
            || version.dropped_us.abs_diff(next.modified_us) < SAVE_US_MAX;
        (goes_on && !self.led_to_another_file(&version, next)).then_some(version)
    }

    /// Whether the file that replaced `version` was renamed before `next` took its path. A rename leaves no version
    /// that would separate the two.
    fn led_to_another_file(&self, version: &Version, next: &Version) -> bool {
        let is_other = |id: &Uuid| *id != next.id && Some(*id) != next.replaced_by;
        let Some(replacement) = version.replaced_by.filter(is_other) else { return false };
        let index = self.records.index();
        let mut names = index.census.names(replacement).take(COPIES_SEARCHED_MAX).peekable();
        names.peek().is_some() && names.all(|name| name.path != version.path)
    }

    /// Whether a copy of the capsule that replaced `version` is still in the open or was edited there. Copies share a
    /// UUID, and hiding one must not take the history of the other.
    fn has_open_branch(&self, version: &Version, drafts: &Drafts) -> Result<bool> {
        let Some(replacement) = version.replaced_by else { return Ok(false) };
        let privacy = self.records.realm.privacy()?;
        let index = self.records.index();
        let names = index.census.names(replacement).take(COPIES_SEARCHED_MAX);
        let mut open = names.filter(|name| !hides(&privacy, &version.path, &name.path));
        Ok(open.any(|name| match name.place {
            Place::Path => true,
            Place::Hold(_) => false,
            Place::Trash(at) => {
                at > version.position
                    && !drafts.contains_key(&at)
                    && index.trash.at(at).is_some_and(|it| it.fate == Some(Fate::Overwritten))
            }
        }))
    }
}
