//! Small secrets that every node can read or derive, such as credentials for S3 and the keys of extensions.

use crate::{Keyring, Keys};
use althing_protocol::{Error, Hash, Result, SecretKey};
use althing_realm::{Freshness, View, blocking_with, kv};
use std::sync::Arc;
use zeroize::Zeroizing;

/// Each sealed secret is stored at this prefix followed by its name.
pub const SECRETS: &str = "/.althing/secrets/";

/// The realm keys as of one state, for sealing many values without reading it again.
pub struct Sealer(Arc<Keys>);

impl Sealer {
    /// Encrypts `plain` with the newest key, bound to `context`.
    pub fn seal(&self, context: &str, plain: &[u8]) -> Result<Vec<u8>> {
        self.0.seal(context.as_bytes(), plain)
    }

    /// Reverses [`seal`](Self::seal). Returns `None` if no node sealed these bytes for `context`.
    pub fn unseal(&self, context: &str, sealed: &[u8]) -> Result<Option<Zeroizing<Vec<u8>>>> {
        self.0.unseal(context.as_bytes(), sealed)
    }

    /// Hashes `name` so that nobody without the keys can test a guess. A rotation does not change the result.
    pub fn hash_name(&self, name: &[u8]) -> Hash {
        self.0.hash("sealed name", name)
    }
}

impl Keyring {
    /// Returns the realm keys as of `view`. Blocks.
    ///
    /// # Errors
    /// When this node lacks them, or the realm has none yet.
    pub fn sealer(&self, view: &View) -> Result<Sealer> {
        self.get(view)?.map(Sealer).ok_or_else(|| {
            Error::unavailable("this node has not received the realm keys yet; try again")
        })
    }

    /// Reads the secret `name` for internal use. Grants are not checked, so it must not be exposed to clients.
    ///
    /// # Errors
    /// When this node lacks the realm keys.
    pub async fn secret(
        self: &Arc<Self>,
        name: &str,
        read: Freshness,
    ) -> Result<Option<Zeroizing<Vec<u8>>>> {
        let key = format!("{SECRETS}{name}");
        let view = self.realm().view(read).await?;
        let secret = blocking_with(self, move |this| match kv::get(&view, &key)? {
            Some(stored) => this.unseal_value(&view, &key, &stored.value),
            None => Ok(None),
        });
        secret.await
    }

    /// Encrypts `plain`, bound to `key`, without storing it. Any member can unseal the result.
    ///
    /// # Errors
    /// When this node lacks the realm keys.
    pub async fn seal_bytes(self: &Arc<Self>, key: &str, plain: &[u8]) -> Result<Vec<u8>> {
        let (_, keys) = self.provide().await?;
        keys.seal(key.as_bytes(), plain)
    }

    /// Reverses [`seal_bytes`](Self::seal_bytes). None if no node sealed `value` for `key`. Blocks.
    ///
    /// # Errors
    /// When this node lacks the realm keys.
    pub fn unseal_value(
        &self,
        view: &View,
        key: &str,
        value: &[u8],
    ) -> Result<Option<Zeroizing<Vec<u8>>>> {
        self.get(view)?.map_or(Ok(None), |keys| keys.unseal(key.as_bytes(), value))
    }

    /// Generates the first realm key if none exists.
    pub async fn provide_keys(self: &Arc<Self>) -> Result<()> {
        self.provide().await.map(drop)
    }

    /// Derives the signing keys for `signer`, one per realm key, newest first. They are the same on every node. Blocks.
    ///
    /// # Errors
    /// When this node lacks the realm keys.
    pub fn signing_keys(&self, view: &View, signer: &str) -> Result<Vec<SecretKey>> {
        let Some(keys) = self.get(view)? else { return Ok(Vec::new()) };
        let seeds = keys.all().iter().rev().map(|key| key.hash("signer", signer.as_bytes()));
        Ok(seeds.map(|seed| SecretKey::from_seed(&seed.0)).collect())
    }
}
