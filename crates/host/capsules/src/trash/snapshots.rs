//! Snapshots of folders, and their schedules.
//!
//! A snapshot is a single key and copies no data. It covers the files that existed when the key was written. If one is
//! later deleted or replaced, the trash retains it for as long as the key exists.

use super::{Trash, Version};
use crate::{Change, limits::SNAPSHOTS_MAX, path};
use althing_context::json;
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, View, kv, now_us};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, UNIX_EPOCH},
};

/// Key prefix for snapshots, followed by the name and folder.
const SNAPSHOTS: &str = "/.althing/nodes/snapshots/";
/// Key prefix for snapshot schedules, followed by the folder.
const SCHEDULES: &str = "/.althing/snapshot-schedules";

/// A point-in-time snapshot of a folder.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct FolderSnapshot {
    /// The folder.
    pub folder: String,
    /// The name.
    pub name: String,
    /// When the snapshot was taken, in microseconds since the Unix epoch.
    pub time_us: u64,
    /// The log index at which the snapshot was taken.
    pub index: u64,
    /// Whether a schedule took the snapshot, and will remove it.
    pub scheduled: bool,
}

impl FolderSnapshot {
    /// A snapshot that a user requests. Without a name, it is named after the current time.
    pub(crate) fn manual(folder: String, name: Option<String>) -> Self {
        let time_us = now_us();
        let time = humantime::format_rfc3339_seconds(UNIX_EPOCH + Duration::from_micros(time_us));
        let name = name.unwrap_or_else(|| time.to_string());
        Self { folder, name, time_us, index: 0, scheduled: false }
    }

    fn scheduled(folder: String) -> Self {
        Self { scheduled: true, ..Self::manual(folder, None) }
    }

    pub(crate) fn key(&self) -> String {
        format!("{SNAPSHOTS}{}{}", self.name, self.folder)
    }
}

/// A schedule for periodic snapshots of a folder.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct SnapshotSchedule {
    /// The folder.
    pub folder: String,
    /// The time between two snapshots.
    pub every_seconds: u64,
    /// How many scheduled snapshots to retain.
    pub keep: usize,
}

impl SnapshotSchedule {
    pub(crate) fn key(folder: &str) -> String {
        format!("{SCHEDULES}{folder}")
    }

    /// Loads all schedules. Blocks.
    pub(crate) fn all(view: &View) -> Result<Vec<Self>> {
        let all = kv::below(view, SCHEDULES)?;
        all.iter().map(|(folder, stored)| json::decode(&Self::key(folder), &stored.value)).collect()
    }

    /// The next step: remove the oldest snapshot if there are too many, or else take one if it is due.
    fn step(&self, snapshots: &Snapshots) -> Result<Change> {
        let own = Vec::from_iter(snapshots.of_folder(&self.folder).filter(|it| it.scheduled));
        if own.len() > self.keep {
            return Ok(Change::default().delete(&own[0].key()));
        }
        // Use the absolute difference, so that a future-dated snapshot cannot stall the schedule.
        let age_seconds = own.last().map(|last| now_us().abs_diff(last.time_us) / 1_000_000);
        if age_seconds.is_some_and(|age| age < self.every_seconds) {
            return Ok(Change::default());
        }
        snapshots.add(&FolderSnapshot::scheduled(self.folder.clone()))
    }
}

/// All folder snapshots as of one log index.
pub(crate) struct Snapshots {
    /// Snapshots by folder, oldest first.
    all: BTreeMap<String, Vec<FolderSnapshot>>,
    /// Log index at which the snapshots were loaded.
    index: u64,
}

impl Snapshots {
    /// Loads all snapshots from `view`. Blocks.
    pub(crate) fn of(view: &View) -> Result<Self> {
        let mut all = BTreeMap::<_, Vec<_>>::new();
        let mut keys = kv::below(view, SNAPSHOTS)?;
        keys.sort_by_key(|(_, stored)| stored.create);
        for (name, stored) in keys {
            let snapshot = json::decode(&format!("{SNAPSHOTS}{name}"), &stored.value)?;
            let snapshot = FolderSnapshot { index: stored.create, ..snapshot };
            all.entry(snapshot.folder.clone()).or_default().push(snapshot);
        }
        Ok(Self { all, index: view.applied().index })
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &FolderSnapshot> {
        self.all.values().flatten()
    }

    pub(crate) fn of_folder(
        &self,
        folder: &str,
    ) -> impl Iterator<Item = &FolderSnapshot> + use<'_> {
        self.all.get(folder).into_iter().flatten()
    }

    /// Whether any snapshot contains `version`. Conservatively true if it was dropped after loading, since a newer
    /// snapshot might.
    pub(crate) fn have(&self, version: &Version) -> bool {
        let mut above = path::prefixes(&version.path).flat_map(|folder| self.of_folder(folder));
        version.position.index > self.index
            || above.any(|snapshot| version.lived_at(snapshot.index))
    }

    /// The snapshot `name` of the nearest folder at or above `path`.
    pub(super) fn find(&self, path: &str, name: &str) -> Result<&FolderSnapshot> {
        let mut above = path::prefixes(path).flat_map(|folder| self.of_folder(folder));
        above.find(|snapshot| snapshot.name == name).ok_or_else(|| Self::missing(path, name))
    }

    pub(crate) fn missing(path: &str, name: &str) -> Error {
        Error::not_found(format!(
            "snapshot {name:?} of {path}: does not exist; see `althing file snapshot list`"
        ))
    }

    /// Builds a change that creates the snapshot `new`.
    pub(crate) fn add(&self, new: &FolderSnapshot) -> Result<Change> {
        let FolderSnapshot { folder, name, .. } = new;
        if self.of_folder(folder).any(|it| it.name == *name) {
            return Err(Error::conflict(format!(
                "snapshot {name} of {folder}: already exists; choose another name"
            )));
        }
        // Schedules have a separate limit, so that manual snapshots cannot silently stop them.
        if !new.scheduled && self.iter().filter(|it| !it.scheduled).count() >= SNAPSHOTS_MAX {
            return Err(Error::conflict(format!(
                "snapshots: the limit of {SNAPSHOTS_MAX} is reached; remove one with `althing file snapshot rm`"
            )));
        }
        Ok(Change::default().expect(&new.key(), Some(0)).put(&new.key(), json::encode(new)))
    }
}

impl Trash {
    pub(crate) async fn take_due_snapshots(self: Arc<Self>) -> Result<()> {
        if !self.records.realm.leads() {
            return Ok(());
        }
        let steps = self.records.inspect(Freshness::Local, |_, view| {
            let snapshots = Snapshots::of(view)?;
            let schedules = SnapshotSchedule::all(view)?;
            schedules.iter().map(|it| it.step(&snapshots)).collect::<Result<Vec<_>>>()
        });
        for change in steps.await? {
            self.records.commit(change).await?;
        }
        Ok(())
    }
}
