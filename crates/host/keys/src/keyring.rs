//! Manages the realm keys: creation, distribution to new members, and rotation.

use crate::{Keys, Secret, wrapped::Wrapped};
use althing_context::{Transaction, access, durable::write_whole, json, threads::STATE_LOOKUPS};
use althing_protocol::{Error, Kind, PublicKey, Result, SecretKey, sys};
use althing_realm::{Freshness, Realm, View, blocking_with, kv};
use parking_lot::Mutex;
use std::{fs, path::PathBuf, sync::Arc};

/// Holds the realm keys, wrapped for each member.
pub const KEYS: &str = "/.althing/nodes/keys";

/// A node's access to the realm keys.
pub struct Keyring {
    realm: Arc<Realm>,
    node: SecretKey,
    /// Local backup of the wrapped keys, so that an accidental `kv del` does not make every capsule unreadable.
    spare: PathBuf,
    /// Cached unwrapped keys, with the log index of their last change.
    opened: Mutex<Option<(u64, Arc<Keys>)>>,
}

impl Keyring {
    /// `spare` is the file for the local copy of the wrapped keys.
    pub fn new(realm: Arc<Realm>, node: SecretKey, spare: PathBuf) -> Self {
        Self { realm, node, spare, opened: Mutex::default() }
    }

    /// The realm whose keys these are.
    pub fn realm(&self) -> &Arc<Realm> {
        &self.realm
    }

    /// Returns the realm keys as of `view`, or `None` if no capsule was ever written. Blocks.
    ///
    /// # Errors
    /// If the realm has keys but this node cannot unwrap them.
    pub fn get(&self, view: &View) -> Result<Option<Arc<Keys>>> {
        self.check_is_member()?;
        let Some(stored) = kv::get(view, KEYS)? else { return Ok(self.spared().map(Arc::new)) };
        let mut opened = self.opened.lock();
        if let Some((_, keys)) = opened.as_ref().filter(|(modify, _)| *modify >= stored.modify) {
            return Ok(Some(Arc::clone(keys)));
        }
        let wrapped: Wrapped = json::decode(KEYS, &stored.value)?;
        let Some(keys) = wrapped.open(&self.realm.id(), &self.node) else {
            // After a restore on a new machine, only the local backup is wrapped for this node.
            let spared = self.spared().and_then(|keys| wrapped.among(keys.held.into_iter()));
            let spared = spared.filter(|keys| wrapped.ids.last() == Some(&keys.newest().id()));
            return spared.map(|keys| Some(Arc::new(keys))).ok_or_else(|| self.lacking(&wrapped));
        };
        if let Err(error) = write_whole(&self.spare, &stored.value) {
            tracing::warn!(%error, "the spare copy of the wrapped realm keys was not written");
        }
        Ok(Some(Arc::clone(&opened.insert((stored.modify, Arc::new(keys))).1)))
    }

    /// Fails on observers. A light observer cannot see the wrapped keys and would wrongly report no capsules.
    pub fn check_is_member(&self) -> Result<()> {
        let observer =
            || Error::conflict("capsules: an observer has none; ask a member of the realm");
        if self.realm.observes() { Err(observer()) } else { Ok(()) }
    }

    fn spared(&self) -> Option<Keys> {
        Keys::from_wrapped(&fs::read(&self.spare).ok()?, &self.realm.id(), &self.node)
    }

    fn lacking(&self, wrapped: &Wrapped) -> Error {
        if self.members().is_ok_and(|members| members.iter().any(|key| wrapped.is_for(key))) {
            let waits = "realm keys: this node is waiting for them; start a member that has them, or \
                         `althing member remove` the members that are permanently gone";
            return Error::unavailable(waits).retry_after_ms(500);
        }
        Error::conflict(
            "realm keys: no member has them, so no file can be read; \
             run `althing realm-keys import FILE` with the file from `althing realm-keys export`",
        )
    }

    /// The public keys of all members.
    pub fn members(&self) -> Result<Vec<PublicKey>> {
        self.realm.members()?.iter().map(|member| member.key.as_slice().try_into()).collect()
    }

    /// Returns the realm keys for a write, generating the first key if there is none.
    pub async fn provide(self: &Arc<Self>) -> Result<(View, Arc<Keys>)> {
        self.provide_to(|view, keys| Ok((view, keys))).await
    }

