//! Stores each lock as a sealed value in the realm.

use super::lock::Lock;
use althing_capsules::{Capsules, Change};
use althing_context::{Retries, json::encode};
use althing_protocol::{Error, Kind, Result};
use althing_realm::{Freshness, View, kv};
use parking_lot::Mutex;
use std::{collections::HashMap, sync::Arc};

/// Each lock is at this prefix, followed by a random name that reveals neither its path nor its token.
const LOCKS: &str = "/.althing/nodes/dav-locks/";
/// Rewritten with every change, so that of two members that decide on the same table, only one succeeds.
const HEAD: &str = "/.althing/nodes/dav-locks";
/// Maximum released locks, and maximum expired ones, that one transaction deletes.
pub(super) const DELETED_MAX: usize = 32;

/// All locks of one state.
pub(super) struct Table {
    /// The log's time, which all members share.
    pub(super) now_us: u64,
    stored: Arc<Stored>,
}

/// The locks that are stored, including those that have expired.
#[derive(Default)]
struct Stored {
    /// That of [`HEAD`].
    revision: u64,
    /// Each with the revision of its key.
    locks: Vec<(u64, Arc<Lock>)>,
}

/// The locks that this member has read last. A copy takes thousands, and each request would unseal them all.
#[derive(Default)]
pub(crate) struct Decoded(Mutex<Arc<Stored>>);

impl Decoded {
    /// Blocks.
    fn of(&self, capsules: &Capsules, view: &View) -> Result<Arc<Stored>> {
        let (last, revision) = (Arc::clone(&self.0.lock()), kv::revision(view, HEAD)?);
        if last.revision == revision {
            return Ok(last);
        }
        let known =
            last.locks.iter().map(|(revision, lock)| ((lock.name.as_str(), *revision), lock));
        let known = HashMap::<_, _>::from_iter(known);
        let mut locks = Vec::new();
        for (name, stored) in kv::below(view, LOCKS)? {
            let lock = match known.get(&(name.as_str(), stored.modify)) {
                Some(lock) => Arc::clone(lock),
                None => Arc::new(unseal(capsules, view, &key(&name), &stored.value)?),
            };
            locks.push((stored.modify, lock));
        }
        let stored = Arc::new(Stored { revision, locks });
        *self.0.lock() = Arc::clone(&stored);
        Ok(stored)
    }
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

    pub(super) async fn read(
        capsules: &Arc<Capsules>,
        decoded: &Arc<Decoded>,
        read: Freshness,
    ) -> Result<Self> {
        let decoded = Arc::clone(decoded);
        let table = capsules.inspect(read, move |capsules, view| {
            Ok(Self { now_us: capsules.realm().log_time_us(), stored: decoded.of(capsules, view)? })
        });
        table.await
    }

    pub(super) fn live(&self) -> impl Iterator<Item = &Lock> + Clone {
        self.all().filter(|lock| lock.ends_us > self.now_us)
    }

    fn all(&self) -> impl Iterator<Item = &Lock> + Clone {
        self.stored.locks.iter().map(|(_, lock)| &**lock)
    }

    /// Commits the edit that `decide` makes on the latest table, and returns it.
    pub(super) async fn edit(
        capsules: &Arc<Capsules>,
        decoded: &Arc<Decoded>,
        decide: impl Fn(&Self) -> Result<Edit> + Send + Sync,
    ) -> Result<Edit> {
        let mut retries = Retries::default();
        loop {
            let table = Self::read(capsules, decoded, Freshness::Linearizable).await?;
            let edit = decide(&table)?;
            let change = match &edit {
                Edit::Keep => return Ok(edit),
                Edit::Write(lock) => capsules.seal_value(&key(&lock.name), &encode(lock)).await?,
                Edit::Delete(locks) => deletion(locks.iter()),
            };
            let change =
                change.and(deletion(table.all().filter(|lock| lock.ends_us <= table.now_us)));
            let change = change.expect(HEAD, Some(table.stored.revision)).put(HEAD, Vec::new());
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

fn unseal(capsules: &Capsules, view: &View, key: &str, sealed: &[u8]) -> Result<Lock> {
    let plain = capsules.keyring.unseal_value(view, key, sealed)?.unwrap_or_default();
    serde_json::from_slice(&plain).map_err(|_| {
        Error::unavailable(format!(
            "lock {key}: cannot be read here; upgrade this node, or use another member"
        ))
    })
}

fn deletion<'a>(locks: impl Iterator<Item = &'a Lock>) -> Change {
    locks.take(DELETED_MAX).fold(Change::default(), |change, lock| change.delete(&key(&lock.name)))
}
