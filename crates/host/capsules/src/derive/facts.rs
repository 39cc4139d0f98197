//! Facts: small metadata values that other features extract from a capsule, such as a photo's date.
//!
//! Facts are keyed by capsule UUID rather than path, so they survive copying, moving and trashing, and nodes need no
//! grant in private folders. This module does not check grants.

use crate::{Body, Capsules, Change, Found, WHOLE, path, records::Records};
use althing_keys::Keys;
use althing_protocol::Result;
use althing_realm::{Freshness, View, blocking_with, kv};
use std::{
    ops::{ControlFlow, Range},
    sync::Arc,
};
use uuid::Uuid;
use zeroize::Zeroizing;

/// Key prefix for extracted metadata, followed by `UUID/NAME`.
pub(crate) const FACTS: &str = "/.althing/nodes/facts/";

pub(crate) fn fact_key(id: Uuid, name: &str) -> String {
    format!("{FACTS}{id}/{name}")
}

/// Reverses [`fact_key`].
pub(crate) fn split_fact_key(key: &str) -> Option<(Uuid, &str)> {
    let (id, name) = key.strip_prefix(FACTS)?.split_once('/')?;
    Some((Uuid::try_parse(id).ok()?, name))
}

/// The facts of one version of a file, which may be in the trash.
#[derive(Clone, Copy)]
pub struct FileFacts<'a> {
    pub(crate) view: &'a View,
    pub(crate) keys: &'a Keys,
    pub(crate) id: Uuid,
    /// Where the version is, or was.
    pub path: &'a str,
}

impl FileFacts<'_> {
    /// Returns the extracted metadata value `name`, if one is stored. Blocks.
    pub fn get(&self, name: &str) -> Result<Option<Zeroizing<Vec<u8>>>> {
        let key = fact_key(self.id, name);
        let stored = kv::get(self.view, &key)?;
        stored.map_or(Ok(None), |it| self.keys.unseal(key.as_bytes(), &it.value))
    }

    /// Returns a variant of the fact `name` that copies at other paths do not share. It does not reveal the path.
    pub fn name_for_copy(&self, name: &str) -> String {
        let copy = [self.id.as_bytes(), self.path.as_bytes()].concat();
        format!("{name}-{:.32}", self.keys.hash("fact of a copy", &copy).to_string())
    }
}

impl Found {
    /// Returns this version's facts, as `view` has them.
    pub fn facts<'a>(&'a self, view: &'a View) -> FileFacts<'a> {
        FileFacts { view, keys: &self.keys, id: self.record.details.id, path: &self.path }
    }

    /// Returns a variant of the fact `name` for what the `on-read` transforms of this path make of the file.
    pub fn name_for_result(&self, name: &str) -> String {
        self.result.map_or_else(|| name.to_owned(), |result| format!("{name}-{result}"))
    }

    /// Whether the policy lets the nodes read this file's words by themselves.
    pub fn is_read_automatically(&self) -> bool {
        self.rule.policy.read_papers != Some(false)
    }

    /// Builds a change that stores an extracted metadata value, for [`Capsules::commit_as_node`].
    pub fn note_fact(&self, name: &str, value: &[u8]) -> Result<Change> {
        let key = self.fact_key(name);
        Ok(Change::default().put(&key, self.keys.seal(key.as_bytes(), value)?))
    }

    /// Builds a change that gives this copy's own facts to a new copy at `to`. Blocks.
    pub(crate) fn facts_for_copy(&self, view: &View, to: &str) -> Result<Change> {
        let prefix = self.fact_key("");
        let suffix = self.facts(view).name_for_copy("");
        let copy = FileFacts { path: to, ..self.facts(view) };
        let mut changes = Vec::new();
        kv::each(view, &prefix, None, |key, stored| {
            if let Some(name) = String::from_utf8_lossy(&key[prefix.len()..]).strip_suffix(&suffix)
                && let Some(value) = self.keys.unseal(&key, &stored.value)?
            {
                changes.push(self.note_fact(&copy.name_for_copy(name), &value)?);
            }
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(changes.into_iter().fold(Change::default(), Change::and))
    }

    fn fact_key(&self, name: &str) -> String {
        fact_key(self.record.details.id, name)
    }
}

impl Capsules {
    /// Reads `range` of the original for metadata extraction. The bytes must not be exposed to clients.
    pub fn read_as_node(&self, found: &Found, range: Range<u64>) -> Body {
        found.original(&self.store, range)
    }

    /// Reads what the `on-read` transforms make of the file, for facts that every reader may learn.
    pub async fn read_result_as_node(&self, found: &Found) -> Result<Body> {
        self.results.bytes(found, WHOLE).await
    }

    /// Brings the paths that this module lists up to date with the node's state.
    pub async fn catch_up(&self) -> Result<()> {
        self.records.catch_up(Freshness::Local).await
    }

    /// The paths of the file that has the fact `name`, or a variant of it, at `key`. Blocks.
    pub fn paths_with_fact(&self, key: &[u8], name: &str) -> Vec<String> {
        let fact = str::from_utf8(key).ok().and_then(split_fact_key);
        let Some((id, _)) = fact.filter(|(_, own)| own.split('-').next() == Some(name)) else {
            return Vec::new();
        };
        let paths = self.records.index().paths_of(id);
        paths.iter().filter(|path| !path::is_reserved(path)).map(|path| path.to_string()).collect()
    }

    /// Whether a file at another path shares the facts of `found`. Blocks.
    pub fn has_copies(&self, found: &Found) -> bool {
        let paths = self.records.index().paths_of(found.record.details.id);
        paths.iter().any(|path| **path != *found.path)
    }

    /// Lists up to `count` capsule paths in order from `start`, excluding mounts and reserved paths. Blocks.
    pub fn paths_from(&self, start: &str, count: usize) -> Vec<String> {
        let index = self.records.index();
        let paths = index.from(start).filter(|path| !path::is_reserved(path));
        paths.take(count).map(|path| path.to_string()).collect()
    }
}

/// Deletes metadata extracted from destroyed capsules.
pub(super) async fn prune_facts(records: &Arc<Records>) -> Result<()> {
    // The catalog must be no older than the view, or a new capsule would count as destroyed.
    let view = records.realm.view(Freshness::Local).await?;
    records.catch_up(Freshness::Local).await?;
    let unused = blocking_with(records, move |records| {
        let mut unused = Vec::new();
        kv::each(&view, FACTS, None, |key, _| {
            let key = String::from_utf8_lossy(&key);
            if split_fact_key(&key).is_some_and(|(id, _)| !records.index().knows(id)) {
                unused.push(key.into_owned());
            }
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(unused)
    });
    records.delete(unused.await?).await
}
