//! Notes a photo's companions before a copy or move separates them, and the parts of its shot when one is edited.
//!
//! Companions that are in the trash are noted too, so that the trash can hide them along with the photo.

use super::{
    inherit::bequests,
    stored::{self, Kinship, Note, NotedFile},
};
use crate::{Capsules, Change, FileFacts, Found, moves::CompanionFinder};
use althing_media_kinds::MediaKind;
use althing_operations::Context;
use althing_protocol::Result;
use althing_realm::{Freshness, View, kv};
use std::{collections::HashMap, sync::Arc};
use uuid::Uuid;

/// Keeps a note well below the size limit of a value.
const NOTE_COMPANIONS_MAX: usize = 16;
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

/// Notes that must be stored before the copy or move that they were made for.
#[derive(Default)]
pub(crate) struct TieNotes(Vec<Change>);

impl TieNotes {
    pub(crate) fn append(&mut self, mut other: Self) {
        self.0.append(&mut other.0);
    }

    /// Clients may not write facts, so the notes cannot be part of the move's own transaction.
    pub(crate) async fn store(self, capsules: &Capsules) -> Result<()> {
        let mut batch = Change::default();
        for note in self.0 {
            batch = batch.and(note);
            if batch.is_full() {
                capsules.commit_as_node(std::mem::take(&mut batch)).await?;
            }
        }
        if batch.is_empty() { Ok(()) } else { capsules.commit_as_node(batch).await }
    }
}

/// Returns the missing notes that tie two files of the same name to each other, if they may be of one shot. Blocks.
pub(crate) fn note_parts(
    finder: &dyn CompanionFinder,
    one: FileFacts,
    other: FileFacts,
) -> Result<Change> {
    let mut change = Change::default();
    for (photo, part) in [(one, other), (other, one)] {
        let Some(kinship) = finder.kinship(photo, part) else { continue };
        let note = Note {
            photo: NotedFile::new(photo.path.into(), photo.id),
            companions: vec![NotedFile {
                path: part.path.into(),
                id: part.id,
                kinship: Some(kinship),
            }],
        };
        change = change.and(note.attach(photo.view, photo.keys, photo.id)?);
        change = change.and(stored::link(part.view, part.id, part.id)?);
    }
    Ok(change)
}

impl Capsules {
    /// Returns the notes for a copy or move of `source`, whose result has the UUID `new_id`.
    pub(crate) async fn note_ties(
        self: &Arc<Self>,
        context: &Context,
        source: &Found,
        new_id: Uuid,
    ) -> Result<TieNotes> {
        let is_media = MediaKind::of_name(&source.path).is_some();
        let is_rewritten = new_id != source.record.details.id;
        let Some(finder) = self.finder().filter(|_| is_media || is_rewritten) else {
            return Ok(TieNotes::default());
        };
        // A companion may have been deleted or edited a moment ago.
        self.trash.catch_up(Freshness::Local).await?;
        let ties = if is_media { finder.ties(context, &source.path).await? } else { Vec::new() };
        let source = source.clone();
        let notes = self.inspect(Freshness::Local, move |this, view| {
            let mut changes = Vec::new();
            // The facts of the old UUID will be pruned.
            if is_rewritten {
                let earlier = this.trash.ids_with_ties(view, &source)?;
                changes = bequests(view, &source.keys, earlier, new_id)?;
            }
            // The names may by now belong to a file that has replaced this version.
            if !source.is_old() || this.find(view, &source.path)?.is_none() {
                for tie in ties {
                    changes.extend(this.note_tie(view, &*finder, tie, &source, new_id)?);
                }
            }
            Ok(TieNotes(changes))
        });
        notes.await
    }

    /// Returns the notes for one `tie`, in which `source` is the photo or a companion. Blocks.
    fn note_tie(
        &self,
        view: &View,
        finder: &dyn CompanionFinder,
        Tie { photo, companions, parts }: Tie,
        source: &Found,
        new_id: Uuid,
    ) -> Result<Vec<Change>> {
        let id_at = |path: &str| self.find(view, path).map(|it| Some(it?.record.details.id));
        let mut files = Vec::new();
        for path in companions {
            let id = id_at(&path)?;
            let rewritten = (path == source.path && id != Some(new_id)).then_some(new_id);
            let ids = id.into_iter().chain(rewritten);
            let kinship = parts.get(&path).copied();
            files.extend(ids.map(|id| NotedFile { path: path.clone(), id, kinship }));
        }
        let (id, new_id) = if photo == source.path {
            files.extend(self.deleted_companions(view, finder, &photo)?);
            (source.record.details.id, new_id)
        } else {
            let Some(id) = id_at(&photo)? else { return Ok(Vec::new()) };
            (id, id)
        };
        let photo = NotedFile::new(photo, id);
        let note = |files: &[NotedFile]| Note { photo: photo.clone(), companions: files.to_vec() };
        let notes = files.chunks(NOTE_COMPANIONS_MAX).map(note);
        let links = files.iter().map(|file| stored::link(view, file.id, file.id));
        links.chain(notes.map(|note| note.attach(view, &source.keys, new_id))).collect()
    }

    /// Returns the companions that were deleted or replaced since `photo` came to its path. Blocks.
    fn deleted_companions(
        &self,
        view: &View,
        finder: &dyn CompanionFinder,
        photo: &str,
    ) -> Result<Vec<NotedFile>> {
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
        Ok(versions.iter().map(|it| NotedFile::new(it.path.to_string(), it.id)).collect())
    }
}
