//! A collection does not wait for a member that is gone or often off. It says so in the log, so that the member
//! acknowledges no write whose chunks the collection may have deleted.
//!
//! The note comes after the list of chunks, and before the reading of the records. So a put with a listed chunk began
//! before the note. Either its record came before the note too, and is read, or the member finds the note.
//!
//! A later put could still reuse a listed chunk. A member that is often off never reuses chunks. Any other member logs
//! its return, and rebuilds its fingerprints from later states. The collection deletes nothing unless it read the
//! records before that.

use crate::{Change, json, path::NODES, records::Records, store::Ledger, tasks::STATE_LOOKUPS};
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, Realm, View, blocking, kv, now_us};
use std::sync::Arc;

fn key(member: u64) -> String {
    format!("{NODES}/passed-over/{member}")
}

fn return_key(member: u64) -> String {
    format!("{NODES}/returned/{member}")
}

/// Notes that this collection goes on without the holds of `member`.
pub(super) async fn note(records: &Records, member: u64) -> Result<()> {
    records.commit(Change::default().put(&key(member), json::encode(&now_us()))).await
}

/// The entry by which `member` has returned since it was last passed over. Blocks.
pub(super) fn returned_at(view: &View, member: u64) -> Result<Option<u64>> {
    let returned = kv::revision(view, &return_key(member))?;
    Ok((returned > kv::revision(view, &key(member))?).then_some(returned))
}

/// Whether the member `me` must [`come_back`] before it can acknowledge puts. Blocks.
pub(crate) fn is_behind(view: &View, me: u64, ledger: &Ledger) -> Result<bool> {
    Ok(ledger.predates(kv::revision(view, &key(me))?))
}

/// Does nothing unless this node has been passed over.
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

/// Fails if a state as fresh as `read` shows that a collection has passed this node over after the entry `since`.
pub(crate) async fn check(realm: &Realm, read: Freshness, since: Option<u64>) -> Result<()> {
    let Some(since) = since else { return Ok(()) };
    let view = realm.view(read).await?;
    let key = key(realm.me());
    if STATE_LOOKUPS.run(blocking(move || kv::revision(&view, &key))).await? <= since {
        return Ok(());
    }
    Err(Error::unavailable(
        "put: this machine was off while the others freed unused chunks, so its chunks may be gone; put the file again",
    ))
}
