//! Decides what an edit means for the shot that a file belongs to.
//!
//! A picture and its raw file or video are a pair only while their times match, and correcting the clock changes one
//! file at a time. So the pair is noted as the old version enters the trash, and the new version inherits the note.

use super::{Fate, Trash, Version};
use crate::{
    Change, FileFacts,
    keys::Keys,
    moves::{note_parts, was_companion_before},
};
use althing_media_kinds::MediaKind;
use althing_protocol::Result;
use althing_realm::{View, kv};
use uuid::Uuid;

/// How many paths that start with a photo's name are searched for the other parts of its shot.
const NAMESAKES_SEARCHED_MAX: usize = 64;

impl Version {
    /// Whether an editor may have saved over this version. An empty one only reserved the name.
    fn may_be_edited(&self) -> bool {
        let is_deleted = self.is_plain_deletion() && self.has_trash_time();
        self.size > 0 && (self.fate == Some(Fate::Overwritten) || is_deleted)
    }

    fn facts<'a>(&'a self, view: &'a View, keys: &'a Keys) -> FileFacts<'a> {
        FileFacts { view, keys, id: self.id, path: &self.path }
    }
}

impl Trash {
    /// Adds the notes that tie the `dropped` version to the other parts of its shot, until `change` is full. Returns
    /// whether they are all stored already. Blocks.
    pub(super) fn note_shot(
        &self,
        change: &mut Change,
        view: &View,
        keys: &Keys,
        dropped: &Version,
    ) -> Result<bool> {
        let Some(finder) = self.finder.get().filter(|_| dropped.may_be_edited()) else {
            return Ok(true);
        };
        let mut has_all = true;
        for path in self.namesakes(&dropped.path) {
            // A file that came later is no evidence of what this version belonged to.
            let was_there =
                kv::get(view, &path)?.is_some_and(|it| it.create < dropped.position.index);
            // An unreadable file must not stop the trash.
            let found = self.records.find(view, &path).ok().flatten();
            let Some(namesake) = found.filter(|_| was_there) else { continue };
            let missing = note_parts(&*finder, dropped.facts(view, keys), namesake.facts(view))?;
            has_all &= missing.is_empty();
            if !change.is_full() {
                *change = std::mem::take(change).and(missing);
            }
        }
        Ok(has_all)
    }

    /// Returns the other files that start with the name of the photo or video at `path`. Blocks.
    fn namesakes(&self, path: &str) -> Vec<String> {
        let dot = path.rfind('.').filter(|_| MediaKind::of_name(path).is_some());
        let Some(prefix) = dot.map(|dot| &path[..=dot]) else { return Vec::new() };
        let index = self.records.index();
        let paths = index.from(prefix).take_while(|it| it.starts_with(prefix));
        let others = paths.take(NAMESAKES_SEARCHED_MAX).filter(|it| **it != *path);
        others.filter(|it| MediaKind::of_name(it).is_some()).map(|it| it.to_string()).collect()
    }

    /// Whether the file `next`, which the entry `arrival` brought to the path of `old`, counts as an edit of it.
    ///
    /// Another time alone may be a corrected clock, and ties alone may be those of an exported copy. Only a file with
    /// both comes from a shot of its own. Blocks.
    pub(super) fn is_edit(
        &self,
        view: &View,
        old: &Version,
        next: Uuid,
        arrival: u64,
    ) -> Result<bool> {
        if !was_companion_before(view, next, arrival)? {
            return Ok(true);
        }
        let Some((finder, keys)) = self.finder.get().zip(self.records.keyring.get(view)?) else {
            return Ok(true);
        };
        let old = old.facts(view, &keys);
        Ok(!finder.are_different_shots(old, FileFacts { id: next, ..old }))
    }
}
