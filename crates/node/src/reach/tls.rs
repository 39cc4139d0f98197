//! Encrypted connections: the certificate in use, and the node's signature of it.

use super::own::Own;
use crate::config::Http;
use althing_protocol::{CertificateClaim, Error, Result, SecretKey};
use arc_swap::ArcSwap;
use rustls::ServerConfig;
use rustls::crypto::{CryptoProvider, ring};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio_rustls::TlsAcceptor;

/// How often the node looks whether its certificate is to be replaced.
const LOOK: Duration = Duration::from_secs(3_600);

/// The certificate of this node.
pub(crate) struct Tls {
    source: Source,
    current: ArcSwap<Current>,
}

/// The owner's certificate if `http` names one, or else one in `file` for `names`.
struct Source {
    http: Http,
    file: PathBuf,
    names: Vec<String>,
    node: SecretKey,
}

/// The certificate in use.
pub(crate) struct Current {
    pub(crate) acceptor: TlsAcceptor,
    /// In DER.
    pub(crate) certificate: CertificateDer<'static>,
    /// The node's word that the certificate is its own.
    pub(crate) signature: [u8; 64],
    /// The certificate in PEM that ends a browser's warning; none for one of the owner.
    pub(crate) authority: Option<String>,
}

impl Tls {
    pub(super) fn open(
        http: &Http,
        file: PathBuf,
        names: Vec<String>,
        node: SecretKey,
    ) -> Result<Self> {
        let source = Source { http: http.clone(), file, names, node };
        Ok(Self { current: ArcSwap::from_pointee(source.read()?), source })
    }

    pub(crate) fn current(&self) -> Arc<Current> {
        self.current.load_full()
    }

    /// Takes a new certificate when there is one. Runs until it is dropped.
    pub(super) async fn renew(self: Arc<Self>) {
        loop {
            tokio::time::sleep(LOOK).await;
            match self.source.read() {
                Ok(found) if found.certificate == self.current.load().certificate => {}
                Ok(found) => {
                    self.current.store(Arc::new(found));
                    tracing::info!("loaded a new certificate");
                }
                Err(error) => tracing::warn!(%error, "keeping the old certificate"),
            }
        }
    }
}

impl Source {
    fn read(&self) -> Result<Current> {
        let Self { http: Http { certificate, certificate_key: key, .. }, file, names, node } = self;
        if !certificate.as_os_str().is_empty() {
            let chain = CertificateDer::pem_file_iter(certificate).and_then(Iterator::collect);
            let chain = chain.map_err(refused(certificate))?;
            let secret = PrivateKeyDer::from_pem_file(key).map_err(refused(key))?;
            return Current::new(chain, secret, None, node).map_err(refused(certificate));
        }
        let own = Own::load(file, names)?;
        let certificates = [&own.certificate, &own.authority.certificate];
        let chain = certificates.map(|pem| CertificateDer::from_pem_slice(pem.as_bytes()));
        let chain = chain.into_iter().collect::<Result<_, _>>().map_err(refused(file))?;
        let secret = PrivateKeyDer::from_pem_slice(own.key.as_bytes()).map_err(refused(file))?;
        Current::new(chain, secret, Some(own.authority.certificate), node).map_err(refused(file))
    }
}

impl Current {
    fn new(
        chain: Vec<CertificateDer<'static>>,
        secret: PrivateKeyDer<'static>,
        authority: Option<String>,
        node: &SecretKey,
    ) -> Result<Self, rustls::Error> {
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
        let acceptor = TlsAcceptor::from(Arc::new(config));
        Ok(Self { acceptor, certificate, signature, authority })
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
