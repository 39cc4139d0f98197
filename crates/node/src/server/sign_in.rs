//! `/v1/sign-in`: the page's routes for sign-in codes. The guard has refused plain connections from other machines.

use super::admitted::Admitted;
use super::refusal::Reply;
use super::{bodies, http::from_json};
use crate::host::Host;
use crate::people::{NewCode, Redeemed};
use althing_operations::Freshness;
use axum::Json;
use axum::body::Body;
use axum::extract::{ConnectInfo, State};
use futures::FutureExt as _;
use serde::{Deserialize, de::DeserializeOwned};
use std::net::SocketAddr;
use std::sync::Arc;

pub(super) const REDEEM: &str = "/v1/sign-in";
pub(super) const CODE: &str = "/v1/sign-in/code";
const BODY_BYTES_MAX: usize = 1 << 10;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RedeemRequest {
    code: String,
    /// What the new device is to be called.
    name: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct CodeRequest {
    /// The id, name or key of the person to sign in. Default: the caller.
    person: Option<String>,
}

pub(super) async fn redeem(
    State(host): State<Arc<Host>>,
    ConnectInfo(peer): ConnectInfo<SocketAddr>,
    body: Body,
) -> Reply<Json<Redeemed>> {
    let RedeemRequest { code, name } = read(&host, body).await?;
    let _permit = host.admission.requests.take()?;
    let name = name.as_deref().unwrap_or("browser");
    // A guesser could make up the address that a proxy reports, so its visitors count as one source.
    Ok(Json(host.features.people.redeem(&code, name, peer.ip()).boxed().await?))
}

pub(super) async fn code(Admitted { host, caller }: Admitted, body: Body) -> Reply<Json<NewCode>> {
    let CodeRequest { person } = read(&host, body).await?;
    let _permit = host.admission.requests.take()?;
    host.rate(&caller, &caller.key, 1)?;
    let context = host.context(caller, Freshness::default());
    Ok(Json(host.features.people.new_code(&context, person.as_deref()).boxed().await?))
}

async fn read<T: DeserializeOwned>(host: &Host, body: Body) -> Reply<T> {
    Ok(from_json("body", &bodies::read_within(host, body, BODY_BYTES_MAX).await?)?)
}
