//! TLS 1.3 between nodes. Both sides authenticate with their ed25519 keys (RFC 7250 raw public keys) instead of
//! certificates.
//!
//! There is one key exchange group, and two equally strong cipher suites: AES if both sides have hardware support,
//! otherwise ChaCha20. Resumption is off, so every connection authenticates both keys.

use crate::{frame::PIECE_BYTES, pulse::Watched};
use althing_protocol::{Error, PublicKey, Result, SecretKey};
use rustls::{
    CertificateError, DigitallySignedStruct, DistinguishedName, SignatureScheme,
    client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
    crypto::{CryptoProvider, ring, verify_tls13_signature_with_raw_key},
    pki_types::{
        CertificateDer, PrivatePkcs8KeyDer, ServerName, SubjectPublicKeyInfoDer, UnixTime,
    },
    server::danger::{ClientCertVerified, ClientCertVerifier},
    sign::CertifiedKey,
};
use std::sync::{Arc, OnceLock};
use tokio::net::TcpStream;
use tokio_rustls::{TlsAcceptor, TlsConnector};
use zeroize::Zeroizing;

/// The bytes before the 32 bytes of an ed25519 key in a `SubjectPublicKeyInfo` (RFC 8410).
const SPKI_PREFIX: [u8; 12] = *b"\x30\x2a\x30\x05\x06\x03\x2b\x65\x70\x03\x21\x00";
/// The bytes before the 32 bytes of an ed25519 seed in PKCS #8 (RFC 8410).
const PKCS8_PREFIX: [u8; 16] = *b"\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20";

/// A TLS connection with an authenticated peer.
pub(crate) type TlsStream = tokio_rustls::TlsStream<Watched<TcpStream>>;

/// This node's key, in the form that rustls needs.
pub(crate) struct Identity {
    pub(crate) public: PublicKey,
    provider: Arc<CryptoProvider>,
    key: Arc<CertifiedKey>,
}

impl Identity {
    pub(crate) fn new(key: &SecretKey) -> Result<Self> {
        let public = key.public();
        let pkcs8 = Zeroizing::new([PKCS8_PREFIX.as_slice(), key.seed().as_slice()].concat());
        let signing = ring::sign::any_eddsa_type(&PrivatePkcs8KeyDer::from(pkcs8.as_slice()))
            .map_err(|e| internal(&e))?;
        let spki = CertificateDer::from([SPKI_PREFIX.as_slice(), public.as_bytes()].concat());
        #[expect(
            deprecated,
            reason = "it has no post-quantum algorithms; other providers need tools"
        )]
        let provider = CryptoProvider {
            cipher_suites: suites(),
            kx_groups: vec![ring::kx_group::X25519],
            ..ring::default_provider()
        };
        let key = Arc::new(CertifiedKey::new(vec![spki], signing));
        Ok(Self { public, provider: Arc::new(provider), key })
    }

    /// Builds an acceptor for any peer that proves possession of its key. The handler authorises the key afterwards.
    pub(crate) fn acceptor(&self) -> Result<TlsAcceptor> {
        let verifier = Arc::new(Verifier::new(&self.provider, None));
        let resolver = rustls::server::AlwaysResolvesServerRawPublicKeys::new(self.key.clone());
        let mut config = rustls::ServerConfig::builder_with_provider(self.provider.clone())
            .with_protocol_versions(&[&rustls::version::TLS13])
            .map_err(|e| internal(&e))?
            .with_client_cert_verifier(verifier)
            .with_cert_resolver(Arc::new(resolver));
        config.send_tls13_tickets = 0;
        config.max_fragment_size = Some(PIECE_BYTES);
        Ok(TlsAcceptor::from(Arc::new(config)))
    }

    /// Connects only to the holder of `expected`. The verifier records the key that the server presented.
    pub(crate) fn connector(&self, expected: PublicKey) -> Result<(TlsConnector, Arc<Verifier>)> {
        let verifier = Arc::new(Verifier::new(&self.provider, Some(expected)));
        let resolver = rustls::client::AlwaysResolvesClientRawPublicKeys::new(self.key.clone());
        let mut config = rustls::ClientConfig::builder_with_provider(self.provider.clone())
            .with_protocol_versions(&[&rustls::version::TLS13])
            .map_err(|e| internal(&e))?
            .dangerous()
            .with_custom_certificate_verifier(verifier.clone())
            .with_client_cert_resolver(Arc::new(resolver));
        config.resumption = rustls::client::Resumption::disabled();
        config.enable_sni = false;
        config.max_fragment_size = Some(PIECE_BYTES);
        Ok((TlsConnector::from(Arc::new(config)), verifier))
    }
}

