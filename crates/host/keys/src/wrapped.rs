//! Storage format for realm keys. The newest key is wrapped for each member and encrypts the full key set.

use crate::{Keys, Secret};
use althing_context::json;
use althing_protocol::{PublicKey, RealmId, Result, SecretKey};
use curve25519_dalek::{MontgomeryPoint, edwards::CompressedEdwardsY};
use data_encoding::BASE64;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha512};
use std::collections::BTreeMap;
use zeroize::Zeroizing;

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Wrapped {
    /// Ids of all past and present realm keys, oldest first.
    pub(super) ids: Vec<String>,
    /// The keys, sealed with the newest one.
    keys: String,
    /// The newest key wrapped for each node, indexed by the node's public key.
    nodes: BTreeMap<String, String>,
}

impl Keys {
    /// Encrypts the keys for `nodes` and serialises them as JSON.
    pub fn wrap(&self, realm: &RealmId, nodes: &[PublicKey]) -> Result<Vec<u8>> {
        Ok(json::encode(&Wrapped::new(realm, self, nodes)?))
    }

    /// Decrypts the output of [`wrap`](Self::wrap), if `node` is a recipient.
    pub fn from_wrapped(wrapped: &[u8], realm: &RealmId, node: &SecretKey) -> Option<Self> {
        serde_json::from_slice::<Wrapped>(wrapped).ok()?.open(realm, node)
    }
}

impl Wrapped {
    pub(super) fn new(realm: &RealmId, keys: &Keys, nodes: &[PublicKey]) -> Result<Self> {
        let ids = keys.lost.iter().cloned().chain(keys.held.iter().map(Secret::id)).collect();
        let sealed = BASE64.encode(&keys.seal(&realm.0, &keys.expose())?);
        let mut wrapped = Self { ids, keys: sealed, nodes: BTreeMap::new() };
        wrapped.add(realm, keys, nodes)?;
        Ok(wrapped)
    }

    /// Wraps the newest key for any of `nodes` that lack it. Returns whether anything changed.
    pub(super) fn add(
        &mut self,
        realm: &RealmId,
        keys: &Keys,
        nodes: &[PublicKey],
    ) -> Result<bool> {
        let before = self.nodes.len();
        for node in nodes {
            if !self.is_for(node)
                && let Some(wrap) = wrap_key(node, &realm.0, keys.newest().expose())?
            {
                self.nodes.insert(node.to_string(), wrap);
            }
        }
        Ok(self.nodes.len() > before)
    }

    pub(super) fn is_for(&self, node: &PublicKey) -> bool {
        self.nodes.contains_key(&node.to_string())
    }

    /// Whether a machine outside `nodes` has the newest key.
    pub(super) fn is_known_beyond(&self, nodes: &[PublicKey]) -> bool {
        nodes.iter().filter(|node| self.is_for(node)).count() < self.nodes.len()
    }

    /// Decrypts the keys, if they are wrapped for `node`.
    pub(super) fn open(&self, realm: &RealmId, node: &SecretKey) -> Option<Keys> {
        let wrap = self.nodes.get(&node.public().to_string())?;
        let newest = Secret::new(*unwrap_key(node, &realm.0, wrap)?);
        let sealed = BASE64.decode(self.keys.as_bytes()).ok()?;
        let all = Keys::of(newest).unseal(&realm.0, &sealed).ok()??;
        self.among(all.as_chunks().0.iter().copied().map(Secret::new))
    }

    /// Filters `secrets` down to this realm's keys, without duplicates. Returns `None` if none match.
    pub(super) fn among(&self, secrets: impl Iterator<Item = Secret>) -> Option<Keys> {
        let mut keys = Keys { held: Vec::new(), lost: self.ids.clone(), seed: None };
        for secret in secrets {
            let id = secret.id();
            if let Some(at) = keys.lost.iter().position(|lost| *lost == id) {
                keys.lost.remove(at);
                keys.held.push(secret);
            }
        }
        (!keys.held.is_empty()).then_some(keys)
    }
}

/// Encrypts `key` so that only `recipient`'s secret key decrypts it, and only for `context`. Returns base64, or None if
/// `recipient` is not a usable key.
///
/// # Errors
/// `internal` if the cipher fails.
pub fn wrap_key(recipient: &PublicKey, context: &[u8], key: &[u8; 32]) -> Result<Option<String>> {
    // Reject small-order points, which would make the shared secret predictable.
    let point = CompressedEdwardsY(recipient.0).decompress().filter(|it| !it.is_small_order());
    let Some(point) = point else { return Ok(None) };
    let once = Zeroizing::new(rand::random::<[u8; 32]>());
    let public = MontgomeryPoint::mul_base_clamped(*once);
    let wrapper = wrapper(point.to_montgomery().mul_clamped(*once), &public, recipient);
    Ok(Some(BASE64.encode(&[&public.0[..], &wrapper.seal(context, key)?].concat())))
}

/// Reverses [`wrap_key`], if `wrap` is for `recipient` and `context`.
pub fn unwrap_key(
    recipient: &SecretKey,
    context: &[u8],
    wrap: &str,
) -> Option<Zeroizing<[u8; 32]>> {
    let wrap = BASE64.decode(wrap.as_bytes()).ok()?;
    let (public, sealed) = wrap.split_first_chunk()?;
    let public = MontgomeryPoint(*public);
    // RFC 8032: the scalar of an ed25519 key is the first half of this hash, clamped.
    let scalar = Zeroizing::new(*Sha512::digest(&recipient.seed()[..]).first_chunk::<32>()?);
    let wrapper = wrapper(public.mul_clamped(*scalar), &public, &recipient.public());
    Some(Zeroizing::new(*wrapper.unseal(context, sealed).ok()??.first_chunk()?))
}

/// Derives the wrapping key from an X25519 shared secret.
fn wrapper(shared: MontgomeryPoint, public: &MontgomeryPoint, node: &PublicKey) -> Keys {
    let material = Zeroizing::new([shared.0, public.0, node.0]);
    Keys::of(Secret::new(blake3::derive_key("althing key wrap v1", material.as_flattened())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unwrap_requires_matching_node_and_realm() {
        let realm = RealmId([1; 32]);
        let keys = Keys::of(Secret::random());
        let [member, thief] = [2, 3].map(|seed| SecretKey::from_seed(&[seed; 32]));
        let mut wrapped = Wrapped::new(&realm, &keys, &[member.public()]).unwrap();
        assert_eq!(wrapped.open(&realm, &member).unwrap().newest().id, keys.newest().id);
        assert!(wrapped.open(&RealmId([2; 32]), &member).is_none());
        let stolen = wrapped.nodes[&member.public().to_string()].clone();
        wrapped.nodes.insert(thief.public().to_string(), stolen);
        assert!(wrapped.open(&realm, &thief).is_none());
    }
}
