//! Finds the noted companions of a photo, after any moves and edits of either.

use super::stored::{self, Note, NotedFile};
use crate::{
    Capsules, Found,
    keys::Keys,
    moves::{CompanionFinder, Route},
    path,
    record::Record,
};
use althing_media_kinds::MediaKind;
use althing_operations::Context;
use althing_protocol::Result;
use althing_realm::{Freshness, View};
use std::{
    collections::{BTreeSet, HashSet},
    sync::Arc,
};
use uuid::Uuid;

/// A file that was named like a companion of a photo, before one of them moved.
pub struct FormerCompanion {
    /// The photo's path at that time.
    pub photo_then: String,
    /// The file's path at that time.
    pub path_then: String,
    /// Its present path.
    pub path: String,
}

impl FormerCompanion {
    /// Whether it is a picture or video that shared the photo's name, and so is part of its shot only on evidence.
    pub fn is_namesake(&self) -> bool {
        MediaKind::of_name(&self.path_then).is_some()
            && split_extension(&self.path_then).0 == split_extension(&self.photo_then).0
    }
}

/// The UUIDs in the notes of one photo.
pub(crate) struct NotedIds {
    /// Those that the photo has, or has had.
    pub(crate) photo: HashSet<Uuid>,
    /// Those of its companions, in all their versions.
    pub(crate) companions: HashSet<Uuid>,
}

impl NotedIds {
    /// Blocks.
    pub(crate) fn of(view: &View, keys: &Keys, photo: &Record) -> Result<Self> {
        let notes = Note::all_of(view, keys, photo.details.ids())?;
        let mut companions = HashSet::new();
        for file in notes.iter().flat_map(|note| &note.companions) {
            companions.insert(file.id);
            companions.extend(stored::heirs(view, file.id)?);
        }
        Ok(Self { photo: photo_ids(photo, &notes), companions })
    }
}

fn photo_ids(photo: &Record, notes: &[Note]) -> HashSet<Uuid> {
    photo.details.ids().chain(notes.iter().map(|note| note.photo.id)).collect()
}

impl Capsules {
    /// Returns the noted files that would give away the photo after its move. The caller may not be allowed to see them.
    pub async fn former_companions(
        self: &Arc<Self>,
        context: &Context,
        route: &Route,
    ) -> Result<Vec<FormerCompanion>> {
        let Some(finder) = self.hiding.finder() else { return Ok(Vec::new()) };
        // An edit hands its ties on only as the old version enters the trash.
        self.trash.catch_up(Freshness::Local).await?;
        let Some(photo) = self.records.fetch(Freshness::Local, &route.from).await? else {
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
        let notes = Note::all_of(view, &photo.keys, self.trash.ids_with_ties(photo))?;
        let ids = photo_ids(&photo.record, &notes);
        let mut copies = Vec::from_iter(ids.into_iter().flat_map(|id| self.files_with(id)));
        copies.retain(|copy| *copy != photo.path);
        let mut found = Vec::new();
        for note in notes {
            for file in &note.companions {
                found.extend(self.trace_companion(view, finder, &note.photo.path, file)?);
            }
        }
        found.retain(|file| !copies.iter().any(|copy| finder.is_named_after(copy, &file.path)));
        Ok(found)
    }

    /// Finds all that has become of `file`, which was noted beside the path `photo`. Blocks.
    fn trace_companion(
        &self,
        view: &View,
        finder: &dyn CompanionFinder,
        photo: &str,
        file: &NotedFile,
    ) -> Result<Vec<FormerCompanion>> {
        let at = |path| FormerCompanion {
            photo_then: photo.to_owned(),
            path_then: file.path.clone(),
            path,
        };
        let unchanged = self.files_with(file.id);
        // Any others are copies that somebody wanted.
        if unchanged.contains(&file.path) {
            return Ok(vec![at(file.path.clone())]);
        }
        let mut changed = self.later_versions(view, file.id)?;
        // It may have been stored anew long after its deletion.
        if unchanged.is_empty() && changed.is_empty() && self.find(view, photo)?.is_none() {
            changed.insert(file.path.clone());
        }
        let mut found = Vec::from_iter(unchanged.into_iter().map(at));
        for path in changed {
            let Some(version) = self.find(view, &path)? else { continue };
            let is_only_rewritten = version.record.details.ids().any(|id| id == file.id);
            let companion = at(path);
            if is_only_rewritten || !self.has_own_photo(view, finder, &companion)? {
                found.push(companion);
            }
        }
        Ok(found)
    }

    /// Returns the present paths of the later versions of the `noted` companion. Blocks.
    fn later_versions(&self, view: &View, noted: Uuid) -> Result<BTreeSet<String>> {
        let mut heirs = stored::heirs(view, noted)?;
        let versions = heirs.iter().chain([&noted]);
        let saves = Vec::from_iter(versions.flat_map(|id| self.trash.saves_over(*id)));
        heirs.extend(saves);
        Ok(heirs.into_iter().flat_map(|id| self.files_with(id)).collect())
    }

    /// Whether a sidecar or preview is named after a present photo. Its new content then describes that one. Blocks.
    fn has_own_photo(
        &self,
        view: &View,
        finder: &dyn CompanionFinder,
        file: &FormerCompanion,
    ) -> Result<bool> {
        let photo = match finder.photo_of(&file.path) {
            _ if file.is_namesake() => return Ok(false),
            Some(stem) if stem.ends_with('.') => stem + split_extension(&file.photo_then).1,
            Some(photo) => photo,
            None if finder.is_named_after(&file.photo_then, &file.path) => file.photo_then.clone(),
            None => return Ok(false),
        };
        Ok(self.find(view, &photo)?.is_some())
    }

    /// Returns the paths of the ordinary files that have the UUID `id`.
    fn files_with(&self, id: Uuid) -> Vec<String> {
        let paths = self.records.index().paths_of(id);
        paths.iter().filter(|it| !path::is_reserved(it)).map(|it| it.to_string()).collect()
    }
}

/// Splits the path of a picture or video at its last dot.
fn split_extension(path: &str) -> (&str, &str) {
    path.rsplit_once('.').unwrap_or((path, ""))
}
