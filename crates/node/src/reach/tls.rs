//! Manages the active TLS certificates and the node's signature over each.

use super::{Validity, clock::Clock, own::Own, realm};
use crate::{config::Http, data_dir, doctor::last_run};
use althing_address::{
    Directory, Expiry,
    certificates::{is_home, now_s},
};
use althing_protocol::{CertificateClaim, Error, Result, SecretKey};
use arc_swap::ArcSwap;
use parking_lot::Mutex;
use rustls::ServerConfig;
use rustls::crypto::{CryptoProvider, ring};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Instant;

/// The certificates of this node.
pub(crate) struct Tls {
    /// The mutex also serialises renewals.
    source: Mutex<Source>,
    current: ArcSwap<Current>,
}

/// Where certificates come from: the one configured in `http`, or else those generated in `dir` for `names`.
struct Source {
    http: Http,
    dir: PathBuf,
    names: Vec<String>,
    node: SecretKey,
    /// The last known realm directory.
    directory: Option<Directory>,
    clock: Clock,
}

/// The certificates in use.
pub(crate) struct Current {
    /// The certificate for all of this node's names: generated, or supplied by the owner.
    pub(crate) own: Arc<Certified>,
    /// The certificates that chain to the realm's authority.
    of_realm: Vec<Arc<Certified>>,
    /// Whether clients may dial a public address that a router forwards to this node.
    is_forwarded: bool,
    /// The node's CA certificate in PEM, or `None` if the owner supplied the certificate.
    pub(crate) authority: Option<String>,
}

/// A certificate with its TLS server config.
pub(crate) struct Certified {
    pub(crate) config: Arc<ServerConfig>,
    /// The DER-encoded certificate.
    pub(crate) certificate: CertificateDer<'static>,
    /// The node's signature, which proves that the certificate is its own.
    pub(crate) signature: [u8; 64],
    /// Host names for which this certificate is served.
    names: Vec<String>,
}

impl Tls {
    pub(super) fn open(
        http: &Http,
        dir: &Path,
        names: Vec<String>,
        node: SecretKey,
    ) -> Result<Self> {
        let clock = Clock::new(last_run::read(dir));
        let mut source =
            Source { http: http.clone(), dir: dir.to_owned(), names, node, directory: None, clock };
        let current = ArcSwap::from_pointee(source.read()?);
        Ok(Self { source: Mutex::new(source), current })
    }

    pub(crate) fn current(&self) -> Arc<Current> {
        self.current.load_full()
    }

    /// Updates the certificates for the realm's names, apps and authority. Blocks.
    pub(super) fn follow(&self, directory: &Directory) {
        if let Err(error) = self.reload(|source| source.directory = Some(directory.clone())) {
            tracing::warn!(%error, "keeping the old certificate");
        }
    }

    /// Updates the certificates for this node's `names` and the current time. Blocks.
    pub(super) fn renew(&self, names: Vec<String>) -> Result<()> {
        self.reload(|source| source.names = names)
    }

    fn reload(&self, change: impl FnOnce(&mut Source)) -> Result<()> {
        let mut source = self.source.lock();
        change(&mut source);
        let found = source.read()?;
        if found.own.certificate != self.current.load().own.certificate {
            tracing::info!("loaded a new certificate");
        }
        self.current.store(Arc::new(found));
        Ok(())
    }
}

impl Expiry for Tls {
    fn has_expired(&self, now_s: u64) -> bool {
        let current = self.current();
        let mut served = current.of_realm.iter().chain([&current.own]);
        served.any(|it| Validity::of(&it.certificate).is_ok_and(|dates| dates.until_s < now_s))
    }

    fn renew_at(&self, confirmed_s: u64) -> Result<()> {
        self.reload(|source| source.clock = Clock::new(Some(confirmed_s * 1_000_000)))
    }
}

