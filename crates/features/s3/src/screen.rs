//! Refuses requests before s3s sees them: s3s would ignore a part of them, or trust them too far.

use crate::{
    limits::XML_BYTES_MAX,
    payload::Algorithm,
    refusal::{Answer, Refusal},
};
use hyper::{HeaderMap, Method, Response, StatusCode, header, http::request::Parts};
use percent_encoding::percent_decode_str;
use s3s::{HttpResponse, S3ErrorCode as Code};
use std::borrow::Cow;

const AMZ: &str = "x-amz-";

pub(crate) fn check(head: &Parts) -> Answer<()> {
    // s3s would read a whole form into memory, even an anonymous one.
    let media_type = text(&head.headers, "content-type").unwrap_or_default().to_ascii_lowercase();
    if head.method == Method::POST && media_type.contains("multipart/form-data") {
        return Err(Refusal::new(
            Code::NotImplemented,
            "form: Althing takes none; use a presigned PUT",
        ));
    }
    // s3s keeps this limit too, but calls the excess an internal error.
    let length = text(&head.headers, "content-length").and_then(|length| length.parse().ok());
    if head.method == Method::POST && length > Some(XML_BYTES_MAX) {
        let message = format!("body: is too long; send at most {XML_BYTES_MAX} bytes of XML");
        return Err(Refusal::new(Code::MaxMessageLengthExceeded, message));
    }
    if head.headers.contains_key(header::CONTENT_RANGE) {
        return Err(Refusal::missing("header content-range"));
    }
    for (name, value) in &head.headers {
        let value = value.to_str().unwrap_or_default();
        if name.as_str().strip_prefix(AMZ).is_some_and(|name| !is_served(name, value)) {
            return Err(Refusal::missing(format!("header {name}")));
        }
    }
    if let Some((name, _)) = parameters(head).find(|(name, value)| is_ignored(head, name, value)) {
        return Err(Refusal::missing(format!("parameter {name}")));
    }
    check_signature(head)
}

/// Whether the node does as the header `x-amz-NAME` says.
fn is_served(name: &str, value: &str) -> bool {
    match name {
        "acl" => matches!(value, "private" | "bucket-owner-full-control"),
        "storage-class" => value == "STANDARD",
        "bucket-object-lock-enabled" => value.eq_ignore_ascii_case("false"),
        "tagging" => value.is_empty(),
        "metadata-directive" | "tagging-directive" => matches!(value, "COPY" | "REPLACE"),
        "checksum-algorithm" | "sdk-checksum-algorithm" => Algorithm::named(value).is_some(),
        "date" | "content-sha256" | "decoded-content-length" | "trailer" => true,
        "user-agent" | "api-version" | "te" => true,
        "checksum-mode" | "checksum-type" | "mp-object-size" => true,
        "copy-source" | "copy-source-range" => true,
        _ if name.starts_with("meta-") || name.starts_with("copy-source-if-") => true,
        _ => name.strip_prefix("checksum-").and_then(Algorithm::named).is_some(),
    }
}

fn is_ignored(head: &Parts, name: &str, value: &str) -> bool {
    let name = name.to_ascii_lowercase();
    match name.strip_prefix(AMZ) {
        Some("algorithm" | "credential" | "date" | "expires" | "signedheaders" | "signature") => {
            false
        }
        Some("content-sha256" | "checksum-mode") => false,
        // A presigned URL may hold headers. s3s reads none of them there.
        Some(_) => !head.headers.contains_key(&name),
        None if name == "versionid" => value != "null",
        None if name == "partnumber" => head.method != Method::PUT,
        None if name == "x-id" || name == "uploadid" => false,
        None if matches!(name.as_str(), "awsaccesskeyid" | "signature" | "expires") => false,
        None if matches!(name.as_str(), "content-type" | "content-md5") => false,
        // s3s takes a function that it does not know for a plain put or delete.
        None => matches!(head.method, Method::PUT | Method::DELETE),
    }
}

/// Every `x-amz-` header must be signed. Otherwise a URL for one put could copy any object that its signer may read.
fn check_signature(head: &Parts) -> Answer<()> {
    let authorization = text(&head.headers, "authorization");
    // s3s does not check the age of a signature of version 2.
    if authorization.is_some_and(|value| !value.starts_with("AWS4-")) {
        return Err(Refusal::new(
            Code::NotImplemented,
            "authorization: has an unknown scheme; use Signature Version 4",
        ));
    }
    let in_header = authorization.unwrap_or_default().split("SignedHeaders=").skip(1);
    let in_header = in_header.filter_map(|rest| rest.split(',').next()).map(Cow::from);
    for signed in in_header.chain(parameter(head, "X-Amz-SignedHeaders")) {
        let names = head.headers.keys().map(header::HeaderName::as_str);
        let mut names =
            names.filter(|name| name.starts_with(AMZ) && *name != "x-amz-content-sha256");
        if let Some(name) = names.find(|name| !signed.split(';').any(|signed| signed == *name)) {
            return Err(Refusal::new(
                Code::AccessDenied,
                format!("header {name}: is not signed; sign it, or leave it out"),
            ));
        }
    }
    Ok(())
}

/// s3cmd signs for the region `US`, which s3s refuses. If the refusal names a region, s3cmd signs again.
pub(crate) fn correct_region(head: &Parts) -> Option<HttpResponse> {
    const XML: &str = "<Error><Code>AuthorizationHeaderMalformed</Code>\
        <Message>region US: is unknown; sign for us-east-1</Message><Region>us-east-1</Region></Error>";
    text(&head.headers, "authorization").filter(|value| value.contains("/US/s3/aws4_request"))?;
    let response = Response::builder().status(StatusCode::BAD_REQUEST);
    response.header(header::CONTENT_TYPE, "application/xml").body(XML.to_owned().into()).ok()
}

/// The value of a header, if it is text.
pub(crate) fn text<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    str::from_utf8(headers.get(name)?.as_bytes()).ok()
}

pub(crate) fn parameter<'a>(head: &'a Parts, wanted: &str) -> Option<Cow<'a, str>> {
    parameters(head).find(|(name, _)| name == wanted).map(|(_, value)| value)
}

fn parameters(head: &Parts) -> impl Iterator<Item = (Cow<'_, str>, Cow<'_, str>)> {
    let pairs = head.uri.query().unwrap_or_default().split('&').filter(|pair| !pair.is_empty());
    pairs.map(|pair| {
        let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
        (
            percent_decode_str(name).decode_utf8_lossy(),
            percent_decode_str(value).decode_utf8_lossy(),
        )
    })
}
