//! The realm keys, which seal files, credentials and other values that only nodes may read.
//!
//! Realm keys are never used directly. Each message is encrypted with a key derived from its own salt, so keys are
//! never reused and the nonce can be constant.

mod keyring;
mod known;
mod secrets;
mod wrapped;

pub use keyring::{KEYS, Keyring};
pub use known::Known;
pub use secrets::{SECRETS, Sealer};
pub use wrapped::{unwrap_key, wrap_key};

use althing_protocol::{Error, Hash, Result};
use data_encoding::HEXLOWER;
use ring::aead::{Aad, Algorithm, CHACHA20_POLY1305, LessSafeKey, Nonce, UnboundKey};
use zeroize::Zeroizing;

const ID_BYTES: usize = 8;
const SALT_BYTES: usize = 24;
/// Length of the ciphertext header: key id and salt.
pub const LABEL_BYTES: usize = ID_BYTES + SALT_BYTES;
/// Length of the trailing authentication tag.
pub const TAG_BYTES: usize = 16;

/// One realm key.
#[derive(Clone)]
pub struct Secret {
    bytes: Zeroizing<[u8; 32]>,
    id: [u8; ID_BYTES],
}

impl Secret {
    /// Takes `bytes` as the key.
    pub fn new(bytes: [u8; 32]) -> Self {
        let hash = blake3::derive_key("althing realm key id v1", &bytes);
        Self { bytes: Zeroizing::new(bytes), id: std::array::from_fn(|at| hash[at]) }
    }

    /// Generates a key.
    pub fn random() -> Self {
        Self::new(rand::random())
    }

    /// Names the key without revealing it.
    pub fn id(&self) -> String {
        HEXLOWER.encode(&self.id)
    }

    /// The key itself.
    pub fn expose(&self) -> &[u8; 32] {
        &self.bytes
    }

    /// A keyed hash, which differs for each `purpose`.
    pub fn hash(&self, purpose: &str, bytes: &[u8]) -> Hash {
        // Derive a subkey, because prefixing a long input would take it off BLAKE3's fast path.
        let key = blake3::keyed_hash(&self.bytes, purpose.as_bytes());
        Hash(blake3::keyed_hash(key.as_bytes(), bytes).into())
    }

    fn cipher(&self, algorithm: &'static Algorithm, label: &[u8]) -> Result<LessSafeKey> {
        let key = Zeroizing::new(self.hash("message", label).0);
        UnboundKey::new(algorithm, &*key).map(LessSafeKey::new).map_err(failed)
    }
}

/// The realm keys available on this node, oldest first. Never empty.
#[derive(Clone)]
pub struct Keys {
    held: Vec<Secret>,
    /// Ids of lost realm keys that have not been reimported.
    lost: Vec<String>,
    /// If set, salts are derived from this seed and the message, so all nodes produce identical ciphertext.
    seed: Option<Hash>,
}

impl Keys {
    /// A set of one key.
    pub fn of(secret: Secret) -> Self {
        Self { held: vec![secret], lost: Vec::new(), seed: None }
    }

    /// Returns the raw keys, 32 bytes each, oldest first.
    pub fn expose(&self) -> Zeroizing<Vec<u8>> {
        Zeroizing::new(self.held.iter().flat_map(|key| *key.bytes).collect())
    }

    /// Parses the output of [`expose`](Self::expose). Returns `None` if it is malformed.
    pub fn from_exposed(exposed: &[u8]) -> Option<Self> {
        let (all @ [_, ..], []) = exposed.as_chunks() else { return None };
        let held = all.iter().copied().map(Secret::new).collect();
        Some(Self { held, lost: Vec::new(), seed: None })
    }

    /// Returns a key set containing only `id`, with salts derived from `seed`, or `None` if that key is missing.
    pub fn seeded(&self, id: &[u8], seed: Hash) -> Option<Self> {
        let secret = self.held.iter().find(|secret| secret.id == id)?;
        Some(Self { seed: Some(seed), ..Self::of(secret.clone()) })
    }

