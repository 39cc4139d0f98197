//! The realm's root certificate authority (CA). A phone installs it once to trust all members.
//!
//! ```text
//!   the realm's authority ──> the authority of one node ──> that node's certificates
//! ```
//!
//! The intermediate is the node's own self-generated CA, so the same chain validates whichever of the two CAs a phone
//! has installed.

use crate::{
    Names,
    certificates::{self, AUTHORITY_S, failed, new_serial, now_s},
};
use althing_context::Transaction;
use althing_keys::Keyring;
use althing_protocol::{Error, PublicKey, RealmId, Result};
use althing_realm::{View, kv};
use data_encoding::HEXLOWER;
use rcgen::{
    BasicConstraints, CertificateParams, IsCa, Issuer, KeyPair, KeyUsagePurpose,
    PKCS_ECDSA_P256_SHA256,
};
use rustls::pki_types::{CertificateDer, pem::PemObject as _};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use std::sync::Arc;
use zeroize::{ZeroizeOnDrop, Zeroizing};

const AUTHORITIES: &str = "/.althing/nodes/address/authority/";

/// The realm's CA and its secret key. Does not implement `Debug`, to keep the key out of logs.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, ZeroizeOnDrop)]
pub struct Authority {
    /// The name shown in a device's list of installed CAs.
    subject: String,
    /// Public DNS names that the CA may certify.
    names: Vec<String>,
    expires_s: u64,
    /// PEM-encoded certificate. The key is PEM too.
    certificate: String,
    key: String,
}

impl Authority {
    /// Creates a CA with a new key.
    ///
    /// # Errors
    /// `internal` if the key or the certificate cannot be made.
    pub fn new(realm: &RealmId, names: &Names) -> Result<Self> {
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).map_err(failed)?;
        let realm = &realm.to_string()[..8];
        let number = u64::from(names.generation) + 1;
        Self::sign(format!("Althing house {realm} no. {number}"), names, &key)
    }

    /// Reissues the CA certificate, or returns `None` if it is still usable. Reuses the key, so phones keep trusting
    /// it.
    pub(crate) fn renewed(&self, names: &Names) -> Result<Option<Self>> {
        if self.fits(names) {
            return Ok(None);
        }
        Self::sign(self.subject.clone(), names, &self.key_pair()?).map(Some)
    }

    /// Whether the CA covers `names` and its validity period has started.
    pub(crate) fn fits(&self, names: &Names) -> bool {
        names.beyond_home().is_none_or(|name| self.names.contains(name))
            && !certificates::is_early(self.expires_s, AUTHORITY_S, now_s())
    }

    fn sign(subject: String, names: &Names, key: &KeyPair) -> Result<Self> {
        let mut made = Self {
            subject,
            names: Vec::from_iter(names.beyond_home().cloned()),
            expires_s: now_s() + AUTHORITY_S,
            certificate: String::new(),
            key: key.serialize_pem(),
        };
        made.certificate = made.params().self_signed(key).map_err(failed)?.pem();
        Ok(made)
    }

    fn params(&self) -> CertificateParams {
        let mut params = certificates::params(&self.subject, self.expires_s, AUTHORITY_S);
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(1));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
        params.name_constraints = Some(certificates::constraints(&self.names));
        params.serial_number = Some(new_serial());
        params
    }

    fn key_pair(&self) -> Result<KeyPair> {
        KeyPair::from_pem(&self.key).map_err(failed)
    }

    /// Signs a node's intermediate CA and returns the PEM certificate.
    ///
    /// # Errors
    /// `internal` if the certificate cannot be made.
    pub fn vouch_for(&self, mut params: CertificateParams, key: &KeyPair) -> Result<String> {
        // Some clients ignore the name constraints of a root, but none ignores those of an intermediate.
        params.name_constraints = Some(certificates::constraints(&self.names));
        params.use_authority_key_identifier_extension = true;
        params.serial_number = Some(new_serial());
        let issuer = Issuer::new(self.params(), self.key_pair()?);
        Ok(params.signed_by(key, &issuer).map_err(failed)?.pem())
    }

    /// The certificate that people install, in PEM.
    pub fn certificate(&self) -> &str {
        &self.certificate
    }

    /// Returns the id that tokens use to pin this CA.
    pub fn id(&self) -> Option<PublicKey> {
        althing_client::authority_id(&self.der()?)
    }

    /// The fingerprint that a phone shows before it installs the certificate.
    pub(crate) fn sha256(&self) -> Option<String> {
        Some(HEXLOWER.encode(&Sha256::digest(self.der()?)))
    }

    fn der(&self) -> Option<CertificateDer<'static>> {
        CertificateDer::from_pem_slice(self.certificate.as_bytes()).ok()
    }
}

/// The stored record for one generation of the CA.
pub(crate) struct Stored {
    /// 0 if there is no record.
    revision: u64,
    pub(crate) authority: Option<Authority>,
}

impl Stored {
    /// Loads the current generation of the CA. Blocking.
    pub(crate) fn read(keyring: &Keyring, view: &View, names: &Names) -> Result<Self> {
        let key = key_of(names.generation);
        let Some(stored) = kv::get(view, &key)? else {
            return Ok(Self { revision: 0, authority: None });
        };
        let plain = keyring.unseal_value(view, &key, &stored.value)?;
        let authority = plain.and_then(|plain| serde_json::from_slice(&plain).ok());
        let authority = authority.ok_or_else(|| {
            Error::invalid(
                "authority of the realm: this machine cannot open it; one that has just joined gets the keys in \
                 a moment. If this lasts, upgrade the machine, or run `althing address new-authority`",
            )
        })?;
        Ok(Self { revision: stored.modify, authority: Some(authority) })
    }

    /// Builds the write that creates or renews the CA for `names`, if needed. If two members race, one gets a conflict.
    pub(crate) async fn completion(
        &self,
        keyring: &Arc<Keyring>,
        names: &Names,
    ) -> Result<Option<Transaction>> {
        let authority = match &self.authority {
            Some(authority) => authority.renewed(names)?,
            None => Some(Authority::new(&keyring.realm().id(), names)?),
        };
        let Some(authority) = authority else { return Ok(None) };
        let key = key_of(names.generation);
        let plain = serde_json::to_vec(&authority);
        let plain = Zeroizing::new(plain.map_err(failed)?);
        let sealed = keyring.seal_bytes(&key, &plain).await?;
        let change = Transaction::default().put(&key, sealed).expect(&key, Some(self.revision));
        Ok(Some(match names.generation.checked_sub(1) {
            Some(replaced) => change.delete(&key_of(replaced)),
            None => change,
        }))
    }
}

fn key_of(generation: u32) -> String {
    format!("{AUTHORITIES}{generation}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn adding_a_public_name_reissues_the_ca_with_the_same_key() {
        let realm = RealmId([1; 32]);
        let names = Names::default();
        let first = Authority::new(&realm, &names).unwrap();
        assert!(first.renewed(&names.clone().with("house.lan").unwrap()).unwrap().is_none());
        let wider = first.renewed(&names.clone().with("a.example.org").unwrap()).unwrap().unwrap();
        assert!(wider.sha256() != first.sha256() && wider.id().unwrap() == first.id().unwrap());
        assert!(Authority::new(&realm, &names).unwrap().id() != first.id());
    }
}
