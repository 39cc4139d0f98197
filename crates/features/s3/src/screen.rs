//! Refuses requests of which s3s would ignore a part, or which it would trust too far.

use crate::{
    payload::Algorithm,
    refusal::{Answer, Refusal},
};
use hyper::{
    HeaderMap, Method, Response, StatusCode, Uri,
    header::{self, HeaderName, HeaderValue},
    http::request::Parts,
};
use percent_encoding::percent_decode_str;
use s3s::{HttpResponse, S3ErrorCode as Code};
use std::collections::HashSet;

const AMZ: &str = "x-amz-";
/// An `x-amz-` header with one of these words asks for a protection, a condition or another effect. The node serves it
/// or refuses it. All other headers are hints, of which each release of an SDK may bring more.
const DEMANDS: &str = "acl checksum class condition encryption expected grant hold if key kms lock \
    match mfa offset owner ownership policy redirect rename retention source token transition";
/// The SDK for JavaScript signs a URL before it knows the body, and puts in one of these checksums of no bytes.
const EMPTY_CHECKSUMS: &str = "AAAAAA== AAAAAAAAAAA= 2jmj7l5rSw0yVb/vlWAYkK/YBwk= \
    47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU=";
const EMPTY_SHA256: &str = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";

/// The parameters that choose a function or its target, each with the functions that take it.
const PARAMETERS: [(&str, &str); 13] = [
    ("attributes", "get_object_attributes"),
    ("cors", "get_bucket_cors put_bucket_cors delete_bucket_cors"),
    ("delete", "delete_objects"),
    (
        "lifecycle",
        "get_bucket_lifecycle_configuration put_bucket_lifecycle_configuration \
        delete_bucket_lifecycle",
    ),
    ("list-type", "list_objects_v2"),
    ("location", "get_bucket_location"),
    ("partNumber", "upload_part upload_part_copy"),
    ("tagging", "get_object_tagging put_object_tagging delete_object_tagging"),
    (
        "uploadId",
        "upload_part upload_part_copy list_parts complete_multipart_upload \
        abort_multipart_upload",
    ),
    ("uploads", "create_multipart_upload list_multipart_uploads"),
    (
        "versionId",
        "get_object head_object delete_object get_object_attributes \
        get_object_tagging put_object_tagging delete_object_tagging",
    ),
    ("versioning", "get_bucket_versioning put_bucket_versioning"),
    ("versions", "list_object_versions"),
];
/// The same for headers, by the beginning of their names.
const HEADERS: [(&str, &str); 6] = [
    ("if-", "put_object copy_object delete_object complete_multipart_upload"),
    ("x-amz-copy-source", "copy_object upload_part_copy"),
    ("x-amz-copy-source-range", "upload_part_copy"),
    ("x-amz-metadata-directive", "copy_object create_multipart_upload"),
    ("x-amz-server-side-encryption", "put_object copy_object create_multipart_upload"),
    ("x-amz-tagging", "put_object copy_object create_multipart_upload"),
];

/// Comes before the signature is checked, so that version 2 covers the headers that stand in the URL.
pub(crate) fn prepare(head: &mut Parts) -> Answer<()> {
    check_signature(head)?;
    // Over HTTP/2, Node.js names no length for an empty body, and s3s wants one.
    if text(&head.headers, "x-amz-content-sha256") == Some(EMPTY_SHA256) {
        head.headers.entry(header::CONTENT_LENGTH).or_insert(0.into());
    }
    // Node.js and Python send Latin-1 and sign UTF-8.
    for value in head.headers.values_mut().filter(|it| str::from_utf8(it.as_bytes()).is_err()) {
        let text: String = value.as_bytes().iter().copied().map(char::from).collect();
        *value = header_of("header", &text)?.1;
    }
    let mut seen = HashSet::new();
    for (name, value) in parameters(&head.uri) {
        let name = name.to_ascii_lowercase();
        if !seen.insert(name.clone()) {
            let message = format!("parameter {name}: is there twice; send it once");
            return Err(Refusal::argument(message));
        }
        let is_no_claim = name.starts_with("x-amz-checksum-") && has(EMPTY_CHECKSUMS, &value);
        if name.starts_with(AMZ) && !is_of_signature(&name) && !is_no_claim {
            let (name, value) = header_of(&name, &value)?;
            if head.headers.insert(&name, value.clone()).is_some_and(|sent| sent != value) {
                let message = format!("header {name}: differs from the URL; leave it out");
                return Err(Refusal::argument(message));
            }
        }
    }
    Ok(())
}

/// Refuses the things that no function has.
pub(crate) fn check(head: &Parts) -> Answer<()> {
    let Parts { method, uri, headers, .. } = head;
    for (name, value) in headers {
        let value = value.to_str().unwrap_or_default();
        let is_lacking = name.as_str().strip_prefix(AMZ).is_some_and(|it| !is_served(it, value));
        if is_lacking || name == header::CONTENT_RANGE {
            return Err(Refusal::missing(format!("header {name}")));
        }
    }
    // s3s takes a function that it does not know for a plain put or delete. No object keeps its parts for a read.
    let is_unknown = |name: &String| match method.is_safe() {
        true => name == "partNumber",
        false => name != "x-id" && listed(name).is_none(),
    };
    let unknown = parameters(uri).map(|(name, _)| name).find(is_unknown);
    unknown.map_or(Ok(()), |name| Err(Refusal::missing(format!("parameter {name}"))))
}

