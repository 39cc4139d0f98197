//! Hash and signature verification for transform images.

use crate::Transform;
use althing_protocol::{Error, Hash, ImageClaim, PublicKey, Result, SecretKey, v1::ImageSignature};
use data_encoding::HEXLOWER_PERMISSIVE as HEX;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

/// The hash and the signature that an image must have.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Verification {
    /// SHA-256 of the image, in hexadecimal.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sha256: Option<String>,
    /// A publisher's key and its ed25519 signature of the hash: `KEY:SIGNATURE`, both in hexadecimal.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub signature: Option<String>,
}

/// SHA-256 of `image`, in lower-case hexadecimal.
pub fn sha256(image: &[u8]) -> String {
    digest(image).to_string()
}

fn digest(image: &[u8]) -> Hash {
    Hash(Sha256::digest(image).into())
}

/// Program ids cannot contain a colon, so a transform's signature is never valid for a program.
fn claim(sha256: &Hash) -> ImageClaim<'_> {
    ImageClaim { program: "althing:transform", image: sha256, version: "sha256" }
}

impl Verification {
    /// The hash of `image`, signed with a publisher's `key`.
    pub fn signed(image: &[u8], key: &SecretKey) -> Self {
        let hash = digest(image);
        let signature = HEX.encode(&claim(&hash).sign(key).signature);
        Self {
            sha256: Some(hash.to_string()),
            signature: Some(format!("{}:{signature}", key.public())),
        }
    }

    /// Validates the syntax of the hash and signature.
    pub(crate) fn check(&self) -> Result<()> {
        self.hash()?;
        self.signature.as_deref().map(decode).transpose().map(drop)
    }

    fn hash(&self) -> Result<Option<Hash>> {
        let hash = self.sha256.as_deref().map(str::parse::<Hash>).transpose();
        hash.map_err(|_| Error::invalid("verification.sha256: expected 64 hexadecimal digits"))
    }

    fn publisher(&self, trusted: &[PublicKey]) -> Result<Option<PublicKey>> {
        let Some(signature) = &self.signature else { return Ok(None) };
        let hash = self.hash()?.ok_or_else(|| {
            Error::invalid("verification.sha256: is missing; copy it from `althing sign`")
        })?;
        let publisher = signer(signature, &hash)?;
        if !trusted.contains(&publisher) {
            return Err(Error::denied(format!(
                "verification.signature: the realm does not trust the publisher {publisher}; \
                 if you trust this key, add it with `althing trust add`"
            )));
        }
        Ok(Some(publisher))
    }
}

impl Transform {
    /// The publisher that signed `verification.sha256`; none if the transform has no signature.
    ///
    /// # Errors
    /// `denied` when the signature is wrong or its publisher is not `trusted`; `invalid` when the signature is
    /// malformed or the hash is missing.
    pub fn publisher(&self, trusted: &[PublicKey]) -> Result<Option<PublicKey>> {
        self.verification.publisher(trusted).map_err(|error| self.named(error))
    }

    /// Verifies the hash and signature against `image`, without checking that the publisher is trusted.
    pub(crate) fn verify(&self, image: &[u8]) -> Result<()> {
        let found = digest(image);
        if self.verification.hash()?.is_some_and(|wanted| wanted != found) {
            return Err(Error::denied(format!(
                "image {}: has the SHA-256 {found}, which does not match verification.sha256; \
                 restore the image, or put the new hash into the policy",
                self.image
            )));
        }
        let signature = self.verification.signature.as_deref();
        signature.map(|signature| signer(signature, &found)).transpose().map(drop)
    }
}

fn signer(signature: &str, sha256: &Hash) -> Result<PublicKey> {
    claim(sha256).verify(&decode(signature)?).map_err(|_| {
        Error::denied(format!(
            "verification.signature: is not a valid signature for the image with the SHA-256 {sha256}; sign \
             this image with `althing sign`, with a key that the realm knows from `althing trust add`"
        ))
    })
}

fn decode(text: &str) -> Result<ImageSignature> {
    let bytes = |hex: &str, len| HEX.decode(hex.as_bytes()).ok().filter(|bytes| bytes.len() == len);
    let decoded = text.split_once(':').and_then(|(key, signature)| {
        Some(ImageSignature { publisher: bytes(key, 32)?, signature: bytes(signature, 64)? })
    });
    decoded.ok_or_else(|| {
        Error::invalid(
            "verification.signature: expected KEY:SIGNATURE, 64 and 128 hexadecimal digits; \
             `althing sign IMAGE --key NAME` prints it",
        )
    })
}
