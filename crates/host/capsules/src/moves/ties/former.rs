//! Finds the noted companions of a photo, after any moves and edits of either.

use super::stored::{self, Kinship, Note, NotedFile};
use crate::{
    Capsules, Found,
    keys::Keys,
    moves::{CompanionFinder, Route},
    path,
    record::Record,
};
use althing_media_kinds::{MediaKind, litter};
use althing_operations::Context;
use althing_protocol::Result;
use althing_realm::{Freshness, View};
use std::{
    collections::{BTreeSet, HashSet},
    sync::Arc,
};
use uuid::Uuid;

/// A file that was named like a companion of a photo, before one of them moved.
#[derive(Clone)]
pub struct FormerCompanion {
    /// The photo's path at that time.
    pub photo_then: String,
    /// The file's path at that time.
    pub path_then: String,
    /// Its present path.
    pub path: String,
    /// Whether it counts as the photo's raw twin or video, whatever the two files say today.
    pub is_part: bool,
}

impl FormerCompanion {
    /// Whether it is a picture or video that shared the photo's name, and so is part of its shot only on evidence.
    pub fn is_namesake(&self) -> bool {
        MediaKind::of_name(&self.path_then).is_some()
            && split_extension(&self.path_then).0 == split_extension(&self.photo_then).0
    }

    /// For a file that may be of another shot, so that the earlier evidence does not count.
    fn unproven(self) -> Self {
        Self { is_part: false, ..self }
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
        let mut companions = Vec::new();
        for file in self.noted_companions(&route.from).await? {
            if self.gives_away(context, &file.path, &route.to)? {
                companions.push(file);
            }
        }
        Ok(companions)
    }

    /// Returns all noted files of the photo at `path`, whoever may see them.
    pub async fn noted_companions(self: &Arc<Self>, path: &str) -> Result<Vec<FormerCompanion>> {
        let Some(finder) = self.finder() else { return Ok(Vec::new()) };
        // An edit hands its ties on only as the old version enters the trash.
        self.trash.catch_up(Freshness::Local).await?;
        let Some(photo) = self.records.fetch(Freshness::Local, path).await? else {
            return Ok(Vec::new());
        };
        self.inspect(Freshness::Local, move |this, view| this.find_noted(view, &*finder, &photo))
            .await
    }

    /// Finds the noted companions of `photo`, except those that are still named after another copy of it. Blocks.
    fn find_noted(
        &self,
        view: &View,
        finder: &dyn CompanionFinder,
        photo: &Found,
    ) -> Result<Vec<FormerCompanion>> {
        let mut versions = self.trash.ids_with_ties(view, photo)?;
        // An editor may have renamed the photo, and then saved it under its old name.
        for path in litter::version_paths(&photo.path) {
            versions.extend(self.find(view, &path)?.map(|backup| backup.record.details.id));
        }
        let notes = Note::all_of(view, &photo.keys, versions)?;
        let ids = photo_ids(&photo.record, &notes);
        let mut copies = Vec::from_iter(ids.into_iter().flat_map(|id| self.files_with(id)));
        copies.retain(|copy| *copy != photo.path);
        let mut found = Vec::new();
        for note in notes {
            for file in &note.companions {
                found.extend(self.trace_companion(view, finder, photo, &note.photo, file)?);
            }
        }
        found.extend(self.backups_of(view, &found)?);
        found.retain(|file| !copies.iter().any(|copy| finder.is_named_after(copy, &file.path)));
        Ok(found)
    }