/// The suites that this machine offers, the fastest first.
fn suites() -> Vec<rustls::SupportedCipherSuite> {
    #[cfg(target_arch = "x86_64")]
    let has_aes = std::arch::is_x86_feature_detected!("aes");
    #[cfg(target_arch = "aarch64")]
    let has_aes = std::arch::is_aarch64_feature_detected!("aes");
    #[cfg(not(any(target_arch = "x86_64", target_arch = "aarch64")))]
    let has_aes = false;
    let aes = has_aes.then_some(ring::cipher_suite::TLS13_AES_256_GCM_SHA384);
    aes.into_iter().chain([ring::cipher_suite::TLS13_CHACHA20_POLY1305_SHA256]).collect()
}

/// A placeholder for the server name that rustls requires. It is neither sent nor checked: the key identifies a node.
pub(crate) fn server_name() -> ServerName<'static> {
    ServerName::IpAddress(std::net::Ipv4Addr::UNSPECIFIED.into())
}

/// Returns the peer's authenticated key.
pub(crate) fn peer_key(connection: &rustls::CommonState) -> Option<PublicKey> {
    connection.peer_certificates()?.first().and_then(parse_spki)
}

fn parse_spki(spki: &CertificateDer<'_>) -> Option<PublicKey> {
    spki.strip_prefix(SPKI_PREFIX.as_slice()).and_then(|key| PublicKey::try_from(key).ok())
}

fn internal(error: &rustls::Error) -> Error {
    Error::internal(format!("TLS of this node's key: {error}"))
}

/// Checks that the peer's key is an ed25519 key, that it equals `expected` if that is set, and that it signed the
/// handshake.
#[derive(Debug)]
pub(crate) struct Verifier {
    provider: Arc<CryptoProvider>,
    expected: Option<PublicKey>,
    presented: OnceLock<PublicKey>,
}

impl Verifier {
    fn new(provider: &Arc<CryptoProvider>, expected: Option<PublicKey>) -> Self {
        Self { provider: provider.clone(), expected, presented: OnceLock::new() }
    }

    /// The key that the server presented, if it is not the expected one.
    pub(crate) fn stranger(&self) -> Option<PublicKey> {
        self.presented.get().copied().filter(|key| Some(*key) != self.expected)
    }

    fn check_key(&self, spki: &CertificateDer<'_>) -> Result<(), rustls::Error> {
        let key = parse_spki(spki).ok_or(CertificateError::BadEncoding)?;
        let Some(expected) = self.expected else { return Ok(()) };
        self.presented.get_or_init(|| key);
        if key != expected {
            return Err(CertificateError::ApplicationVerificationFailure.into());
        }
        Ok(())
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        self.check_key(end_entity).map(|()| ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Err(rustls::PeerIncompatible::Tls12NotOffered.into())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let spki = SubjectPublicKeyInfoDer::from(cert.as_ref());
        let algorithms = &self.provider.signature_verification_algorithms;
        verify_tls13_signature_with_raw_key(message, &spki, dss, algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        vec![SignatureScheme::ED25519]
    }

    fn requires_raw_public_keys(&self) -> bool {
        true
    }
}

impl ClientCertVerifier for Verifier {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: UnixTime,
    ) -> Result<ClientCertVerified, rustls::Error> {
        self.check_key(end_entity).map(|()| ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Err(rustls::PeerIncompatible::Tls12NotOffered.into())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        ServerCertVerifier::verify_tls13_signature(self, message, cert, dss)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        vec![SignatureScheme::ED25519]
    }

    fn requires_raw_public_keys(&self) -> bool {
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_round_trips_through_the_tls_encoding() {
        let secret = SecretKey::from_seed(&[7; 32]);
        let identity = Identity::new(&secret).unwrap();
        assert_eq!(parse_spki(&identity.key.cert[0]), Some(secret.public()));
        // TLS derives the public half from the seed by itself; both must agree.
        let derived = identity.key.key.public_key().unwrap();
        assert_eq!(derived.as_ref(), identity.key.cert[0].as_ref());
    }

    #[test]
    fn parsing_rejects_anything_but_an_ed25519_key() {
        for bytes in [vec![], SPKI_PREFIX.to_vec(), [&SPKI_PREFIX[..], &[0; 33]].concat()] {
            assert_eq!(parse_spki(&CertificateDer::from(bytes)), None);
        }
    }
}
