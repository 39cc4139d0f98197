//! Finds the noted companions of a photo, after any moves and edits of either.

use super::{CompanionFinder, Kinship, Route, ties::Note};
use crate::{Capsules, Found};
use althing_media_kinds::{MediaKind, litter};
use althing_operations::Context;
use althing_protocol::Result;
use althing_realm::{Freshness, View};
use std::{collections::BTreeSet, sync::Arc};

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
        self.trash.require_migration(path).await?;
        // The ties of an edited file are noted only as its old version enters the trash.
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
        let mut notes = self.records.notes_of(view, &photo.keys, &photo.identity())?;
        // An editor may have renamed the photo, and then saved it under its old name.
        for path in litter::version_paths(&photo.path) {
            if let Some(backup) = self.find(view, &path)? {
                notes.extend(self.records.notes_of(view, &photo.keys, &backup.identity())?);
            }
        }
        let mut capsules = BTreeSet::from_iter(notes.iter().map(|note| note.photo.capsule));
        capsules.insert(photo.record.details.id);
        let copies = capsules.into_iter().flat_map(|id| self.records.index().paths_of(id));
        let copies = Vec::from_iter(copies.filter(|copy| **copy != *photo.path));
        let mut found = Vec::new();
        for note in &notes {
            found.extend(self.trace_companion(view, finder, photo, note)?);
        }
        found.extend(self.backups_of(view, &found)?);
        found.retain(|file| !copies.iter().any(|copy| finder.is_named_after(copy, &file.path)));
        Ok(found)
    }

    /// Finds all that has become of the companion in a `note` of `photo`. Blocks.
    fn trace_companion(
        &self,
        view: &View,
        finder: &dyn CompanionFinder,
        photo: &Found,
        note: &Note,
    ) -> Result<Vec<FormerCompanion>> {
        let is_photo_edited = photo.record.details.id != note.photo.capsule;
        let mut found = Vec::new();
        for file in self.present_companions(view, note)? {
            let is_edited = file.record.details.id != note.companion.capsule;
            let companion = FormerCompanion {
                photo_then: note.photo.path.clone(),
                path_then: note.companion.path.clone(),
                path: file.path,
                is_part: match note.kinship {
                    Some(Kinship::Proven) => true,
                    // The evidence may be gone for good, and most such files are of one shot.
                    Some(Kinship::Unchecked) => is_edited || is_photo_edited,
                    None => false,
                },
            };
            let other_photo = match named_photo(finder, &companion) {
                Some(path) if is_edited && path != photo.path => self.find(view, &path)?,
                _ => None,
            };
            // New content that is named after another photo is probably that one's.
            if other_photo.is_none() {
                found.push(companion);
            } else if companion.is_namesake() {
                found.push(companion.unproven());
            }
        }
        Ok(found)
    }

    /// The files that the companion in `note` is now. Blocks.
    fn present_companions(&self, view: &View, note: &Note) -> Result<Vec<Found>> {
        let noted = &note.companion;
        let is_unedited = |file: &Found| file.record.details.id == noted.capsule;
        let at_old_path = self.find(view, &noted.path)?;
        // Any others are copies that somebody wanted.
        if at_old_path.as_ref().is_some_and(is_unedited) {
            return Ok(Vec::from_iter(at_old_path));
        }
        let mut files = self.records.descendants(view, noted.file);
        if files.is_empty() {
            // A sidecar may have been stored anew long after its deletion, unless another photo has taken the name.
            let is_back = note.kinship.is_none() && self.find(view, &note.photo.path)?.is_none();
            return Ok(Vec::from_iter(at_old_path.filter(|_| is_back)));
        }
        if files.iter().any(|file| file.file() == noted.file) {
            files.retain(|file| file.file() == noted.file || is_unedited(file));
        }
        // An editor may have renamed it, and then saved it under its old name.
        let mut saved = Vec::new();
        for (document, _) in files.iter().filter_map(|file| litter::split_version(&file.path)) {
            saved.extend(self.find(view, document)?);
        }
        files.extend(saved);
        Ok(files)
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
