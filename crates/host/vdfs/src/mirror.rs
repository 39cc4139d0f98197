//! In-memory indexes over a folder's entries.
//!
//! They are not stored in the realm, since callers' grants are limited to their own folders. Each is built by a scan on
//! first use and then updated from the log, so unused indexes cost nothing.

use crate::owner;
use althing_capsules::Capsules;
use althing_context::{Followed, Follower};
use althing_operations::task::spawn;
use althing_protocol::{Error, Result};
use althing_realm::{ChangedKey, Freshness, LogEntry, View, blocking_with, changed_keys, kv};
use std::{collections::BTreeSet, mem, ops::ControlFlow, sync::Arc};
use tokio::sync::{Mutex, OwnedMappedMutexGuard, OwnedMutexGuard};

const FOLLOWER: Follower = Follower { entries_max: 1_024, bytes_max: 4 << 20 };

/// An index derived from tree entries.
pub(crate) trait Facts: Default + Send + 'static {
    /// The key prefix of settings that affect many entries. A change there causes a new scan.
    const SETTINGS: Option<&str> = None;

    /// The name of a fact of files that the index depends on.
    const FILE_FACT: Option<&str> = None;

    /// Reindexes `path` from `view`, or removes it if it no longer exists. Blocks.
    fn note(&mut self, capsules: &Capsules, view: &View, path: &str) -> Result<()>;

    /// Called when a scan reaches `key`, which is `path` itself, is attached to it, or is its file's fact. Blocks.
    fn meet(&mut self, capsules: &Capsules, view: &View, path: &str, key: &[u8]) -> Result<()> {
        if key == path.as_bytes() { self.note(capsules, view, path) } else { Ok(()) }
    }
}

#[derive(Clone)]
pub(crate) struct Mirror<T> {
    /// The indexed folder, with a trailing slash.
    pub(crate) folder: Arc<str>,
    state: Arc<Mutex<State<T>>>,
}

#[derive(Default)]
pub(crate) struct State<T> {
    facts: T,
    /// The last log index applied, or 0 before the first scan.
    position: u64,
    /// The number of entries in the last scan. If the log has grown by more, rescanning is cheaper.
    scanned: u64,
}

impl<T: Facts> Mirror<T> {
    pub(crate) fn of(folder: &str) -> Self {
        Self { folder: folder.into(), state: Arc::default() }
    }

    /// Brings the index up to date, unless it has never been used.
    pub(crate) async fn refresh(&self, capsules: &Arc<Capsules>) -> Result<()> {
        let is_built = self.state.lock().await.position > 0;
        if is_built { self.facts(capsules, Freshness::Local).await.map(drop) } else { Ok(()) }
    }

    /// Updates the index to the requested freshness and locks it. Other queries wait while the guard is held.
    pub(crate) async fn facts(
        &self,
        capsules: &Arc<Capsules>,
        read: Freshness,
    ) -> Result<OwnedMappedMutexGuard<State<T>, T>> {
        let goal = capsules.realm().view(read).await?.applied().index;
        let mut state = Arc::clone(&self.state).lock_owned().await;
        let capsules = Arc::clone(capsules);
        let folder = Arc::clone(&self.folder);
        // Spawn a task, so that a client disconnect does not discard a scan in progress.
        let advanced = spawn(async move {
            while state.position < goal {
                *state =
                    mem::take(&mut *state).advance(&capsules, Arc::clone(&folder), goal).await?;
            }
            Ok(OwnedMutexGuard::map(state, |state| &mut state.facts))
        });
        advanced.await.map_err(|error| Error::internal(format!("index of entries: {error}")))?
    }
}

impl<T: Facts> State<T> {
    async fn advance(self, capsules: &Arc<Capsules>, folder: Arc<str>, goal: u64) -> Result<Self> {
        let view = capsules.realm().view(Freshness::Local).await?;
        if T::FILE_FACT.is_some() {
            capsules.catch_up().await?;
        }
        let log_is_shorter = goal - self.position <= FOLLOWER.entries_max.max(self.scanned);
        if self.position > 0 && log_is_shorter {
            let realm = capsules.realm();
            let first = self.position + 1;
            let folder = Arc::clone(&folder);
            let note = |entries: Vec<_>| {
                capsules.inspect(Freshness::Local, move |capsules, view| {
                    self.follow(capsules, view, &folder, &entries)
                })
            };
            if let Followed::Entries(position, Some(state)) =
                FOLLOWER.follow(realm, first, goal, note).await?
            {
                return Ok(Self { position, ..state });
            }
        } else {
            // Do not hold two indexes during the scan.
            drop(self);
        }
        blocking_with(capsules, move |capsules| Self::scan(capsules, &view, &folder)).await
    }

    /// Returns `None` if `entries` call for a new scan.
    fn follow(
        mut self,
        capsules: &Capsules,
        view: &View,
        folder: &str,
        entries: &[LogEntry],
    ) -> Result<Option<Self>> {
        let mut paths = BTreeSet::new();
        for entry in entries {
            for ChangedKey { key, .. } in changed_keys(entry)? {
                if T::SETTINGS.is_some_and(|prefix| key.starts_with(prefix.as_bytes())) {
                    return Ok(None);
                }
                paths.extend(owner(&key).map(String::from));
                paths.extend(Self::paths_with_fact(capsules, &key));
            }
        }
        for path in paths.iter().filter(|path| path.starts_with(folder)) {
            self.facts.note(capsules, view, path)?;
        }
        Ok(Some(self))
    }

    fn scan(capsules: &Capsules, view: &View, folder: &str) -> Result<Self> {
        let mut state = Self { position: view.applied().index, ..Self::default() };
        kv::each(view, folder, None, |key, _| {
            if let Some(path) = owner(&key) {
                state.facts.meet(capsules, view, path, &key)?;
                state.scanned += u64::from(path.len() == key.len());
            }
            for path in Self::paths_with_fact(capsules, &key) {
                state.facts.meet(capsules, view, &path, &key)?;
            }
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(state)
    }

    fn paths_with_fact(capsules: &Capsules, key: &[u8]) -> Vec<String> {
        T::FILE_FACT.map(|name| capsules.paths_with_fact(key, name)).unwrap_or_default()
    }
}
