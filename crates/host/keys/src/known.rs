//! Local store of every realm key that this node has needed to apply a log entry.
//!
//! The wrapped keys in the state are not enough: a joining node replays entries from before they were wrapped for it,
//! and they are never wrapped for observers.

use crate::{Keys, Secret};
use althing_context::durable::write_whole;
use althing_protocol::{Error, PublicKey, RealmId, Result, SecretKey};
use parking_lot::Mutex;
use std::{
    fs,
    path::{Path, PathBuf},
    sync::Arc,
};

/// Locally persisted realm keys. All methods except [`get`](Self::get) block.
pub struct Known {
    realm: RealmId,
    node: SecretKey,
    /// File containing the keys, wrapped for this node.
    file: PathBuf,
    keys: Mutex<Option<Arc<Keys>>>,
}

impl Known {
    /// Reads the keys from `file`, if it exists.
    pub fn open(realm: RealmId, node: SecretKey, file: PathBuf) -> Self {
        let known = Self { realm, node, file, keys: Mutex::default() };
        *known.keys.lock() = known.read(&known.file).map(Arc::new);
        known
    }

    /// The keys that this node knows.
    pub fn get(&self) -> Option<Arc<Keys>> {
        self.keys.lock().clone()
    }

    /// This node's public key.
    pub fn node(&self) -> PublicKey {
        self.node.public()
    }

    /// Reads keys from `file`, if they are wrapped for this node.
    pub fn read(&self, file: &Path) -> Option<Keys> {
        self.unwrap(&fs::read(file).ok()?)
    }

    /// Decrypts the output of [`wrap`](Self::wrap), if this node is a recipient.
    pub fn unwrap(&self, wrapped: &[u8]) -> Option<Keys> {
        Keys::from_wrapped(wrapped, &self.realm, &self.node)
    }

    /// Encrypts all known keys so that only `nodes` can read them.
    pub fn wrap(&self, nodes: &[PublicKey]) -> Result<Vec<u8>> {
        let missing = || Error::unavailable("realm keys: are not on this node");
        self.get().ok_or_else(missing)?.wrap(&self.realm, nodes)
    }

    /// Adds keys, persisting them before they can be used.
    pub fn learn(&self, more: &Keys) -> Result<()> {
        let mut known = self.keys.lock();
        let mut held = known.as_ref().map(|keys| keys.held.clone()).unwrap_or_default();
        let is_new = |secret: &&Secret| held.iter().all(|known| known.id != secret.id);
        let new: Vec<_> = more.held.iter().filter(is_new).cloned().collect();
        if new.is_empty() {
            return Ok(());
        }
        held.extend(new);
        let keys = Keys { held, lost: Vec::new(), seed: None };
        write_whole(&self.file, &keys.wrap(&self.realm, &[self.node()])?)?;
        *known = Some(Arc::new(keys));
        Ok(())
    }
}
