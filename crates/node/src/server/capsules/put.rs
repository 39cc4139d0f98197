//! `PUT`: a whole capsule, or the next part of an upload.

use crate::host::Host;
use crate::server::http::parameters;
use crate::server::lingering::Lingering;
use althing_capsules::{Attributes, UploadId, operations::capsule::Uploaded};
use althing_operations::Context;
use althing_protocol::{Error, Result};
use axum::Json;
use axum::body::Body;
use axum::http::{header, request::Parts};
use axum::response::{IntoResponse, Response};
use serde::Deserialize;

/// curl sends this type for `--data-binary`, whatever the file is.
const FORM: &str = "application/x-www-form-urlencoded";

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Parameters {
    #[serde(default)]
    raw: bool,
    if_revision: Option<u64>,
    upload: Option<String>,
    offset: Option<u64>,
}

pub(super) async fn put(
    host: &Host,
    context: Context,
    path: &str,
    head: &Parts,
    body: Body,
) -> Result<Response> {
    let (capsules, body) = (&host.features.capsules, Lingering::of(body));
    check_headers(head)?;
    match parameters(&head.uri)? {
        Parameters { raw, upload: Some(name), offset, if_revision: None } => {
            let id = UploadId::new(&context, path, &name)?;
            let offset = capsules.append(&context, &id, raw, offset.unwrap_or(0), body).await?;
            Ok(Json(Uploaded { offset }).into_response())
        }
        Parameters { raw, upload: None, offset: None, if_revision } => {
            let given = head.headers.get(header::CONTENT_TYPE).filter(|given| *given != FORM);
            let content_type =
                given.map(|given| String::from_utf8_lossy(given.as_bytes()).into_owned());
            let attributes = Attributes { content_type, ..Attributes::default() };
            attributes.check()?;
            let received = capsules.receive(&context, path, raw, body).await?;
            let change =
                capsules.seal(&context, &received, attributes).await?.expect(path, if_revision);
            Ok(Json(capsules.conclude(&context, change, false).await?).into_response())
        }
        _ => Err(Error::invalid(
            "parameters: `offset` needs `upload`, and `if_revision` excludes it",
        )),
    }
}

/// If the node ignored these headers, it would replace a capsule that the client wants to keep.
fn check_headers(head: &Parts) -> Result<()> {
    let instead = [
        (header::CONTENT_RANGE, "?upload=NAME&offset=BYTES"),
        (header::IF_MATCH, "?if_revision=REVISION"),
        (header::IF_NONE_MATCH, "?if_revision=0"),
    ];
    match instead.iter().find(|(name, _)| head.headers.contains_key(name)) {
        Some((name, remedy)) => {
            Err(Error::invalid(format!("header {name}: is not for a put; use {remedy}")))
        }
        None => Ok(()),
    }
}
