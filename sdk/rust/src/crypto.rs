//! Hashes and signature checks at native speed. Computing them inside a contract costs many times more fuel.

use crate::host;

/// The BLAKE3 hash of `data`. Althing itself uses it, and it is faster than SHA-256.
pub fn blake3(data: impl AsRef<[u8]>) -> [u8; 32] {
    host::blake3(data.as_ref())
}

/// The SHA-256 hash of `data`.
pub fn sha256(data: impl AsRef<[u8]>) -> [u8; 32] {
    host::sha256(data.as_ref())
}

/// Whether `signature` (64 bytes) is the Ed25519 signature of `message` by `key` (32 bytes), under ZIP-215 rules.
/// Returns false for malformed input.
///
/// The message is verified as is, so include your own domain separation, such as the realm, the program and a nonce.
pub fn verify(
    key: impl AsRef<[u8]>,
    message: impl AsRef<[u8]>,
    signature: impl AsRef<[u8]>,
) -> bool {
    host::verify(key.as_ref(), message.as_ref(), signature.as_ref())
}
