//! The realm keys of this node: makes the first key, shares the keys with new members, rotates them.

use super::{Keys, Secret, wrapped::Wrapped};
use crate::{Change, access, json, path::KEYS, store::write_whole, tasks::STATE_LOOKUPS};
use althing_protocol::{Error, Kind, PublicKey, Result, SecretKey};
use althing_realm::{Freshness, Realm, View, blocking_with, kv};
use parking_lot::Mutex;
use std::{fs, path::PathBuf, sync::Arc};

pub(crate) struct Keyring {
    realm: Arc<Realm>,
    node: SecretKey,
    /// A copy of the wrapped keys. Without the copy, one careless `kv del` would cost all capsules.
    spare: PathBuf,
    /// The keys, and the entry that wrote them.
    opened: Mutex<Option<(u64, Arc<Keys>)>>,
}

impl Keyring {
    pub(crate) fn new(realm: Arc<Realm>, node: SecretKey, spare: PathBuf) -> Self {
        Self { realm, node, spare, opened: Mutex::default() }
    }

    /// The keys in `view`. None in a realm that never had a capsule. Blocks.
    ///
    /// # Errors
    /// When the realm has keys, and this node lacks them.
    pub(crate) fn get(&self, view: &View) -> Result<Option<Arc<Keys>>> {
        self.check_is_member()?;
        let Some(stored) = kv::get(view, KEYS)? else { return Ok(self.spared().map(Arc::new)) };
        let mut opened = self.opened.lock();
        if let Some((_, keys)) = opened.as_ref().filter(|(modify, _)| *modify >= stored.modify) {
            return Ok(Some(Arc::clone(keys)));
        }
        let wrapped: Wrapped = json::decode(KEYS, &stored.value)?;
        let Some(keys) = wrapped.open(&self.realm.id(), &self.node) else {
            // After a restore on a new machine, only the spare copy is for this node.
            let spared = self.spared().and_then(|keys| wrapped.among(keys.held.into_iter()));
            let spared = spared.filter(|keys| wrapped.ids.last() == Some(&keys.newest().id()));
            return spared.map(|keys| Some(Arc::new(keys))).ok_or_else(|| self.lacking(&wrapped));
        };
        if let Err(error) = write_whole(&self.spare, &stored.value) {
            tracing::warn!(%error, "the spare copy of the wrapped realm keys was not written");
        }
        Ok(Some(Arc::clone(&opened.insert((stored.modify, Arc::new(keys))).1)))
    }

    /// A light observer cannot see the wrapped keys, and must not conclude that the realm has no capsules.
    pub(crate) fn check_is_member(&self) -> Result<()> {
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

    pub(crate) fn members(&self) -> Result<Vec<PublicKey>> {
        self.realm.members()?.iter().map(|member| member.key.as_slice().try_into()).collect()
    }

    /// The keys for a write. The first write of a realm makes the first key.
    pub(crate) async fn provide(self: &Arc<Self>) -> Result<(View, Arc<Keys>)> {
        self.provide_to(|view, keys| Ok((view, keys))).await
    }

    /// The same for work that reads the view. `reader` runs off the reactor, on the thread that has found the keys.
    pub(crate) async fn provide_to<T: Send + 'static>(
        self: &Arc<Self>,
        reader: impl FnOnce(View, Arc<Keys>) -> Result<T> + Clone + Send + 'static,
    ) -> Result<T> {
        // The second round finds the key of the node that won the race.
        for _ in 0..2 {
            let view = self.realm.view(Freshness::Linearizable).await?;
            let missing = access::missing_grants(&self.realm, &self.node.public());
            if !missing.is_empty() {
                let commands = missing.join(" && ");
                return Err(Error::denied(format!(
                    "capsules: this realm is missing the grants for them; run: {commands}"
                )));
            }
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

    /// Wraps the keys for members that lack them. If the state has lost the keys, puts them back.
    pub(crate) async fn share(self: &Arc<Self>) -> Result<()> {
        let view = self.realm.view(Freshness::Local).await?;
        let change = blocking_with(self, move |this| {
            let Ok(Some(keys)) = this.get(&view) else { return Ok(Change::default()) };
            let Some((modify, mut wrapped)) = stored(&view)? else {
                return this.replace(0, &keys);
            };
            let is_more = wrapped.add(&this.realm.id(), &keys, &this.members()?)?;
            Ok(if is_more { written(modify, &wrapped) } else { Change::default() })
        });
        self.offer(change.await?).await
    }

    /// Rotates the keys if a removed member knows the newest one. Each remaining member tries, because one that leaves
    /// cannot. After a restore or a recovery, the owner decides: the old keys may be the only ones exported.
    pub(crate) async fn rotate_after_removal(self: &Arc<Self>, read: Freshness) -> Result<()> {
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

    /// All nodes may try the same change. The first one wins.
    async fn offer(&self, change: Change) -> Result<()> {
        match change.submit_as(&self.realm, &self.node).await {
            Err(error) if error.kind == Kind::Conflict => Ok(()),
            done => done,
        }
    }

    fn replace(&self, modify: u64, keys: &Keys) -> Result<Change> {
        Ok(written(modify, &Wrapped::new(&self.realm.id(), keys, &self.members()?)?))
    }

    /// Adds `imported`, and then a new key that only current members get. None in a realm without keys. Blocks.
    pub(crate) fn rotate(&self, view: &View, imported: Vec<Secret>) -> Result<Option<Change>> {
        let Some((modify, wrapped)) = stored(view)? else { return Ok(None) };
        let held = match self.get(view) {
            Ok(keys) => keys.map(|keys| keys.held.clone()).unwrap_or_default(),
            // While a member has the keys, an old export must not replace them.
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
    pub(crate) fn needs_rotation(&self, view: &View) -> Result<bool> {
        let Some((_, wrapped)) = stored(view)? else { return Ok(false) };
        Ok(wrapped.is_known_beyond(&self.members()?))
    }
}

fn stored(view: &View) -> Result<Option<(u64, Wrapped)>> {
    let Some(stored) = kv::get(view, KEYS)? else { return Ok(None) };
    Ok(Some((stored.modify, json::decode(KEYS, &stored.value)?)))
}

fn written(modify: u64, wrapped: &Wrapped) -> Change {
    Change::default().expect(KEYS, Some(modify)).put(KEYS, json::encode(wrapped))
}
