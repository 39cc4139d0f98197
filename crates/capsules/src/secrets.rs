//! Small secrets that every node can read, such as credentials for S3.

use crate::{Capsules, Change, path::SECRETS};
use althing_protocol::Result;
use althing_realm::{Freshness, kv};
use std::sync::Arc;
use zeroize::Zeroizing;

impl Capsules {
    /// The change that keeps `secret` under `name`, sealed with the realm keys. Only an owner can commit it.
    ///
    /// # Errors
    /// When this node lacks the realm keys.
    pub async fn seal_secret(&self, name: &str, secret: &[u8]) -> Result<Change> {
        let ((_, keys), key) = (self.keyring.provide().await?, format!("{SECRETS}{name}"));
        Ok(Change::default().put(&key, keys.seal(key.as_bytes(), secret)?))
    }

    /// The secret of this name. No grant is checked: the secret is for the node, and must not reach a client.
    ///
    /// # Errors
    /// When this node lacks the realm keys.
    pub async fn secret(
        self: &Arc<Self>,
        name: &str,
        read: Freshness,
    ) -> Result<Option<Zeroizing<Vec<u8>>>> {
        let key = format!("{SECRETS}{name}");
        let secret = self.look(read, move |this, view| {
            match (kv::get(view, &key)?, this.keyring.get(view)?) {
                (Some(stored), Some(keys)) => keys.unseal(key.as_bytes(), &stored.value),
                _ => Ok(None),
            }
        });
        secret.await
    }
}
