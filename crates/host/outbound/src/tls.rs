//! TLS to other systems: the certificates that a node trusts.

use althing_protocol::{Error, Result};
use rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct,
    Error::InvalidCertificate,
    RootCertStore, SignatureScheme,
    client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
    client::{verify_server_cert_signed_by_trust_anchor, verify_server_name},
    crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature},
    pki_types::{CertificateDer, ServerName, UnixTime, pem::PemObject},
    server::ParsedCertificate,
};
use std::sync::Arc;

/// Checks the certificates that a person gives with `--ca`.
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

fn certificates(pem: &str) -> Vec<CertificateDer<'static>> {
    CertificateDer::pem_slice_iter(pem.as_bytes()).map_while(Result::ok).collect()
}

/// Trusts the certificates in `ca`, or else those of the machine. Blocks.
///
/// # Errors
/// `unavailable` if there are none.
pub fn config(ca: Option<&str>) -> Result<ClientConfig> {
    let trusted = ca.map_or_else(|| rustls_native_certs::load_native_certs().certs, certificates);
    if trusted.is_empty() {
        return Err(Error::unavailable(
            "this machine has no certificates for TLS; install ca-certificates",
        ));
    }
    trusting(trusted)
}

pub(crate) fn trusting(trusted: Vec<CertificateDer<'static>>) -> Result<ClientConfig> {
    #[expect(deprecated, reason = "the other provider needs cmake")]
    let provider = rustls::crypto::ring::default_provider();
    let mut issuers = RootCertStore::empty();
    issuers.add_parsable_certificates(trusted.iter().cloned());
    let verifier =
        Verifier { trusted, issuers, algorithms: provider.signature_verification_algorithms };
    let builder =
        ClientConfig::builder_with_provider(provider.into()).with_safe_default_protocol_versions();
    let builder = builder.map_err(|error| Error::internal(format!("TLS: {error}")))?.dangerous();
    Ok(builder.with_custom_certificate_verifier(Arc::new(verifier)).with_no_client_auth())
}

/// Also takes a server that shows a trusted certificate itself. openssl marks a self-signed certificate as an
/// issuer's, and rustls takes none of these from a server.
#[derive(Debug)]
struct Verifier {
    trusted: Vec<CertificateDer<'static>>,
    issuers: RootCertStore,
    algorithms: WebPkiSupportedAlgorithms,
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
        let (parsed, all) = (ParsedCertificate::try_from(shown)?, self.algorithms.all);
        match verify_server_cert_signed_by_trust_anchor(&parsed, &self.issuers, chain, now, all) {
            // rustls checks the dates first, so they still count.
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
