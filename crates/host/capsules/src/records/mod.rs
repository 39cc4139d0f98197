//! Reads and writes capsule records in the replicated state. Does not check grants.

mod catalog;

pub(crate) use catalog::{Index, Path};

use crate::{Change, Found, Rule, identity::Deletions, mount, record::Record};
use althing_chunks::tasks::Tasks;
use althing_keys::Keyring;
use althing_protocol::{Error, Result, limits::TXN_OPS_MAX};
use althing_realm::{Freshness, Realm, View, blocking_with, kv};
use parking_lot::{Mutex, MutexGuard};
use std::sync::Arc;

pub(crate) struct Records {
    pub(crate) realm: Arc<Realm>,
    pub(crate) keyring: Arc<Keyring>,
    pub(crate) tasks: Tasks,
    pub(crate) deletions: Deletions,
    /// Last log index applied to the catalogue, and the number of realm keys available when it was built.
    position: tokio::sync::Mutex<(u64, usize)>,
    index: Mutex<Index>,
}

impl Records {
    pub(crate) fn new(tasks: Tasks, keyring: Arc<Keyring>) -> Self {
        let realm = Arc::clone(&tasks.0.realm);
        Self {
            realm,
            keyring,
            tasks,
            deletions: Deletions::default(),
            position: Default::default(),
            index: Mutex::default(),
        }
    }

    /// The catalog, as of the last [`catch_up`](Self::catch_up).
    pub(crate) fn index(&self) -> MutexGuard<'_, Index> {
        self.index.lock()
    }

    /// Runs `reader` on a blocking thread with a view of the requested freshness.
    pub(crate) async fn inspect<T: Send + 'static>(
        self: &Arc<Self>,
        read: Freshness,
        reader: impl FnOnce(&Self, &View) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        self.inspect_with(self, read, reader).await
    }

    /// Like [`Self::inspect`], but passes `part` to `reader` instead of `self`.
    pub(crate) async fn inspect_with<P: Send + Sync + 'static, T: Send + 'static>(
        &self,
        part: &Arc<P>,
        read: Freshness,
        reader: impl FnOnce(&P, &View) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let view = self.realm.view(read).await?;
        blocking_with(part, move |part| reader(part, &view)).await
    }

    /// The capsule at `path`, if there is one. Blocks.
    pub(crate) fn find(&self, view: &View, path: &str) -> Result<Option<Found>> {
        if let Some(mount) = mount::of(view, path)? {
            return self.find_in(view, &mount, path);
        }
        let Some(stored) = kv::get(view, path)? else { return Ok(None) };
        let Some(keys) = self.keyring.get(view)? else { return Ok(None) };
        let Some(record) = Record::open(&keys, path.as_bytes(), &stored.value)? else {
            return Ok(None);
        };
        Found::new(view, keys, path, record, stored.modify, Rule::of(view, path)?).map(Some)
    }

    /// Finds the first capsule path at or after `start` by scanning all keys, without using the catalogue. Blocks.
    pub(crate) fn first(&self, view: &View, prefix: &str, start: &str) -> Result<Option<Path>> {
        let Some(keys) = self.keyring.get(view)? else { return Ok(None) };
        let mut start = start.as_bytes().to_vec();
        while let Some(key) = kv::first(view, prefix, &start)? {
            if let Ok(path) = str::from_utf8(&key)
                && let Some(stored) = kv::get(view, path)?
                && let Ok(Some(_)) = Record::open(&keys, &key, &stored.value)
            {
                return Ok(Some(path.into()));
            }
            start = [&key[..], b"\0"].concat();
        }
        Ok(None)
    }

    /// Looks up the capsule at `path` with the requested freshness.
    pub(crate) async fn fetch(
        self: &Arc<Self>,
        read: Freshness,
        path: &str,
    ) -> Result<Option<Found>> {
        let path = path.to_owned();
        self.inspect(read, move |this, view| this.find(view, &path)).await
    }

    /// The capsule at `path`, or `not-found`. Blocks.
    pub(crate) fn require(&self, view: &View, path: &str) -> Result<Found> {
        self.find(view, path)?.ok_or_else(|| {
            let fault = match kv::get(view, path) {
                Ok(Some(_)) => "the key holds plain bytes; use `althing kv` for it",
                _ => "does not exist; `althing file list` shows the files, and with --deleted the trash",
            };
            Error::not_found(format!("file {path}: {fault}"))
        })
    }

    /// Commits a change signed by this node.
    pub(crate) async fn commit(&self, change: Change) -> Result<()> {
        change.submit_as(&self.realm, &self.tasks.0.key).await
    }

    /// Deletes `keys` as this node, in as many transactions as needed.
    pub(crate) async fn delete(&self, keys: Vec<String>) -> Result<()> {
        for some in keys.chunks(TXN_OPS_MAX) {
            let change = some.iter().fold(Change::default(), |change, key| change.delete(key));
            self.commit(change).await?;
        }
        Ok(())
    }
}
