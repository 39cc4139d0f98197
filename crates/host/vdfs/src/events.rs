//! Tree entry events, derived from key changes in the log.

use crate::entry::{SIDECARS, id_at};
use althing_capsules::{
    Capsules, FilePath,
    attached::{self, ID},
    path,
};
use althing_protocol::{EXTENSION_ROLE, PublicKey, Result};
use althing_realm::{ChangedKey, LogEntry, Realm, View, changed_keys};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// A change to one file or value, made by one log entry.
#[derive(Clone, Debug, Serialize)]
pub struct Event {
    /// The UUID. None if the entry is gone, and the log does not contain its id.
    pub id: Option<Uuid>,
    /// The path.
    pub path: String,
    /// The kind of change.
    #[serde(rename = "type")]
    pub kind: EventType,
    /// Who made the change: `extension:NAME` or `key:HEX`.
    pub writer: String,
    /// The log index of the change.
    pub index: u64,
    /// The name of the sidecar that changed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sidecar: Option<String>,
}

/// The kind of change. If several apply at once, the one listed last is reported. A move produces two events.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum EventType {
    /// The metadata changed.
    Metadata,
    /// A sidecar was written.
    Sidecar,
    /// The entry is new, or has new content.
    Written,
    /// The entry was deleted.
    Deleted,
}

/// The path of the entry to which `key` belongs. None for a key outside the tree.
pub fn owner(key: &[u8]) -> Option<&str> {
    let key = str::from_utf8(key).ok()?;
    let path = attached::split(key).map_or(key, |(path, _)| path);
    (path.starts_with('/') && !path::is_reserved(path) && FilePath::parse(path).is_ok())
        .then_some(path)
}

/// The paths of the entries that `log` has changed. Blocks.
pub fn changed_paths(log: &[LogEntry]) -> Result<BTreeSet<String>> {
    let mut paths = BTreeSet::new();
    for entry in log {
        paths.extend(changed_keys(entry)?.iter().filter_map(|it| owner(&it.key)).map(String::from));
    }
    Ok(paths)
}

/// Returns the writer name for `key`. Extensions are identified by name, which survives key changes.
pub(crate) fn writer(realm: &Realm, key: &PublicKey) -> Result<String> {
    let (grants, _) = realm.grants()?;
    let key = &grants.person_of(key);
    let extension = grants.roles(key).find_map(|role| role.strip_prefix(EXTENSION_ROLE));
    Ok(extension.map_or_else(|| format!("key:{key}"), |name| format!("extension:{name}")))
}

/// Builds events from the keys changed at log index `index`, deletions first. Does not check grants. Blocks.
///
/// # Errors
/// When this node's disk fails, or this node lacks the realm keys.
pub fn events(
    capsules: &Capsules,
    view: &View,
    index: u64,
    changes: &[ChangedKey],
) -> Result<Vec<Event>> {
    let mut by_path: BTreeMap<&str, Vec<&ChangedKey>> = BTreeMap::new();
    for change in changes {
        if let Some(path) = owner(&change.key) {
            by_path.entry(path).or_default().push(change);
        }
    }
    let mut events = Vec::new();
    for (path, changes) in by_path {
        let kind =
            changes.iter().map(|change| kind_of(change)).max().unwrap_or(EventType::Metadata);
        let is_deleted = kind == EventType::Deleted;
        let named = |start: &str| {
            let alike = changes.iter().filter(|change| change.value.is_none() == is_deleted);
            let mut names = alike.filter_map(|change| attached_name(change)?.strip_prefix(start));
            // Two ids are ambiguous, since one is left over from an earlier entry at this path.
            names.next().filter(|_| names.next().is_none())
        };
        let id = match named(ID).and_then(|id| id.parse().ok()) {
            None if !is_deleted => id_at(capsules, view, path, index)?,
            told => told,
        };
        let sidecar = named(SIDECARS).filter(|_| kind == EventType::Sidecar);
        events.push(Event {
            id,
            path: path.to_owned(),
            kind,
            writer: writer(capsules.realm(), &changes[0].author)?,
            index,
            sidecar: sidecar.and_then(|name| Some(name.split_once('/')?.1.to_owned())),
        });
    }
    // Emit deletions first, or consumers that track entries by id would drop a moved entry.
    events.sort_by_key(|event| event.kind != EventType::Deleted);
    Ok(events)
}

fn attached_name(change: &ChangedKey) -> Option<&str> {
    Some(attached::split(str::from_utf8(&change.key).ok()?)?.1)
}

fn kind_of(change: &ChangedKey) -> EventType {
    match (attached_name(change), &change.value) {
        (None, None) => EventType::Deleted,
        (None, Some(_)) => EventType::Written,
        (Some(name), Some(_)) if name.starts_with(SIDECARS) => EventType::Sidecar,
        (Some(_), _) => EventType::Metadata,
    }
}
