//! The identity of this node, for clients that have not shown a token yet.

use super::refusal::Reply;
use crate::host::Host;
use althing_protocol::Error;
use axum::Json;
use axum::extract::State;
use axum::http::header;
use axum::response::{IntoResponse, Response};
use data_encoding::{BASE64, HEXLOWER};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use std::sync::Arc;

/// The node's word that its certificate is its own.
pub(super) const IDENTITY: &str = "/v1/identity";
/// The certificate that ends the warning of a browser.
pub(super) const CERTIFICATE: &str = "/v1/certificate";

/// The answer of `GET /v1/identity`. A node without TLS leaves out the facts of its certificate.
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
    /// Whether the node made the certificate.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub is_self_made: Option<bool>,
}

pub(super) async fn identity(State(host): State<Arc<Host>>) -> Json<Value> {
    let tls = host.reach.tls.as_ref().map(|tls| tls.current());
    let told = Identity {
        realm: host.realm.id().to_string(),
        node: host.node.to_string(),
        url: host.reach.address.as_ref().map(|address| format!("https://{address}")),
        certificate_sha256: tls
            .as_ref()
            .map(|it| HEXLOWER.encode(&Sha256::digest(&it.certificate))),
        signature: tls.as_ref().map(|it| BASE64.encode(&it.signature)),
        is_self_made: tls.map(|it| it.authority.is_some()),
    };
    Json(json!(told))
}

pub(super) async fn certificate(State(host): State<Arc<Host>>) -> Reply<Response> {
    let authority = host.reach.tls.as_ref().and_then(|tls| tls.current().authority.clone());
    let authority = authority.ok_or_else(|| {
        Error::not_found(
            "certificate: this node has not made one; it uses its owner's certificate, or needs none",
        )
    })?;
    let headers = [
        (header::CONTENT_TYPE, "application/x-x509-ca-cert"),
        (header::CONTENT_DISPOSITION, "attachment; filename=\"althing.crt\""),
    ];
    Ok((headers, authority).into_response())
}
