//! Manages the active TLS certificates and the node's signature over each.

use super::{own::Own, realm};
use crate::{config::Http, data_dir};
use althing_address::{Directory, certificates::is_home};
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
use std::time::Duration;

/// How often the node checks whether its certificate needs replacing.
const POLL_INTERVAL: Duration = Duration::from_secs(3_600);

/// The certificates of this node.
pub(crate) struct Tls {
    source: Source,
    /// The last known realm directory. The mutex also serialises renewals.
    directory: Mutex<Option<Directory>>,
    current: ArcSwap<Current>,
}

/// Where certificates come from: the one configured in `http`, or else those generated in `dir` for `names`.
struct Source {
    http: Http,
    dir: PathBuf,
    names: Vec<String>,
    node: SecretKey,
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
        let source = Source { http: http.clone(), dir: dir.to_owned(), names, node };
        let current = ArcSwap::from_pointee(source.read(None)?);
        Ok(Self { source, directory: Mutex::default(), current })
    }

    pub(crate) fn current(&self) -> Arc<Current> {
        self.current.load_full()
    }

    /// Updates the certificates for the realm's names and authority. Blocks.
    pub(super) fn follow(&self, directory: &Directory) {
        *self.directory.lock() = Some(directory.clone());
        self.reload();
    }

    /// Reloads the certificates periodically until dropped.
    pub(super) async fn renew(self: Arc<Self>) {
        loop {
            tokio::time::sleep(POLL_INTERVAL).await;
            self.reload();
        }
    }

    fn reload(&self) {
        let directory = self.directory.lock();
        match self.source.read(directory.as_ref()) {
            Ok(found) => {
                if found.own.certificate != self.current.load().own.certificate {
                    tracing::info!("loaded a new certificate");
                }
                self.current.store(Arc::new(found));
            }
            Err(error) => tracing::warn!(%error, "keeping the old certificate"),
        }
    }
}

impl Source {
    fn read(&self, directory: Option<&Directory>) -> Result<Current> {
        let Self { http: Http { certificate, certificate_key: key, .. }, dir, names, node } = self;
        let is_forwarded = (self.http.names.0.iter())
            .any(|name| name.host.parse::<IpAddr>().is_ok() && !is_home(&name.host));
        if !certificate.as_os_str().is_empty() {
            let chain = CertificateDer::pem_file_iter(certificate).and_then(Iterator::collect);
            let chain = chain.map_err(refused(certificate))?;
            let secret = PrivateKeyDer::from_pem_file(key).map_err(refused(key))?;
            let own = Certified::new(chain, secret, names, node).map_err(refused(certificate))?;
            return Ok(Current { own, of_realm: Vec::new(), is_forwarded, authority: None });
        }
        let file = data_dir::tls(dir);
        let Own { certificate, key, authority, .. } = Own::load(&file, names)?;
        let own = self.certified(&file, &(certificate + &authority.certificate), &key, names)?;
        let mut of_realm = Vec::new();
        if let Some(directory) = directory {
            // Append the realm's CA to the chain, so that clients whose token pins it can recognise it.
            let above = match &directory.authority {
                Some(realm) => authority.below(realm)? + realm.certificate(),
                None => authority.certificate.clone(),
            };
            let file = data_dir::tls_of_realm(dir);
            for leaf in realm::leaves(&file, &authority, names, &directory.names)? {
                let chain = leaf.certificate + &above;
                of_realm.push(self.certified(&file, &chain, &leaf.key, &leaf.names)?);
            }
        }
        Ok(Current { own, of_realm, is_forwarded, authority: Some(authority.certificate) })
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
