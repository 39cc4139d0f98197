//! Encrypted connections to nodes whose keys are known.
//!
//! A node's certificate is its own affair: the node makes one, or its owner has one from an authority, and it
//! changes. So the client asks the node to answer for it. `GET /v1/identity` has the node's signature of the
//! certificate, and the token names the keys that count. Only then the token is sent.

use crate::http;
use althing_protocol::{CertificateClaim, Error, PublicKey, Result, tls_failure};
use data_encoding::BASE64;
use parking_lot::Mutex;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{CryptoProvider, ring, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{ClientConfig, DigitallySignedStruct, PeerIncompatible, SignatureScheme};
use serde::{Deserialize, Deserializer};
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::net::TcpStream;
use tokio_rustls::{TlsConnector, client::TlsStream};

const IDENTITY: &str = "/v1/identity";
/// The answer to that, in bytes.
const IDENTITY_BYTES_MAX: usize = 4 << 10;

/// The nodes that a client trusts, and the last certificate that each of them has shown.
#[derive(Debug)]
pub(crate) struct Trust {
    nodes: Vec<PublicKey>,
    /// In the order of [`Speaks`].
    configs: [Arc<ClientConfig>; 2],
    known: Mutex<BTreeMap<PublicKey, CertificateDer<'static>>>,
}

/// The HTTP that a connection is for.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Speaks {
    Http2,
    Http1,
}

#[derive(Deserialize)]
struct Identity {
    #[serde(deserialize_with = "public_key")]
    node: PublicKey,
    signature: String,
}

fn public_key<'de, D: Deserializer<'de>>(deserializer: D) -> Result<PublicKey, D::Error> {
    String::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom)
}

impl Trust {
    /// Trusts these nodes.
    ///
    /// # Errors
    /// `denied` when there are none: then nobody could be told from somebody else.
    pub(crate) fn new(nodes: Vec<PublicKey>) -> Result<Self> {
        if nodes.is_empty() {
            return Err(Error::denied(
                "token: does not name a node, so no certificate can be trusted; use a complete token, as \
                 `althing token new` prints it, or http:// on the node's own machine",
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
        Ok(Self { nodes, configs, known: Mutex::default() })
    }

    /// Shakes hands with a trusted node at `host`.
    ///
    /// # Errors
    /// `denied` when another one answers.
    pub(crate) async fn connect(
        &self,
        host: &str,
        address: &str,
        speaks: Speaks,
    ) -> Result<TlsStream<TcpStream>> {
        let stream = self.handshake(host, address, speaks).await?;
        let presented = certificate(&stream)?;
        if self.known.lock().values().any(|known| *known == presented) {
            return Ok(stream);
        }
        let asked = self.handshake(host, address, Speaks::Http1).await?;
        let shown = certificate(&asked)?;
        let identity = http::get_on(asked, address, IDENTITY, IDENTITY_BYTES_MAX).await?;
        let node = self
            .check(&identity, &shown)
            .map_err(|error| error.reworded(format!("node at {address}: {}", error.message)))?;
        if shown != presented {
            return Err(Error::unavailable(format!(
                "node at {address}: changed its certificate just now; try again"
            )));
        }
        self.known.lock().insert(node, shown);
        Ok(stream)
    }

    async fn handshake(
        &self,
        host: &str,
        address: &str,
        speaks: Speaks,
    ) -> Result<TlsStream<TcpStream>> {
        let failed = |error: &dyn std::error::Error| {
            let words = tls_failure(error, "the node").unwrap_or_else(|| error.to_string());
            Error::unavailable(format!("node at {address}: {words}"))
        };
        let name = ServerName::try_from(host.to_owned()).map_err(|error| failed(&error))?;
        let stream = TcpStream::connect(address).await.map_err(|error| {
            let remedy = "start that node, or name another one with --url";
            Error::unavailable(format!("node at {address}: {error}; {remedy}"))
        })?;
        let _ = stream.set_nodelay(true);
        let connector = TlsConnector::from(Arc::clone(&self.configs[speaks as usize]));
        connector.connect(name, stream).await.map_err(|error| failed(&error))
    }

    /// The trusted node that says of itself that `shown` is its certificate, and has signed that.
    fn check(&self, identity: &[u8], shown: &CertificateDer<'_>) -> Result<PublicKey> {
        let Identity { node, signature } = serde_json::from_slice(identity)
            .map_err(|error| Error::denied(format!("did not identify itself: {error}")))?;
        if !self.nodes.contains(&node) {
            return Err(Error::denied(format!(
                "has the key {node}, which the token does not name; if the machine joined the realm later, \
                 create a new token with `althing token new`; if it is an observer, use a browser or curl"
            )));
        }
        let signature = BASE64.decode(signature.as_bytes()).unwrap_or_default();
        CertificateClaim(shown).verify(&node, &signature)?;
        Ok(node)
    }
}

fn certificate(stream: &TlsStream<TcpStream>) -> Result<CertificateDer<'static>> {
    let presented = stream.get_ref().1.peer_certificates().and_then(<[_]>::first);
    presented
        .cloned()
        .map(CertificateDer::into_owned)
        .ok_or_else(|| Error::denied("the node did not present a certificate"))
}

/// Takes any certificate whose key the other side has. The node's signature is checked afterwards.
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
    #![allow(clippy::unwrap_used)]
    use super::*;
    use althing_protocol::{Kind, SecretKey};
    use serde_json::json;

    fn identity(node: &SecretKey, certificate: &[u8]) -> Vec<u8> {
        let signature = BASE64.encode(&CertificateClaim(certificate).sign(node));
        json!({ "node": node.public().to_string(), "signature": signature }).to_string().into()
    }

    #[test]
    fn a_certificate_counts_if_a_node_that_the_token_names_signed_it() {
        let [own, other] = [1, 2].map(|n| SecretKey::from_seed(&[n; 32]));
        let trust = Trust::new(vec![own.public()]).unwrap();
        let (shown, forged) = (CertificateDer::from(&b"own"[..]), CertificateDer::from(&b"x"[..]));
        assert_eq!(trust.check(&identity(&own, &shown), &shown).unwrap(), own.public());
        for (told, shown) in [
            // Somebody between client and node has a certificate too, and repeats what the node says.
            (identity(&own, &shown), &forged),
            (identity(&other, &shown), &shown),
            (b"{}".to_vec(), &shown),
            (b"<html>".to_vec(), &shown),
        ] {
            assert_eq!(trust.check(&told, shown).unwrap_err().kind, Kind::Denied);
        }
        assert_eq!(Trust::new(Vec::new()).unwrap_err().kind, Kind::Denied);
    }
}
