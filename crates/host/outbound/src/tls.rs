//! Certificate trust for outbound TLS.

use althing_protocol::{Error, Result};
use parking_lot::Mutex;
use rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct,
    Error::InvalidCertificate,
    RootCertStore, SignatureScheme,
    client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
    client::{verify_server_cert_signed_by_trust_anchor, verify_server_name},
    crypto::{
        CryptoProvider, WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature,
    },
    pki_types::{CertificateDer, ServerName, UnixTime, pem::PemObject},
    server::ParsedCertificate,
};
use std::{
    sync::Arc,
    time::{Duration, Instant},
};

/// How long the system trust store is cached.
const RELOAD_AFTER: Duration = Duration::from_secs(60);

static MACHINE: MachineTrust = MachineTrust(Mutex::new(None));

type Certificates = Vec<CertificateDer<'static>>;

/// Validates the certificates passed with `--ca`.
///
/// # Errors
/// `invalid` if `pem` is too long, has no certificate, or has a private key.
pub fn check_certificates(pem: &str, bytes_max: usize) -> Result<()> {
    let fault = if pem.len() > bytes_max {
        format!("has more than {bytes_max} bytes")
    } else if pem.contains("PRIVATE KEY") {
        "has a private key, which would be stored in the realm unencrypted".to_owned()
    } else if RootCertStore::empty().add_parsable_certificates(certificates(pem)).0 == 0 {
        "contains no PEM certificate".to_owned()
    } else {
        return Ok(());
    };
    Err(Error::invalid(format!(
        "ca: {fault}; give only the certificate of the server or its issuer"
    )))
}

fn certificates(pem: &str) -> Certificates {
    CertificateDer::pem_slice_iter(pem.as_bytes()).map_while(Result::ok).collect()
}

/// Builds a TLS config that trusts `ca`, or the system trust store if `None`. Blocks.
///
/// # Errors
/// `unavailable` if no certificates are found.
pub fn config(ca: Option<&str>) -> Result<ClientConfig> {
    match ca {
        Some(ca) => trusting(at_least_one(certificates(ca))?),
        None => {
            let load = || rustls_native_certs::load_native_certs().certs;
            verifying(MACHINE.verifier(Instant::now(), load)?)
        }
    }
}

/// Builds a TLS config that trusts only `trusted`.
pub fn trusting(trusted: Certificates) -> Result<ClientConfig> {
    verifying(Verifier::new(trusted))
}

fn verifying(verifier: Arc<Verifier>) -> Result<ClientConfig> {
    let builder = ClientConfig::builder_with_provider(provider().into())
        .with_safe_default_protocol_versions();
    let builder = builder.map_err(|error| Error::internal(format!("TLS: {error}")))?.dangerous();
    Ok(builder.with_custom_certificate_verifier(verifier).with_no_client_auth())
}

#[expect(deprecated, reason = "the other provider needs cmake")]
fn provider() -> CryptoProvider {
    rustls::crypto::ring::default_provider()
}

fn at_least_one(trusted: Certificates) -> Result<Certificates> {
    if trusted.is_empty() {
        return Err(Error::unavailable(
            "this machine has no certificates for TLS; install ca-certificates",
        ));
    }
    Ok(trusted)
}

/// The cached system trust store and its load time. Reading its hundreds of files per request would be too slow.
struct MachineTrust(Mutex<Option<(Arc<Verifier>, Instant)>>);

impl MachineTrust {
    fn verifier(&self, now: Instant, load: impl FnOnce() -> Certificates) -> Result<Arc<Verifier>> {
        let mut cached = self.0.lock();
        if let Some((verifier, read_at)) = &*cached
            && now < *read_at + RELOAD_AFTER
        {
            return Ok(Arc::clone(verifier));
        }
        let verifier = Verifier::new(at_least_one(load())?);
        *cached = Some((Arc::clone(&verifier), now));
        Ok(verifier)
    }
}

/// Also accepts a server that presents a trusted certificate directly. openssl marks self-signed certificates as CAs,
/// and rustls rejects those as server certificates.
#[derive(Debug)]
struct Verifier {
    trusted: Certificates,
    issuers: RootCertStore,
    algorithms: WebPkiSupportedAlgorithms,
}

impl Verifier {
    fn new(trusted: Certificates) -> Arc<Self> {
        let mut issuers = RootCertStore::empty();
        issuers.add_parsable_certificates(trusted.iter().cloned());
        Arc::new(Self {
            trusted,
            issuers,
            algorithms: provider().signature_verification_algorithms,
        })
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        shown: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        use CertificateError::{NotValidForNameContext, Other, UnknownIssuer};
        let is_trusted = self.trusted.iter().any(|it| it == shown);
        let parsed = ParsedCertificate::try_from(shown)?;
        let all = self.algorithms.all;
        match verify_server_cert_signed_by_trust_anchor(&parsed, &self.issuers, chain, now, all) {
            // rustls checks the validity period first, so expiry is still enforced.
            Err(InvalidCertificate(Other(_) | UnknownIssuer)) if is_trusted => {}
            signed => signed?,
        }
        match verify_server_name(&parsed, name) {
            Err(InvalidCertificate(NotValidForNameContext { presented, .. }))
                if is_trusted && presented.is_empty() => {}
            named => named?,
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        shown: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls12_signature(message, shown, signed, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        shown: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(message, shown, signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn system_certificates_are_reloaded_only_when_stale_or_missing() -> Result<()> {
        let machine = MachineTrust(Mutex::new(None));
        let start = Instant::now();
        let old = || vec![CertificateDer::from(vec![1])];
        let new = || vec![CertificateDer::from(vec![2])];

        assert!(machine.verifier(start, Vec::new).is_err());
        assert_eq!(machine.verifier(start, old)?.trusted, old());
        assert_eq!(machine.verifier(start + RELOAD_AFTER / 2, new)?.trusted, old());
        assert_eq!(machine.verifier(start + RELOAD_AFTER, new)?.trusted, new());
        Ok(())
    }
}
