//! Serves this node's identity to unauthenticated clients.

use super::apple_profile;
use super::http::parameters;
use super::refusal::Reply;
use crate::host::Host;
use crate::reach::{Certified, ConnectionInfo};
use althing_address::Authority;
use althing_protocol::Error;
use axum::extract::State;
use axum::http::{Uri, header};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use data_encoding::{BASE64, HEXLOWER};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use std::sync::Arc;

/// Route for the node's signed proof that it owns its certificate.
pub(super) const IDENTITY: &str = "/v1/identity";
/// Route for the certificate that covers only this node.
pub(super) const CERTIFICATE: &str = "/v1/certificate";
/// Route for the CA certificate that covers all members.
pub(super) const AUTHORITY: &str = "/v1/authority";
/// Maximum members listed, because clients limit the size of the response.
const MEMBERS_MAX: usize = 12;

/// The certificate of a request's connection. None if it is not encrypted.
#[derive(Clone)]
pub(super) struct Shown(pub(super) Option<Arc<Certified>>);

/// The response to `GET /v1/identity`. A node without TLS omits the certificate fields.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Identity {
    /// The realm's id.
    pub realm: String,
    /// The node's public key.
    pub node: String,
    /// The address at which other machines reach the node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
    /// The hash of the certificate, in hexadecimal.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub certificate_sha256: Option<String>,
    /// The node's signature for the certificate, in base64.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub signature: Option<String>,
    /// Whether the node generated the certificate itself.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub is_self_made: Option<bool>,
    /// The address of the whole realm.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub realm_url: Option<String>,
    /// The id that tokens use for the realm's certificate authority, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub authority_id: Option<String>,
    /// The members that listen on the network, voters first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub members: Vec<IdentityMember>,
    /// Whether the realm honours `Idempotency-Key`. It does once its upgrade has ended.
    #[serde(default)]
    pub takes_idempotency_keys: bool,
}

/// A member that a client can fail over to.
#[derive(Debug, Serialize, Deserialize)]
pub struct IdentityMember {
    /// Its public key.
    pub node: String,
    /// Its address.
    pub url: String,
}

pub(super) async fn identity(
    State(host): State<Arc<Host>>,
    Extension(way): Extension<ConnectionInfo>,
    Extension(Shown(shown)): Extension<Shown>,
) -> Json<Value> {
    let tls = host.reach.tls.as_ref().map(|tls| tls.current());
    let shown = shown.or_else(|| Some(Arc::clone(tls.as_ref()?.choose(None, way.local))));
    let mut told = Identity {
        realm: host.realm.id().to_string(),
        node: host.node.to_string(),
        url: host.reach.address().map(|address| format!("https://{address}")),
        certificate_sha256: (shown.as_ref())
            .map(|it| HEXLOWER.encode(&Sha256::digest(&it.certificate))),
        signature: shown.map(|it| BASE64.encode(&it.signature)),
        is_self_made: tls.map(|it| it.authority.is_some()),
        takes_idempotency_keys: host.realm.is_upgraded() == Ok(true),
        ..Identity::default()
    };
    if told.url.is_some() {
        let directory = host.features.address.directory();
        let members = directory.members.iter().take(MEMBERS_MAX);
        let members = members.map(|it| IdentityMember { node: it.key.to_string(), url: it.url() });
        told.members = members.collect();
        told.realm_url = host.features.address.url();
        let id = directory.authority.as_ref().and_then(Authority::id);
        told.authority_id = id.map(|id| id.to_string());
    }
    Json(json!(told))
}

pub(super) async fn authority(State(host): State<Arc<Host>>, uri: Uri) -> Reply<Response> {
    let address = &host.features.address;
    let directory = match address.directory() {
        known if known.authority.is_some() && host.reach.is_on_network() => known,
        _ => address.settled().await?,
    };
    let authority = directory.authority.as_ref().ok_or_else(|| {
        Error::not_found(
            "authority: the realm has none; the first member that listens on the network makes it, unless it \
             uses its owner's certificate",
        )
    })?;
    download(authority.certificate().to_owned(), &uri)
}

pub(super) async fn certificate(State(host): State<Arc<Host>>, uri: Uri) -> Reply<Response> {
    let authority = host.reach.tls.as_ref().and_then(|tls| tls.current().authority.clone());
    let authority = authority.ok_or_else(|| {
        Error::not_found(
            "certificate: this node has not made one; it uses its owner's certificate, or needs none",
        )
    })?;
    download(authority, &uri)
}

#[derive(Deserialize)]
struct DownloadParameters {
    #[serde(default)]
    format: Format,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Format {
    #[default]
    Pem,
    MobileConfig,
}

fn download(certificate: String, uri: &Uri) -> Reply<Response> {
    let DownloadParameters { format } = parameters(uri)?;
    Ok(match format {
        Format::Pem => attachment("althing.crt", "application/x-x509-ca-cert", certificate),
        Format::MobileConfig => {
            let profile = apple_profile::render(&certificate)?;
            attachment("althing.mobileconfig", "application/x-apple-aspen-config", profile)
        }
    })
}

fn attachment(name: &str, content_type: &str, body: String) -> Response {
    let disposition = format!("attachment; filename=\"{name}\"");
    let headers =
        [(header::CONTENT_TYPE, content_type), (header::CONTENT_DISPOSITION, disposition.as_str())];
    (headers, body).into_response()
}
