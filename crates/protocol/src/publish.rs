//! Publisher signatures, which certify an image as a version of a program.
//!
//! The error texts of this module are part of outcomes, so they are frozen.

use crate::{Error, Hash, PublicKey, Result, SecretKey, v1};
use ed25519_zebra::{Signature, VerificationKey};

const IMAGE_DOMAIN: &[u8] = b"althing image v1\0";

/// The claim that a publisher signs. It is not bound to a realm, because a package is published once for all realms.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ImageClaim<'a> {
    /// Id of the program.
    pub program: &'a str,
    /// BLAKE3 of the component.
    pub image: &'a Hash,
    /// Version in the manifest.
    pub version: &'a str,
}

impl ImageClaim<'_> {
    /// Signs the claim.
    pub fn sign(&self, key: &SecretKey) -> v1::ImageSignature {
        let signature = key.sign(&self.message()).to_vec();
        v1::ImageSignature { publisher: key.public().0.to_vec(), signature }
    }

    /// Verifies a signature by ZIP-215 rules, and returns the publisher that signed.
    ///
    /// # Errors
    /// `invalid` if the signature is malformed, `denied` if it does not match the publisher or the claim.
    pub fn verify(&self, signature: &v1::ImageSignature) -> Result<PublicKey> {
        let publisher = PublicKey::try_from(signature.publisher.as_slice())
            .map_err(|e| Error::invalid(format!("publisher of {self}: {}", e.message)))?;
        let bytes: [u8; 64] = signature.signature.as_slice().try_into().map_err(|_| {
            Error::invalid(format!(
                "signature of {self}: has {} bytes, wants 64; sign the image again",
                signature.signature.len()
            ))
        })?;
        let key = VerificationKey::try_from(publisher.0).map_err(|_| {
            Error::invalid(format!("publisher of {self}: {publisher} is no ed25519 key"))
        })?;
        match key.verify(&Signature::from(bytes), &self.message()) {
            Ok(()) => Ok(publisher),
            Err(_) => Err(Error::denied(format!(
                "signature of {self}: {publisher} did not sign this program, image and version \
                 with that signature; sign this image with `althing sign`"
            ))),
        }
    }

    /// Builds the message to sign. It is unambiguous because program ids contain no zero byte and image hashes are
    /// always 32 bytes.
    fn message(&self) -> Vec<u8> {
        let program = self.program.as_bytes();
        let version = self.version.as_bytes();
        [IMAGE_DOMAIN, program, &[0], self.image.as_bytes(), version].concat()
    }
}

impl std::fmt::Display for ImageClaim<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "image {} as program {} version {:?}", self.image, self.program, self.version)
    }
}
