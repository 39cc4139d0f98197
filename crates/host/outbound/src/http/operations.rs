//! `query:http.request.v1` and `action:http.request.v1`.

use super::{
    Guard, Method,
    body::Reader,
    echo::Echo,
    exchange::Deadline,
    header::{self, HeaderMap},
    input::Input,
    journey::{Gateway, Journey},
    limits::{CAPSULE_BYTES_MAX, INLINE_BYTES_MAX},
    place::{self, PROGRAM},
};
use crate::{Outbound, credentials};
use althing_capsules::{Announced, Attributes, Body, FilePath, collect, path, write_need};
use althing_operations::{
    Context, GrantTemplate, Operation, Quantifier, RequiredGrant, Requirement, text, with,
};
use althing_protocol::{Error, Result};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::{collections::BTreeMap, sync::Arc};

/// Returns the HTTP query and action. `guard` supplies the DNS resolver.
pub fn operations(outbound: &Arc<Outbound>, guard: Guard) -> Vec<Operation> {
    let outbound = Arc::clone(outbound);
    let gateway = Arc::new(Gateway { outbound, guard });
    // The guard checks permissions itself, since wildcard grants also apply.
    vec![
        Operation::query(
            "query:http.request.v1",
            "Sends GET or HEAD to a web server.",
            GrantTemplate::new(PROGRAM, "http_get").at("url"),
            |input: &Input| check_is_query(input).map(|()| None::<RequiredGrant>),
            with(&gateway, request),
        ).paths(&["capsule"])
        .example(json!({"url": "https://api.example.com/v1/rates"})),
        Operation::local_action(
            "action:http.request.v1",
            "Sends a request with any method to a web server. The response can be stored as a file.",
            Requirement::of(Quantifier::One, PROGRAM, &["http_get", "http_post", "http_put", "http_patch", "http_delete"])
                .at_input("url"),
            |_: &Input| Ok(None::<RequiredGrant>),
            with(&gateway, request),
        ).paths(&["capsule"])
        .example(
            json!({"method": "POST", "url": "https://api.example.com/v1/notes", "body": "hello"}),
        ),
    ]
}

/// The response of a web server, whatever its status.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "HttpAnswer")]
pub struct Answer {
    /// The status, like 200.
    pub status: u16,
    /// The final URL after redirects.
    pub url: String,
    /// The headers, with names in lower case. Several values of one name are separated by `, `; those of
    /// `set-cookie` by a line break.
    pub headers: BTreeMap<String, String>,
    /// The body, if it is UTF-8.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub body: Option<String>,
    /// The body in base64, if it is not UTF-8.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub body_base64: Option<String>,
    /// The path of the file, if the body was stored in one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub capsule: Option<String>,
}

fn check_is_query(input: &Input) -> Result<()> {
    let fault = match input.method()? {
        Method::GET | Method::HEAD if input.capsule.is_none() => return Ok(()),
        Method::GET | Method::HEAD => "capsule: a query cannot write a file".to_owned(),
        method => {
            format!("method {method}: queries may be retried, so they can only send GET or HEAD")
        }
    };
    Err(Error::invalid(format!("{fault}; use action:http.request.v1")))
}

async fn request(gateway: Arc<Gateway>, context: Context, mut input: Input) -> Result<Answer> {
    let mut journey = Journey {
        request: input.request()?,
        credential: input.credential.take(),
        follows_redirects: input.follow_redirects.unwrap_or(true),
        deadline: Deadline::after(input.timeout()?),
        echo: Echo::default(),
        redirects: 0,
        has_begun: false,
    };
    let capsule = input.capsule.as_deref().map(FilePath::parse).transpose()?.map(String::from);
    allow(&context, &journey, capsule.as_deref()).await?;
    let first = place::origin(&journey.request.url);
    gateway.answer(&context, &mut journey, capsule).await.map_err(|error| {
        // Omit the path and query from errors, since they may contain secrets.
        let place = match journey.redirects {
            0 => first,
            _ => format!("{first} redirects to {}", place::origin(&journey.request.url)),
        };
        // Drop the retry hint once a request was sent, or clients would assume that it is safe to repeat.
        let retry_after_ms = error.retry_after_ms.filter(|_| !journey.has_begun);
        Error { retry_after_ms, ..error.at(place) }
    })
}

/// Checks all grants that the input requires, before anything is sent or a permit is taken.
async fn allow(context: &Context, journey: &Journey, capsule: Option<&str>) -> Result<()> {
    Guard::allow(context, &journey.request.method, &journey.request.url).await?;
    if let Some(name) = &journey.credential {
        context.allow(&credentials::use_need(name)?).await?;
    }
    let Some(path) = capsule else { return Ok(()) };
    if journey.request.method == Method::HEAD || path.ends_with('/') {
        return Err(Error::invalid(format!(
            "capsule {path}: requires the path of a file, and a method other than HEAD"
        )));
    }
    path::check_is_free(path)?;
    context.allow(&write_need(path, false)).await
}

impl Gateway {
    async fn answer(
        &self,
        context: &Context,
        journey: &mut Journey,
        capsule: Option<String>,
    ) -> Result<Answer> {
        let deadline = journey.deadline;
        let _turn = self.outbound.quota.turn(context.caller.key, deadline).await?;
        let head = journey.travel(self, context).await?;
        // An error page must not replace the caller's file.
        let capsule = capsule.filter(|_| head.status().is_success());
        let status = head.status().as_u16();
        let headers = shown(head.headers());
        let bytes_max = if capsule.is_some() { CAPSULE_BYTES_MAX } else { INLINE_BYTES_MAX };
        let bytes =
            Reader::new(head, bytes_max, deadline)?.watched(std::mem::take(&mut journey.echo));
        let (body, body_base64) = match &capsule {
            Some(path) => {
                self.store(context, path, &headers, bytes).await.map(|()| (None, None))?
            }
            None => text::text_or_base64(collect("answer", bytes, usize::MAX).await?),
        };
        let url = journey.request.url.to_string();
        Ok(Answer { status, url, headers, body, body_base64, capsule })
    }

    async fn store(
        &self,
        context: &Context,
        path: &str,
        headers: &BTreeMap<String, String>,
        body: Body,
    ) -> Result<()> {
        let content_type = headers.get(header::CONTENT_TYPE.as_str()).cloned();
        let typed = Attributes { content_type, ..Attributes::default() };
        // Fall back to the file extension if the server's content type is malformed.
        let attributes = if typed.check().is_ok() { typed } else { Attributes::default() };
        let announced = Announced { attributes: attributes.clone(), ..Announced::default() };
        let capsules = &self.outbound.capsules;
        let received = capsules.receive(context, path, false, announced, body).await?;
        let change = capsules.seal(context, &received, attributes).await?;
        capsules.commit(context, change).await.map(drop)
    }
}

fn shown(headers: &HeaderMap) -> BTreeMap<String, String> {
    // The body is returned decompressed, so the encoding and length headers no longer apply.
    let is_encoded = headers.contains_key(header::CONTENT_ENCODING);
    let is_stale = |name: &&header::HeaderName| {
        is_encoded && [header::CONTENT_ENCODING, header::CONTENT_LENGTH].contains(name)
    };
    let joined = |name: &header::HeaderName| {
        let values = headers.get_all(name).iter().map(|it| String::from_utf8_lossy(it.as_bytes()));
        let between = if name == header::SET_COOKIE { "\n" } else { ", " };
        (name.to_string(), Vec::from_iter(values).join(between))
    };
    headers.keys().filter(|name| !is_stale(name)).map(joined).collect()
}
