//! GC does not wait for members that are long offline or often switched off. It logs a skip marker instead, so that the
//! member never acknowledges a write whose chunks may have been deleted.
//!
//! The marker is written after listing chunks and before reading records, so any put with a listed chunk started before
//! it. Either the put's record also precedes the marker and GC sees it, or the member sees the marker.
//!
//! A later put could still reuse a listed chunk. Members that are often off never reuse chunks. Any other member logs
//! its return, and rebuilds its fingerprints from later states. GC only deletes if it read the records before that
//! return.

use crate::{Change, path::NODES, records::Records};
use althing_chunks::Ledger;
use althing_context::json;
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, Realm, View, kv, now_us};
use std::sync::Arc;

fn key(member: u64) -> String {
    format!("{NODES}/passed-over/{member}")
}

fn return_key(member: u64) -> String {
    format!("{NODES}/returned/{member}")
}

/// Records that this GC run is proceeding without the holds of `member`.
pub(super) async fn note(records: &Records, member: u64) -> Result<()> {
    records.commit(Change::default().put(&key(member), json::encode(&now_us()))).await
}

/// Returns the log index at which `member` rejoined, if it has done so since GC last skipped it. Blocks.
pub(super) fn returned_at(view: &View, member: u64) -> Result<Option<u64>> {
    let returned = kv::revision(view, &return_key(member))?;
    Ok((returned > kv::revision(view, &key(member))?).then_some(returned))
}

/// Whether the member `me` must [`come_back`] before it can acknowledge puts. Blocks.
pub(crate) fn is_behind(view: &View, me: u64, ledger: &Ledger) -> Result<bool> {
    Ok(ledger.predates(kv::revision(view, &key(me))?))
}

/// If GC skipped this node, logs its return and rechecks all capsules.
pub(crate) async fn come_back(records: &Arc<Records>, ledger: &Ledger) -> Result<()> {
    let me = records.realm.me();
    let own = ledger.clone();
    if !records.inspect(Freshness::Local, move |_, view| is_behind(view, me, &own)).await? {
        return Ok(());
    }
    let read = || records.inspect(Freshness::Linearizable, move |_, view| returned_at(view, me));
    if read().await?.is_none() {
        records.commit(Change::default().put(&return_key(me), json::encode(&now_us()))).await?;
    }
    if read().await?.is_some_and(|index| ledger.return_at(index)) {
        records.index().census.check_where(|_| true);
    }
    Ok(())
}

/// Fails if GC skipped this node after log index `since`, according to a view with `read` freshness.
pub(crate) async fn check(realm: &Realm, read: Freshness, since: Option<u64>) -> Result<()> {
    let Some(since) = since else { return Ok(()) };
    let view = realm.view(read).await?;
    // The put has just read this key, so its page is cached, and another thread would cost more than the read.
    if kv::revision(&view, &key(realm.me()))? <= since {
        return Ok(());
    }
    Err(Error::unavailable(
        "put: this machine was off while the others freed unused chunks, so its chunks may be gone; put the file again",
    ))
}
