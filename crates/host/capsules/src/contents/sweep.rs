//! Deletes prefetched capsules once the local log no longer references them.

use super::{
    Supplier,
    folder::{GRACE, Need},
};
use althing_protocol::Result;
use althing_realm::{Freshness, Realm, blocking_with};
use std::{sync::Arc, time::Duration};
use tokio::time::{Instant, sleep};

/// How often to check whether the log was truncated.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The pause after a sweep is this many times the sweep's duration.
const PAUSE_FACTOR: u32 = 20;

/// Sweeps only when the log is truncated or a grace period ends, so an idle node reads no directories.
pub(super) async fn run(supplier: Arc<Supplier>, realm: Arc<Realm>) {
    let mut swept_to = None;
    let mut due = None;
    loop {
        sleep(POLL_INTERVAL).await;
        let Ok(first_kept) = realm.first_kept() else { continue };
        let begun = Instant::now();
        if due.is_none() && supplier.stock.take_news() {
            due = Some(begun + GRACE);
        }
        if swept_to == Some(first_kept) && due.is_none_or(|due| due > begun) {
            continue;
        }
        let has_more = sweep(&supplier, &realm, first_kept).await.unwrap_or_else(|error| {
            tracing::debug!(%error, "deleting the capsules of old entries");
            althing_context::note_error(&error);
            true
        });
        (swept_to, due) = (Some(first_kept), has_more.then(|| Instant::now() + GRACE));
        sleep(GRACE.min(begun.elapsed() * PAUSE_FACTOR)).await;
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
