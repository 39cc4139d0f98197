//! Remembers a photo's companions when it gets a new name. Only their names connect them to it, and some stay behind:
//! all of them over S3, and a raw file or a video in any move. Hiding the photo later must still find them.
//!
//! Companions that are in the trash are noted too, so that the trash can hide them along with the photo.

use super::{CompanionFinder, Route};
use crate::{Capsules, Change, Found, derive::fact_key, json, keys::Keys, path, record::Record};
use althing_media_kinds::MediaKind;
use althing_operations::Context;
use althing_protocol::Result;
use althing_realm::{Freshness, View, kv};
use serde::{Deserialize, Serialize};
use std::{collections::HashSet, ops::ControlFlow, sync::Arc};
use uuid::Uuid;

/// Followed by a tag for the note's content, so that a repeated move adds nothing.
const FACT: &str = "companions/";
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
}

/// A file that was named like a companion of a photo, before one of them moved.
pub struct FormerCompanion {
    /// The photo's path at that time.
    pub photo_then: String,
    /// The file's path at that time.
    pub path_then: String,
    /// Its present path.
    pub path: String,
}

#[derive(Serialize, Deserialize)]
struct Note {
    /// With its UUID at that time. A later version inherits the note, but the copies of that time keep that UUID.
    photo: NotedFile,
    companions: Vec<NotedFile>,
}

#[derive(Clone, Serialize, Deserialize)]
struct NotedFile {
    path: String,
    id: Uuid,
}

impl Note {
    /// Returns the change that adds this note to the facts of the photo `id`. It is empty if they include it already.
    fn attach(&self, view: &View, keys: &Keys, id: Uuid) -> Result<Change> {
        let plain = json::encode(self);
        let key = fact_key(id, &format!("{FACT}{}", keys.hash("companions", &plain)));
        if kv::revision(view, &key)? > 0 {
            return Ok(Change::default());
        }
        Ok(Change::default().put(&key, keys.seal(key.as_bytes(), &plain)?))
    }

    fn all_of(view: &View, keys: &Keys, photo: &Record) -> Result<Vec<Self>> {
        let mut notes = Vec::new();
        for id in photo.details.ids() {
            kv::each(view, &fact_key(id, FACT), None, |key, stored| {
                // An unreadable note must not stop the trash.
                if let Ok(Some(plain)) = keys.unseal(&key, &stored.value) {
                    notes.extend(json::decode(FACT, &plain).ok());
                }
                Ok(ControlFlow::Continue(()))
            })?;
        }
        Ok(notes)
    }
}

/// The UUIDs in the notes of one photo.
pub(crate) struct NotedIds {
    /// Those that the photo has, or has had.
    pub(crate) photo: HashSet<Uuid>,
    pub(crate) companions: HashSet<Uuid>,
}

impl NotedIds {
    /// Blocks.
    pub(crate) fn of(view: &View, keys: &Keys, photo: &Record) -> Result<Self> {
        Ok(Self::among(&Note::all_of(view, keys, photo)?, photo))
    }

    fn among(notes: &[Note], photo: &Record) -> Self {
        Self {
            photo: photo.details.ids().chain(notes.iter().map(|note| note.photo.id)).collect(),
            companions: notes.iter().flat_map(|note| &note.companions).map(|it| it.id).collect(),
        }
    }
}

