//! Encrypted connections to nodes whose keys are known.
//!
//! A node's certificate may be self-generated or issued by a CA, and it changes. So the client asks the node to vouch
//! for it: `GET /v1/identity` returns the node's signature over the certificate, and the token lists the trusted keys.
//! The token is sent only after that check.
//!
//! A token may also name the realm's certificate authority, which vouches for members that joined after the token was
//! created.

use crate::members::{Members, Memory};
use crate::{http, multicast};
use althing_protocol::{CertificateClaim, Error, Hash, PublicKey, Result, tls_failure};
use data_encoding::BASE64;
use futures::future::{Either, select};
use parking_lot::Mutex;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::crypto::{CryptoProvider, ring, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{
    ClientConfig, DigitallySignedStruct, PeerIncompatible, RootCertStore, SignatureScheme,
};
use serde::{Deserialize, Deserializer};
use std::collections::BTreeMap;
use std::io;
use std::pin::pin;
use std::sync::Arc;
use tokio::net::TcpStream;
use tokio_rustls::{TlsConnector, client::TlsStream};

const IDENTITY: &str = "/v1/identity";
/// Size limit for the identity response.
const IDENTITY_BYTES_MAX: usize = 16 << 10;
/// The prefix of an authority's id. A token lists only keys, so the id is formatted as one.
const AUTHORITY_MARK: &[u8] = b"realm";

/// The trusted nodes and the certificate that each last presented.
#[derive(Debug)]
pub(crate) struct Trust {
    /// Trusted node keys and the certificate authority's id.
    nodes: Vec<PublicKey>,
    memory: Option<Memory>,
    /// TLS configurations, indexed by [`HttpVersion`].
    configs: [Arc<ClientConfig>; 2],
    known: Mutex<BTreeMap<PublicKey, CertificateDer<'static>>>,
}

/// The HTTP version of a connection.
#[derive(Clone, Copy, Debug)]
pub(crate) enum HttpVersion {
    Http2,
    Http1,
}

#[derive(Debug, Deserialize)]
struct Identity {
    #[serde(deserialize_with = "public_key")]
    node: PublicKey,
    signature: String,
    #[serde(flatten)]
    members: Members,
}

/// Returns the id that represents a certificate authority in a token instead of a node key, or `None` if the DER
/// `certificate` is malformed.
pub fn authority_id(certificate: &[u8]) -> Option<PublicKey> {
    let store = store_of(CertificateDer::from(certificate))?;
    let mut id = Hash::of(&store.roots.first()?.subject_public_key_info).0;
    id[..AUTHORITY_MARK.len()].copy_from_slice(AUTHORITY_MARK);
    Some(PublicKey(id))
}

/// Returns whether a contact's `key` identifies a certificate authority rather than a node.
pub fn is_authority_id(key: &PublicKey) -> bool {
    key.0.starts_with(AUTHORITY_MARK)
}

fn store_of(authority: CertificateDer<'_>) -> Option<RootCertStore> {
    let mut store = RootCertStore::empty();
    store.add(authority).ok().map(|()| store)
}

fn public_key<'de, D: Deserializer<'de>>(deserializer: D) -> Result<PublicKey, D::Error> {
    String::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom)
}

