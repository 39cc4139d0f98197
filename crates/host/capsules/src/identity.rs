//! What makes a file the same file after a move, a save or a policy's rewrite.
//!
//! A capsule's UUID names bytes: copies share it, and an edit changes it. A [`FileId`] names the file. Its versions in the
//! trash and its ties to other files hang on that.

use crate::{
    Found,
    maintenance::Place,
    recent::{Recent, Subject},
    record::Record,
    records::Records,
    saves::SAVE_US_MAX,
    trash::{Disposable, Version, tidied},
};
use althing_chunks::packed_fields;
use althing_protocol::Hash;
use althing_realm::{View, now_us};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// Keeps a record small, however often its file is saved through a temporary one.
const SOURCES_MAX: usize = 8;
/// One capsule may have thousands of copies.
pub(crate) const COPIES_SEARCHED_MAX: usize = 256;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct FileId {
    /// The capsule that the file began with. Until the first edit, the catalog finds the file by that.
    pub(crate) first: Uuid,
    /// Tells copies apart.
    tag: u64,
}

packed_fields!(FileId { first, tag });

impl FileId {
    /// The id of a file that is still as it was uploaded, or that an earlier release wrote. Its record stores none.
    pub(crate) fn derived(capsule: Uuid, path: &str) -> Self {
        let hash = Hash::of(path.as_bytes());
        Self { first: capsule, tag: u64::from_le_bytes(std::array::from_fn(|at| hash.0[at])) }
    }
}

/// A file, as far as it had come by the log index `until`.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Source {
    pub(crate) file: FileId,
    until: u64,
}

impl Source {
    pub(crate) fn includes(&self, version: &Version) -> bool {
        version.is_file() && version.file() == self.file && version.revision <= self.until
    }
}

/// The part of a record that belongs to the file, and not to its content.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Identity {
    pub(crate) file: FileId,
    /// The files that were copied or moved onto this one, oldest first. Once such a file is gone, this one continues it.
    /// That is how S3 clients move, and how editors save.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) sources: Vec<Source>,
    /// For a file in a hidden folder, its last path outside. Its path there proves nothing: its holder may have chosen it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) hidden_from: Option<String>,
    /// For an edited photo, the hash of its first upload. That is what the camera still has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) original: Option<String>,
}

impl From<FileId> for Identity {
    fn from(file: FileId) -> Self {
        Self { file, sources: Vec::new(), hidden_from: None, original: None }
    }
}

impl Identity {
    /// A new file for a copy of `capsule`.
    pub(crate) fn for_copy(capsule: Uuid) -> Self {
        FileId { first: capsule, tag: rand::random() }.into()
    }

    /// This file, once it has received the content that `other` has in `view`.
    pub(crate) fn taking(mut self, other: Self, view: &View) -> Self {
        self.original = self.original.or(other.original);
        let newest = Source { file: other.file, until: view.applied().index };
        for source in other.sources.into_iter().chain([newest]) {
            self.sources.retain(|known| known.file != source.file);
            self.sources.extend((source.file != self.file).then_some(source));
        }
        // The first sources have the long histories, and the last ones the fresh ties.
        while self.sources.len() > SOURCES_MAX {
            self.sources.remove(SOURCES_MAX / 2);
        }
        self
    }

    /// The file itself, and then its sources.
    pub(crate) fn files(&self) -> impl Iterator<Item = Source> {
        let whole = Source { file: self.file, until: u64::MAX };
        [whole].into_iter().chain(self.sources.iter().copied())
    }
}

impl Record {
    /// `path` is where the record is, or where it was before the trash.
    pub(crate) fn identity(&self, path: &str) -> Identity {
        let stored = self.details.identity.clone();
        stored.unwrap_or_else(|| FileId::derived(self.details.id, path).into())
    }
}

impl Found {
    pub(crate) fn identity(&self) -> Identity {
        self.record.identity(&self.path)
    }

    pub(crate) fn file(&self) -> FileId {
        self.identity().file
    }
}

/// The file that a write replaces. Whatever takes its place is its next version.
#[derive(Clone)]
pub(crate) struct Predecessor {
    pub(crate) identity: Identity,
    pub(crate) capsule: Uuid,
}

impl From<&Found> for Predecessor {
    fn from(file: &Found) -> Self {
        let mut identity = file.identity();
        if tidied::is_photo(&file.path, &file.record) {
            identity.original.get_or_insert_with(|| file.record.sent_hash().into());
        }
        Self { identity, capsule: file.record.details.id }
    }
}

/// Some programs save a file by deleting it and storing it anew. So a node remembers its last deletions, with their times.
#[derive(Default)]
pub(crate) struct Deletions(Recent<(u64, Predecessor), 4_096>);

impl Deletions {
    pub(crate) fn note(&self, file: &Found) {
        self.0.insert(Subject::new(&[], &file.path), (now_us(), file.into()));
    }

    pub(crate) fn at(&self, path: &str) -> Option<Predecessor> {
        let (deleted_us, file) = self.0.get(Subject::new(&[], path))?;
        (now_us().abs_diff(deleted_us) < SAVE_US_MAX).then_some(file)
    }
}

/// All of these go by the catalog, and block.
impl Records {
    /// The present files that are `file`, or have it as a source.
    pub(crate) fn descendants(&self, view: &View, file: FileId) -> Vec<Found> {
        let index = self.index();
        let names = index.census.names(file.first).take(COPIES_SEARCHED_MAX);
        let unedited = names.filter(|name| !matches!(name.place, Place::Trash(_)));
        let edited = index.edited_from(file.first).take(COPIES_SEARCHED_MAX);
        let paths = Vec::from_iter(unedited.map(|name| name.path).chain(edited));
        drop(index);
        // An unreadable file must not stop the trash.
        let files = paths.iter().filter_map(|path| self.find(view, path).ok()?);
        files.filter(|found| found.identity().files().any(|it| it.file == file)).collect()
    }

    pub(crate) fn is_present(&self, view: &View, file: FileId) -> bool {
        self.descendants(view, file).iter().any(|found| found.file() == file)
    }

    /// A file, and those that it continues.
    pub(crate) fn lineage(&self, view: &View, identity: &Identity) -> Vec<Source> {
        let counts = |it: &Source| it.file == identity.file || !self.is_present(view, it.file);
        identity.files().filter(counts).collect()
    }

    /// The versions in the trash that led up to a file, under any of its names.
    pub(crate) fn versions_of(&self, view: &View, identity: &Identity) -> Vec<Version> {
        let lineage = self.lineage(view, identity);
        let index = self.index();
        let versions = lineage.iter().flat_map(|source| {
            let all = index.versions_from(source.file.first);
            all.filter(|version| source.includes(version))
        });
        versions.collect()
    }

    /// The file at `path`, or else one that was just deleted there and lives on nowhere else.
    pub(crate) fn predecessor(&self, view: &View, path: &str) -> Option<Predecessor> {
        // A file that cannot be read any more can still be replaced.
        if let Ok(Some(present)) = self.find(view, path) {
            return Some((&present).into());
        }
        let deleted = self.deletions.at(path)?;
        let Predecessor { identity, capsule } = &deleted;
        // It may have been restored and moved, or its deletion may have completed a move. An editor's backup is neither.
        let is_backup =
            |it: &Found| matches!(it.record.details.disposable, Some(Disposable::Duplicate { .. }));
        let goes_on = |it: &Found| {
            it.file() == identity.file || (it.record.details.id == *capsule && !is_backup(it))
        };
        (!self.descendants(view, identity.file).iter().any(goes_on)).then_some(deleted)
    }
}
