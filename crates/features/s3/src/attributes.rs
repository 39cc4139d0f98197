//! Converts between S3 object headers and capsule attributes.

use crate::{
    dispatch::{ResponseHeaders, STORED_HEADERS},
    refusal::Answer,
    screen::{header_of, text},
    tags,
};
use althing_capsules::{Attributes, Capsule};
use hyper::{
    HeaderMap,
    header::{HeaderName, HeaderValue},
    http::Extensions,
};
use s3s::{dto, header::X_AMZ_TAGGING_COUNT};
use std::{
    collections::BTreeMap,
    time::{Duration, UNIX_EPOCH},
};

/// Metadata prefix for standard headers. Cannot collide with `x-amz-meta-` names, which never contain a colon.
const STANDARD: &str = "http:";

/// Extracts the attributes from a put, copy or upload request.
pub(crate) fn of(headers: &HeaderMap, metadata: Option<dto::Metadata>) -> Answer<Attributes> {
    let mut metadata = BTreeMap::from_iter(metadata.unwrap_or_default());
    let standard = |name| Some((format!("{STANDARD}{name}"), text(headers, name)?.to_owned()));
    metadata.extend(
        STORED_HEADERS.into_iter().filter(|name| *name != "content-encoding").filter_map(standard),
    );
    // `aws-chunked` describes the request, not the object.
    let values = headers.get_all("content-encoding").iter().filter_map(|value| value.to_str().ok());
    let codings = values.flat_map(|value| value.split(',')).map(str::trim);
    let codings: Vec<_> = codings.filter(|coding| !matches!(*coding, "" | "aws-chunked")).collect();
    if !codings.is_empty() {
        metadata.insert(format!("{STANDARD}content-encoding"), codings.join(", "));
    }
    let content_type = text(headers, "content-type").map(str::to_owned);
    let attributes = Attributes { content_type, metadata, etag: None };
    attributes.check()?;
    Ok(attributes)
}

/// Builds a capsule's response headers. Metadata that is invalid in a header (the CLI allows it) is omitted and
/// counted.
pub(crate) fn headers(capsule: &Capsule) -> dto::GetObjectOutput {
    let fits = |value: &String| !value.contains(char::is_control);
    let custom =
        capsule.metadata.clone().into_iter().filter(|(name, _)| !name.starts_with(STANDARD));
    let (shown, missing): (dto::Metadata, dto::Metadata) =
        custom.partition(|(name, value)| name.parse::<HeaderName>().is_ok() && fits(value));
    dto::GetObjectOutput {
        content_type: Some(capsule.content_type.clone()),
        last_modified: Some(timestamp(capsule.modified_us)),
        metadata: Some(shown),
        missing_meta: Some(missing.len() as i32).filter(|count| *count > 0),
        server_side_encryption: encryption(capsule.encrypted),
        ..dto::GetObjectOutput::default()
    }
}

/// Adds the stored standard headers and tag count to the response, via the request's `extensions`.
pub(crate) fn add_response_headers(capsule: &Capsule, extensions: &Extensions) {
    let Some(ResponseHeaders(headers)) = extensions.get() else { return };
    let value = |name| capsule.metadata.get(&format!("{STANDARD}{name}"));
    headers
        .lock()
        .extend(STORED_HEADERS.into_iter().filter_map(|name| header_of(name, value(name)?).ok()));
    // s3s has no field for this header in HEAD responses.
    let count = Some(tags::of(capsule).len()).filter(|count| *count > 0);
    headers.lock().extend(count.map(|count| (X_AMZ_TAGGING_COUNT, HeaderValue::from(count))));
}

/// Reports every cipher as `AES256`, S3's only name for encryption with server-managed keys.
pub(crate) fn encryption(is_encrypted: bool) -> Option<dto::ServerSideEncryption> {
    is_encrypted.then(|| dto::ServerSideEncryption::from_static(dto::ServerSideEncryption::AES256))
}

/// rclone and s3cmd store a file's MD5 in its metadata, and would mistake a transformed file for a corrupt one.
pub(crate) fn drop_md5(metadata: &mut BTreeMap<String, String>) {
    metadata.remove("md5chksum");
    if let Some(fields) = metadata.get_mut("s3cmd-attrs") {
        let kept = fields.split('/').filter(|field| !field.starts_with("md5:"));
        *fields = Vec::from_iter(kept).join("/");
    }
}

/// Converts to whole seconds, so that listings match headers.
pub(crate) fn timestamp(time_us: u64) -> dto::Timestamp {
    (UNIX_EPOCH + Duration::from_secs(time_us / 1_000_000)).into()
}
