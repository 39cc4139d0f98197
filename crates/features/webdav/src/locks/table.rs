//! Stores each lock as a sealed value in the realm.

use super::lock::Lock;
use althing_capsules::{Capsules, Change, json::encode};
use althing_context::Retries;
use althing_protocol::{Error, Kind, Result};
use althing_realm::{Freshness, kv};
use std::sync::Arc;

/// Each lock is at this prefix, followed by a random name that reveals neither its path nor its token.
const LOCKS: &str = "/.althing/nodes/dav-locks/";
/// Rewritten with every change, so that of two members that decide on the same table, only one succeeds.
const HEAD: &str = "/.althing/nodes/dav-locks";
/// Maximum released locks, and maximum expired ones, that one transaction deletes.
pub(super) const DELETED_MAX: usize = 32;

/// All locks of one state.
pub(super) struct Table {
    revision: u64,
    /// The log's time, which all members share.
    pub(super) now_us: u64,
    pub(super) live: Vec<Lock>,
    /// The names of the expired locks.
    expired: Vec<String>,
}

/// A change to the table.
pub(super) enum Edit {
    Keep,
    Write(Lock),
    Delete(Vec<Lock>),
}

impl Table {
    pub(super) fn is_empty(capsules: &Capsules) -> Result<bool> {
        Ok(kv::first(&capsules.realm().local_view(), LOCKS, LOCKS.as_bytes())?.is_none())
    }

    pub(super) async fn read(capsules: &Arc<Capsules>, read: Freshness) -> Result<Self> {
        let table = capsules.inspect(read, |capsules, view| {
            let now_us = capsules.realm().log_time_us();
            let revision = kv::revision(view, HEAD)?;
            let mut table = Self { revision, now_us, live: Vec::new(), expired: Vec::new() };
            for (name, stored) in kv::below(view, LOCKS)? {
                let key = key(&name);
                let plain = capsules.unseal_value(view, &key, &stored.value)?.unwrap_or_default();
                let lock: Lock = serde_json::from_slice(&plain).map_err(|_| {
                    Error::unavailable(format!(
                        "lock {key}: cannot be read here; upgrade this node, or use another member"
                    ))
                })?;
                if lock.ends_us > now_us {
                    table.live.push(lock);
                } else {
                    table.expired.push(name);
                }
            }
            Ok(table)
        });
        table.await
    }

    /// Commits the edit that `decide` makes on the latest table, and returns it.
    pub(super) async fn edit(
        capsules: &Arc<Capsules>,
        decide: impl Fn(&Self) -> Result<Edit> + Send + Sync,
    ) -> Result<Edit> {
        let mut retries = Retries::default();
        loop {
            let table = Self::read(capsules, Freshness::Linearizable).await?;
            let edit = decide(&table)?;
            let change = match &edit {
                Edit::Keep => return Ok(edit),
                Edit::Write(lock) => capsules.seal_value(&key(&lock.name), &encode(lock)).await?,
                Edit::Delete(locks) => deletion(locks.iter().map(|lock| &lock.name)),
            };
            let change = change.and(deletion(table.expired.iter()));
            let change = change.expect(HEAD, Some(table.revision)).put(HEAD, Vec::new());
            match capsules.commit_as_node(change).await {
                Err(error) if error.kind == Kind::Conflict => {
                    retries.wait_or_give_up("locks").await?;
                }
                committed => return committed.map(|()| edit),
            }
        }
    }
}

fn key(name: &str) -> String {
    format!("{LOCKS}{name}")
}

fn deletion<'a>(names: impl Iterator<Item = &'a String>) -> Change {
    names.take(DELETED_MAX).fold(Change::default(), |change, name| change.delete(&key(name)))
}
