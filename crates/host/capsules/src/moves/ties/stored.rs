//! The keys that hold a photo's ties.
//!
//! A note is a fact of the photo, and names each companion by its UUID at that time. An edit gives the companion a new
//! UUID, its *heir*. The two are linked in both directions: from the noted UUID to find the heir, and from the heir to
//! hand the link on at the next edit.

use crate::{Change, derive::fact_key, json, keys::Keys, records::Records};
use althing_protocol::Result;
use althing_realm::{View, kv};
use serde::{Deserialize, Serialize};
use std::{ops::ControlFlow, sync::Arc};
use uuid::Uuid;

/// A fact of a photo. Followed by a tag for the note's content, so that a repeated move adds nothing.
const NOTES: &str = "companions/";
/// A fact of a companion. Followed by a UUID under which it was noted.
const NOTED_AS: &str = "noted-as/";
/// Followed by `NOTED/HEIR`. These are no facts, because they must outlast the noted version.
const HEIRS: &str = "/.althing/nodes/companion-heirs/";

#[derive(Serialize, Deserialize)]
pub(super) struct Note {
    /// With its UUID at that time. A later version inherits the note, but the copies of that time keep that UUID.
    pub(super) photo: NotedFile,
    pub(super) companions: Vec<NotedFile>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct NotedFile {
    pub(super) path: String,
    pub(super) id: Uuid,
    /// Noted because an edit may destroy the evidence.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) kinship: Option<Kinship>,
}

/// Why a file of the photo's name may be its raw twin or its video.
#[derive(Clone, Copy, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kinship {
    /// What the camera wrote into the two files matches.
    Proven,
    /// One of them has not been read yet.
    Unchecked,
}

impl NotedFile {
    pub(super) fn new(path: String, id: Uuid) -> Self {
        Self { path, id, kinship: None }
    }
}

impl Note {
    /// Returns the change that adds this note to the facts of the photo `id`. It is empty if they include it already.
    pub(super) fn attach(&self, view: &View, keys: &Keys, id: Uuid) -> Result<Change> {
        let plain = json::encode(self);
        let key = fact_key(id, &format!("{NOTES}{}", keys.hash("companions", &plain)));
        if kv::revision(view, &key)? > 0 {
            return Ok(Change::default());
        }
        Ok(Change::default().put(&key, keys.seal(key.as_bytes(), &plain)?))
    }

    /// Reads the notes of a photo that has had these `ids`.
    pub(super) fn all_of(
        view: &View,
        keys: &Keys,
        ids: impl IntoIterator<Item = Uuid>,
    ) -> Result<Vec<Self>> {
        let mut notes = Vec::new();
        for id in ids {
            kv::each(view, &fact_key(id, NOTES), None, |key, stored| {
                // An unreadable note must not stop the trash.
                if let Ok(Some(plain)) = keys.unseal(&key, &stored.value) {
                    notes.extend(json::decode(NOTES, &plain).ok());
                }
                Ok(ControlFlow::Continue(()))
            })?;
        }
        Ok(notes)
    }
}

/// Returns the change that records `id` as a version of the `noted` companion. It is empty if that is known already.
pub(super) fn link(view: &View, noted: Uuid, id: Uuid) -> Result<Change> {
    let key = fact_key(id, &format!("{NOTED_AS}{noted}"));
    if kv::revision(view, &key)? > 0 {
        return Ok(Change::default());
    }
    let change = Change::default().put(&key, Vec::new());
    Ok(if id == noted { change } else { change.put(&format!("{HEIRS}{noted}/{id}"), Vec::new()) })
}

/// Returns the UUIDs under which the capsule `id` or an earlier version of it was noted.
pub(super) fn noted_as(view: &View, id: Uuid) -> Result<Vec<Uuid>> {
    ids_below(view, &fact_key(id, NOTED_AS))
}

/// Returns the later versions of the `noted` companion.
pub(super) fn heirs(view: &View, noted: Uuid) -> Result<Vec<Uuid>> {
    ids_below(view, &format!("{HEIRS}{noted}/"))
}

/// Whether the file `id` was noted as a companion before the log entry `index`. Blocks.
pub(crate) fn was_companion_before(view: &View, id: Uuid, index: u64) -> Result<bool> {
    let mut is_older = false;
    kv::each(view, &fact_key(id, NOTED_AS), None, |_, stored| {
        is_older = stored.create < index;
        Ok(if is_older { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
    })?;
    Ok(is_older)
}

fn ids_below(view: &View, prefix: &str) -> Result<Vec<Uuid>> {
    let mut ids = Vec::new();
    kv::each(view, prefix, None, |key, _| {
        ids.extend(Uuid::try_parse_ascii(&key[prefix.len()..]).ok());
        Ok(ControlFlow::Continue(()))
    })?;
    Ok(ids)
}

/// Deletes the links to destroyed heirs.
pub(crate) async fn prune_heirs(records: &Arc<Records>) -> Result<()> {
    records.prune_keys(HEIRS, |rest| rest.rsplit('/').next()).await
}
