//! A node's storage status, for display and metrics.

use super::{State, judge};
use crate::{Capsules, Health, Layout, halted, trash};
use althing_machine::capsules::{holdings, mounts};
use althing_protocol::{Kind, Result};
use althing_realm::{Freshness, View};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{sync::Arc, time::Duration};
use tokio::time::timeout;

/// How long a report waits for the catalog. Scanning a large realm after a start can take longer.
const CATALOG_WAIT: Duration = Duration::from_secs(2);

/// The state of the capsules on one node.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct Report {
    /// Paths in the realm that hold a capsule. In a mount, each capsule counts once.
    pub paths: u64,
    /// Bytes of the capsules at all paths, before compression and dedupe.
    pub bytes: u64,
    /// Whether this node is a keeper, meaning that it stores copies under the default placement.
    pub keeps: bool,
    /// Capsules for which a placement program assigned copies or shards to this node.
    #[serde(default)]
    pub placed: u64,
    /// Capsules whose chunks this node has yet to check and fetch. At 0, its copy is complete.
    pub to_fill: u64,
    /// Capsules whose transformed size and ETag the leader has yet to compute. 0 on other nodes.
    pub to_measure: u64,
    /// Capsules in which this node found a chunk that no node has.
    pub damaged: u64,
    /// Capsules that lack copies or shards because members are gone, and that cannot be fully repaired.
    #[serde(default)]
    pub degraded: u64,
    /// Capsules that cannot be read because members are gone.
    #[serde(default)]
    pub lost: u64,
    /// Capsules that are being moved to another layout.
    #[serde(default)]
    pub moving: u64,
    /// Capsule bytes that this node still has to fetch or verify.
    #[serde(default)]
    pub left_bytes: u64,
    /// Copies and shards that this node has yet to delete.
    #[serde(default)]
    pub surplus: u64,
    /// The number of versions in the trash and folder snapshots.
    #[serde(default)]
    pub trash_versions: u64,
    /// The size of the versions in the trash and snapshots, before compression and deduplication.
    #[serde(default)]
    pub trash_bytes: u64,
    /// When versions were removed from the trash early, if within the last day, in microseconds since the Unix epoch.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trash_cut_us: Option<u64>,
    /// Uploads that are in progress or waiting to be resumed.
    pub uploads: u64,
    /// The size of the transform result cache.
    pub cache_bytes: u64,
    /// Free space on the disk, in bytes. Null if the system does not report it.
    pub free_bytes: Option<u64>,
    /// The size of the disk, in bytes. Absent if the system does not report it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disk_bytes: Option<u64>,
    /// Whether the disk is too full for new chunks.
    pub full: bool,
    /// Whether enough other keepers have free space to compensate if this disk is full.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_stand_ins: bool,
    /// Whether the capsule directory differs from the one previously used, for example because its disk is not mounted.
    #[serde(default)]
    pub is_other_disk: bool,
    /// The number of realm keys that this node has.
    pub keys: u64,
    /// Whether the realm has keys that no member can open. `althing realm-keys import` restores them.
    pub needs_import: bool,
    /// Whether a former member has the newest realm key. `althing realm-keys rotate` creates a new one.
    pub needs_rotation: bool,
    /// Whether the capsule counts may be stale, for example after startup or while the realm keys are missing.
    #[serde(default)]
    pub is_stale: bool,
}

impl Capsules {
    /// Queries all members and returns the overall capsule health.
    ///
    /// # Errors
    /// When the realm has stopped, or this node is not a member.
    pub async fn health(&self, read: Freshness) -> Result<Health> {
        Ok(self.maintenance.survey_members(read, None).await?.health)
    }

    /// Returns this node's storage status without contacting other nodes.
    ///
    /// # Errors
    /// When the realm has stopped.
    pub async fn report(self: &Arc<Self>) -> Result<Report> {
        if self.realm.observes() {
            return Ok(Report::default());
        }
        // A node without the realm keys cannot catch up, and must still report that it needs them.
        let caught_up = timeout(CATALOG_WAIT, self.records.catch_up(Freshness::Local)).await;
        let is_stale = !matches!(caught_up, Ok(Ok(())));
        self.report_from_catalog(is_stale).await
    }

    /// The report once this node has indexed the capsules up to entry `index`.
    pub(crate) async fn report_at(self: &Arc<Self>, index: u64) -> Result<Report> {
        let noted = self.records.catch_up(Freshness::AtLeast(index)).await;
        let report = self.report_from_catalog(noted.is_err()).await?;
        // A node that has not indexed the capsules must not report that none are missing.
        if report.needs_import { Ok(report) } else { noted.map(|()| report) }
    }

    /// Builds a report from the current catalog. The caller indicates whether the catalog is stale.
    async fn report_from_catalog(self: &Arc<Self>, is_stale: bool) -> Result<Report> {
        let report = self.inspect(Freshness::Local, move |this, view| {
            let keys = this.keyring.get(view);
            let rooms = this.records.rooms(view)?;
            let keeps = rooms.fleet.keepers().contains(&this.realm.me());
            let needs_import = keys.as_ref().is_err_and(|error| error.kind == Kind::Conflict);
            let keys = keys.ok().flatten().map_or(0, |keys| keys.all().len() as u64);
            let needs_rotation = keys > 0 && this.keyring.needs_rotation(view)?;
            let free_bytes = this.store.local_chunks.disk.free_bytes();
            let full = this.store.local_chunks.is_full();
            let trash_cut_us = trash::recent_cut_us(view)?;
            let mounted = mounted(view)?;
            let index = this.records.index();
            let census = &index.census;
            let is_there = |member| census.fleet.is_there(member);
            let count =
                |state| census.count(|it| judge::state(&census.fleet, it, &is_there) == state);
            let is_here = |layout: &Layout| layout.members.contains(&this.realm.me());
            let placed = census
                .count(|shape| !shape.is_default() && shape.layout.as_ref().is_some_and(is_here));
            Ok(Report {
                paths: index.totals.0 + mounted.0,
                bytes: index.totals.1.saturating_add(mounted.1),
                keeps,
                placed,
                to_fill: census.to_fill(),
                to_measure: if this.realm.leads() { index.to_measure.len() as u64 } else { 0 },
                damaged: census.damaged.len() as u64,
                degraded: count(State::Degraded),
                lost: count(State::Lost),
                moving: census.moving.len(),
                left_bytes: census.to_obtain.iter().map(|(_, job)| job.left_bytes).sum(),
                surplus: this.maintenance.surplus.count(),
                trash_versions: index.trash.count,
                trash_bytes: index.trash.bytes,
                trash_cut_us,
                uploads: this.uploads.count() as u64,
                cache_bytes: this.results.cache.bytes(),
                free_bytes,
                disk_bytes: this.store.local_chunks.disk.size_bytes(),
                full: full && (keeps || placed > 0),
                has_stand_ins: rooms.has_choice() && !rooms.are_scarce(),
                is_other_disk: crate::is_other_disk(&this.options.dir),
                keys,
                needs_import,
                needs_rotation,
                is_stale,
            })
        });
        report.await
    }
}

/// Returns the count and size of capsules in mounts, which the catalog omits because they are not stored as keys.
fn mounted(view: &View) -> Result<(u64, u64)> {
    let mut sum = (0, 0_u64);
    for mount in mounts(view).map_err(halted)? {
        let held = holdings(view, &mount.program).map_err(halted)?;
        sum = (sum.0 + held.capsules, sum.1.saturating_add(held.bytes));
    }
    Ok(sum)
}
