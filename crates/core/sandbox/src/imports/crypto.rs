//! Hashes and signature checks in native code.

use super::{
    Bytes, Entered, Function, entered::Shown, offer_plain,
    world::althing::contract::crypto::Algorithm,
};
use crate::{fuel, state::State};
use ed25519_zebra::{Signature, VerificationKey};
use sha2::{Digest, Sha256};
use wasmtime::{Result, component::LinkerInstance};

pub(super) const NAME: &str = "althing:contract/crypto@0.1.0";

pub(super) const FUNCTIONS: &[Function] = &[
    ("hash", "func(enum { blake3, sha256 }, list<u8>) -> list<u8>"),
    ("verify-signature", "func(list<u8>, list<u8>, list<u8>) -> bool"),
];

/// A key, a message and its signature.
type Signed = (Bytes, Bytes, Bytes);

pub(super) fn define(crypto: &mut LinkerInstance<'_, State>) -> Result<()> {
    offer_plain(crypto, "crypto.hash", fuel::HASH, |on, (algorithm, data): (Algorithm, Bytes)| {
        hash(on, algorithm, &data).inspect(|hash| on.tell_result(|| Shown(hash).to_string()))
    })?;
    offer_plain(crypto, "crypto.verify-signature", fuel::VERIFY, |on, args: Signed| {
        verify(on, &args).inspect(|is_good| on.tell_result(|| is_good.to_string()))
    })
}

fn hash(on: &mut Entered<'_>, algorithm: Algorithm, data: &Bytes) -> Result<Vec<u8>> {
    Ok(match algorithm {
        Algorithm::Blake3 => {
            on.tell("algorithm", "blake3");
            blake3::hash(on.take("data", data, fuel::BLAKE3_PER_BYTE)?).as_bytes().to_vec()
        }
        Algorithm::Sha256 => {
            on.tell("algorithm", "sha256");
            Sha256::digest(on.take("data", data, fuel::SHA256_PER_BYTE)?).to_vec()
        }
    })
}

/// Verifies by the rules of ZIP-215, under which all implementations reach the same verdict.
fn verify(on: &mut Entered<'_>, (key, message, signature): &Signed) -> Result<bool> {
    // A key or signature of another length is invalid, and is not copied.
    if (key.len(), signature.len()) != (32, 64) {
        return Ok(false);
    }
    let key = VerificationKey::try_from(on.take("key", key, fuel::COPY_PER_BYTE)?);
    let signature = Signature::try_from(on.take("signature", signature, fuel::COPY_PER_BYTE)?);
    let (Ok(key), Ok(signature)) = (key, signature) else { return Ok(false) };
    let message = on.take("message", message, fuel::VERIFY_PER_BYTE)?;
    Ok(key.verify(&signature, message).is_ok())
}
