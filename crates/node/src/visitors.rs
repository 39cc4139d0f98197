//! Authenticates callers with realm-wide tokens.
//!
//! These tokens are not stored. Each node derives the caller's key from the token's secret, and the realm holds the
//! key's grants. A token is therefore valid while its key is in the grant table, and is revoked on all nodes at once.
//! The key of a person's device is valid while neither it nor its person has ended.

use althing_operations::Caller;
use althing_protocol::{
    AccessToken, BEARER_PREFIX, Error, PublicKey, SecretKey, TOKEN_ROLE, TokenRole,
    phrases::{self, Holder},
};
use althing_realm::{GrantTable, Realm};
use parking_lot::Mutex;
use std::{collections::HashMap, sync::Arc};

/// The size of the key cache. Deriving a key takes longer than the rest of a small request.
const KEYS_MAX: usize = 4_096;

/// Caches the keys of recently used tokens.
#[derive(Default)]
pub(crate) struct Visitors(Mutex<Keys>);

/// Rewrites a refusal to use the token's name instead of its key. Once the token is revoked, the name no longer exists,
/// so the suggested command fails instead of reviving the token.
pub(crate) fn by_name(caller: &Caller, refusal: Error) -> Error {
    match caller.name.strip_prefix(TOKEN_ROLE) {
        Some(name) => phrases::naming_holder(refusal, &caller.key, Holder::Token(name)),
        None => refusal,
    }
}

/// Returns the caller name for `key`. The name and key pair never collides with a node-local caller, extension or
/// automation.
fn caller_name(grants: &GrantTable, key: &PublicKey) -> String {
    grants.token_name(key).map_or_else(|| format!("key:{key}"), |name| TokenRole::Name(name).role())
}

/// Returns the grants, if `key` is a valid token, or a link that still shows something.
fn grants_naming(realm: &Realm, key: &PublicKey) -> Option<Arc<GrantTable>> {
    let (stored, now_us) = realm.grants().ok()?;
    // A token's lifetime depends on its stored grants alone.
    let is_token = stored.roles(key).next().is_some();
    let grants = if is_token { stored } else { realm.grants_for(key).ok()?.0 };
    grants.names(key, now_us).then_some(grants)
}

/// Returns the caller for which `signer` signs, with the grants, unless one of the two has ended.
fn caller_of(realm: &Realm, signer: PublicKey) -> Option<(Caller, Arc<GrantTable>)> {
    let (stored, now_us) = realm.grants().ok()?;
    let key = stored.is_signed_in(&signer, now_us).then(|| stored.person_of(&signer))?;
    let grants = grants_naming(realm, &key)?;
    let device = (signer != key).then_some(signer);
    Some((Caller { key, name: caller_name(&grants, &key), device }, grants))
}

#[derive(Default)]
struct Keys {
    by_secret: HashMap<blake3::Hash, PublicKey>,
    secrets: HashMap<PublicKey, SecretKey>,
}

impl Keys {
    fn insert(&mut self, secret: SecretKey) {
        if self.secrets.len() >= KEYS_MAX {
            // Clear the full cache. It holds more tokens than a realm can have grants for, and active ones will be
            // cached again.
            *self = Self::default();
        }
        self.secrets.insert(secret.public(), secret);
    }
}

impl Visitors {
    /// Returns the caller for `secret`, if its derived key is in the grant table.
    pub(crate) fn authenticate(&self, realm: &Realm, secret: &str) -> Option<Caller> {
        if !secret.starts_with(BEARER_PREFIX) {
            return None;
        }
        let hash = blake3::hash(secret.as_bytes());
        let known = self.0.lock().by_secret.get(&hash).copied();
        let fresh = known.is_none().then(|| AccessToken::key_of(secret));
        let key = known.or_else(|| fresh.as_ref().map(SecretKey::public))?;
        let (caller, grants) = caller_of(realm, key)?;
        // Reads know no limits, so a limited device gets in only where its route applies them.
        if grants.device(&key).is_some_and(|device| !device.is_full()) {
            return None;
        }
        if let Some(secret) = fresh {
            let mut keys = self.0.lock();
            keys.insert(secret);
            keys.by_secret.insert(hash, key);
        }
        Some(caller)
    }

    /// Caches the key of a limited device, and returns its caller unless it has ended.
    pub(crate) fn sign_in(&self, realm: &Realm, secret: &SecretKey) -> Option<Caller> {
        let (caller, _) = caller_of(realm, secret.public())?;
        self.0.lock().insert(secret.clone());
        Some(caller)
    }

    /// Returns whether `caller` has a realm-wide token that is still valid.
    pub(crate) fn knows(&self, realm: &Realm, caller: &Caller) -> bool {
        let is_here = self.0.lock().secrets.contains_key(&caller.signer());
        let Some((current, _)) = caller_of(realm, caller.signer()) else { return false };
        // A download URL may have been issued by another member, so this node may never have seen the token.
        current.key == caller.key && (is_here || caller.name == current.name)
    }

    /// Returns the signing key for `caller`.
    pub(crate) fn secret(&self, caller: &Caller) -> Option<SecretKey> {
        self.0.lock().secrets.get(&caller.signer()).cloned()
    }
}
