//! `/v1/capsules/PATH`: streaming capsule uploads and downloads.

pub(super) mod get;
pub(super) mod put;

use super::http::parameters;
use super::{
    admitted::Admitted,
    refusal::{Refusal, Reply},
};
use althing_operations::{Freshness, GrantCheck};
use althing_protocol::{Error, Result};
use axum::Json;
use axum::extract::Request;
use axum::http::{Method, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use percent_encoding::percent_decode_str;
use serde::Deserialize;
use serde_json::json;

const ROOT: &str = "/v1/capsules";

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct NoParameters {}

pub(super) async fn serve(
    Admitted { host, caller }: Admitted,
    request: Request,
) -> Reply<Response> {
    let path = path(request.uri())?;
    let (head, body) = request.into_parts();
    let answer = match head.method {
        Method::GET | Method::HEAD => {
            host.stream("capsule.get", caller, GrantCheck::BeforeAnswer, |context, place| {
                get::get(&host, context, place, &path, &head)
            })
            .await
        }
        Method::PUT => {
            let put = |context, place| put::put(&host, context, place, &path, &head, body);
            host.stream("capsule.put", caller, GrantCheck::Once, put).await
        }
        Method::DELETE => {
            let NoParameters {} = parameters(&head.uri)?;
            let removed = host.call(
                caller,
                "action:capsule.remove.v1",
                json!({ "path": path }),
                Freshness::default(),
            );
            Ok(Json(removed.await?).into_response())
        }
        _ => {
            let error = Error::invalid(format!(
                "{ROOT}: does not support this method; use GET, HEAD, PUT or DELETE"
            ));
            let refusal = Refusal::with_status(error, StatusCode::METHOD_NOT_ALLOWED);
            Ok(([(header::ALLOW, "GET, HEAD, PUT, DELETE")], refusal).into_response())
        }
    };
    Ok(answer?)
}

fn path(uri: &Uri) -> Result<String> {
    let encoded = uri.path().strip_prefix(ROOT).unwrap_or_default();
    let path = percent_decode_str(encoded).decode_utf8();
    path.map(Into::into).map_err(|_| {
        Error::invalid(format!("path {encoded}: is not UTF-8; percent-encode it as UTF-8"))
    })
}
