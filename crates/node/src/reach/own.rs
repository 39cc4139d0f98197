//! The certificate that a node makes for itself, and the authority behind it.
//!
//! A browser warns of the certificate until a person installs the authority's. So the authority stays, and the
//! certificate is made anew when the node's names change or its time runs out. A person who installs the authority should
//! not have to trust it with the rest of the internet: it can vouch for home names and addresses only, and for
//! the names that the owner gave the node.

use crate::data_dir;
use althing_protocol::{Error, Result};
use rcgen::{
    BasicConstraints, CertificateParams, CidrSubnet, DnType, ExtendedKeyUsagePurpose,
    GeneralSubtree, IsCa, Issuer, KeyPair, KeyUsagePurpose, NameConstraints,
    PKCS_ECDSA_P256_SHA256, SanType,
};
use serde::{Deserialize, Serialize};
use std::fs;
use std::net::IpAddr;
use std::path::Path;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

const FORMAT: u32 = 1;
const DAY_S: u64 = 24 * 3_600;
/// Browsers refuse certificates that last longer, and those with an Ed25519 key.
const CERTIFICATE_S: u64 = 397 * DAY_S;
const AUTHORITY_S: u64 = 20 * 365 * DAY_S;
/// A certificate with less time left is replaced.
const SPARE_S: u64 = 30 * DAY_S;
/// A machine whose clock is behind takes a new certificate too.
const CLOCK_SLACK_S: u64 = 2 * DAY_S;

/// Domains that nobody can register, which homes use.
pub(super) const HOME_DOMAINS: [&str; 4] = ["local", "lan", "home.arpa", "internal"];
/// Addresses that mean something else in every house, and those of this machine.
const HOME_NETWORKS: [(&str, u8); 8] = [
    ("10.0.0.0", 8),
    ("172.16.0.0", 12),
    ("192.168.0.0", 16),
    ("169.254.0.0", 16),
    ("100.64.0.0", 10),
    ("127.0.0.0", 8),
    ("fc00::", 7),
    ("::1", 128),
];

/// `DATA/tls.toml`.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Own {
    format: u32,
    /// The names in the certificate.
    names: Vec<String>,
    expires_s: u64,
    /// PEM, like all that follow.
    pub(super) certificate: String,
    pub(super) key: String,
    pub(super) authority: Authority,
}

#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Authority {
    /// Names beyond home that it may vouch for.
    names: Vec<String>,
    expires_s: u64,
    pub(super) certificate: String,
    key: String,
}

impl Own {
    /// The certificate for `names`: the one in `path`, or a new one if that is missing, old, not yet valid or for
    /// other names.
    pub(super) fn load(path: &Path, names: &[String]) -> Result<Self> {
        let is_valid = |own: &Self| {
            now_s() + SPARE_S < own.expires_s && !is_early(own.expires_s, CERTIFICATE_S)
        };
        let kept = match Self::read(path)? {
            Some(kept) if kept.names == names && is_valid(&kept) => return Ok(kept),
            kept => kept.map(|kept| kept.authority),
        };
        let authority = match kept.filter(|authority| authority.fits(names)) {
            // Its key stays, so a browser that has installed the authority goes on trusting it.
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
        let expires_s = now_s() + CERTIFICATE_S;
        let mut params = params("Althing", expires_s);
        params.subject_alt_names = names.iter().map(|name| subject(name)).collect::<Result<_>>()?;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        params.use_authority_key_identifier_extension = true;
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).map_err(failed)?;
        let signer = KeyPair::from_pem(&authority.key).map_err(failed)?;
        let issuer = Issuer::new(authority.params()?, signer);
        let certificate = params.signed_by(&key, &issuer).map_err(failed)?;
        let (certificate, key) = (certificate.pem(), key.serialize_pem());
        Ok(Self { format: FORMAT, names: names.to_vec(), expires_s, certificate, key, authority })
    }
}

impl Authority {
    fn make(names: &[String]) -> Result<Self> {
        let names = names.iter().filter(|name| !is_home(name)).cloned().collect();
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).map_err(failed)?;
        Self::sign(names, &key)
    }

    fn sign(names: Vec<String>, key: &KeyPair) -> Result<Self> {
        let expires_s = now_s() + AUTHORITY_S;
        let mut made =
            Self { names, expires_s, certificate: String::new(), key: key.serialize_pem() };
        let certificate = made.params()?.self_signed(key).map_err(failed)?;
        made.certificate = certificate.pem();
        Ok(made)
    }

    /// Whether it may vouch for `names`, for as long as a certificate lasts.
    fn fits(&self, names: &[String]) -> bool {
        let may = |name: &String| is_home(name) || self.names.contains(name);
        now_s() + CERTIFICATE_S < self.expires_s && names.iter().all(may)
    }

    fn params(&self) -> Result<CertificateParams> {
        // People find it by this name among the authorities that they installed.
        let host = crate::labels::host_name().unwrap_or_else(|| "this house".to_owned());
        let mut params = params(&format!("Althing at {host}"), self.expires_s);
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
        let domains = HOME_DOMAINS.iter().chain(&["localhost"]);
        let domains = domains.map(|domain| GeneralSubtree::DnsName((*domain).to_owned()));
        let network =
            |address, bits| GeneralSubtree::IpAddress(CidrSubnet::from_addr_prefix(address, bits));
        let networks = home_networks().map(|(address, bits)| network(address, bits));
        let own = self.names.iter().map(|name| match name.parse::<IpAddr>() {
            Ok(address) => network(address, if address.is_ipv4() { 32 } else { 128 }),
            Err(_) => GeneralSubtree::DnsName(name.clone()),
        });
        params.name_constraints = Some(NameConstraints {
            permitted_subtrees: domains.chain(networks).chain(own).collect(),
            excluded_subtrees: Vec::new(),
        });
        Ok(params)
    }
}

