//! The stored passwords. Getting a person's key out of one takes both the password and the realm keys.

use super::credentials::{Password, PasswordId};
use althing_capsules::{Capsules, unwrap_key, wrap_key};
use althing_context::records::{self, Record};
use althing_context::{LastRecovery, NodeContext, Transaction};
use althing_protocol::{Error, PublicKey, Result, SecretKey};
use althing_realm::{Freshness, View, kv};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::HashMap;
use std::sync::Arc;

const PREFIX: &str = "/.althing/nodes/passwords/";
/// Rewritten with every change, so that two members cannot each give one device a password.
const GUARD: &str = "/.althing/nodes/passwords";
const UNLOCKED_MAX: usize = 4_096;

/// What a password is for.
#[derive(Serialize, Deserialize)]
pub(super) struct Device {
    pub(super) name: String,
    pub(super) person: String,
    /// A phone's camera folder, without a slash at the end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) folder: Option<String>,
    pub(super) created_us: u64,
}

#[derive(Serialize, Deserialize)]
struct PasswordRecord {
    device: Device,
    holder: String,
    wrapped_key: String,
}

impl Record for PasswordRecord {
    const NOUN: &str = "password";
    const VERSION: u32 = 1;
}

pub(super) struct StoredPassword {
    path: String,
    /// The person's key.
    pub(super) holder: PublicKey,
    pub(super) device: Device,
    /// Whether a restore or a recovery has ended it. The record stays, to tell the device why it is refused.
    pub(super) is_ended: bool,
}

/// All readable passwords at one moment.
pub(super) struct Snapshot {
    pub(super) passwords: Vec<StoredPassword>,
    revision: u64,
}

impl Snapshot {
    /// Begins a change, which fails if another has happened since the snapshot.
    pub(super) fn removing(&self, passwords: &[&StoredPassword]) -> Transaction {
        let guarded =
            Transaction::default().expect(GUARD, Some(self.revision)).put(GUARD, Vec::new());
        passwords.iter().fold(guarded, |change, password| change.delete(&password.path))
    }
}

pub(super) struct Unlocked {
    pub(super) device: Device,
    pub(super) key: SecretKey,
}

pub(super) struct Store {
    node: NodeContext,
    capsules: Arc<Capsules>,
    /// A record never changes, so an entry is valid for as long as its record exists.
    unlocked: Mutex<HashMap<PasswordId, Arc<Unlocked>>>,
}

impl Store {
    pub(super) fn new(node: NodeContext, capsules: &Arc<Capsules>) -> Self {
        Self { node, capsules: Arc::clone(capsules), unlocked: Mutex::default() }
    }

    /// Whether the password was right when this node last checked it.
    pub(super) fn is_unlocked(&self, id: PasswordId) -> bool {
        self.unlocked.lock().contains_key(&id)
    }

    pub(super) async fn unlock(&self, password: &Password) -> Result<Option<Arc<Unlocked>>> {
        let id = password.id();
        if !self.node.read(Freshness::Linearizable, move |view| exists(view, id)).await? {
            self.unlocked.lock().remove(&id);
            return Ok(None);
        }
        if let Some(known) = self.unlocked.lock().get(&id) {
            return Ok(Some(Arc::clone(known)));
        }
        let record = self
            .capsules
            .inspect(Freshness::Local, move |capsules, view| read(capsules, view, &path_of(id)));
        let Some(record) = record.await? else { return Ok(None) };
        let Some(seed) = unwrap_key(&password.key(), PREFIX.as_bytes(), &record.wrapped_key) else {
            return Ok(None);
        };
        // A phone is paused by its camera folder instead, because it needs another remedy.
        if record.device.folder.is_none() {
            self.node.read(Freshness::Local, move |view| check_is_not_restored(view, id)).await?;
        }
        let found = Arc::new(Unlocked { device: record.device, key: SecretKey::from_seed(&seed) });
        let mut unlocked = self.unlocked.lock();
        if unlocked.len() >= UNLOCKED_MAX {
            unlocked.clear();
        }
        unlocked.insert(id, Arc::clone(&found));
        Ok(Some(found))
    }

    pub(super) async fn snapshot(&self, freshness: Freshness) -> Result<Snapshot> {
        let snapshot = self.capsules.inspect(freshness, |capsules, view| {
            let recovery = LastRecovery::read(view)?;
            let mut passwords = Vec::new();
            for name in records::names(view, PREFIX, usize::MAX)? {
                let path = format!("{PREFIX}{name}");
                if let Some(PasswordRecord { device, holder, .. }) = read(capsules, view, &path)? {
                    let is_ended = recovery.follows(kv::revision(view, &path)?);
                    passwords.push(StoredPassword {
                        path,
                        holder: holder.parse()?,
                        device,
                        is_ended,
                    });
                }
            }
            Ok(Snapshot { passwords, revision: kv::revision(view, GUARD)? })
        });
        snapshot.await
    }

    /// Commits `change` together with a new password, which unlocks `key`.
    pub(super) async fn add(
        &self,
        change: Transaction,
        device: Device,
        key: &SecretKey,
    ) -> Result<Password> {
        let password = Password::generate();
        let wrapped_key = wrap_key(&password.key().public(), PREFIX.as_bytes(), &key.seed())?
            .ok_or_else(|| Error::internal("the new password has a weak key; try again"))?;
        let record = PasswordRecord { device, holder: key.public().to_string(), wrapped_key };
        let path = path_of(password.id());
        let sealed = self.capsules.seal_bytes(&path, &records::encode(&record)?).await?;
        self.commit(change.put(&path, sealed)).await?;
        Ok(password)
    }

    pub(super) async fn commit(&self, change: Transaction) -> Result<()> {
        self.node.commit(change).await
    }
}

/// Whether the password is stored. Blocks.
pub(super) fn exists(view: &View, id: PasswordId) -> Result<bool> {
    Ok(kv::get(view, &path_of(id))?.is_some())
}

/// Refuses a password from before the last recovery. A recovery takes a restart, so the result may be cached.
fn check_is_not_restored(view: &View, id: PasswordId) -> Result<()> {
    if LastRecovery::read(view)?.follows(kv::revision(view, &path_of(id))?) {
        return Err(Error::denied(
            "this password is from before the house was restored, and may have been revoked; make a new one on \
             the page, or with `althing password new DEVICE`",
        ));
    }
    Ok(())
}

fn path_of(id: PasswordId) -> String {
    format!("{PREFIX}{}", id.0)
}

/// A record that is unreadable opens nothing, like a missing one.
fn read(capsules: &Capsules, view: &View, path: &str) -> Result<Option<PasswordRecord>> {
    let Some(stored) = kv::get(view, path)? else { return Ok(None) };
    let plain = capsules.unseal_value(view, path, &stored.value)?;
    Ok(plain.and_then(|plain| records::decode(&plain).ok()))
}
