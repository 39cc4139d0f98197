//! Generates the node's own TLS certificate and the CA that signs it.
//!
//! Browsers show a warning until the user installs this CA or the realm's. The CA is therefore long-lived, and only the
//! certificate is reissued when the node's names change or it nears expiry.

use crate::data_dir;
use althing_address::certificates::{
    AUTHORITY_S, DAY_S, constraints, failed, is_early, is_home, now_s, params,
};
use althing_protocol::{Error, Result};
use rcgen::{
    BasicConstraints, CertificateParams, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose, PKCS_ECDSA_P256_SHA256, SanType,
};
use serde::{Deserialize, Serialize};
use std::fs;
use std::net::IpAddr;
use std::path::Path;

const FORMAT: u32 = 1;
/// Certificate lifetime. Browsers reject longer lifetimes, as well as Ed25519 keys.
const CERTIFICATE_S: u64 = 397 * DAY_S;
/// A certificate is renewed this long before it expires.
const RENEW_BEFORE_S: u64 = 30 * DAY_S;

/// A TLS leaf certificate and its key.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct Leaf {
    pub(super) names: Vec<String>,
    expires_s: u64,
    /// PEM-encoded, as is `key`.
    pub(super) certificate: String,
    pub(super) key: String,
}

impl Leaf {
    pub(super) fn fits(&self, names: &[String]) -> bool {
        self.names == names && is_valid(self.expires_s)
    }
}

fn is_valid(expires_s: u64) -> bool {
    now_s() + RENEW_BEFORE_S < expires_s && !is_early(expires_s, CERTIFICATE_S)
}

/// `DATA/tls.toml`.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Own {
    format: u32,
    /// The names in the certificate.
    names: Vec<String>,
    expires_s: u64,
    /// PEM-encoded, as are the keys and certificates below.
    pub(super) certificate: String,
    pub(super) key: String,
    pub(super) authority: Authority,
}

#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Authority {
    /// Names outside the home network that this CA may sign for.
    names: Vec<String>,
    expires_s: u64,
    pub(super) certificate: String,
    key: String,
}

impl Own {
    /// Loads the certificate from `path`, or issues a new one if it is missing, expiring, not yet valid or does not
    /// match `names`.
    pub(super) fn load(path: &Path, names: &[String]) -> Result<Self> {
        let kept = match Self::read(path)? {
            Some(kept) if kept.names == names && is_valid(kept.expires_s) => return Ok(kept),
            kept => kept.map(|kept| kept.authority),
        };
        let authority = match kept.filter(|authority| authority.fits(names)) {
            // Reuse the CA key, so that browsers that installed the CA keep trusting it.
            Some(Authority { names, expires_s, key, .. }) if is_early(expires_s, AUTHORITY_S) => {
                Authority::sign(names, &KeyPair::from_pem(&key).map_err(failed)?)?
            }
            Some(authority) => authority,
            None => Authority::make(names)?,
        };
        let own = Self::make(names, authority)?;
        let text = toml::to_string(&own).map_err(failed)?;
        data_dir::write_private(path, text.as_bytes())?;
        Ok(own)
    }

    pub(super) fn read(path: &Path) -> Result<Option<Self>> {
        let text = data_dir::unless_missing(fs::read_to_string(path), "read", path)?;
        let Some(text) = text else { return Ok(None) };
        let refused = |why: String| {
            Error::unavailable(format!(
                "{}: {why}; remove the file, and the node makes a new certificate",
                path.display()
            ))
        };
        let own: Self = toml::from_str(&text).map_err(|error| refused(error.to_string()))?;
        match own.format {
            FORMAT => Ok(Some(own)),
            other => {
                Err(refused(format!("has format {other}, but this node reads format {FORMAT}")))
            }
        }
    }

    fn make(names: &[String], authority: Authority) -> Result<Self> {
        let Leaf { names, expires_s, certificate, key } = authority.issue(names)?;
        Ok(Self { format: FORMAT, names, expires_s, certificate, key, authority })
    }
}

