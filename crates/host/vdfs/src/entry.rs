//! Stored and client-facing representations of a tree entry.

use crate::{
    Tree,
    limits::{METADATA_BYTES_MAX, NAME_BYTES_MAX},
    similar::Embedding,
};
use althing_capsules::{
    Capsules, Change, Found,
    attached::{self, HEAD, ID},
};
use althing_context::json::encode;
use althing_operations::Context;
use althing_protocol::{Error, Hash, Result, json};
use althing_realm::{
    View,
    kv::{self, Stored},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use uuid::Uuid;

/// Name prefix for attached keys.
pub(crate) const SIDECARS: &str = "sidecars/";

/// Metadata fields, grouped by namespace.
pub type Metadata = BTreeMap<String, Map<String, Value>>;

/// A file or value in the tree, with its metadata.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Entry {
    /// The UUID, which is stable across content changes and `move_entry`.
    pub id: String,
    /// The display name. Default: the last part of the path.
    pub name: String,
    /// The path.
    pub path: String,
    /// The type set by the creator. Default: `file` for a capsule, `value` for plain bytes.
    pub entry_type: String,
    /// Metadata fields, grouped by namespace.
    pub metadata: Metadata,
    /// The content size in bytes.
    pub size: u64,
    /// Identifies the bytes that a read returns.
    pub hash: String,
    /// Index of the log entry that wrote the content.
    pub revision: u64,
    /// The media type of a capsule. Absent for plain bytes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub content_type: Option<String>,
    /// The time at which a capsule was put, in microseconds since the Unix epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub modified_us: Option<u64>,
}

/// An entry's id and metadata, stored at `PATH/.vdfs/entry`.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Head {
    pub(crate) id: Uuid,
    pub(crate) name: Option<String>,
    pub(crate) entry_type: Option<String>,
    pub(crate) metadata: Metadata,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) embedding: Option<Embedding>,
}

impl Head {
    /// Reads the header and its revision for the key created at log index `created`. Blocks.
    pub(crate) fn read(
        capsules: &Capsules,
        view: &View,
        path: &str,
        created: u64,
    ) -> Result<(Self, u64)> {
        let key = attached::key(path, HEAD);
        let stored = kv::get(view, &key)?;
        let revision = stored.as_ref().map_or(0, |stored| stored.modify);
        if let Some(stored) = stored.filter(|stored| stored.modify >= created)
            && let Some(plain) = capsules.keyring.unseal_value(view, &key, &stored.value)?
        {
            let head = serde_json::from_slice(&plain).map_err(|error| {
                Error::conflict(format!("{key}: cannot be read ({error}); upgrade this node"))
            })?;
            return Ok((head, revision));
        }
        let id = attached::entry_id(capsules.realm(), path, created);
        Ok((Self { id, ..Self::default() }, revision))
    }

    /// Builds a change that stores this header for `path`.
    pub(crate) async fn write(&self, capsules: &Capsules, path: &str) -> Result<Change> {
        self.check()?;
        let head = capsules.seal_value(&attached::key(path, HEAD), &encode(self)).await?;
        let id = attached::key(path, &format!("{ID}{}", self.id));
        Ok(head.and(capsules.seal_value(&id, &[]).await?))
    }

    pub(crate) fn check(&self) -> Result<()> {
        self.name.iter().try_for_each(|name| check_name("name", name))?;
        self.entry_type.iter().try_for_each(|name| check_name("entry_type", name))?;
        self.metadata.keys().try_for_each(|name| check_name("namespace", name))?;
        let metadata = encode(&self.metadata);
        if metadata.len() > METADATA_BYTES_MAX {
            return Err(Error::invalid(format!(
                "metadata: would have {} bytes; use at most {METADATA_BYTES_MAX}, and a sidecar for more",
                metadata.len()
            )));
        }
        // Reject metadata nested too deeply to parse back, which would break listings of its folder.
        json::read("metadata", &metadata).map(drop)
    }
}

/// A tree entry loaded from one view.
pub(crate) struct Loaded {
    pub(crate) path: String,
    pub(crate) content: Stored,
    pub(crate) capsule: Option<Found>,
    pub(crate) head: Head,
    head_revision: u64,
}

impl Loaded {
    /// Loads the entry at `path`, if any. Blocks.
    pub(crate) fn at(capsules: &Capsules, view: &View, path: &str) -> Result<Option<Self>> {
        let Some(content) = kv::get(view, path)? else { return Ok(None) };
        let (head, head_revision) = Head::read(capsules, view, path, content.create)?;
        let capsule = capsules.find(view, path)?;
        Ok(Some(Self { path: path.to_owned(), content, capsule, head, head_revision }))
    }

    /// Builds a change that commits only if the entry is unmodified since it was loaded.
    pub(crate) fn guard(&self) -> Change {
        Change::default()
            .expect(&self.path, Some(self.content.modify))
            .expect(&attached::key(&self.path, HEAD), Some(self.head_revision))
    }

    pub(crate) fn check_revision(&self, expected: Option<u64>) -> Result<()> {
        let Self { path, content: Stored { modify, .. }, .. } = self;
        match expected.filter(|expected| expected != modify) {
            Some(expected) => Err(Error::conflict(format!(
                "entry {path}: has revision {modify}, not {expected}; read it again"
            ))),
            None => Ok(()),
        }
    }

    /// Identifies the bytes that a read returns.
    pub(crate) fn hash(&self) -> String {
        self.capsule
            .as_ref()
            .map_or_else(|| Hash::of(&self.content.value).to_string(), Found::version)
    }

    pub(crate) fn show(mut self, capsules: &Capsules, context: &Context) -> Result<Entry> {
        self.capsule = self.capsule.map(|found| capsules.for_reader(context, found)).transpose()?;
        let hash = self.hash();
        let Self { path, content, capsule, head, .. } = self;
        let shown = capsule.as_ref().map(|found| found.show(context));
        let kind = if shown.is_some() { "file" } else { "value" };
        Ok(Entry {
            id: head.id.to_string(),
            name: head.name.unwrap_or_else(|| althing_capsules::path::name(&path).to_owned()),
            entry_type: head.entry_type.unwrap_or_else(|| kind.to_owned()),
            metadata: head.metadata,
            size: shown.as_ref().map_or(content.value.len() as u64, |shown| shown.size),
            hash,
            revision: content.modify,
            modified_us: shown.as_ref().map(|shown| shown.modified_us),
            content_type: shown.map(|shown| shown.content_type),
            path,
        })
    }
}

impl Tree {
    /// The metadata of the entry at `path`. No grant is checked. Blocks.
    pub fn metadata(&self, view: &View, path: &str) -> Result<Metadata> {
        let Some(content) = kv::get(view, path)? else { return Ok(Metadata::new()) };
        Ok(Head::read(&self.capsules, view, path, content.create)?.0.metadata)
    }
}

/// The id of the entry at `path`, if it already existed at the log entry `index`. Blocks.
pub(crate) fn id_at(
    capsules: &Capsules,
    view: &View,
    path: &str,
    index: u64,
) -> Result<Option<Uuid>> {
    let Some(content) = kv::get(view, path)?.filter(|content| content.create <= index) else {
        return Ok(None);
    };
    Ok(Some(Head::read(capsules, view, path, content.create)?.0.id))
}

pub(crate) fn check_name(field: &str, name: &str) -> Result<()> {
    if (1..=NAME_BYTES_MAX).contains(&name.len()) && !name.contains(char::is_control) {
        return Ok(());
    }
    Err(Error::invalid(format!(
        "{field}: expected 1 to {NAME_BYTES_MAX} bytes, without control characters"
    )))
}