/// Refuses the things that `function` would ignore. s3s has chosen the function, so the two cannot disagree about it.
pub(crate) fn check_function(function: &str, head: &Parts) -> Answer<()> {
    let Parts { method, uri, headers, .. } = head;
    let parameter = parameters(uri).find(|(name, value)| match listed(name) {
        Some((spelled, functions)) => name != spelled || !has(functions, function),
        // The SDKs name the function that they mean.
        None => {
            name == "x-id"
                && !method.is_safe()
                && !value.eq_ignore_ascii_case(&function.replace('_', ""))
        }
    });
    let mut names = headers.iter().filter(|(_, it)| !it.is_empty()).map(|(it, _)| it.as_str());
    // A read that ignores a condition does no harm.
    let header = names.find(|name| {
        (name.starts_with(AMZ) || !method.is_safe())
            && HEADERS.iter().any(|(start, all)| name.starts_with(start) && !has(all, function))
    });
    let parameter = parameter.map(|(name, _)| format!("parameter {name}"));
    let Some(odd) = parameter.or(header.map(|it| format!("header {it}"))) else { return Ok(()) };
    Err(Refusal::argument(format!(
        "{odd}: does not fit the rest of the request, which is a {function}; complete the request, or leave this out"
    )))
}

fn listed(name: &str) -> Option<(&'static str, &'static str)> {
    PARAMETERS.into_iter().find(|(listed, _)| listed.eq_ignore_ascii_case(name))
}

/// Whether the node does as the header `x-amz-NAME` says.
fn is_served(name: &str, value: &str) -> bool {
    match name {
        "acl" => matches!(value, "private" | "bucket-owner-full-control"),
        "object-ownership" => value == "BucketOwnerEnforced",
        "storage-class" => value == "STANDARD",
        "server-side-encryption" => value == "AES256",
        "bucket-object-lock-enabled" | "server-side-encryption-bucket-key-enabled" => {
            value.eq_ignore_ascii_case("false")
        }
        "metadata-directive" | "tagging-directive" => matches!(value, "COPY" | "REPLACE"),
        "checksum-algorithm" | "sdk-checksum-algorithm" => Algorithm::named(value).is_some(),
        "checksum-mode" | "checksum-type" | "bypass-governance-retention" => true,
        "copy-source" | "copy-source-range" => true,
        "copy-source-if-match" | "copy-source-if-none-match" => true,
        "copy-source-if-modified-since" | "copy-source-if-unmodified-since" => true,
        _ if name.starts_with("meta-") => true,
        _ if name.strip_prefix("checksum-").and_then(Algorithm::named).is_some() => true,
        _ => !name.split('-').any(|word| has(DEMANDS, word)),
    }
}

/// Whether a parameter, in lower case, is a part of the signature of a URL.
pub(crate) fn is_of_signature(name: &str) -> bool {
    match name.strip_prefix(AMZ) {
        Some(name) => has("algorithm credential date expires signedheaders signature", name),
        None => has("awsaccesskeyid signature expires content-type content-md5", name),
    }
}

pub(crate) fn is_form(head: &Parts) -> bool {
    let media_type = text(&head.headers, "content-type").unwrap_or_default().to_ascii_lowercase();
    head.method == Method::POST && media_type.contains("multipart/form-data")
}

/// Every `x-amz-` header must be signed. Otherwise a URL for one put could copy any object that its signer may read.
fn check_signature(head: &Parts) -> Answer<()> {
    let authorization = text(&head.headers, "authorization");
    // s3s does not check the age of a signature of version 2.
    if authorization.is_some_and(|value| !value.starts_with("AWS4-")) {
        let message = "authorization: has an unknown scheme; use Signature Version 4";
        return Err(Refusal::new(Code::NotImplemented, message));
    }
    let in_header = authorization.unwrap_or_default().split("SignedHeaders=").skip(1);
    let in_header = in_header.filter_map(|rest| rest.split(',').next()).map(String::from);
    let in_url = parameters(&head.uri).filter(|(name, _)| name == "X-Amz-SignedHeaders");
    // A form signs only its fields.
    let in_form = is_form(head).then(String::new);
    for signed in in_header.chain(in_url.map(|(_, names)| names)).chain(in_form) {
        let names = head.headers.keys().map(header::HeaderName::as_str);
        let mut names =
            names.filter(|name| name.starts_with(AMZ) && *name != "x-amz-content-sha256");
        if let Some(name) = names.find(|name| !signed.split(';').any(|signed| signed == *name)) {
            let message = format!("header {name}: is not signed; sign it, or leave it out");
            return Err(Refusal::new(Code::AccessDenied, message));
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

/// A header that may have text outside ASCII.
pub(crate) fn header_of(name: &str, value: &str) -> Answer<(HeaderName, HeaderValue)> {
    let header = name.parse().ok().zip(HeaderValue::from_bytes(value.as_bytes()).ok());
    header.ok_or_else(|| {
        Refusal::argument(format!("{name}: has a character that fits no header; remove it"))
    })
}

/// Names and values, decoded as s3s decodes them.
pub(crate) fn parameters(uri: &Uri) -> impl Iterator<Item = (String, String)> {
    pairs(uri.query().unwrap_or_default())
}

/// The same for a text that has the form of a query.
pub(crate) fn pairs(query: &str) -> impl Iterator<Item = (String, String)> {
    let decode =
        |text: &str| percent_decode_str(&text.replace('+', " ")).decode_utf8_lossy().into_owned();
    query.split('&').filter(|pair| !pair.is_empty()).map(move |pair| {
        let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
        (decode(name), decode(value))
    })
}

/// Whether `word` is one of `words`, which have spaces between them.
pub(crate) fn has(words: &str, word: &str) -> bool {
    words.split(' ').any(|listed| listed == word)
}