impl Trust {
    /// Creates a trust store for `nodes`.
    ///
    /// # Errors
    /// `denied` if `nodes` is empty, because no peer could be authenticated.
    pub(crate) fn new(nodes: Vec<PublicKey>, memory: Option<Memory>) -> Result<Self> {
        if nodes.is_empty() {
            return Err(Error::denied(
                "token: does not name a node, so no certificate can be trusted; it was cut short, or made \
                 before a node listened on the network. Make a new one with `althing token new`, or use http:// \
                 on the node's own machine",
            ));
        }
        let config = |protocol: &str| -> Result<_, rustls::Error> {
            #[expect(
                deprecated,
                reason = "it has no post-quantum algorithms; other providers need tools"
            )]
            let provider: Arc<CryptoProvider> = Arc::new(ring::default_provider());
            let mut config = ClientConfig::builder_with_provider(provider.clone())
                .with_safe_default_protocol_versions()?
                .dangerous()
                .with_custom_certificate_verifier(Arc::new(AnyCertificate(provider)))
                .with_no_client_auth();
            config.alpn_protocols = vec![protocol.as_bytes().to_vec()];
            Ok(Arc::new(config))
        };
        let configs = config("h2").and_then(|http2| Ok([http2, config("http/1.1")?]));
        let configs = configs.map_err(|error| Error::internal(format!("TLS: {error}")))?;
        Ok(Self { nodes, memory, configs, known: Mutex::default() })
    }

    /// Performs the TLS handshake with a trusted node at `host`.
    ///
    /// # Errors
    /// `denied` if the peer is not trusted.
    pub(crate) async fn connect(
        &self,
        host: &str,
        address: &str,
        speaks: HttpVersion,
    ) -> Result<TlsStream<TcpStream>> {
        let stream = self.handshake(host, address, dial(host, address).await, speaks).await?;
        let presented = certificate(&stream)?;
        if self.known.lock().values().any(|known| *known == presented) {
            return Ok(stream);
        }
        // The realm's name may resolve to another member by now.
        let again = async { TcpStream::connect(stream.get_ref().0.peer_addr()?).await }.await;
        let asked = self.handshake(host, address, again, HttpVersion::Http1).await?;
        let shown = certificate(&asked)?;
        let is_vouched = asked.get_ref().1.peer_certificates().is_some_and(|it| self.vouches(it));
        let identity = http::get_on(asked, address, IDENTITY, IDENTITY_BYTES_MAX).await?;
        let Identity { node, members, .. } = self
            .check(&identity, &shown, is_vouched)
            .map_err(|error| error.reworded(format!("node at {address}: {}", error.message)))?;
        if shown != presented {
            return Err(Error::unavailable(format!(
                "node at {address}: changed its certificate just now; try again"
            )));
        }
        self.known.lock().insert(node, shown);
        if let Some(memory) = &self.memory {
            memory.keep(&members);
        }
        Ok(stream)
    }

    async fn handshake(
        &self,
        host: &str,
        address: &str,
        dialled: io::Result<TcpStream>,
        speaks: HttpVersion,
    ) -> Result<TlsStream<TcpStream>> {
        let failed = |error: &dyn std::error::Error| {
            let words = tls_failure(error, "the node").unwrap_or_else(|| error.to_string());
            Error::unavailable(format!("node at {address}: {words}"))
        };
        let name = ServerName::try_from(host.to_owned()).map_err(|error| failed(&error))?;
        let stream = dialled.map_err(|error| {
            let remedy = "start that node, or name another one with --url";
            Error::unavailable(format!("node at {address}: {error}; {remedy}"))
        })?;
        let _ = stream.set_nodelay(true);
        let connector = TlsConnector::from(Arc::clone(&self.configs[speaks as usize]));
        connector.connect(name, stream).await.map_err(|error| failed(&error))
    }

    /// Returns whether `chain` is rooted in the token's certificate authority. Any member is acceptable, so the host
    /// name is not checked.
    fn vouches(&self, chain: &[CertificateDer<'_>]) -> bool {
        let [leaf, between @ .., authority] = chain else { return false };
        let is_named = authority_id(authority).is_some_and(|id| self.nodes.contains(&id));
        let (true, Ok(leaf), Some(store)) =
            (is_named, ParsedCertificate::try_from(leaf), store_of(authority.clone()))
        else {
            return false;
        };
        let algorithms = self.configs[0].crypto_provider().signature_verification_algorithms.all;
        verify_server_cert_signed_by_trust_anchor(
            &leaf,
            &store,
            between,
            UnixTime::now(),
            algorithms,
        )
        .is_ok()
    }

    /// Parses `identity` and verifies that a trusted node signed the presented certificate, `shown`.
    fn check(
        &self,
        identity: &[u8],
        shown: &CertificateDer<'_>,
        is_vouched: bool,
    ) -> Result<Identity> {
        let identity: Identity = serde_json::from_slice(identity)
            .map_err(|error| Error::denied(format!("did not identify itself: {error}")))?;
        let Identity { node, signature, .. } = &identity;
        if !is_vouched && !self.nodes.contains(node) {
            return Err(Error::denied(format!(
                "has the key {node}, which the token does not name; if it is a member of the token's realm, \
                 create a new token with `althing token new`; if it is an observer, use a browser or curl"
            )));
        }
        let signature = BASE64.decode(signature.as_bytes()).unwrap_or_default();
        CertificateClaim(shown).verify(node, &signature)?;
        Ok(identity)
    }
}