    /// Like [`Self::provide`], but runs `reader` on the same blocking thread that loaded the keys.
    pub async fn provide_to<T: Send + 'static>(
        self: &Arc<Self>,
        reader: impl FnOnce(View, Arc<Keys>) -> Result<T> + Clone + Send + 'static,
    ) -> Result<T> {
        // If another node creates the key concurrently, the second iteration picks it up.
        for _ in 0..2 {
            let view = self.realm.view(Freshness::Linearizable).await?;
            access::check_reserved(&self.realm)?;
            let reader = reader.clone();
            let reader =
                move |this: &Self| this.get(&view)?.map(|keys| reader(view, keys)).transpose();
            if let Some(found) = STATE_LOOKUPS.run(blocking_with(self, reader)).await? {
                return Ok(found);
            }
            self.offer(self.replace(0, &Keys::of(Secret::random()))?).await?;
        }
        Err(Error::unavailable("realm keys: the realm's first key could not be stored; try again"))
    }

    /// Wraps the keys for members that lack them, and restores them if they were deleted from the state.
    pub async fn share(self: &Arc<Self>) -> Result<()> {
        let view = self.realm.view(Freshness::Local).await?;
        let change = blocking_with(self, move |this| {
            let Ok(Some(keys)) = this.get(&view) else { return Ok(Transaction::default()) };
            let Some((modify, mut wrapped)) = stored(&view)? else {
                return this.replace(0, &keys);
            };
            let is_more = wrapped.add(&this.realm.id(), &keys, &this.members()?)?;
            Ok(if is_more { written(modify, &wrapped) } else { Transaction::default() })
        });
        self.offer(change.await?).await
    }

    /// Rotates the keys if a removed member has the newest one. All remaining members attempt this, as the departing
    /// one cannot. After a restore or recovery, rotation is left to the owner, who may only have exported the old keys.
    pub async fn rotate_after_removal(self: &Arc<Self>, read: Freshness) -> Result<()> {
        let view = self.realm.view(read).await?;
        let change = blocking_with(self, move |this| {
            let is_member = this.members()?.contains(&this.node.public());
            let is_due = is_member
                && this.get(&view).is_ok()
                && this.needs_rotation(&view)?
                && this.realm.has_removed_a_member(&view)?;
            if is_due { this.rotate(&view, Vec::new()) } else { Ok(None) }
        });
        self.offer(change.await?.unwrap_or_default()).await
    }

    /// Submits `change`, ignoring conflicts with other nodes that race to make the same change.
    async fn offer(&self, change: Transaction) -> Result<()> {
        if change.writes.is_empty() {
            return Ok(());
        }
        let submitted = async {
            let instructions = vec![sys::txn(&change.message())];
            let outcomes = self.realm.submit_as(&self.node, instructions).await?;
            // Nobody is told which condition failed.
            change.entry(&self.realm, outcomes, |_, _, _| Ok(false)).await.map(drop)
        };
        match submitted.await {
            Err(error) if error.kind == Kind::Conflict => Ok(()),
            done => done,
        }
    }

    fn replace(&self, modify: u64, keys: &Keys) -> Result<Transaction> {
        Ok(written(modify, &Wrapped::new(&self.realm.id(), keys, &self.members()?)?))
    }

    /// Builds a change that adds `imported` and a new key for current members only. Returns `None` if the realm has no
    /// keys. Blocks.
    pub fn rotate(&self, view: &View, imported: Vec<Secret>) -> Result<Option<Transaction>> {
        let Some((modify, wrapped)) = stored(view)? else { return Ok(None) };
        let held = match self.get(view) {
            Ok(keys) => keys.map(|keys| keys.held.clone()).unwrap_or_default(),
            // A stale export must not replace keys that some member still has.
            Err(error) if imported.is_empty() || error.kind != Kind::Conflict => return Err(error),
            Err(_) => Vec::new(),
        };
        let is_foreign = !imported.is_empty() && wrapped.among(imported.iter().cloned()).is_none();
        let keys = wrapped.among(held.into_iter().chain(imported)).filter(|_| !is_foreign);
        let mut keys = keys.ok_or_else(|| {
            Error::invalid(
                "keys: none of them is a key of this realm; import an export of this realm",
            )
        })?;
        keys.held.push(Secret::random());
        self.replace(modify, &keys).map(Some)
    }

    /// Whether a former member has the newest key. Blocks.
    pub fn needs_rotation(&self, view: &View) -> Result<bool> {
        let Some((_, wrapped)) = stored(view)? else { return Ok(false) };
        Ok(wrapped.is_known_beyond(&self.members()?))
    }
}

fn stored(view: &View) -> Result<Option<(u64, Wrapped)>> {
    let Some(stored) = kv::get(view, KEYS)? else { return Ok(None) };
    Ok(Some((stored.modify, json::decode(KEYS, &stored.value)?)))
}

fn written(modify: u64, wrapped: &Wrapped) -> Transaction {
    Transaction::default().expect(KEYS, Some(modify)).put(KEYS, json::encode(wrapped))
}
