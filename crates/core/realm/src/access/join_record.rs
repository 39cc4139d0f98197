//! Persists the [role assignments](super::joins) found in the log to the realm's state, so that they survive log
//! truncation and are available to new members and backups.

use super::joins::{Search, Source};
use crate::{Freshness, GrantTable, Realm, View, halt::internal, kv};
use althing_protocol::{NODE_ROLE, RequiredGrant, Result, SYS, SecretKey, sys};
use serde::{Deserialize, Serialize};

const KEY: &str = "/.althing/nodes/role-joins";
const VERSION: u32 = 1;
/// Log truncation only renews a record that is at least this many entries old. Otherwise, in a very short log, each
/// write of the record would cause the next one.
const RENEWAL_ENTRIES_MIN: u64 = 8;

#[derive(Serialize, Deserialize)]
struct Record {
    version: u32,
    search: Search,
}

/// Loads the persisted search state. Without it, only the log is searched, which never grants more access. Blocks.
pub(super) fn load(view: &View, table: &GrantTable) -> Result<Option<Search>> {
    // In an older realm, any writer could forge the record.
    if !table.is_reserved(&write_need(), view.applied().timestamp_us) {
        return Ok(None);
    }
    let Some(stored) = kv::get(view, KEY)? else { return Ok(None) };
    let record = serde_json::from_slice::<Record>(&stored.value).ok();
    Ok(record.filter(|record| record.version == VERSION).map(|record| record.search))
}

/// Returns the index of the entry that last wrote the record. Blocks.
pub(super) fn revision(view: &View) -> Result<u64> {
    kv::revision(view, KEY)
}

/// Scans the log for role changes before it is truncated. The leader also persists them, signing with its key `node`.
/// Each node should call this about once a second.
///
/// # Errors
/// Fails if the log cannot be read or the write is rejected.
pub async fn record_joins(realm: &Realm, node: &SecretKey) -> Result<()> {
    let (table, now_us) = realm.grants()?;
    if !has_limited_member(&table, now_us) {
        return Ok(());
    }
    let is_writer = realm.leads()
        && table.is_reserved(&write_need(), now_us)
        && table.allows(&node.public(), &write_need(), now_us);
    if unrecorded(realm).await?.is_none() || !is_writer {
        return Ok(());
    }
    // A new leader may not have applied the latest record yet, which may cover entries older than its own log.
    realm.view(Freshness::Linearizable).await?;
    let Some(search) = unrecorded(realm).await? else { return Ok(()) };
    let value = serde_json::to_vec(&Record { version: VERSION, search }).map_err(internal)?;
    for outcome in realm.submit_as(node, vec![sys::put(KEY, value)]).await? {
        outcome.into_output()?;
    }
    Ok(())
}

/// Returns the current search state if the persisted record is outdated.
async fn unrecorded(realm: &Realm) -> Result<Option<Search>> {
    let known = realm.joins.current(realm).await?;
    let first_kept = realm.first_kept()?;
    let is_current = |source: &Source| {
        // Once the grants change again, a freshly started node needs every log entry since the record.
        let is_cut_off =
            source.next < first_kept && source.next + RENEWAL_ENTRIES_MIN < known.search.next;
        source.grants == known.search.grants && !is_cut_off
    };
    Ok((!known.source.as_ref().is_some_and(is_current)).then(|| known.search.clone()))
}

/// Returns whether any subject's access to history depends on a role. If not, no record is needed.
fn has_limited_member(table: &GrantTable, now_us: u64) -> bool {
    let log_read = RequiredGrant::new(SYS, "log_read");
    table.subjects().any(|subject| {
        let grants = table.live_grants(subject, now_us);
        let mut roles = grants.filter_map(|(_, grant)| grant.subject.strip_prefix("role:"));
        roles.any(|role| role != NODE_ROLE) && !table.allows(subject, &log_read, now_us)
    })
}

fn write_need() -> RequiredGrant {
    RequiredGrant::new(SYS, "put").at(KEY)
}
