//! The paths that hold capsules, derived from the records. One scan builds the catalog, and the log keeps it current.
//!
//! The tree holds other keys too, perhaps millions. With the catalog, a list costs only as much as it shows.

use crate::{Capsules, Rule, keys::Keys, path, record::Record, store::Placement, tasks::lock};
use althing_protocol::{Kind, Result};
use althing_realm::{Freshness, LogEntry, View, blocking, changed_keys, kv};
use std::{
    collections::{BTreeMap, BTreeSet},
    ops::{Bound, ControlFlow},
    sync::{Arc, Mutex, MutexGuard},
};
use uuid::Uuid;

/// Entries of the log that are read at once, and their bytes.
const ENTRIES_MAX: u64 = 1_024;
const ENTRIES_BYTES_MAX: usize = 4 << 20;

pub(crate) type Path = Arc<str>;

#[derive(Default)]
pub(crate) struct Catalog {
    /// The last entry that the index includes, and the number of realm keys that opened its records.
    position: tokio::sync::Mutex<(u64, usize)>,
    index: Mutex<Index>,
}

impl Catalog {
    pub(crate) fn index(&self) -> MutexGuard<'_, Index> {
        lock(&self.index)
    }
}

#[derive(Default)]
pub(crate) struct Index {
    /// UUID and size of the capsule at each path.
    paths: BTreeMap<Path, (Uuid, u64)>,
    /// Number and bytes of the capsules outside the reserved path.
    pub(crate) totals: (u64, u64),
    /// Capsules whose chunks this node has yet to look for.
    pub(crate) to_fill: BTreeSet<Path>,
    /// The placement for which `to_fill` holds.
    placement: Placement,
    /// Capsules whose results may have no measure yet. Only the leader works on them.
    pub(crate) to_measure: BTreeSet<Path>,
    /// Capsules with a chunk that no node has.
    pub(crate) damaged: BTreeSet<Path>,
}

impl Index {
    fn note(&mut self, keys: &Keys, key: &[u8], value: Option<&[u8]>) {
        let Ok(path) = str::from_utf8(key) else { return };
        if let Some(prefix) = path.strip_prefix(path::POLICIES) {
            self.to_measure
                .extend(self.under(prefix).into_iter().filter(|path| Rule::applies_to(path)));
        }
        let weight = u64::from(!path::is_reserved(path));
        if let Some((_, size)) = self.paths.remove(path) {
            self.totals = (self.totals.0 - weight, self.totals.1 - weight * size);
            for set in [&mut self.to_fill, &mut self.to_measure, &mut self.damaged] {
                set.remove(path);
            }
        }
        // A record under a lost key is left out here. A read of its path names the key.
        if let Some(Ok(Some(record))) = value.map(|value| Record::open(keys, key, value)) {
            let path = Path::from(path);
            self.totals = (self.totals.0 + weight, self.totals.1 + weight * record.size());
            self.to_fill.insert(Arc::clone(&path));
            self.to_measure.extend(Rule::applies_to(&path).then(|| Arc::clone(&path)));
            self.paths.insert(path, (record.details.id, record.size()));
        }
    }

    /// With other members, this node may have become a keeper, or a lost chunk may be back.
    fn note_placement(&mut self, placement: Placement) {
        if self.placement != placement {
            self.placement = placement;
            self.to_fill = self.paths.keys().cloned().collect();
        }
    }

    /// The paths from `start` on, in the order of their bytes.
    pub(crate) fn from(&self, start: Bound<&str>) -> impl Iterator<Item = &Path> + use<'_> {
        self.paths.range::<str, _>((start, Bound::Unbounded)).map(|(path, _)| path)
    }

    /// The path `prefix`, and all paths below it.
    pub(crate) fn under(&self, prefix: &str) -> Vec<Path> {
        let alike = self.from(Bound::Included(prefix)).take_while(|path| path.starts_with(prefix));
        alike
            .filter(|path| althing_protocol::is_prefix(prefix.as_bytes(), path.as_bytes()))
            .cloned()
            .collect()
    }

    /// The paths of the capsule `id`.
    pub(crate) fn paths_of(&self, id: Uuid) -> Vec<Path> {
        self.paths
            .iter()
            .filter(|(_, (found, _))| *found == id)
            .map(|(path, _)| Arc::clone(path))
            .collect()
    }

    pub(crate) fn set_damaged(&mut self, path: &Path, is_damaged: bool) {
        match is_damaged && self.paths.contains_key(path) {
            true => self.damaged.insert(Arc::clone(path)),
            false => self.damaged.remove(path),
        };
    }
}

impl Capsules {
    /// Brings the catalog to a state that is as fresh as `read`.
    pub(crate) async fn catch_up(self: &Arc<Self>, read: Freshness) -> Result<()> {
        self.realm.view(read).await?;
        let this = Arc::clone(self);
        // A task, because a client that hangs up must not part the index from its position.
        self.tasks.spawn(async move { this.advance().await }).await
    }

    async fn advance(self: &Arc<Self>) -> Result<()> {
        let mut position = self.catalog.position.lock().await;
        let now = self.look(Freshness::Local, |this, view| {
            Ok((view.applied().index, this.keyring.get(view)?))
        });
        // Without keys there is no capsule, so such a realm pays nothing here.
        let (last, Some(keys)) = now.await? else { return Ok(()) };
        while position.1 == keys.all().len() && position.0 < last {
            match self.follow(&keys, position.0 + 1, ENTRIES_MAX.min(last - position.0)).await {
                Ok(Some(index)) => position.0 = index,
                Err(error) if error.kind != Kind::NotFound => return Err(error),
                // The log was cut.
                _ => break,
            }
        }
        if *position != (last, keys.all().len()) {
            *position =
                self.look(Freshness::Local, move |this, view| this.scan(view, &keys)).await?;
        }
        let placement = self.store.placement()?;
        self.catalog.index().note_placement(placement);
        Ok(())
    }

    /// Notes the changes of some entries, and gives the index of the last one.
    async fn follow(
        self: &Arc<Self>,
        keys: &Arc<Keys>,
        from: u64,
        count: u64,
    ) -> Result<Option<u64>> {
        let entries: Vec<LogEntry> = self.realm.entries(from, count, ENTRIES_BYTES_MAX).await?;
        let (this, keys) = (Arc::clone(self), Arc::clone(keys));
        blocking(move || {
            for entry in &entries {
                let (changes, mut index) = (changed_keys(entry)?, this.catalog.index());
                changes
                    .iter()
                    .for_each(|change| index.note(&keys, &change.key, change.value.as_deref()));
            }
            Ok(entries.last().map(|entry| entry.index))
        })
        .await
    }

    fn scan(&self, view: &View, keys: &Keys) -> Result<(u64, usize)> {
        let mut index = Index::default();
        kv::each(view, "/", None, |key, stored| {
            index.note(keys, &key, Some(&stored.value));
            Ok(ControlFlow::Continue(()))
        })?;
        *self.catalog.index() = index;
        Ok((view.applied().index, keys.all().len()))
    }
}
