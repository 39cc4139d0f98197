//! The node's records about files. Paths and hashes may be private, so the values are sealed.

use crate::{Capsules, Change};
use althing_context::records::{self, Record};
use althing_keys::{Keys, SECRETS};
use althing_protocol::{Error, Result};
use althing_realm::{View, kv};

pub(crate) fn put<T: Record>(keys: &Keys, key: &str, record: &T) -> Result<Change> {
    Ok(Change::default().put(key, keys.seal(key.as_bytes(), &records::encode(record)?)?))
}

/// Blocks.
pub(crate) fn get<T: Record>(view: &View, keys: &Keys, key: &str) -> Result<Option<T>> {
    kv::get(view, key)?.map_or(Ok(None), |stored| open(keys, key.as_bytes(), &stored.value))
}

/// A record whose realm key is lost counts as missing: the file that it describes is lost too.
pub(crate) fn open<T: Record>(keys: &Keys, key: &[u8], value: &[u8]) -> Result<Option<T>> {
    let Ok(Some(plain)) = keys.unseal(key, value) else { return Ok(None) };
    records::decode(&plain).map(Some).map_err(|reason| {
        Error::conflict(format!("{}: cannot be read ({reason}); upgrade this node", T::NOUN))
    })
}

impl Capsules {
    /// Builds a change that stores `plain` at `key`, encrypted and bound to that key.
    ///
    /// # Errors
    /// When this node lacks the realm keys.
    pub async fn seal_value(&self, key: &str, plain: &[u8]) -> Result<Change> {
        Ok(Change::default().put(key, self.keyring.seal_bytes(key, plain).await?))
    }

    /// Builds a change that stores the `secret` that [`Keyring::secret`](althing_keys::Keyring::secret) reads. Only an
    /// owner can commit it.
    ///
    /// # Errors
    /// When this node lacks the realm keys.
    pub async fn seal_secret(&self, name: &str, secret: &[u8]) -> Result<Change> {
        self.seal_value(&format!("{SECRETS}{name}"), secret).await
    }
}
