//! Remembers a photo's companions when it gets a new name. Only their names connect them to it, and some stay behind:
//! all of them over S3, and a raw file or a video in any move. Hiding the photo later must still find them. The same
//! holds after an edit, which may change the time that shows a raw file or a video to be of the same shot.

use super::{CompanionFinder, Route};
use crate::{
    Capsules, Change, FileFacts, Found,
    identity::{FileId, Identity, Predecessor},
    records::Records,
    sealed,
    trash::Version,
};
use althing_context::{json, records::Record};
use althing_keys::Keys;
use althing_media_kinds::MediaKind;
use althing_operations::Context;
use althing_protocol::Result;
use althing_realm::{Freshness, View, blocking_with, kv};
use serde::{Deserialize, Serialize};
use std::{collections::HashMap, ops::ControlFlow, sync::Arc};
use uuid::Uuid;

/// Followed by `PHOTO/COMPANION`, which are keyed hashes of their ids.
const TIES: &str = "/.althing/nodes/ties/";
/// For each of the names that a companion may have.
const VERSIONS_SEARCHED_MAX: usize = 1_000;

/// A photo, and the files that may belong to it, going by their names.
pub struct Tie {
    /// The photo's path.
    pub photo: String,
    /// The paths of the other files.
    pub companions: Vec<String>,
    /// Those among them that are or may be its raw twin or its video, by path.
    pub parts: HashMap<String, Kinship>,
}

/// Why a file of the photo's name may be its raw twin or its video. The weaker reason comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kinship {
    /// One of them has not been read yet.
    Unchecked,
    /// What the camera wrote into the two files matches.
    Proven,
}

/// A file as it was when a tie was noted.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Noted {
    pub(crate) file: FileId,
    pub(crate) path: String,
    pub(crate) capsule: Uuid,
}

impl From<&Found> for Noted {
    fn from(file: &Found) -> Self {
        Self { file: file.file(), path: file.path.clone(), capsule: file.record.details.id }
    }
}

impl From<&Version> for Noted {
    fn from(version: &Version) -> Self {
        Self { file: version.file(), path: version.path.to_string(), capsule: version.id }
    }
}

/// The stored tie between a photo and one companion.
#[derive(Serialize, Deserialize)]
pub(crate) struct Note {
    pub(crate) photo: Noted,
    pub(crate) companion: Noted,
    /// Noted because an edit may destroy the evidence.
    pub(crate) kinship: Option<Kinship>,
}

impl Record for Note {
    const NOUN: &str = "tie of a photo";
    const VERSION: u32 = 1;
}

fn name(keys: &Keys, file: FileId) -> String {
    format!("{:.32}", keys.hash("tied file", &json::encode(&file)).to_string())
}

impl Note {
    /// Returns the change that stores this. It is empty if the two files are tied as firmly already. Blocks.
    pub(crate) fn store(&self, view: &View, keys: &Keys) -> Result<Change> {
        let [photo, companion] = [&self.photo, &self.companion].map(|it| name(keys, it.file));
        let key = format!("{TIES}{photo}/{companion}");
        match sealed::get::<Self>(view, keys, &key)? {
            Some(known) if known.kinship >= self.kinship => Ok(Change::default()),
            _ => sealed::put(keys, &key, self),
        }
    }
}

impl Records {
    /// The notes of a photo, and of the files that it continues. Blocks.
    pub(crate) fn notes_of(&self, view: &View, keys: &Keys, photo: &Identity) -> Result<Vec<Note>> {
        let mut notes = Vec::new();
        for source in self.lineage(view, photo) {
            kv::each(view, &format!("{TIES}{}/", name(keys, source.file)), None, |key, stored| {
                // An unreadable note must not stop the trash.
                notes.extend(sealed::open(keys, &key, &stored.value).ok().flatten());
                Ok(ControlFlow::Continue(()))
            })?;
        }
        Ok(notes)
    }

