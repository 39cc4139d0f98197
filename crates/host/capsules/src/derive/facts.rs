//! Small facts that another feature has read from a capsule, like the date of a photo.
//!
//! Their key has the capsule's UUID and no path. So they follow each copy and move, also into the trash, and the nodes
//! need no grant in a private folder. No grant is checked here.

use crate::{Body, Capsules, Change, Found, path, records::Records};
use althing_protocol::Result;
use althing_realm::{Freshness, View, blocking_with, kv};
use std::{
    ops::{ControlFlow, Range},
    sync::Arc,
};
use uuid::Uuid;
use zeroize::Zeroizing;

/// A fact is stored at this prefix, the UUID, a slash and its name.
const FACTS: &str = "/.althing/nodes/facts/";

impl Found {
    /// The fact `name` of this capsule, if a node has noted it. Blocks.
    pub fn fact(&self, view: &View, name: &str) -> Result<Option<Zeroizing<Vec<u8>>>> {
        let key = self.fact_key(name);
        kv::get(view, &key)?.map_or(Ok(None), |it| self.keys.unseal(key.as_bytes(), &it.value))
    }

    /// The change that notes a fact, for [`Capsules::commit_as_node`].
    pub fn note_fact(&self, name: &str, value: &[u8]) -> Result<Change> {
        let key = self.fact_key(name);
        Ok(Change::default().put(&key, self.keys.seal(key.as_bytes(), value)?))
    }

    fn fact_key(&self, name: &str) -> String {
        format!("{FACTS}{}/{name}", self.record.details.id)
    }
}

impl Capsules {
    /// The stored bytes in `range`, for reading facts. They must not reach a client.
    pub fn read_as_node(&self, found: &Found, range: Range<u64>) -> Body {
        found.original(&self.store, range)
    }

    /// Up to `count` paths of capsules from `start` on, in order, without mounts and reserved paths. Blocks.
    pub fn paths_from(&self, start: &str, count: usize) -> Vec<String> {
        let index = self.records.index();
        let paths = index.from(start).filter(|path| !path::is_reserved(path));
        paths.take(count).map(|path| path.to_string()).collect()
    }

    /// The paths at which capsules were written since the last call. So a node can have only one caller.
    /// None after a start, and if there were too many: the caller must then go through [all](Self::paths_from).
    pub async fn take_written(&self) -> Result<Option<Vec<String>>> {
        self.records.catch_up(Freshness::Local).await?;
        Ok(self.records.index().written.replace(Vec::new()))
    }
}

/// Deletes the facts of destroyed capsules.
pub(super) async fn prune_facts(records: &Arc<Records>) -> Result<()> {
    // The catalog must be no older than the view, or a new capsule would count as destroyed.
    let view = records.realm.view(Freshness::Local).await?;
    records.catch_up(Freshness::Local).await?;
    let unused = blocking_with(records, move |records| {
        let mut unused = Vec::new();
        kv::each(&view, FACTS, None, |key, _| {
            let key = String::from_utf8_lossy(&key);
            let id = key[FACTS.len()..].split('/').next().and_then(|id| Uuid::try_parse(id).ok());
            if id.is_some_and(|id| !records.index().knows(id)) {
                unused.push(key.into_owned());
            }
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(unused)
    });
    records.delete(unused.await?).await
}
