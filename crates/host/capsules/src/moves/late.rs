//! Refuses the upload of a preview or an XMP file whose photo has been hidden. The uploader may have no access to the
//! private folder, so the file cannot follow.

use crate::{Capsules, Change, keys::Keys, path::composed, put::Target};
use althing_media_kinds::MediaKind;
use althing_operations::Context;
use althing_protocol::{Cause, Error, Result};
use althing_realm::{Freshness, kv};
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
    pub(crate) async fn refuse_late_companion(
        self: &Arc<Self>,
        context: &Context,
        change: &Change,
    ) -> Result<()> {
        let Some(target) = change.target.as_deref().filter(|_| change.is_upload) else {
            return Ok(());
        };
        let Some(photo) = self.hiding.finder().and_then(|it| it.photo_of(&target.path)) else {
            return Ok(());
        };
        // Boxed, to keep this rare path out of the future of every put.
        if !self.would_reveal(context, target, &photo).boxed().await? {
            return Ok(());
        }
        let message = format!(
            "file {} was not stored: it belongs to a photo that was moved to a private folder; leave it out, or \
             store it there. If it belongs to a new photo of that name, upload that photo first",
            target.path
        );
        Err(Error::conflict(message).because(Cause::PrivateFolder))
    }

    async fn would_reveal(
        self: &Arc<Self>,
        context: &Context,
        companion: &Target,
        photo: &str,
    ) -> Result<bool> {
        if !self.has_private_folders()? {
            return Ok(false);
        }
        // The trash writes the marks, and the move may have happened a moment ago, on another node.
        self.trash.fill(Freshness::Linearizable).await?;
        let keys = Arc::clone(&companion.keys);
        let key = key(&keys, photo);
        let mark = self.inspect(Freshness::Local, move |_, view| {
            kv::get(view, &key)?.map_or(Ok(None), |it| keys.unseal(key.as_bytes(), &it.value))
        });
        let Some(hidden_at) = mark.await? else { return Ok(false) };
        let present = self.paths_starting_with(context, photo).await?;
        let is_reused = present.iter().any(|path| references(path).contains(&photo));
        Ok(!is_reused && self.would_hide(&companion.path, &String::from_utf8_lossy(&hidden_at))?)
    }
}
