//! A collection does not wait for a member that is often off. It says so in the log, so that the member
//! acknowledges no write whose chunks the collection may have deleted.
//!
//! The note comes after the list of chunks, and before the reading of the records. So a put with a listed chunk began
//! before the note. Either its record came before the note too, and is read, or the member finds the note.

use crate::{Change, json, path::NODES, records::Records};
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, Realm, blocking, kv, now_us};

fn key(member: u64) -> String {
    format!("{NODES}/passed-over/{member}")
}

/// Notes that this collection goes on without the holds of `member`.
pub(super) async fn note(records: &Records, member: u64) -> Result<()> {
    records.commit(Change::default().put(&key(member), json::encode(&now_us()))).await
}

/// Fails if a collection has passed this node over after the entry `since`.
pub(crate) async fn check(realm: &Realm, since: Option<u64>) -> Result<()> {
    let Some(since) = since else { return Ok(()) };
    let (view, key) = (realm.view(Freshness::Linearizable).await?, key(realm.me()));
    if blocking(move || kv::revision(&view, &key)).await? <= since {
        return Ok(());
    }
    Err(Error::unavailable(
        "put: this machine was off while the others freed unused chunks, so its chunks may be gone; put the file again",
    ))
}
