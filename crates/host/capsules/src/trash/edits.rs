//! Keeps the parts of a shot together when one of them is edited.
//!
//! A picture and its raw file or video are a pair only while their times match, and correcting the clock changes one
//! file at a time. So the pair is noted as the old version enters the trash.

use super::{Fate, Trash, Version};
use crate::{
    Change, FileFacts,
    moves::ties::{Note, Noted},
};
use althing_keys::Keys;
use althing_media_kinds::MediaKind;
use althing_protocol::Result;
use althing_realm::{View, kv};

/// How many paths that start with a photo's name are searched for the other parts of its shot.
const NAMESAKES_SEARCHED_MAX: usize = 64;
/// Each takes two notes, and all must fit into the room that a batch leaves for one record.
const PARTS_MAX: usize = 16;

impl Version {
    /// Whether an editor may have saved over this version. An empty one only reserved the name.
    fn may_be_edited(&self) -> bool {
        let is_deleted = self.is_file() && self.fate.is_none() && self.has_trash_time();
        self.size > 0 && (self.fate == Some(Fate::Overwritten) || is_deleted)
    }

    fn facts<'a>(&'a self, view: &'a View, keys: &'a Keys) -> FileFacts<'a> {
        FileFacts { view, keys, id: self.id, path: &self.path }
    }
}

impl Trash {
    /// Returns the missing notes that tie the `dropped` version to the other parts of its shot. Blocks.
    pub(super) fn note_shot(&self, view: &View, keys: &Keys, dropped: &Version) -> Result<Change> {
        let mut change = Change::default();
        let Some(finder) = self.finder.get().filter(|_| dropped.may_be_edited()) else {
            return Ok(change);
        };
        for path in self.namesakes(&dropped.path) {
            // A file that came later is no evidence of what this version belonged to.
            let was_there =
                kv::get(view, &path)?.is_some_and(|it| it.create < dropped.position.index);
            // An unreadable file must not stop the trash.
            let found = self.records.find(view, &path).ok().flatten();
            let Some(namesake) = found.filter(|_| was_there) else { continue };
            let one = (Noted::from(dropped), dropped.facts(view, keys));
            let other = (Noted::from(&namesake), namesake.facts(view));
            for ((photo, photo_facts), (part, part_facts)) in [(&one, &other), (&other, &one)] {
                if let kinship @ Some(_) = finder.kinship(*photo_facts, *part_facts) {
                    let note = Note { photo: photo.clone(), companion: part.clone(), kinship };
                    change = change.and(note.store(view, keys)?);
                }
            }
        }
        Ok(change)
    }

    /// Returns the other files that start with the name of the photo or video at `path`. Blocks.
    fn namesakes(&self, path: &str) -> Vec<String> {
        let dot = path.rfind('.').filter(|_| MediaKind::of_name(path).is_some());
        let Some(prefix) = dot.map(|dot| &path[..=dot]) else { return Vec::new() };
        let index = self.records.index();
        let paths = index.from(prefix).take_while(|it| it.starts_with(prefix));
        let others = paths.take(NAMESAKES_SEARCHED_MAX).filter(|it| **it != *path);
        let parts = others.filter(|it| MediaKind::of_name(it).is_some()).take(PARTS_MAX);
        parts.map(|it| it.to_string()).collect()
    }
}
