//! `PUT`: a whole capsule, or the next part of an upload.

use crate::admission::Permit;
use crate::host::Host;
use crate::server::http::parameters;
use crate::server::lingering::Lingering;
use althing_capsules::{
    Announced, Attributes, UploadId, camera::Delivery, operations::capsule::Uploaded,
};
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
    #[serde(default)]
    again: bool,
    if_revision: Option<u64>,
    upload: Option<String>,
    offset: Option<u64>,
    size: Option<u64>,
    #[serde(rename = "type")]
    content_type: Option<String>,
    /// A JSON object of strings.
    metadata: Option<String>,
}

pub(crate) async fn put(
    host: &Host,
    context: Context,
    _place: Permit,
    path: &str,
    head: &Parts,
    body: Body,
) -> Result<Response> {
    let capsules = &host.features.capsules;
    let body = Lingering::of(body);
    check_headers(head)?;
    let path = &capsules.resolve(&context, path).await?;
    let given: Parameters = parameters(&head.uri)?;
    let metadata = serde_json::from_str(given.metadata.as_deref().unwrap_or("{}"));
    let metadata = metadata.map_err(|error| {
        Error::invalid(format!("parameter metadata: expected an object of strings: {error}"))
    })?;
    let Parameters { raw, again, if_revision, offset, size, .. } = given;
    if let (Some(name), None, false) = (&given.upload, if_revision, again) {
        // The first request of an upload passes its size and attributes to the placement program.
        let attributes = Attributes { content_type: given.content_type, metadata, etag: None };
        let announced = Announced { size, attributes, upload: None };
        let id = UploadId::new(&context, path, name)?;
        let offset = offset.unwrap_or(0);
        let offset = capsules.append(&context, &id, raw, announced, offset, body).await?;
        return Ok(Json(Uploaded { offset }).into_response());
    }
    let texts = [given.upload, given.content_type, given.metadata];
    if offset.is_some() || size.is_some() || texts.iter().any(Option::is_some) {
        return Err(Error::invalid(
            "parameters: `offset`, `size`, `type` and `metadata` need `upload`, and `if_revision` \
             or `again` cannot be combined with `upload`",
        ));
    }
    let given = head.headers.get(header::CONTENT_TYPE).filter(|given| *given != FORM);
    let content_type = given.map(|given| String::from_utf8_lossy(given.as_bytes()).into_owned());
    let attributes = Attributes { content_type, ..Attributes::default() };
    let length = head.headers.get(header::CONTENT_LENGTH);
    let size = length.and_then(|length| length.to_str().ok()?.parse().ok());
    let announced = Announced { size, attributes: attributes.clone(), upload: None };
    let received = capsules.receive(&context, path, raw, announced, body).await?;
    let change = capsules.seal(&context, &received, attributes).await?;
    let delivery = Delivery { again, if_revision, ..Delivery::default() };
    Ok(Json(capsules.deliver(&context, change, delivery).await?).into_response())
}

/// Rejects unsupported range and conditional headers. Ignoring them would overwrite a capsule that the client meant to
/// keep.
fn check_headers(head: &Parts) -> Result<()> {
    let instead = [
        (header::CONTENT_RANGE, "?upload=NAME&offset=BYTES"),
        (header::IF_MATCH, "?if_revision=REVISION"),
        (header::IF_NONE_MATCH, "?if_revision=0"),
    ];
    let found = instead.iter().find(|(name, _)| head.headers.contains_key(name));
    let Some((name, remedy)) = found else { return Ok(()) };
    Err(Error::invalid(format!("header {name}: is not supported in a put; use {remedy}")))
}
