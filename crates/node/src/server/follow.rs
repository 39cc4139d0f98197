//! `GET /v1/follow`: the answers of a contract's query as server-sent events.

use super::http::{from_json, parameters};
use super::{Hangup, admitted::Admitted, refusal::Reply};
use crate::host::Host;
use crate::live_queries::{self, Query};
use althing_operations::Authority;
use axum::response::Response;
use axum::{Extension, http::Uri};
use serde::Deserialize;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Parameters {
    program: String,
    method: String,
    /// JSON.
    args: Option<String>,
}

pub(super) async fn follow(
    Admitted { host, caller }: Admitted,
    Extension(hangup): Extension<Hangup>,
    uri: Uri,
) -> Reply<Response> {
    let Parameters { program, method, args } = parameters(&uri)?;
    let args = from_json("args", args.as_deref().unwrap_or("{}").as_bytes())?;
    let query = Query::new(&program, method, &args)?;
    let permit = host.admission.streams.take()?;
    Ok(live_queries::open(&host, caller, vec![query], Host::allow, permit, hangup).await?)
}
