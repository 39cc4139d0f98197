//! The routes that run operations over HTTP.

use super::{
    admitted::Admitted,
    bodies::{self, AnswerShare},
    http::{json_value, malformed, parameters},
    refusal::{Refusal, Reply},
};
use crate::host::KeyHeaders;
use althing_operations::{
    Freshness,
    memory::{FREE_BYTES_MAX, Share},
};
use althing_protocol::{Error, Result, json::Shape};
use axum::Extension;
use axum::body::Body;
use axum::extract::{FromRequestParts, Path, Request};
use axum::http::{HeaderValue, header, request::Parts};
use axum::response::{IntoResponse, Response};
use futures::{FutureExt, StreamExt, stream::FuturesUnordered};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value};

/// The most calls in one request.
pub(super) const CALLS_MAX: usize = 256;

/// An operation, and its input.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct CallRequest {
    /// Name of the operation, like `query:kv.get.v1`.
    operation: String,
    /// The operation's input. Defaults to an empty object.
    #[serde(default)]
    input: Value,
    /// How fresh the result must be.
    #[serde(default)]
    read: Freshness,
}

impl CallRequest {
    fn parse(body: &[u8]) -> Result<Self> {
        let mut whole = json_value("body", body)?;
        // Deserialising the input would build it a second time.
        let input = whole.get_mut("input").map(Value::take);
        let rest: Self = serde_json::from_value(whole).map_err(|it| malformed("body", &it))?;
        Ok(Self { input: input.unwrap_or(rest.input), ..rest })
    }
}

/// The part of a large [`CallRequest`] that is read before its input is built.
#[derive(Deserialize)]
struct Named {
    operation: String,
}

/// `POST /v1/call`.
pub(super) async fn by_name(
    Admitted { host, caller }: Admitted,
    request: Request,
) -> Reply<Response> {
    let keys = KeyHeaders::of(request.headers())?;
    let body = bodies::read(&host, request.into_body()).await?;
    let _share = if Shape::of(&body).memory_bytes() <= FREE_BYTES_MAX {
        Share::default()
    } else {
        let named: Named = serde_json::from_slice(&body).map_err(|it| malformed("body", &it))?;
        host.memory_for(&named.operation, &body).await?
    };
    let CallRequest { operation, input, read } = CallRequest::parse(&body)?;
    drop(body);
    let output = host.call_with(keys, caller, &operation, input, read).await?;
    answer(&operation, &Value::from_iter([("output", output)]))
}

/// What the head of a request says, if its path names the operation.
pub(super) struct CallHead {
    operation: String,
    read: Freshness,
    keys: KeyHeaders,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct CallParameters {
    read: Option<String>,
}

impl<S: Send + Sync> FromRequestParts<S> for CallHead {
    type Rejection = Refusal;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Reply<Self> {
        let keys = KeyHeaders::of(&parts.headers)?;
        let Path(operation) = Path::from_request_parts(parts, state).await.map_err(|error| {
            let path = parts.uri.path();
            Error::invalid(format!("path {path}: {error}; end it with the name of an operation"))
        })?;
        let CallParameters { read } = parameters(&parts.uri)?;
        let read = read.as_deref().map_or(Ok(Freshness::default()), str::parse)?;
        Ok(Self { operation, read, keys })
    }
}

/// `POST /v1/call/{operation}`: the request body is the input, and the response is the output. A path per operation
/// lets an API document give each its own schemas.
pub(super) async fn one(
    Admitted { host, caller }: Admitted,
    CallHead { operation, read, keys }: CallHead,
    body: Body,
) -> Reply<Response> {
    let body = bodies::read(&host, body).await?;
    let _share = host.memory_for(&operation, &body).await?;
    let input = match body.is_empty() {
        true => Map::new().into(),
        false => json_value("body", &body)?,
    };
    if !input.is_object() {
        return Err(Error::invalid(format!(
            "body: expected a map of fields; for a list of inputs, use /v1/calls/{operation}"
        ))
        .into());
    }
    drop(body);
    answer(&operation, &host.call_with(keys, caller, &operation, input, read).await?)
}

/// `POST /v1/calls/{operation}`: runs a call for each input, all at once. Each passes every check, and has its own result.
pub(super) async fn many(
    Admitted { host, caller }: Admitted,
    CallHead { operation, read, keys }: CallHead,
    body: Body,
) -> Reply<Response> {
    host.registry.resolve(&operation)?;
    let body = bodies::read(&host, body).await?;
    let _share = host.memory_for(&operation, &body).await?;
    let inputs = inputs(&body)?;
    let mut onces = host.once(keys, &caller, &operation)?.map(|it| it.for_calls(&operation, &body));
    drop(body);

    let context = host.context(caller, read);
    let mut results = vec![Vec::new(); inputs.len()];
    let mut running =
        FuturesUnordered::from_iter(inputs.into_iter().enumerate().map(|(at, input)| {
            let once = onces.as_mut().and_then(Iterator::next);
            host.run(context.clone(), &operation, input, once).map(move |result| (at, result))
        }));
    let (mut bytes, mut share) = (0, None);
    while let Some((at, result)) = running.next().await {
        results[at] = encode(&match result {
            Ok(output) => Value::from_iter([("output", output)]),
            Err(error) => error.to_json(),
        })?;
        bytes += results[at].len();
        drop(share);
        share = AnswerShare::of(&operation, bytes)?;
    }
    Ok(respond(share, [b"[".as_slice(), &results.join(&b','), b"]"].concat()))
}

fn inputs(body: &[u8]) -> Result<Vec<Value>> {
    match json_value("body", body)? {
        Value::Array(inputs) if inputs.len() <= CALLS_MAX => Ok(inputs),
        Value::Array(inputs) => Err(Error::invalid(format!(
            "calls: {} inputs, and the limit is {CALLS_MAX}; none has run, so send them in parts",
            inputs.len()
        ))),
        _ => Err(Error::invalid("body: is no list of inputs; send one like [{\"key\": \"/a\"}]")),
    }
}

pub(super) fn answer(operation: &str, output: &Value) -> Reply<Response> {
    let json = encode(output)?;
    Ok(respond(AnswerShare::of(operation, json.len())?, json))
}

fn encode(output: &Value) -> Result<Vec<u8>> {
    serde_json::to_vec(output).map_err(|error| Error::internal(error.to_string()))
}

fn respond(share: Option<AnswerShare>, json: Vec<u8>) -> Response {
    let kind = HeaderValue::from_static("application/json");
    (share.map(Extension), [(header::CONTENT_TYPE, kind)], Body::from(json)).into_response()
}
