//! Facts about all entries of a folder, in the memory of this node.
//!
//! A caller's grants are limited to its folder, so no caller could write an index for the whole realm. The first query
//! scans the tree, and later queries read the log since then. Facts that are never queried cost nothing.

use crate::{changed_paths, owner};
use althing_capsules::Capsules;
use althing_context::{Followed, Follower};
use althing_operations::task::spawn;
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, LogEntry, View, kv};
use std::{mem, ops::ControlFlow, sync::Arc};
use tokio::sync::{Mutex, OwnedMappedMutexGuard, OwnedMutexGuard};

const FOLLOWER: Follower = Follower { entries_max: 1_024, bytes_max: 4 << 20 };

/// One kind of facts.
pub(crate) trait Facts: Default + Send + 'static {
    /// Replaces the facts about `path` by the facts in `view`, where the entry may be gone. Blocks.
    fn note(&mut self, capsules: &Capsules, view: &View, path: &str) -> Result<()>;

    /// Called when a scan reaches `key`, which is `path` itself or is attached to it. Blocks.
    fn meet(&mut self, capsules: &Capsules, view: &View, path: &str, key: &[u8]) -> Result<()> {
        if key == path.as_bytes() { self.note(capsules, view, path) } else { Ok(()) }
    }
}

#[derive(Clone)]
pub(crate) struct Mirror<T> {
    /// The facts are about the entries below this folder. It ends with a slash.
    pub(crate) folder: Arc<str>,
    state: Arc<Mutex<State<T>>>,
}

#[derive(Default)]
pub(crate) struct State<T> {
    facts: T,
    /// The last entry of the log that the facts include. 0 before the first scan.
    position: u64,
    /// The number of entries in the last scan. If the log has grown by more, rescanning is cheaper.
    scanned: u64,
}

impl<T: Facts> Mirror<T> {
    pub(crate) fn of(folder: &str) -> Self {
        Self { folder: folder.into(), state: Arc::default() }
    }

    /// The facts of a state that is as fresh as `read`. Other queries wait while the guard is held.
    pub(crate) async fn facts(
        &self,
        capsules: &Arc<Capsules>,
        read: Freshness,
    ) -> Result<OwnedMappedMutexGuard<State<T>, T>> {
        let goal = capsules.realm().view(read).await?.applied().index;
        let mut state = Arc::clone(&self.state).lock_owned().await;
        let capsules = Arc::clone(capsules);
        let folder = Arc::clone(&self.folder);
        // A task, because a client that hangs up must not throw a scan away.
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
            if let Followed::Entries(position, state) =
                FOLLOWER.follow(realm, first, goal, note).await?
            {
                return Ok(Self { position, ..state });
            }
        }
        capsules
            .inspect(Freshness::Local, move |capsules, view| Self::scan(capsules, view, &folder))
            .await
    }

    fn follow(
        mut self,
        capsules: &Capsules,
        view: &View,
        folder: &str,
        entries: &[LogEntry],
    ) -> Result<Self> {
        for path in changed_paths(entries)?.iter().filter(|path| path.starts_with(folder)) {
            self.facts.note(capsules, view, path)?;
        }
        Ok(self)
    }

    fn scan(capsules: &Capsules, view: &View, folder: &str) -> Result<Self> {
        let mut state = Self { position: view.applied().index, ..Self::default() };
        kv::each(view, folder, None, |key, _| {
            if let Some(path) = owner(&key) {
                state.facts.meet(capsules, view, path, &key)?;
                state.scanned += u64::from(path.len() == key.len());
            }
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(state)
    }
}