/// Runs the system resolver and our own mDNS query concurrently, because either may be slow and find nothing.
async fn dial(host: &str, address: &str) -> io::Result<TcpStream> {
    let port = address.rsplit_once(':').and_then(|(_, port)| port.parse::<u16>().ok());
    let by_multicast =
        async { TcpStream::connect(multicast::resolve(host).await.zip(port)?).await.ok() };
    let by_resolver = pin!(TcpStream::connect(address));
    let by_multicast = pin!(by_multicast);
    match select(by_resolver, by_multicast).await {
        Either::Left((Ok(stream), _)) | Either::Right((Some(stream), _)) => Ok(stream),
        Either::Left((Err(error), by_multicast)) => by_multicast.await.ok_or(error),
        Either::Right((None, by_resolver)) => by_resolver.await,
    }
}

fn certificate(stream: &TlsStream<TcpStream>) -> Result<CertificateDer<'static>> {
    let presented = stream.get_ref().1.peer_certificates().and_then(<[_]>::first);
    presented
        .cloned()
        .map(CertificateDer::into_owned)
        .ok_or_else(|| Error::denied("the node did not present a certificate"))
}

/// Accepts any certificate whose private key the peer holds. The node's signature is checked afterwards.
#[derive(Debug)]
struct AnyCertificate(Arc<CryptoProvider>);

impl ServerCertVerifier for AnyCertificate {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Err(PeerIncompatible::Tls12NotOffered.into())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let algorithms = &self.0.signature_verification_algorithms;
        verify_tls13_signature(message, certificate, signature, algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.signature_verification_algorithms.supported_schemes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::{Kind, SecretKey};
    use serde_json::json;

    fn identity(node: &SecretKey, certificate: &[u8]) -> Vec<u8> {
        let signature = BASE64.encode(&CertificateClaim(certificate).sign(node));
        json!({ "node": node.public().to_string(), "signature": signature }).to_string().into()
    }

    #[test]
    fn a_certificate_is_trusted_if_signed_by_a_node_in_the_token() {
        let [own, other] = [1, 2].map(|n| SecretKey::from_seed(&[n; 32]));
        let trust = Trust::new(vec![own.public()], None).unwrap();
        let shown = CertificateDer::from(&b"own"[..]);
        let forged = CertificateDer::from(&b"x"[..]);
        assert_eq!(trust.check(&identity(&own, &shown), &shown, false).unwrap().node, own.public());
        for (told, shown) in [
            // A man in the middle presents its own certificate and replays the node's response.
            (identity(&own, &shown), &forged),
            (identity(&other, &shown), &shown),
            (b"{}".to_vec(), &shown),
            (b"<html>".to_vec(), &shown),
        ] {
            assert_eq!(trust.check(&told, shown, false).unwrap_err().kind, Kind::Denied);
        }
        assert_eq!(Trust::new(Vec::new(), None).unwrap_err().kind, Kind::Denied);
    }
}
