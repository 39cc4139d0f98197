//! Previews, sidecars and a NAS's trash outlast a deleted photo. So a shared folder shows a sidecar only along with its
//! photo, and the others not at all.

use super::Rights;
use crate::Capsules;
use althing_media_kinds::{MediaKind, is_leftover};
use althing_operations::Context;
use althing_protocol::Result;
use althing_realm::View;

/// How many files that start like `a.xmp` are searched for its photo.
const NAMESAKES_MAX: usize = 32;

impl Capsules {
    /// Whether the caller is a guest whose link covers the file or folder at `path`, but does not show it. Blocks.
    ///
    /// # Errors
    /// When the state cannot be read.
    pub fn is_withheld(&self, context: &Context, view: &View, path: &str) -> Result<bool> {
        if !is_leftover(path) && self.photo_of(path).is_none() {
            return Ok(false);
        }
        self.is_withheld_from(&Rights::of(&self.realm, context)?, view, path)
    }

    pub(crate) fn is_withheld_from(
        &self,
        rights: &Rights,
        view: &View,
        path: &str,
    ) -> Result<bool> {
        let Some(below) = rights.below_shared_folder(path) else { return Ok(false) };
        if is_leftover(path) {
            // Somebody may share such a folder on purpose.
            return Ok(is_leftover(below));
        }
        let Some(photo) = self.photo_of(path) else { return Ok(false) };
        Ok(!self.shows_photo(rights, view, &photo)?)
    }

    fn photo_of(&self, path: &str) -> Option<String> {
        self.finder()?.photo_of(path)
    }

    /// `photo` ends with a dot if its extension is unknown.
    fn shows_photo(&self, rights: &Rights, view: &View, photo: &str) -> Result<bool> {
        if !photo.ends_with('.') {
            return Ok(!rights.has_lost(photo) && self.find(view, photo)?.is_some());
        }
        let mut start = photo.to_owned();
        for _ in 0..NAMESAKES_MAX {
            let Some(path) = self.records.first(view, photo, &start)? else { break };
            let extension = path.strip_prefix(photo).unwrap_or_default().to_lowercase();
            if MediaKind::of_extension(&extension).is_some() && !rights.has_lost(&path) {
                return Ok(true);
            }
            start = format!("{path}\0");
        }
        Ok(false)
    }
}
