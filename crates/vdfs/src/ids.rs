//! The path of each id, in the memory of this node.
//!
//! A caller's grants end at its folder, so no caller could write an index for the whole realm. The first question
//! scans the tree, and later questions read the log since then. A node that nobody asks pays nothing.

use crate::{entry::id_at, owner};
use althing_capsules::Capsules;
use althing_protocol::{Error, Kind, Result};
use althing_realm::{Freshness, LogEntry, View, changed_keys, kv};
use std::{
    collections::{BTreeSet, HashMap},
    mem,
    ops::ControlFlow,
    sync::Arc,
};
use tokio::sync::Mutex;
use uuid::Uuid;

/// Entries of the log that are read at once, and their bytes.
const ENTRIES_MAX: u64 = 1_024;
const ENTRIES_BYTES_MAX: usize = 4 << 20;

#[derive(Default)]
pub(crate) struct Ids(Arc<Mutex<Index>>);

#[derive(Default)]
struct Index {
    paths: HashMap<Uuid, Arc<str>>,
    ids: HashMap<Arc<str>, Uuid>,
    /// The last entry of the log that the index includes. 0 before the first scan.
    position: u64,
}

impl Ids {
    /// The path of `id`, in a state that is as fresh as `read`.
    pub(crate) async fn path(
        &self,
        capsules: &Arc<Capsules>,
        id: Uuid,
        read: Freshness,
    ) -> Result<Option<String>> {
        let goal = capsules.realm().view(read).await?.applied().index;
        let (mut index, capsules) = (Arc::clone(&self.0).lock_owned().await, Arc::clone(capsules));
        // A task, because a client that hangs up must not throw a scan away.
        let found = tokio::spawn(async move {
            while index.position < goal {
                *index = mem::take(&mut *index).advance(&capsules, goal).await?;
            }
            Ok(index.paths.get(&id).map(ToString::to_string))
        });
        found.await.map_err(|error| Error::internal(format!("index of ids: {error}")))?
    }
}

impl Index {
    async fn advance(self, capsules: &Arc<Capsules>, goal: u64) -> Result<Self> {
        let log_is_shorter = goal - self.position <= ENTRIES_MAX.max(self.ids.len() as u64);
        if self.position > 0 && log_is_shorter {
            let followed = async {
                let entries = capsules
                    .realm()
                    .entries(self.position + 1, ENTRIES_MAX, ENTRIES_BYTES_MAX)
                    .await?;
                capsules
                    .look(Freshness::Local, move |capsules, view| {
                        self.follow(capsules, view, &entries)
                    })
                    .await
            };
            match followed.await {
                // The log was cut.
                Err(error) if error.kind == Kind::NotFound => {}
                followed => return followed,
            }
        }
        capsules.look(Freshness::Local, Self::scan).await
    }

    fn follow(mut self, capsules: &Capsules, view: &View, entries: &[LogEntry]) -> Result<Self> {
        let mut paths = BTreeSet::new();
        for entry in entries {
            paths.extend(
                changed_keys(entry)?
                    .iter()
                    .filter_map(|change| owner(&change.key))
                    .map(str::to_owned),
            );
        }
        for path in paths {
            self.note(&path, id_at(capsules, view, &path, u64::MAX)?);
        }
        self.position = entries.last().map_or(0, |entry| entry.index);
        Ok(self)
    }

    fn scan(capsules: &Capsules, view: &View) -> Result<Self> {
        let mut index = Self { position: view.applied().index, ..Self::default() };
        kv::each(view, "/", None, |key, _| {
            if let Some(path) = owner(&key).filter(|path| path.len() == key.len()) {
                index.note(path, id_at(capsules, view, path, u64::MAX)?);
            }
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(index)
    }

    fn note(&mut self, path: &str, id: Option<Uuid>) {
        // After a move, the new path may have been noted first.
        if let Some(old) = self.ids.remove(path)
            && self.paths.get(&old).is_some_and(|known| **known == *path)
        {
            self.paths.remove(&old);
        }
        if let Some(id) = id {
            let path = Arc::from(path);
            self.ids.insert(Arc::clone(&path), id);
            self.paths.insert(id, path);
        }
    }
}
