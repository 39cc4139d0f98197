//! What the realm keeps about each password, besides its row among the devices: its user, and a phone's folder.

use super::credentials::{Password, PasswordId};
use super::wrapped;
use althing_capsules::Capsules;
use althing_context::records::{self, Record};
use althing_context::{LastRecovery, NodeContext, Transaction};
use althing_operations::{Context, presets::ON_KEYS};
use althing_protocol::{Error, PublicKey, Result, SYS, SecretKey, people, v1};
use althing_realm::{Freshness, GrantTable, View, kv};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::HashMap;
use std::sync::Arc;

pub(super) const PREFIX: &str = "/.althing/nodes/passwords/";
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

impl Device {
    /// The instruction that lets `key` sign for `person`, but only for files.
    pub(super) fn admission(&self, key: &SecretKey, person: &PublicKey) -> v1::Instruction {
        let files = v1::Grant {
            program: SYS.into(),
            method: ON_KEYS.join("|"),
            prefix: self.folder.clone().unwrap_or_default().into(),
            ..v1::Grant::default()
        };
        let device = v1::DeviceAdd::new(key, person, &self.name);
        people::add_device(&v1::DeviceAdd { limits: vec![files], ..device })
    }
}

#[derive(Serialize, Deserialize)]
pub(super) struct PasswordRecord {
    pub(super) device: Device,
    /// The person's public key.
    pub(super) holder: String,
    #[serde(flatten)]
    pub(super) signer: Signer,
}

/// The key with which a password signs.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Signer {
    /// Its own public key.
    Key(String),
    /// See [`wrapped`].
    WrappedKey(String),
}

impl Record for PasswordRecord {
    const NOUN: &str = "password";
    const VERSION: u32 = 1;
}

pub(super) struct StoredPassword {
    path: String,
    /// The person's key.
    pub(super) holder: PublicKey,
    /// The password's own key.
    pub(super) key: Option<PublicKey>,
    pub(super) device: Device,
    /// Whether a restore or a recovery has ended it. The record stays, to tell the device why it is refused.
    pub(super) is_ended: bool,
}

impl StoredPassword {
    /// Whether neither its person nor its key has ended.
    pub(super) fn can_sign(&self, grants: &GrantTable, now_us: u64) -> bool {
        grants.names(&self.holder, now_us)
            && grants.is_signed_in(&self.key.unwrap_or(self.holder), now_us)
    }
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
    pub(super) holder: PublicKey,
    pub(super) key: SecretKey,
}

pub(super) struct Store {
    pub(super) node: NodeContext,
    capsules: Arc<Capsules>,
    /// An entry is valid for as long as its record exists.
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
        let known = self.unlocked.lock().get(&id).cloned();
        if let Some(known) = known.filter(|it| it.key.public() != it.holder) {
            return Ok(Some(known));
        }
        let record = self
            .capsules
            .inspect(Freshness::Local, move |capsules, view| read(capsules, view, &path_of(id)));
        let Some(mut record) = record.await? else { return Ok(None) };
        // A phone is paused by its camera folder instead, because it needs another remedy.
        if record.device.folder.is_none() {
            self.node.read(Freshness::Local, move |view| check_is_not_restored(view, id)).await?;
        }
        let Some(key) = wrapped::signing_key(self, password, &mut record).await? else {
            return Ok(None);
        };
        let holder = record.holder.parse()?;
        let found = Arc::new(Unlocked { device: record.device, holder, key });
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
                if let Some(PasswordRecord { device, holder, signer }) =
                    read(capsules, view, &path)?
                {
                    let is_ended = recovery.follows(kv::revision(view, &path)?);
                    let key = match signer {
                        Signer::Key(key) => Some(key.parse()?),
                        Signer::WrappedKey(_) => None,
                    };
                    passwords.push(StoredPassword {
                        path,
                        key,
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

    /// Makes a password for the caller, and commits `change` together with its record.
    pub(super) async fn add(
        &self,
        context: &Context,
        change: Transaction,
        device: Device,
    ) -> Result<Password> {
        let password = Password::generate();
        let (key, person) = (password.key(), context.caller.key);
        context.submit_each(vec![device.admission(&key, &person)]).await?;
        let signer = Signer::Key(key.public().to_string());
        let record = PasswordRecord { device, holder: person.to_string(), signer };
        if let Err(error) = self.write(change, password.id(), &record).await {
            // Nobody has the password, but its device would take a place for good.
            let _ = context.submit_each(vec![people::sign_out(&key.public())]).await;
            return Err(error);
        }
        Ok(password)
    }

    pub(super) async fn write(
        &self,
        change: Transaction,
        id: PasswordId,
        record: &PasswordRecord,
    ) -> Result<()> {
        let path = path_of(id);
        let sealed = self.capsules.keyring.seal_bytes(&path, &records::encode(record)?).await?;
        self.commit(change.put(&path, sealed)).await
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

pub(super) fn path_of(id: PasswordId) -> String {
    format!("{PREFIX}{}", id.0)
}

/// A record that is unreadable opens nothing, like a missing one.
fn read(capsules: &Capsules, view: &View, path: &str) -> Result<Option<PasswordRecord>> {
    let Some(stored) = kv::get(view, path)? else { return Ok(None) };
    let plain = capsules.keyring.unseal_value(view, path, &stored.value)?;
    Ok(plain.and_then(|plain| records::decode(&plain).ok()))
}