impl Source {
    fn read(&mut self) -> Result<Current> {
        let now_s = self.clock.trust(now_s(), Instant::now());
        let Self { http, dir, names, node, directory, .. } = &*self;
        let Http { certificate, certificate_key: key, .. } = http;
        let is_forwarded = (http.names.0.iter())
            .any(|name| name.host.parse::<IpAddr>().is_ok() && !is_home(&name.host));
        if !certificate.as_os_str().is_empty() {
            let chain = CertificateDer::pem_file_iter(certificate).and_then(Iterator::collect);
            let chain = chain.map_err(refused(certificate))?;
            let secret = PrivateKeyDer::from_pem_file(key).map_err(refused(key))?;
            let own = Certified::new(chain, secret, names, node).map_err(refused(certificate))?;
            return Ok(Current { own, of_realm: Vec::new(), is_forwarded, authority: None });
        }
        let file = data_dir::tls(dir);
        let main = Own::load(&file, names, now_s)?;
        let authority = &main.authority;
        let chain = main.certificate.clone() + &authority.certificate;
        let own = self.certified(&file, &chain, &main.key, names)?;
        let mut of_realm = Vec::new();
        if let Some(directory) = directory {
            // Append the realm's CA to the chain, so that clients whose token pins it can recognise it.
            let above = match &directory.authority {
                Some(realm) => authority.below(realm)? + realm.certificate(),
                None => authority.certificate.clone(),
            };
            let file = data_dir::tls_of_realm(dir);
            for leaf in realm::leaves(&file, &main, names, directory, now_s)? {
                let chain = leaf.certificate + &above;
                of_realm.push(self.certified(&file, &chain, &leaf.key, &leaf.names)?);
            }
        }
        Ok(Current { own, of_realm, is_forwarded, authority: Some(main.authority.certificate) })
    }

    /// Builds a server config from the PEM `chain` and `key`, which were read from `file`.
    fn certified(
        &self,
        file: &Path,
        chain: &str,
        key: &str,
        names: &[String],
    ) -> Result<Arc<Certified>> {
        let chain = CertificateDer::pem_slice_iter(chain.as_bytes()).collect::<Result<_, _>>();
        let secret = PrivateKeyDer::from_pem_slice(key.as_bytes()).map_err(refused(file))?;
        Certified::new(chain.map_err(refused(file))?, secret, names, &self.node)
            .map_err(refused(file))
    }
}

impl Current {
    /// Selects a certificate by the SNI `name`. Clients that connect by IP address send no SNI, so the connection's
    /// `local` address is used instead.
    pub(crate) fn choose(&self, name: Option<&str>, local: IpAddr) -> &Arc<Certified> {
        let wanted = match name {
            Some(name) => name.to_ascii_lowercase(),
            None if self.is_forwarded => return &self.own,
            None => local.to_string(),
        };
        self.of_realm.iter().find(|it| it.names.contains(&wanted)).unwrap_or(&self.own)
    }
}

impl Certified {
    fn new(
        chain: Vec<CertificateDer<'static>>,
        secret: PrivateKeyDer<'static>,
        names: &[String],
        node: &SecretKey,
    ) -> Result<Arc<Self>, rustls::Error> {
        let certificate = chain.first().cloned().ok_or(rustls::Error::NoCertificatesPresented)?;
        #[expect(
            deprecated,
            reason = "it has no post-quantum algorithms; other providers need tools"
        )]
        let provider: CryptoProvider = ring::default_provider();
        let mut config = ServerConfig::builder_with_provider(Arc::new(provider))
            .with_safe_default_protocol_versions()?
            .with_no_client_auth()
            .with_single_cert(chain, secret)?;
        config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
        let signature = CertificateClaim(&certificate).sign(node);
        let config = Arc::new(config);
        let names = names.to_vec();
        Ok(Arc::new(Self { config, certificate, signature, names }))
    }
}

fn refused<E: std::fmt::Display>(path: &Path) -> impl Fn(E) -> Error {
    move |error| {
        Error::invalid(format!(
            "certificate {}: {error}; expected PEM: the certificate followed by its chain, and its secret key",
            path.display()
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Settings;
    use althing_address::certificates::DAY_S;

    #[test]
    fn after_a_jump_an_expired_certificate_is_renewed_once_the_time_is_confirmed() {
        let dir = tempfile::tempdir().unwrap();
        let names = vec!["pi.lan".to_owned()];
        Own::load(&data_dir::tls(dir.path()), &names, Some(now_s() - 500 * DAY_S)).unwrap();
        // A last run as far in the past could count as an unset clock, which is no jump.
        let last_run_us = (now_s() + 500 * DAY_S) * 1_000_000;
        std::fs::write(dir.path().join("last-run"), last_run_us.to_string()).unwrap();
        let settings: Settings = toml::from_str("").unwrap();
        let tls =
            Tls::open(&settings.http, dir.path(), names, SecretKey::from_seed(&[1; 32])).unwrap();
        assert!(tls.has_expired(now_s()));
        tls.renew_at(now_s()).unwrap();
        assert!(!tls.has_expired(now_s()));
    }
}
