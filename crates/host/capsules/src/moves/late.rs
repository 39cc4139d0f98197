//! Deals with uploads at the old path of a hidden photo.
//!
//! Its preview or XMP file is refused: the uploader may have no access to the private folder, so the file cannot
//! follow. The photo itself may come back, and deleting it then hides it again.

use crate::{Capsules, Change, Found, path::composed, target::Target};
use althing_keys::Keys;
use althing_media_kinds::MediaKind;
use althing_operations::Context;
use althing_protocol::{Cause, Error, Result};
use althing_realm::{Freshness, View, kv};
use futures::FutureExt;
use std::sync::Arc;

const MARKS: &str = "/.althing/nodes/hidden-photos/";

fn key(keys: &Keys, photo: &str) -> String {
    format!("{MARKS}{}", keys.hash("hidden photo", composed(photo).as_bytes()))
}

/// Returns the ways in which a companion may refer to `path`: none, unless it is a photo or video.
fn references(path: &str) -> Vec<&str> {
    let dot = path.rfind('.').filter(|_| MediaKind::of_name(path).is_some());
    dot.map(|dot| vec![path, &path[..=dot]]).unwrap_or_default()
}

/// Returns the change that records that a photo was hidden. It is empty for other files.
pub(crate) fn mark_hidden(keys: &Keys, from: &str, to: &str) -> Result<Change> {
    let mut change = Change::default();
    for photo in references(from) {
        let key = key(keys, photo);
        change = change.put(&key, keys.seal(key.as_bytes(), to.as_bytes())?);
    }
    Ok(change)
}

impl Capsules {
    /// Rejects `change` if it uploads a companion of a hidden photo.
    pub(crate) async fn refuse_late_companion(self: &Arc<Self>, change: &Change) -> Result<()> {
        let Some(target) = change.target.as_deref().filter(|_| change.is_upload) else {
            return Ok(());
        };
        let Some(photo) = self.finder().and_then(|it| it.photo_of(&target.path)) else {
            return Ok(());
        };
        // Boxed, to keep this rare path out of the future of every put.
        if !self.would_reveal(target, &photo).boxed().await? {
            return Ok(());
        }
        let message = format!(
            "file {} was not stored: it belongs to a photo that was moved to a private folder; leave it out, or \
             store it there. If it belongs to a new photo of that name, upload that photo first",
            target.path
        );
        Err(Error::conflict(message).because(Cause::PrivateFolder))
    }

    async fn would_reveal(self: &Arc<Self>, companion: &Target, photo: &str) -> Result<bool> {
        if !self.has_private_folders()? {
            return Ok(false);
        }
        // The trash writes the marks, and the move may have happened a moment ago, on another node.
        self.trash.fill(Freshness::Linearizable).await?;
        let Some(hidden_at) = self.hidden_at(&companion.keys, photo).await? else {
            return Ok(false);
        };
        let photo = photo.to_owned();
        let is_reused = self.search(move |this, view| this.has_photo(view, &photo)).await?;
        Ok(!is_reused && self.would_hide(&companion.path, &hidden_at)?)
    }

    /// Whether a photo exists that a companion refers to as `photo`. Goes by the catalog. Blocks.
    pub(crate) fn has_photo(&self, view: &View, photo: &str) -> Result<bool> {
        let present = self.paths_starting_with(view, photo)?;
        Ok(present.iter().any(|path| references(path).contains(&photo)))
    }

    /// If the photo at `path` was hidden earlier and has been uploaded again, notes the hidden one as its private copy,
    /// and returns that path. rclone moves such a file by deleting it, since the destination has the same content.
    pub(super) async fn earlier_hidden_copy(
        self: &Arc<Self>,
        context: &Context,
        path: &str,
    ) -> Result<Option<String>> {
        let Some(file) = self.records.fetch(Freshness::Local, path).await? else { return Ok(None) };
        let (caller, upload) = (context.clone(), file.clone());
        let twins = self.inspect(Freshness::Local, move |this, view| {
            let Found { keys, path, record, .. } = &upload;
            let by_content = this.tidied(view, keys, &caller, path, record.sent_hash())?;
            let paths =
                by_content.and_then(|it| it.path).into_iter().chain(hidden_at(view, keys, path)?);
            paths.filter_map(|path| this.find(view, &path).transpose()).collect::<Result<Vec<_>>>()
        });
        for twin in twins.await? {
            if self.adopt_private_twin(context, &file, &twin).await? {
                return Ok(Some(twin.path));
            }
        }
        Ok(None)
    }

    async fn hidden_at(self: &Arc<Self>, keys: &Arc<Keys>, photo: &str) -> Result<Option<String>> {
        let (keys, photo) = (Arc::clone(keys), photo.to_owned());
        self.inspect(Freshness::Local, move |_, view| hidden_at(view, &keys, &photo)).await
    }
}

/// Returns the private path to which `photo` was last moved. Blocks.
pub(crate) fn hidden_at(view: &View, keys: &Keys, photo: &str) -> Result<Option<String>> {
    let key = key(keys, photo);
    let mark =
        kv::get(view, &key)?.map_or(Ok(None), |it| keys.unseal(key.as_bytes(), &it.value))?;
    Ok(mark.map(|path| String::from_utf8_lossy(&path).into_owned()))
}