impl Authority {
    /// Issues a certificate for `names`.
    pub(super) fn issue(&self, names: &[String]) -> Result<Leaf> {
        let expires_s = now_s() + CERTIFICATE_S;
        let mut params = params("Althing", expires_s);
        params.subject_alt_names = names.iter().map(|name| subject(name)).collect::<Result<_>>()?;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        params.use_authority_key_identifier_extension = true;
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).map_err(failed)?;
        let issuer = Issuer::new(self.params(), self.key_pair()?);
        let certificate = params.signed_by(&key, &issuer).map_err(failed)?.pem();
        Ok(Leaf { names: names.to_vec(), expires_s, certificate, key: key.serialize_pem() })
    }

    /// Returns this CA's certificate in PEM, cross-signed by the realm's CA.
    pub(super) fn below(&self, realm: &althing_address::Authority) -> Result<String> {
        realm.vouch_for(self.params(), &self.key_pair()?)
    }

    fn key_pair(&self) -> Result<KeyPair> {
        KeyPair::from_pem(&self.key).map_err(failed)
    }

    fn make(names: &[String]) -> Result<Self> {
        let names = names.iter().filter(|name| !is_home(name)).cloned().collect();
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).map_err(failed)?;
        Self::sign(names, &key)
    }

    fn sign(names: Vec<String>, key: &KeyPair) -> Result<Self> {
        let expires_s = now_s() + AUTHORITY_S;
        let mut made =
            Self { names, expires_s, certificate: String::new(), key: key.serialize_pem() };
        let certificate = made.params().self_signed(key).map_err(failed)?;
        made.certificate = certificate.pem();
        Ok(made)
    }

    /// Returns whether this CA may sign `names` and will outlive a new certificate.
    fn fits(&self, names: &[String]) -> bool {
        let may = |name: &String| is_home(name) || self.names.contains(name);
        now_s() + CERTIFICATE_S < self.expires_s && names.iter().all(may)
    }

    fn params(&self) -> CertificateParams {
        // Users see this name in their list of installed CAs.
        let host = crate::labels::host_name().unwrap_or_else(|| "this house".to_owned());
        let mut params = params(&format!("Althing at {host}"), self.expires_s);
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
        params.name_constraints = Some(constraints(&self.names));
        params
    }
}

fn subject(name: &str) -> Result<SanType> {
    Ok(match name.parse::<IpAddr>() {
        Ok(address) => SanType::IpAddress(address),
        Err(_) => SanType::DnsName(name.try_into().map_err(failed)?),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(names: &[&str]) -> Vec<String> {
        names.iter().map(|name| (*name).to_owned()).collect()
    }

    #[test]
    fn certificate_is_reused_and_its_ca_survives_reissue() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("tls.toml");
        let first = Own::load(&path, &names(&["192.168.1.7", "pi", "pi.lan"])).unwrap();
        let again = Own::load(&path, &names(&["192.168.1.7", "pi", "pi.lan"])).unwrap();
        assert_eq!(first.certificate, again.certificate, "a restart makes no browser warn again");
        let moved = Own::load(&path, &names(&["192.168.1.8", "pi", "pi.lan"])).unwrap();
        assert_ne!(first.certificate, moved.certificate);
        assert_eq!(first.authority.certificate, moved.authority.certificate);
        let public = Own::load(&path, &names(&["pi", "pi.example.org"])).unwrap();
        assert_ne!(
            first.authority.certificate, public.authority.certificate,
            "the old one may not vouch for a public name"
        );
    }

    #[test]
    fn an_old_certificate_is_replaced() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("tls.toml");
        let names = names(&["pi.lan"]);
        let mut own = Own::load(&path, &names).unwrap();
        own.expires_s = now_s() + RENEW_BEFORE_S - 1;
        fs::write(&path, toml::to_string(&own).unwrap()).unwrap();
        assert_ne!(Own::load(&path, &names).unwrap().certificate, own.certificate);
    }

    #[test]
    fn future_dated_certificates_are_replaced() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("tls.toml");
        let names = names(&["pi.lan"]);
        let mut early = Own::load(&path, &names).unwrap();
        early.expires_s += 365 * DAY_S;
        early.authority.expires_s += 365 * DAY_S;
        fs::write(&path, toml::to_string(&early).unwrap()).unwrap();
        let own = Own::load(&path, &names).unwrap();
        assert!(own.expires_s < early.expires_s);
        assert!(own.authority.expires_s < early.authority.expires_s);
        assert_eq!(own.authority.key, early.authority.key);
    }
}
