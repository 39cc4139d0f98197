//! The state of one node's store, for people and metrics.

use crate::Capsules;
use althing_protocol::{Kind, Result};
use althing_realm::Freshness;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The state of the capsules on one node.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct Report {
    /// Paths in the realm that hold a capsule.
    pub paths: u64,
    /// The sum of their sizes, before compression and dedupe.
    pub bytes: u64,
    /// Whether this node keeps a copy of all chunks.
    pub keeps: bool,
    /// Capsules whose chunks this node has yet to look for, and to fetch. At 0, its copy is complete.
    pub to_fill: u64,
    /// Capsules whose transforms the leader has yet to run for size and ETag. 0 on other nodes.
    pub to_measure: u64,
    /// Capsules in which this node found a chunk that no node has.
    pub damaged: u64,
    /// Uploads that run, or wait to be resumed.
    pub uploads: u64,
    /// Bytes in the cache of results.
    pub cache_bytes: u64,
    /// Free bytes of the disk. Null if the system does not say.
    pub free_bytes: Option<u64>,
    /// Whether the disk is too full for new chunks.
    pub full: bool,
    /// The number of realm keys that this node has.
    pub keys: u64,
    /// Whether the realm has keys that no member can open. `althing keys import` brings them back.
    pub needs_import: bool,
    /// Whether a former member has the newest realm key. `althing keys rotate` makes another one.
    pub needs_rotation: bool,
}

impl Capsules {
    /// The state of this node's store. No other node is asked.
    ///
    /// # Errors
    /// When the realm has stopped.
    pub async fn report(self: &Arc<Self>) -> Result<Report> {
        if self.realm.observes() {
            return Ok(Report::default());
        }
        let report = self.look(Freshness::Local, |this, view| {
            let (keys, keeps) = (this.keyring.get(view), this.store.is_keeper()?);
            let needs_import = keys.as_ref().is_err_and(|error| error.kind == Kind::Conflict);
            let keys = keys.ok().flatten().map_or(0, |keys| keys.all().len() as u64);
            let needs_rotation = keys > 0 && this.keyring.needs_rotation(view)?;
            let (free_bytes, full) =
                (this.store.shelf.disk.free_bytes(), keeps && this.store.shelf.is_full());
            let index = this.catalog.index();
            Ok(Report {
                paths: index.totals.0,
                bytes: index.totals.1,
                keeps,
                to_fill: index.to_fill.len() as u64,
                to_measure: if this.realm.leads() { index.to_measure.len() as u64 } else { 0 },
                damaged: index.damaged.len() as u64,
                uploads: this.uploads.count() as u64,
                cache_bytes: this.cache.bytes(),
                free_bytes,
                full,
                keys,
                needs_import,
                needs_rotation,
            })
        });
        report.await
    }

    /// The same, once this node has noted the capsules up to entry `index`.
    pub(crate) async fn report_at(self: &Arc<Self>, index: u64) -> Result<Report> {
        let (noted, report) =
            (self.catch_up(Freshness::AtLeast(index)).await, self.report().await?);
        // A node that has not noted the capsules must not say that it lacks none.
        if report.needs_import { Ok(report) } else { noted.map(|()| report) }
    }
}
