//! Keys that are attached to a path: its metadata and its sidecars.
//!
//! They are stored below `PATH/.vdfs/`, so a grant for the path covers them. Capsule listings omit them. They are moved
//! and deleted with the path. Only `kv del` leaves them behind, so an attached key is valid only if it is no older than
//! the key at its path.

use crate::{Capsules, Change, mount, path, record::Record};
use althing_context::json;
use althing_keys::Keys;
use althing_protocol::{Error, Hash, Result, limits::TXN_OPS_MAX};
use althing_realm::{Realm, View, kv};
use std::ops::ControlFlow;
use uuid::Uuid;

pub use althing_protocol::capsules::attached as split;

/// The key component that separates a path from its attached key names.
pub const PART: &str = ".vdfs";
/// Name of a key that is rewritten with every change to attached keys, so that one condition guards them all.
pub const HEAD: &str = "entry";
/// Followed by the UUID of the entry, this names a key that keeps the UUID in the log when the entry is deleted.
pub const ID: &str = "id/";
/// Name of the key that holds the words of a paper, for the search.
pub const WORDS: &str = "words";
/// Maximum attached keys per path. A move must delete two sets and write one in a single transaction.
pub const KEYS_MAX: usize = (TXN_OPS_MAX - 2) / 3;

/// The key that is attached to `path` under `name`.
pub fn key(path: &str, name: &str) -> String {
    format!("{path}/{PART}/{name}")
}

/// Returns the names of the keys attached to `path` at or after log index `since`. Blocks.
pub fn names(view: &View, path: &str, since: u64) -> Result<Vec<String>> {
    let prefix = key(path, "");
    let mut names = Vec::new();
    kv::each(view, &prefix, None, |key, stored| {
        if stored.modify >= since {
            names.extend(str::from_utf8(&key[prefix.len()..]).map(str::to_owned));
        }
        Ok(if names.len() < KEYS_MAX { ControlFlow::Continue(()) } else { ControlFlow::Break(()) })
    })?;
    Ok(names)
}

/// The change that deletes the attached keys of `path`. Blocks.
pub fn removal(view: &View, path: &str) -> Result<Change> {
    let names = names(view, path, 0)?;
    Ok(names.iter().fold(Change::default(), |change, name| change.delete(&key(path, name))))
}

/// The UUID of the entry that the log index `created` made at `path`, unless it has stored one. All nodes derive the same,
/// so that a put need not write one.
pub fn entry_id(realm: &Realm, path: &str, created: u64) -> Uuid {
    let hash = Hash::of(&[&realm.id().0[..], &created.to_le_bytes(), path.as_bytes()].concat());
    uuid::Builder::from_custom_bytes(std::array::from_fn(|at| hash.0[at])).into_uuid()
}

/// The change that gives `path` an entry with nothing but the UUID `id`.
pub(crate) fn bare_entry(keys: &Keys, path: &str, id: Uuid) -> Result<Change> {
    let head = json::encode(
        &serde_json::json!({"id": id, "name": null, "entry_type": null, "metadata": {}}),
    );
    let (head_key, id_key) = (key(path, HEAD), key(path, &format!("{ID}{id}")));
    let change = Change::default().put(&head_key, keys.seal(head_key.as_bytes(), &head)?);
    Ok(change.put(&id_key, keys.seal(id_key.as_bytes(), &[])?))
}

/// Whether an entry's `head` holds only what the nodes create by themselves: a UUID, and the indexing result.
fn is_automatic(head: impl AsRef<[u8]>) -> bool {
    let head: serde_json::Value = serde_json::from_slice(head.as_ref()).unwrap_or_default();
    let is_bare = head["name"].is_null() && head["entry_type"].is_null();
    let is_only_indexed = head["embedding"].is_null() || head["embedding"]["source"].is_string();
    is_bare && head["metadata"] == serde_json::json!({}) && is_only_indexed
}

impl Capsules {
    /// The change that replaces the attached keys of `to` by those of `from`, and keeps the entry's UUID. Blocks.
    ///
    /// # Errors
    /// Fails if this node lacks the realm keys. Returns `conflict` if `from` has attached keys and `to` is in a mount.
    pub fn reattach(&self, view: &View, from: &str, to: &str) -> Result<Change> {
        let head = key(from, HEAD);
        let revision = kv::revision(view, &head)?;
        let change = removal(view, from)?.and(removal(view, to)?).expect(&head, Some(revision));
        let (Some(keys), Some(owner)) = (self.keyring.get(view)?, kv::get(view, from)?) else {
            return Ok(change);
        };
        let names = names(view, from, owner.create)?;
        if mount::is_mounted(view, to)? {
            if names.is_empty() {
                return Ok(change);
            }
            let sealed = kv::get(view, &head)?.map(|it| it.value).unwrap_or_default();
            // Every entry has two attached keys: its head and its id.
            if names.iter().filter(|name| *name != WORDS).count() == 2
                && keys.unseal(head.as_bytes(), &sealed)?.is_some_and(is_automatic)
            {
                return Ok(change);
            }
            return Err(Error::conflict(format!(
                "file {from}: has an entry with metadata or sidecars, which {to} cannot have; \
                 `althing file cp` copies only the file"
            )));
        }
        let is_derived = !names.iter().any(|name| name == HEAD);
        let change = change.and(self.copy_attached(view, from, to, names)?);
        if !is_derived || from.ends_with('/') || path::is_reserved(to) {
            return Ok(change);
        }
        Ok(change.and(bare_entry(&keys, to, entry_id(&self.realm, from, owner.create))?))
    }

    /// The change that copies the attached keys with these `names` from one path to another. Blocks.
    pub fn copy_attached(
        &self,
        view: &View,
        from: &str,
        to: &str,
        names: Vec<String>,
    ) -> Result<Change> {
        let mut change = Change::default();
        let Some(keys) = self.keyring.get(view)? else { return Ok(change) };
        for name in names {
            let old = key(from, &name);
            let new = key(to, &name);
            let Some(stored) = kv::get(view, &old)? else { continue };
            change = change.expect(&old, Some(stored.modify));
            if let Some(record) = Record::open(&keys, old.as_bytes(), &stored.value)? {
                let hold = self.store.ledger.hold(&record.links);
                change = change.put(&new, record.seal(&keys, &new)?).holding(hold);
            } else if let Some(plain) = keys.unseal(old.as_bytes(), &stored.value)? {
                change = change.put(&new, keys.seal(new.as_bytes(), &plain)?);
            }
        }
        Ok(change)
    }
}
