//! `/v1/sign-in`: the page's routes for sign-in codes. The guard has refused plain connections from other machines.

use super::admitted::Admitted;
use super::guard::bearer;
use super::http::{from_json, read_body_within};
use super::refusal::Reply;
use crate::host::Host;
use crate::sign_in::{NewCode, Redeemed};
use althing_operations::Caller;
use althing_protocol::{PublicKey, SecretKey};
use althing_webdav::Signers as _;
use axum::Json;
use axum::body::Body;
use axum::extract::{ConnectInfo, State};
use axum::http::HeaderMap;
use futures::FutureExt as _;
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::sync::Arc;

pub(super) const REDEEM: &str = "/v1/sign-in";
pub(super) const CODE: &str = "/v1/sign-in/code";
pub(super) const SPARE: &str = "/v1/sign-in/spare";
const BODY_BYTES_MAX: usize = 1 << 10;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RedeemRequest {
    code: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct CodeRequest {
    /// The public key of the person to sign in. Default: the caller's.
    person: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct SpareRequest {
    /// Default: the caller's.
    token: Option<String>,
}

pub(super) async fn redeem(
    State(host): State<Arc<Host>>,
    ConnectInfo(peer): ConnectInfo<SocketAddr>,
    body: Body,
) -> Reply<Json<Redeemed>> {
    let request: RedeemRequest = read(&host, body).await?;
    let _permit = host.admission.requests.take()?;
    // A guesser could make up the address that a proxy reports, so its visitors count as one source.
    Ok(Json(host.features.sign_ins.redeem(&request.code, peer.ip()).boxed().await?))
}

pub(super) async fn code(
    Admitted { host, caller }: Admitted,
    headers: HeaderMap,
    body: Body,
) -> Reply<Json<NewCode>> {
    let request: CodeRequest = read(&host, body).await?;
    let person = request.person.as_deref().map(str::parse::<PublicKey>).transpose()?;
    let _permit = host.admission.requests.take()?;
    host.rate(&caller, &caller.key, 1)?;
    let sign_ins = &host.features.sign_ins;
    let code = match person.filter(|person| *person != caller.key) {
        Some(person) => sign_ins.code_for(&caller, &person, &keys(&host, &caller)).boxed().await?,
        None => sign_ins.own_code(&caller, bearer(&headers).unwrap_or_default()).boxed().await?,
    };
    Ok(Json(code))
}

pub(super) async fn spare(
    Admitted { host, caller }: Admitted,
    headers: HeaderMap,
    body: Body,
) -> Reply<Json<Value>> {
    let request: SpareRequest = read(&host, body).await?;
    let _permit = host.admission.requests.take()?;
    host.rate(&caller, &caller.key, 1)?;
    let token = request.token.as_deref().or(bearer(&headers)).unwrap_or_default();
    if !host.realm.observes() {
        host.features.sign_ins.keep_spare(token, &keys(&host, &caller)).boxed().await?;
    }
    Ok(Json(json!({})))
}

/// The keys that may open a spare. This machine's own helps an owner who is newer than the spare.
fn keys(host: &Host, caller: &Caller) -> Vec<SecretKey> {
    let own = host.visitors.secret(caller).or_else(|| host.callers.secret(caller).ok());
    let local = host.local().and_then(|local| host.key_of(&local));
    own.into_iter().chain(local).collect()
}

async fn read<T: DeserializeOwned>(host: &Host, body: Body) -> Reply<T> {
    Ok(from_json("body", &read_body_within(host, body, BODY_BYTES_MAX).await?)?)
}