    /// Returns the id of the current encryption key.
    pub fn newest_id(&self) -> Vec<u8> {
        self.newest().id.to_vec()
    }

    /// Generates a salt. Seeded salts also depend on the message, so a repeated seed from the leader cannot cause key
    /// reuse.
    pub fn salt<const N: usize>(&self, context: &[u8], plain: &[u8]) -> [u8; N] {
        let Some(seed) = self.seed else { return rand::random() };
        let message = [seed.0, Hash::of(context).0, Hash::of(plain).0];
        let hash = self.newest().hash("salt", message.as_flattened());
        std::array::from_fn(|at| hash.0[at])
    }

    /// The keys, oldest first.
    pub fn all(&self) -> &[Secret] {
        &self.held
    }

    fn newest(&self) -> &Secret {
        &self.held[self.held.len() - 1]
    }

    /// A keyed hash that reveals nothing without the keys. It uses the oldest key, so rotation does not change it.
    pub fn hash(&self, purpose: &str, bytes: &[u8]) -> Hash {
        self.held[0].hash(purpose, bytes)
    }

    /// Appends `plain` to `out`, encrypted with the newest key and bound to `context`.
    pub fn encrypt(
        &self,
        algorithm: &'static Algorithm,
        context: &[u8],
        plain: &[u8],
        out: &mut Vec<u8>,
    ) -> Result<()> {
        let secret = self.newest();
        let start = out.len();
        out.reserve_exact(LABEL_BYTES + plain.len() + TAG_BYTES);
        out.extend(secret.id);
        out.extend(self.salt::<SALT_BYTES>(context, plain));
        out.extend_from_slice(plain);
        let (label, text) = out[start..].split_at_mut(LABEL_BYTES);
        let cipher = secret.cipher(algorithm, label)?;
        let tag = cipher.seal_in_place_separate_tag(nonce(), Aad::from(context), text);
        out.extend_from_slice(tag.map_err(failed)?.as_ref());
        Ok(())
    }

    /// Decrypts in place. Returns `None` unless `message` was encrypted with a realm key for `context`.
    pub fn decrypt<'a>(
        &self,
        algorithm: &'static Algorithm,
        context: &[u8],
        message: &'a mut [u8],
    ) -> Result<Option<&'a [u8]>> {
        let Some((label, text)) = message.split_at_mut_checked(LABEL_BYTES) else {
            return Ok(None);
        };
        let Some(secret) = self.held.iter().find(|secret| label.starts_with(&secret.id)) else {
            let id = HEXLOWER.encode(&label[..ID_BYTES]);
            return if self.lost.contains(&id) { Err(lost(&id)) } else { Ok(None) };
        };
        let opened =
            secret.cipher(algorithm, label)?.open_in_place(nonce(), Aad::from(context), text);
        Ok(opened.ok().map(|plain| &*plain))
    }

    /// Encrypts a small value.
    pub fn seal(&self, context: &[u8], plain: &[u8]) -> Result<Vec<u8>> {
        let mut sealed = Vec::new();
        self.encrypt(&CHACHA20_POLY1305, context, plain, &mut sealed).map(|()| sealed)
    }

    /// Reverses [`seal`](Self::seal), if the seal is valid for `context`.
    pub fn unseal(&self, context: &[u8], sealed: &[u8]) -> Result<Option<Zeroizing<Vec<u8>>>> {
        let mut message = Zeroizing::new(sealed.to_vec());
        let plain = self.decrypt(&CHACHA20_POLY1305, context, &mut message)?;
        Ok(plain.map(|plain| plain.to_vec().into()))
    }
}

fn nonce() -> Nonce {
    Nonce::assume_unique_for_key([0; 12])
}

fn failed(_: ring::error::Unspecified) -> Error {
    Error::internal("encryption: the cipher refused its input")
}

fn lost(id: &str) -> Error {
    Error::conflict(format!(
        "realm key {id}: is newer than the keys that were imported; run `althing realm-keys import` with a later export"
    ))
}