    /// Finds all that has become of `file`, which was noted beside `photo_then`, an earlier state of `photo`. Blocks.
    fn trace_companion(
        &self,
        view: &View,
        finder: &dyn CompanionFinder,
        photo: &Found,
        photo_then: &NotedFile,
        file: &NotedFile,
    ) -> Result<Vec<FormerCompanion>> {
        let is_photo_edited = !has_content_of(photo, photo_then);
        let at = |path, is_edited| FormerCompanion {
            photo_then: photo_then.path.clone(),
            path_then: file.path.clone(),
            path,
            is_part: match file.kinship {
                Some(Kinship::Proven) => true,
                // The evidence may be gone for good, and most such files are of one shot.
                Some(Kinship::Unchecked) => is_edited || is_photo_edited,
                None => false,
            },
        };
        let unchanged = self.files_with(file.id);
        // Any others are copies that somebody wanted.
        if unchanged.contains(&file.path) {
            return Ok(vec![at(file.path.clone(), false)]);
        }
        let mut changed = self.later_versions(view, file.id)?;
        let backups = unchanged.iter().chain(&changed).filter_map(|it| litter::split_version(it));
        changed.extend(Vec::from_iter(backups.map(|(document, _)| document.to_owned())));
        if unchanged.is_empty() && changed.is_empty() {
            // It may have been stored anew long after its deletion, unless another photo has taken the name.
            let is_back = self.find(view, &file.path)?.is_some()
                && self.find(view, &photo_then.path)?.is_none();
            return Ok(Vec::from_iter(is_back.then(|| at(file.path.clone(), true).unproven())));
        }
        let mut found = Vec::from_iter(unchanged.into_iter().map(|path| at(path, false)));
        for path in changed {
            let Some(version) = self.find(view, &path)? else { continue };
            let is_edited = !has_content_of(&version, file);
            let companion = at(path, is_edited);
            let other_photo = match named_photo(finder, &companion) {
                Some(path) if path != photo.path => self.find(view, &path)?,
                _ => None,
            };
            // New content that is named after another photo is probably that one's.
            if other_photo.is_none() || !is_edited {
                found.push(companion);
            } else if companion.is_namesake() {
                found.push(companion.unproven());
            }
        }
        Ok(found)
    }

    /// Finds what editors have left beside the sidecars among `files`. Blocks.
    fn backups_of(&self, view: &View, files: &[FormerCompanion]) -> Result<Vec<FormerCompanion>> {
        let mut backups = Vec::new();
        for file in files.iter().filter(|file| !file.is_namesake()) {
            for path in litter::version_paths(&file.path) {
                if self.find(view, &path)?.is_some() {
                    backups.push(FormerCompanion { path, ..file.clone() });
                }
            }
        }
        Ok(backups)
    }

    /// Returns the present paths of the later versions of the `noted` companion. Blocks.
    fn later_versions(&self, view: &View, noted: Uuid) -> Result<BTreeSet<String>> {
        let mut heirs = stored::heirs(view, noted)?;
        let mut saves = Vec::new();
        for id in heirs.iter().chain([&noted]) {
            saves.extend(self.trash.saves_over(view, *id)?);
        }
        heirs.extend(saves);
        Ok(heirs.into_iter().flat_map(|id| self.files_with(id)).collect())
    }

    /// Returns the paths of the ordinary files that have the UUID `id`.
    fn files_with(&self, id: Uuid) -> Vec<String> {
        let paths = self.records.index().paths_of(id);
        paths.iter().filter(|it| !path::is_reserved(it)).map(|it| it.to_string()).collect()
    }
}

/// Whether `file` is still the `noted` version, which at most a policy has rewritten.
fn has_content_of(file: &Found, noted: &NotedFile) -> bool {
    file.record.details.ids().any(|id| id == noted.id)
}

/// Returns the path of the photo that `file` is named after now, if that has the same extension as its former one.
fn named_photo(finder: &dyn CompanionFinder, file: &FormerCompanion) -> Option<String> {
    let (_, extension) = split_extension(&file.photo_then);
    match finder.photo_of(&file.path) {
        _ if file.is_namesake() => Some(format!("{}.{extension}", split_extension(&file.path).0)),
        Some(stem) if stem.ends_with('.') => Some(stem + extension),
        Some(photo) => Some(photo),
        None => {
            finder.is_named_after(&file.photo_then, &file.path).then(|| file.photo_then.clone())
        }
    }
}

/// Splits the path of a picture or video at its last dot.
fn split_extension(path: &str) -> (&str, &str) {
    path.rsplit_once('.').unwrap_or((path, ""))
}
