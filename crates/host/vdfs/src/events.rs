//! Entry events, derived from the key changes that watches see.

use crate::entry::{ID, SIDECARS, id_at};
use althing_capsules::{Capsules, attached, path};
use althing_protocol::{EXTENSION_ROLE, PublicKey, Result};
use althing_realm::{ChangedKey, LogEntry, Realm, View, changed_keys};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// The change of one entry by one entry of the log.
#[derive(Clone, Debug, Serialize)]
pub struct Event {
    /// The UUID. None if the entry is gone, and the log does not contain its id.
    pub id: Option<Uuid>,
    /// The path.
    pub path: String,
    /// The kind of change.
    #[serde(rename = "type")]
    pub kind: EventType,
    /// `extension:NAME` or `key:HEX`.
    pub writer: String,
    /// Index of the entry of the log.
    pub index: u64,
    /// The name of the sidecar that changed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sidecar: Option<String>,
}

/// If several of these happen to an entry at once, the event has the last one. A move is two events.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum EventType {
    /// The metadata changed.
    Metadata,
    /// A sidecar was written.
    Sidecar,
    /// The entry is new, or has new content.
    Written,
    /// The entry is gone.
    Deleted,
}

/// The path of the entry to which `key` belongs. None for a key outside the tree.
pub fn owner(key: &[u8]) -> Option<&str> {
    let key = str::from_utf8(key).ok()?;
    let path = attached::split(key).map_or(key, |(path, _)| path);
    (path.starts_with('/') && !path::is_reserved(path) && path::parse(path).is_ok()).then_some(path)
}

/// The paths of the entries that `log` has changed. Blocks.
pub fn changed_paths(log: &[LogEntry]) -> Result<BTreeSet<String>> {
    let mut paths = BTreeSet::new();
    for entry in log {
        paths.extend(changed_keys(entry)?.iter().filter_map(|it| owner(&it.key)).map(String::from));
    }
    Ok(paths)
}

/// The name of a key as a writer. An extension keeps its name when its key changes.
pub(crate) fn writer(realm: &Realm, key: &PublicKey) -> Result<String> {
    let (grants, _) = realm.grants()?;
    let extension = grants.roles(key).find_map(|role| role.strip_prefix(EXTENSION_ROLE));
    Ok(extension.map_or_else(|| format!("key:{key}"), |name| format!("extension:{name}")))
}

/// The events of the keys that the log entry `index` changed, deletions first. No grant is checked. Blocks.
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
            // Of two ids, one is left from an earlier entry at this path.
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
    // A reader that keeps entries by id must not lose an entry that has moved.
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