/// Adds the notes of a `dropped` photo to the file that replaced it, until `change` is full. Returns whether that file
/// has them all already. Blocks.
pub(crate) fn pass_on_ties(
    change: &mut Change,
    view: &View,
    keys: &Keys,
    dropped: &Record,
) -> Result<bool> {
    let origin =
        dropped.details.origin.as_ref().filter(|it| MediaKind::of_name(&it.path).is_some());
    let Some(heir) = origin.and_then(|it| it.replaced_by) else { return Ok(true) };
    let mut has_all = true;
    for note in Note::all_of(view, keys, dropped)? {
        let missing = note.attach(view, keys, heir)?;
        has_all &= missing.is_empty();
        if !change.is_full() {
            *change = std::mem::take(change).and(missing);
        }
    }
    Ok(has_all)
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

impl Capsules {
    /// Returns the notes for a copy or move of `source`, whose result has the UUID `new_id`.
    pub(crate) async fn note_ties(
        self: &Arc<Self>,
        context: &Context,
        source: &Found,
        new_id: Uuid,
    ) -> Result<TieNotes> {
        let (Some(finder), Some(_)) = (self.hiding.finder(), MediaKind::of_name(&source.path))
        else {
            return Ok(TieNotes::default());
        };
        // A companion may have been deleted a moment ago.
        self.trash.fill(Freshness::Local).await?;
        let ties = finder.ties(context, &source.path).await?;
        let source = source.clone();
        let notes = self.inspect(Freshness::Local, move |this, view| {
            let mut changes = Vec::new();
            // A policy has rewritten the photo, and the facts of its old UUID will be pruned.
            if new_id != source.record.details.id {
                for note in Note::all_of(view, &source.keys, &source.record)? {
                    changes.push(note.attach(view, &source.keys, new_id)?);
                }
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
        Tie { photo, companions }: Tie,
        source: &Found,
        new_id: Uuid,
    ) -> Result<Vec<Change>> {
        let id_at = |path: &str| self.find(view, path).map(|it| Some(it?.record.details.id));
        let mut files = Vec::new();
        for path in companions {
            let id = id_at(&path)?;
            let rewritten = (path == source.path && id != Some(new_id)).then_some(new_id);
            let ids = id.into_iter().chain(rewritten);
            files.extend(ids.map(|id| NotedFile { path: path.clone(), id }));
        }
        let (id, new_id) = if photo == source.path {
            files.extend(self.deleted_companions(view, finder, &photo)?);
            (source.record.details.id, new_id)
        } else {
            let Some(id) = id_at(&photo)? else { return Ok(Vec::new()) };
            (id, id)
        };
        let photo = NotedFile { path: photo, id };
        let note = |files: &[NotedFile]| Note { photo: photo.clone(), companions: files.to_vec() };
        let notes = files.chunks(NOTE_COMPANIONS_MAX).map(note);
        notes.map(|note| note.attach(view, &source.keys, new_id)).collect()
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
        Ok(versions.iter().map(|it| NotedFile { path: it.path.to_string(), id: it.id }).collect())
    }

    /// Returns the noted files that would give away the photo after its move. The caller may not be allowed to see them.
    pub async fn former_companions(
        self: &Arc<Self>,
        context: &Context,
        route: &Route,
    ) -> Result<Vec<FormerCompanion>> {
        self.records.catch_up(Freshness::Local).await?;
        let photo = self.records.fetch(Freshness::Local, &route.from).await?;
        let (Some(photo), Some(finder)) = (photo, self.hiding.finder()) else {
            return Ok(Vec::new());
        };
        let noted = self
            .inspect(Freshness::Local, move |this, view| this.find_noted(view, &*finder, &photo));
        let mut companions = Vec::new();
        for file in noted.await? {
            if self.gives_away(context, &file.path, &route.to)? {
                companions.push(file);
            }
        }
        Ok(companions)
    }

    /// Finds the noted companions of `photo`, except those that are still named after another copy of it. Blocks.
    fn find_noted(
        &self,
        view: &View,
        finder: &dyn CompanionFinder,
        photo: &Found,
    ) -> Result<Vec<FormerCompanion>> {
        let notes = Note::all_of(view, &photo.keys, &photo.record)?;
        let ids = NotedIds::among(&notes, &photo.record).photo;
        let mut copies = Vec::from_iter(ids.into_iter().flat_map(|id| self.files_with(id)));
        copies.retain(|copy| *copy != photo.path);
        let mut found = Vec::new();
        for note in notes {
            for file in &note.companions {
                for path in self.present_paths(view, &note.photo.path, file)? {
                    if !copies.iter().any(|copy| finder.is_named_after(copy, &path)) {
                        let photo_then = note.photo.path.clone();
                        let path_then = file.path.clone();
                        found.push(FormerCompanion { photo_then, path_then, path });
                    }
                }
            }
        }
        Ok(found)
    }

    fn present_paths(&self, view: &View, photo: &str, file: &NotedFile) -> Result<Vec<String>> {
        let paths = self.files_with(file.id);
        let is_in_place = match paths.is_empty() {
            // It was deleted, or saved anew. A file at its path counts, unless another photo has taken the name.
            true => self.find(view, &file.path)?.is_some() && self.find(view, photo)?.is_none(),
            // If so, any others are copies that somebody wanted.
            false => paths.contains(&file.path),
        };
        Ok(if is_in_place { vec![file.path.clone()] } else { paths })
    }

    /// Returns the paths of the ordinary files that have the UUID `id`.
    fn files_with(&self, id: Uuid) -> Vec<String> {
        let paths = self.records.index().paths_of(id);
        paths.iter().filter(|it| !path::is_reserved(it)).map(|it| it.to_string()).collect()
    }
}