    /// Deletes the notes of the photos that are destroyed.
    pub(crate) async fn prune_ties(self: &Arc<Self>) -> Result<()> {
        // The catalog must be no older than the view, or a new photo would count as destroyed.
        let view = self.realm.view(Freshness::Local).await?;
        self.catch_up(Freshness::Local).await?;
        let unused = blocking_with(self, move |records| {
            let mut unused = Vec::new();
            let Some(keys) = records.keyring.get(&view)? else { return Ok(unused) };
            kv::each(&view, TIES, None, |key, stored| {
                if let Ok(Some(Note { photo, .. })) = sealed::open(&keys, &key, &stored.value)
                    && !records.index().knows_file(photo.file)
                {
                    unused.push(String::from_utf8_lossy(&key).into_owned());
                }
                Ok(ControlFlow::Continue(()))
            })?;
            Ok(unused)
        });
        self.delete(unused.await?).await
    }
}

/// All of these block.
impl Capsules {
    /// The ties that a new name for `source` would cut.
    pub(crate) fn ties_of(
        &self,
        view: &View,
        context: &Context,
        source: &Found,
    ) -> Result<Vec<Tie>> {
        let Some(finder) = self.finder().filter(|_| MediaKind::of_name(&source.path).is_some())
        else {
            return Ok(Vec::new());
        };
        // The names may by now belong to a file that has replaced this version.
        if source.is_old() && self.find(view, &source.path)?.is_some() {
            return Ok(Vec::new());
        }
        finder.ties(view, context, &source.path)
    }

    /// Returns the notes for a copy or move of `source`. Files that go along in `folder` keep their names, and need none.
    pub(crate) fn note_ties(
        &self,
        view: &View,
        source: &Found,
        ties: Vec<Tie>,
        folder: Option<&Route>,
    ) -> Result<Vec<Change>> {
        let Some(finder) = self.finder() else { return Ok(Vec::new()) };
        let noted = |path: &str| -> Result<Option<Noted>> {
            match path == source.path {
                true => Ok(Some(source.into())),
                false => Ok(self.find(view, path)?.as_ref().map(Noted::from)),
            }
        };
        let mut notes = Vec::new();
        for Tie { photo, companions, parts } in ties {
            let mut files = Vec::new();
            for path in companions {
                if folder.is_none_or(|folder| !path.starts_with(&folder.from)) {
                    files.extend(noted(&path)?.map(|file| (file, parts.get(&path).copied())));
                }
            }
            if photo == source.path {
                let deleted = self.deleted_companions(view, &*finder, &photo)?;
                files.extend(deleted.iter().map(|version| (version.into(), None)));
            }
            let Some(photo) = noted(&photo)? else { continue };
            // If a companion has deleted versions too, the note on its present one must win.
            for (companion, kinship) in files.into_iter().rev() {
                let note = Note { photo: photo.clone(), companion, kinship };
                notes.push(note.store(view, &source.keys)?);
            }
        }
        Ok(notes)
    }

    /// The companions that were deleted or replaced since `photo` came to its path. They would show it in the trash.
    fn deleted_companions(
        &self,
        view: &View,
        finder: &dyn CompanionFinder,
        photo: &str,
    ) -> Result<Vec<Version>> {
        let Some(arrival) = kv::get(view, photo)?.map(|it| it.create) else {
            return Ok(Vec::new());
        };
        let mut versions = Vec::new();
        for prefix in finder.name_prefixes(photo) {
            let trash = &self.records.index().trash;
            versions.extend(trash.starting_with(&prefix).take(VERSIONS_SEARCHED_MAX));
        }
        versions.retain(|version| {
            version.is_file()
                && version.position.index > arrival
                && finder.is_named_after(photo, &version.path)
        });
        Ok(versions)
    }

    /// Whether `source` comes from a shot of its own, and so is no edit of the file that it replaces.
    ///
    /// Another time alone may be a corrected clock, and a namesake alone may be that of an exported copy.
    pub(crate) fn is_of_other_shot(
        &self,
        view: &View,
        source: &Found,
        ties: &[Tie],
        replaced: &Predecessor,
    ) -> bool {
        let facts = source.facts(view);
        let old = FileFacts { id: replaced.capsule, ..facts };
        ties.iter().any(|tie| tie.photo != source.path)
            && self.finder().is_some_and(|finder| finder.are_different_shots(old, facts))
    }
}
