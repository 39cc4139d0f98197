//! The realm keys as the state holds them: the newest key wrapped for each member, and all keys under the newest.

use super::{Keys, Secret};
use crate::json;
use althing_protocol::{PublicKey, RealmId, Result, SecretKey};
use curve25519_dalek::{MontgomeryPoint, edwards::CompressedEdwardsY};
use data_encoding::BASE64;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha512};
use std::collections::BTreeMap;
use zeroize::Zeroizing;

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Wrapped {
    /// Ids of all keys that the realm ever had; the last one is the newest.
    pub(super) ids: Vec<String>,
    /// The keys, sealed with the newest one.
    keys: String,
    /// The newest key, by the public key of each node that got it.
    nodes: BTreeMap<String, String>,
}

impl Keys {
    /// The keys as JSON, so that only `nodes` can read them.
    pub(crate) fn wrap(&self, realm: &RealmId, nodes: &[PublicKey]) -> Result<Vec<u8>> {
        Ok(json::encode(&Wrapped::new(realm, self, nodes)?))
    }

    /// The keys in the output of [`wrap`](Self::wrap), if they are wrapped for `node`.
    pub(crate) fn from_wrapped(wrapped: &[u8], realm: &RealmId, node: &SecretKey) -> Option<Self> {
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

    /// Wraps the newest key for those of `nodes` that lack it, and returns whether there were any.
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

    /// The keys, if they are wrapped for `node`.
    pub(super) fn open(&self, realm: &RealmId, node: &SecretKey) -> Option<Keys> {
        let wrap = self.nodes.get(&node.public().to_string())?;
        let newest = Secret::new(*unwrap_key(node, &realm.0, wrap)?);
        let sealed = BASE64.decode(self.keys.as_bytes()).ok()?;
        let all = Keys::of(newest).unseal(&realm.0, &sealed).ok()??;
        self.among(all.as_chunks().0.iter().copied().map(Secret::new))
    }

    /// Those of `secrets` that are keys of this realm, each once, if there are any.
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
    // With a point of small order, everybody could compute the shared secret.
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

/// The key that both sides of an X25519 exchange derive.
fn wrapper(shared: MontgomeryPoint, public: &MontgomeryPoint, node: &PublicKey) -> Keys {
    let material = Zeroizing::new([shared.0, public.0, node.0]);
    Keys::of(Secret::new(blake3::derive_key("althing key wrap v1", material.as_flattened())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_named_node_of_the_same_realm_unwraps() {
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