/// Whether a certificate begins in the future, because a clock was ahead. A clock that is not set cannot tell.
fn is_early(expires_s: u64, lifetime_s: u64) -> bool {
    now_s() >= althing_realm::CLOCK_US_MIN / 1_000_000
        && now_s() + lifetime_s + CLOCK_SLACK_S < expires_s
}

fn params(name: &str, expires_s: u64) -> CertificateParams {
    let epoch = rcgen::date_time_ymd(1970, 1, 1);
    let mut params = CertificateParams::default();
    params.distinguished_name.push(DnType::CommonName, name);
    params.not_before = epoch + Duration::from_secs(now_s().saturating_sub(CLOCK_SLACK_S));
    params.not_after = epoch + Duration::from_secs(expires_s);
    params
}

fn subject(name: &str) -> Result<SanType> {
    Ok(match name.parse::<IpAddr>() {
        Ok(address) => SanType::IpAddress(address),
        Err(_) => SanType::DnsName(name.try_into().map_err(failed)?),
    })
}

/// Whether `name` means a machine at home in every house.
fn is_home(name: &str) -> bool {
    if let Ok(address) = name.parse::<IpAddr>() {
        return home_networks().any(|(network, bits)| is_within(address, network, bits));
    }
    let is_under = |domain: &str| name.strip_suffix(domain).is_some_and(|rest| rest.ends_with('.'));
    name == "localhost" || HOME_DOMAINS.into_iter().any(is_under)
}

fn home_networks() -> impl Iterator<Item = (IpAddr, u8)> {
    HOME_NETWORKS.into_iter().filter_map(|(network, bits)| Some((network.parse().ok()?, bits)))
}

fn is_within(address: IpAddr, network: IpAddr, bits: u8) -> bool {
    let same_bits = match (address, network) {
        (IpAddr::V4(a), IpAddr::V4(n)) => (a.to_bits() ^ n.to_bits()).leading_zeros(),
        (IpAddr::V6(a), IpAddr::V6(n)) => (a.to_bits() ^ n.to_bits()).leading_zeros(),
        _ => return false,
    };
    same_bits >= bits.into()
}

fn failed(error: impl std::fmt::Display) -> Error {
    Error::internal(format!("certificate of this node: {error}"))
}

fn now_s() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn names(names: &[&str]) -> Vec<String> {
        names.iter().map(|name| (*name).to_owned()).collect()
    }

    #[test]
    fn a_certificate_lasts_and_its_authority_lasts_longer() {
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
        own.expires_s = now_s() + SPARE_S - 1;
        fs::write(&path, toml::to_string(&own).unwrap()).unwrap();
        assert_ne!(Own::load(&path, &names).unwrap().certificate, own.certificate);
    }

    #[test]
    fn certificates_of_a_clock_that_was_ahead_are_replaced() {
        let dir = tempfile::tempdir().unwrap();
        let (path, names) = (dir.path().join("tls.toml"), names(&["pi.lan"]));
        let mut early = Own::load(&path, &names).unwrap();
        early.expires_s += 365 * DAY_S;
        early.authority.expires_s += 365 * DAY_S;
        fs::write(&path, toml::to_string(&early).unwrap()).unwrap();
        let own = Own::load(&path, &names).unwrap();
        assert!(own.expires_s < early.expires_s);
        assert!(own.authority.expires_s < early.authority.expires_s);
        assert_eq!(own.authority.key, early.authority.key);
    }

    #[test]
    fn homes() {
        for home in ["192.168.1.7", "10.1.2.3", "fd00::7", "127.0.0.1", "pi.lan", "a.pi.home.arpa"]
        {
            assert!(is_home(home), "{home}");
        }
        for public in
            ["pi", "pi.example.org", "evillan", "lan", "203.0.113.7", "172.32.0.1", "2001:db8::1"]
        {
            assert!(!is_home(public), "{public}");
        }
    }
}
