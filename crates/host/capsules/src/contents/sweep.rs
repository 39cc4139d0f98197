//! Deletes prefetched capsules once the local log no longer references them.

use super::{
    Supplier,
    folder::{GRACE, Need},
};
use althing_context::{Wake, Worker};
use althing_protocol::Result;
use althing_realm::{Freshness, Realm, blocking_with};
use std::{sync::Arc, time::Duration};
use tokio::time::Instant;

/// How often to check whether the log was truncated.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The pause after a sweep is this many times the sweep's duration.
const PAUSE_FACTOR: u32 = 20;

/// Sweeps only when the log is truncated or a grace period ends, so an idle node reads no directories.
pub(super) struct Sweeper {
    supplier: Arc<Supplier>,
    realm: Arc<Realm>,
    swept_to: Option<u64>,
    due: Option<Instant>,
}

impl Sweeper {
    pub(super) fn new(supplier: Arc<Supplier>, realm: Arc<Realm>) -> Self {
        Self { supplier, realm, swept_to: None, due: None }
    }
}

impl Worker for Sweeper {
    async fn round(&mut self) -> Result<Wake> {
        let first_kept = self.realm.first_kept()?;
        let begun = Instant::now();
        if self.due.is_none() && self.supplier.stock.take_news() {
            self.due = Some(begun + GRACE);
        }
        if self.swept_to == Some(first_kept) && self.due.is_none_or(|due| due > begun) {
            return Ok(Wake::Poll(POLL_INTERVAL));
        }
        let has_more = sweep(&self.supplier, &self.realm, first_kept).await?;
        self.swept_to = Some(first_kept);
        self.due = has_more.then(|| Instant::now() + GRACE);
        Ok(Wake::After(POLL_INTERVAL + GRACE.min(begun.elapsed() * PAUSE_FACTOR)))
    }
}

/// Returns whether any capsule is kept only because it was used recently.
async fn sweep(supplier: &Arc<Supplier>, realm: &Realm, first_kept: u64) -> Result<bool> {
    let look = blocking_with(supplier, move |this| {
        let mut unneeded = Vec::new();
        let mut has_more = false;
        for id in this.folder.list()? {
            match this.folder.need(&id, first_kept)? {
                Need::Entry => {}
                Need::Recent => has_more = true,
                Need::Nothing => unneeded.push(id),
            }
        }
        Ok((unneeded, has_more))
    });
    let (unneeded, has_more) = look.await?;
    if !unneeded.is_empty() {
        // Catch up first: this node may have confirmed that it has a capsule for an entry it has not applied yet.
        realm.view(Freshness::Linearizable).await?;
        let remove = move |it: &Supplier| {
            unneeded.iter().try_for_each(|id| it.folder.remove(id, first_kept))
        };
        blocking_with(supplier, remove).await?;
    }
    Ok(has_more)
}
