//! S3 moves a file by a copy and a delete, which may reach different members. Only such a delete removes a photo.

use super::{SyncClient, contents::is_transient, folders::Memory, naming};
use crate::{Capsules, Change, Found, access::may, sealed};
use althing_context::records::Record;
use althing_protocol::Result;
use althing_realm::Freshness;
use futures::FutureExt;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A shared UUID would not do: a multipart copy has a new one, and somebody else's copy is no half of a move.
#[derive(Serialize, Deserialize)]
struct CopyNote {
    /// The UUID of the source.
    id: uuid::Uuid,
    to: String,
}

impl Record for CopyNote {
    const NOUN: &str = "copy out of a camera folder";
    const VERSION: u32 = 1;
}

impl Capsules {
    /// Notes a copy, so that [`Self::delete_for_client`] recognises the second half of a move.
    pub async fn note_copy_by_client(
        self: &Arc<Self>,
        client: &SyncClient,
        source: &Found,
        to: &str,
    ) -> Result<()> {
        let from = source.path.clone();
        let may_be_move = self.is_in_camera_folder(&from)?
            && from != to
            && !is_transient(&from)
            && !is_transient(to)
            && may(client, "delete", &from)
            && may(client, "put", to);
        if !may_be_move {
            return Ok(());
        }
        let client = client.clone();
        let note = CopyNote { id: source.record.details.id, to: to.into() };
        let change =
            self.recall(Freshness::Local, move |memory| match memory.copy_key(&client, &from) {
                Some(key) => sealed::put(&memory.keys, &key, &note),
                None => Ok(Change::default()),
            });
        self.commit_as_node(change.await?).boxed().await
    }
}

impl Memory<'_> {
    fn copy_key(&self, client: &SyncClient, path: &str) -> Option<String> {
        let camera = self.cameras.of(path)?;
        let identity = format!("{} {path}", self.client_id(camera, &client.identity()));
        Some(format!("{}copies/{}", camera.base(), naming::segment(&self.keys, &identity)))
    }

    /// Whether the client's delete of `file` completes a move. The catalog must be up to date.
    pub(super) fn was_copied(&self, client: &SyncClient, file: &Found) -> Result<bool> {
        let details = &file.record.details;
        if let Some(key) = self.copy_key(client, &file.path)
            && let Some(note) = sealed::get::<CopyNote>(self.view, &self.keys, &key)?
            && note.id == details.id
        {
            // A camera folder may have stored the copy under a numbered name.
            let stored = self.name(client, &note.to)?.and_then(|name| name.receipt?.stored);
            let copy = stored.unwrap_or(note.to);
            if copy != file.path && self.holds(&copy, &details.hash)? {
                return Ok(true);
            }
        }
        // A client skips the copy if its private folder has one already.
        for copy in self.files_of(details.id)? {
            if self.hides(&file.path, &copy.path)?
                && may(client, "get", &copy.path)
                && may(client, "put", &copy.path)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn hides(&self, from: &str, to: &str) -> Result<bool> {
        Ok(self.is_private(to)? && !self.is_private(from)?)
    }

    pub(super) fn is_private(&self, path: &str) -> Result<bool> {
        let privacy = self.capsules.realm.privacy()?;
        Ok(privacy.is_private(path.as_bytes()))
    }
}
