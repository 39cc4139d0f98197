//! Finds the private copies of a file, since deleting it then completes a move.
//!
//! Most copies share the UUID of their source. The others are noted among its facts, where every member sees them.

use crate::{
    Capsules, Change, Found,
    access::{SEAL, may},
    derive::fact_key,
    path,
    records::Records,
};
use althing_context::json;
use althing_keys::Keys;
use althing_operations::Context;
use althing_protocol::Result;
use althing_realm::{Freshness, View, kv};
use serde::{Deserialize, Serialize};
use std::{ops::ControlFlow, sync::Arc};
use uuid::Uuid;

/// Followed by a tag for the caller, so that each has one note per file.
const FACT: &str = "private-copies/";

/// A private copy that its maker cannot find by the source's UUID.
#[derive(Serialize, Deserialize)]
struct Note {
    path: String,
    id: Uuid,
}

impl Note {
    /// Returns the change that makes this the caller's note on capsule `source`.
    fn attach(&self, context: &Context, keys: &Keys, source: Uuid) -> Result<Change> {
        let key = fact_key(source, &fact_of(context, keys));
        Ok(Change::default().put(&key, keys.seal(key.as_bytes(), &json::encode(self))?))
    }
}

/// Returns the present paths of the noted copies of capsule `source`. Blocks.
pub(crate) fn noted(
    records: &Records,
    view: &View,
    keys: &Keys,
    source: Uuid,
) -> Result<Vec<String>> {
    noted_under(records, view, keys, &fact_key(source, FACT))
}

fn fact_of(context: &Context, keys: &Keys) -> String {
    format!("{FACT}{}", keys.hash("maker of a copy", context.caller.key.to_string().as_bytes()))
}

fn noted_under(records: &Records, view: &View, keys: &Keys, prefix: &str) -> Result<Vec<String>> {
    let mut notes = Vec::new();
    kv::each(view, prefix, None, |key, stored| {
        // An unreadable note must not stop the trash.
        if let Ok(Some(plain)) = keys.unseal(&key, &stored.value) {
            notes.extend(json::decode::<Note>(FACT, &plain).ok());
        }
        Ok(ControlFlow::Continue(()))
    })?;
    let mut paths = Vec::new();
    for Note { path, id } in notes {
        paths.extend(records.index().paths_of(id).iter().map(|path| path.to_string()));
        if let Ok(Some(file)) = records.find(view, &path)
            && id == file.record.details.id
        {
            paths.push(path);
        }
    }
    Ok(paths)
}

/// The file whose bytes a copy was made from.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct CopiedFile {
    path: String,
    id: Uuid,
}

impl From<&Found> for CopiedFile {
    fn from(file: &Found) -> Self {
        Self { path: file.path.clone(), id: file.record.details.id }
    }
}

impl Capsules {
    /// Call this before committing `copy`, which stores the bytes of `source` under a new UUID.
    pub async fn note_private_copy(
        self: &Arc<Self>,
        context: &Context,
        source: &CopiedFile,
        copy: Change,
    ) -> Result<Change> {
        let mut id = None;
        let (copy, _) = copy.amend(|details| id = Some(details.id))?;
        if let (Some(target), Some(id)) = (&copy.target, id)
            && self.would_hide(&source.path, &target.path)?
            && may_write(context, "put", &target.path)
        {
            let note = Note { path: target.path.to_string(), id };
            self.commit_as_node(note.attach(context, &target.keys, source.id)?).await?;
        }
        Ok(copy)
    }

    /// Notes `twin` as the caller's private copy of `file`, if it has the same content. Returns whether it did.
    pub(super) async fn adopt_private_twin(
        &self,
        context: &Context,
        file: &Found,
        twin: &Found,
    ) -> Result<bool> {
        let is_copy = twin.record.details.hash == file.record.details.hash
            && self.would_hide(&file.path, &twin.path)?
            && may(context, "get", &twin.path)
            && may_write(context, "put", &twin.path);
        if is_copy {
            let note = Note { path: twin.path.clone(), id: twin.record.details.id };
            self.commit_as_node(note.attach(context, &file.keys, file.record.details.id)?).await?;
        }
        Ok(is_copy)
    }

    /// Returns the caller's copy of the file at `path`, if deleting the file would leave it hidden there.
    pub async fn private_copy(
        self: &Arc<Self>,
        context: &Context,
        path: &str,
    ) -> Result<Option<String>> {
        match self.records.fetch(Freshness::Local, path).await? {
            Some(file) => self.private_copy_of(context, path, file.record.details.id).await,
            None => Ok(None),
        }
    }

    /// Like [`Self::private_copy`], for the version of `from` that has the UUID `id`.
    pub(crate) async fn private_copy_of(
        self: &Arc<Self>,
        context: &Context,
        from: &str,
        id: Uuid,
    ) -> Result<Option<String>> {
        self.records.catch_up(Freshness::Local).await?;
        let context = context.clone();
        let from = from.to_owned();
        let found = self.inspect(Freshness::Local, move |this, view| {
            let Some(keys) = this.keyring.get(view)? else { return Ok(None) };
            let linked = this.records.index().paths_of(id);
            let readable = linked.iter().filter(|path| may(&context, "get", path));
            let mut copies = Vec::from_iter(readable.map(|path| path.to_string()));
            let own_note = fact_key(id, &fact_of(&context, &keys));
            copies.extend(noted_under(&this.records, view, &keys, &own_note)?);
            for copy in copies {
                let is_own = !path::is_reserved(&copy) && may_write(&context, "put", &copy);
                if is_own && this.would_hide(&from, &copy)? {
                    return Ok(Some(copy));
                }
            }
            Ok(None)
        });
        found.await
    }
}

/// Whether the caller may make the write, or prepare it for another key to sign.
pub(super) fn may_write(context: &Context, method: &str, path: &str) -> bool {
    may(context, method, path) || may(context, SEAL, path)
}
