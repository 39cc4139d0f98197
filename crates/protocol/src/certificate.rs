//! Signatures that bind a TLS certificate to a node's key.

use crate::{Error, PublicKey, Result, SecretKey};

const CERTIFICATE_DOMAIN: &[u8] = b"althing certificate v1\0";

/// A node's claim that it uses this DER certificate. A client that knows the node's key can trust it without a CA, and
/// rotating the certificate only needs a new signature.
#[derive(Clone, Copy, Debug)]
pub struct CertificateClaim<'a>(pub &'a [u8]);

impl CertificateClaim<'_> {
    /// Signs the claim with the node's key.
    pub fn sign(&self, node: &SecretKey) -> [u8; 64] {
        node.sign(&self.message())
    }

    /// Verifies the signature of `node`, using ZIP-215 rules.
    ///
    /// # Errors
    /// `denied` if the signature is invalid.
    pub fn verify(&self, node: &PublicKey, signature: &[u8]) -> Result<()> {
        let refused = || Error::denied(format!("certificate: not signed by node {node}"));
        if node.has_signed(&self.message(), signature) { Ok(()) } else { Err(refused()) }
    }

    fn message(&self) -> Vec<u8> {
        [CERTIFICATE_DOMAIN, blake3::hash(self.0).as_bytes()].concat()
    }
}
