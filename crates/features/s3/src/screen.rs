//! Rejects requests that s3s would partly ignore or insufficiently authenticate.

use crate::{
    functions::S3Operation::{self, *},
    payload::Algorithm,
    refusal::{Answer, Refusal},
};
use hyper::{
    HeaderMap, Method, Response, StatusCode, Uri,
    header::{self, HeaderName, HeaderValue},
    http::request::Parts,
};
use s3s::{HttpResponse, S3ErrorCode as Code};
use std::collections::HashSet;

const AMZ: &str = "x-amz-";
/// An `x-amz-` header whose name contains one of these words requests a protection, a condition or some other effect,
/// so the node must either honour or reject it. All other headers are hints, and any SDK release may add more of those.
const BINDING_WORDS: &[&str] = &[
    "acl",
    "checksum",
    "class",
    "condition",
    "encryption",
    "expected",
    "grant",
    "hold",
    "if",
    "key",
    "kms",
    "lock",
    "match",
    "mfa",
    "offset",
    "owner",
    "ownership",
    "policy",
    "redirect",
    "rename",
    "retention",
    "source",
    "token",
    "transition",
];
/// The checksums of an empty body. The JavaScript SDK signs a URL before it knows the body, and includes one of these.
const EMPTY_CHECKSUMS: &[&str] = &[
    "AAAAAA==",
    "AAAAAAAAAAA=",
    "2jmj7l5rSw0yVb/vlWAYkK/YBwk=",
    "47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU=",
];
const EMPTY_SHA256: &str = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";

/// A query parameter that selects an operation or its target.
struct Selector {
    name: &'static str,
    accepted_by: &'static [S3Operation],
}

const SELECTORS: &[Selector] = &[
    Selector { name: "attributes", accepted_by: &[GetObjectAttributes] },
    Selector { name: "cors", accepted_by: &[GetBucketCors, PutBucketCors, DeleteBucketCors] },
    Selector { name: "delete", accepted_by: &[DeleteObjects] },
    Selector {
        name: "lifecycle",
        accepted_by: &[
            GetBucketLifecycleConfiguration,
            PutBucketLifecycleConfiguration,
            DeleteBucketLifecycle,
        ],
    },
    Selector { name: "list-type", accepted_by: &[ListObjectsV2] },
    Selector { name: "location", accepted_by: &[GetBucketLocation] },
    Selector { name: "partNumber", accepted_by: &[UploadPart, UploadPartCopy] },
    Selector {
        name: "tagging",
        accepted_by: &[GetObjectTagging, PutObjectTagging, DeleteObjectTagging],
    },
    Selector {
        name: "uploadId",
        accepted_by: &[
            UploadPart,
            UploadPartCopy,
            ListParts,
            CompleteMultipartUpload,
            AbortMultipartUpload,
        ],
    },
    Selector { name: "uploads", accepted_by: &[CreateMultipartUpload, ListMultipartUploads] },
    Selector {
        name: "versionId",
        accepted_by: &[
            GetObject,
            HeadObject,
            DeleteObject,
            GetObjectAttributes,
            GetObjectTagging,
            PutObjectTagging,
            DeleteObjectTagging,
        ],
    },
    Selector { name: "versioning", accepted_by: &[GetBucketVersioning, PutBucketVersioning] },
    Selector { name: "versions", accepted_by: &[ListObjectVersions] },
];

/// Headers that only some operations honour.
struct HeaderFamily {
    prefix: &'static str,
    accepted_by: &'static [S3Operation],
}

const HEADER_FAMILIES: &[HeaderFamily] = &[
    HeaderFamily {
        prefix: "if-",
        accepted_by: &[PutObject, CopyObject, DeleteObject, CompleteMultipartUpload],
    },
    HeaderFamily { prefix: "x-amz-copy-source", accepted_by: &[CopyObject, UploadPartCopy] },
    HeaderFamily { prefix: "x-amz-copy-source-range", accepted_by: &[UploadPartCopy] },
    HeaderFamily {
        prefix: "x-amz-metadata-directive",
        accepted_by: &[CopyObject, CreateMultipartUpload],
    },
    HeaderFamily {
        prefix: "x-amz-server-side-encryption",
        accepted_by: &[PutObject, CopyObject, CreateMultipartUpload],
    },
    HeaderFamily {
        prefix: "x-amz-tagging",
        accepted_by: &[PutObject, CopyObject, CreateMultipartUpload],
    },
];

/// Normalises a request. Runs before verification, so that Signature Version 2 also covers headers passed in the URL.
/// Returns the names of those.
pub(crate) fn prepare(head: &mut Parts) -> Answer<Vec<String>> {
    check_signature(head)?;
    // Over HTTP/2, Node.js sends no length for an empty body, but s3s requires one.
    if text(&head.headers, "x-amz-content-sha256") == Some(EMPTY_SHA256) {
        head.headers.entry(header::CONTENT_LENGTH).or_insert(0.into());
    }
    convert_latin1(&mut head.headers)?;
    copy_headers_from_url(head)
}

/// Node.js and Python send header values as Latin-1, but sign them as UTF-8.
fn convert_latin1(headers: &mut HeaderMap) -> Answer<()> {
    for value in headers.values_mut() {
        if str::from_utf8(value.as_bytes()).is_err() {
            let text: String = value.as_bytes().iter().copied().map(char::from).collect();
            (_, *value) = header_of("header", &text)?;
        }
    }
    Ok(())
}

/// A presigned URL carries its `x-amz-` headers as parameters. Also rejects repeated parameters.
fn copy_headers_from_url(head: &mut Parts) -> Answer<Vec<String>> {
    let mut copied = Vec::new();
    let mut seen = HashSet::new();
    for (name, value) in parameters(&head.uri) {
        let name = name.to_ascii_lowercase();
        if !seen.insert(name.clone()) {
            let message = format!("parameter {name}: appears twice; send it once");
            return Err(Refusal::argument(message));
        }
        let is_placeholder =
            name.starts_with("x-amz-checksum-") && EMPTY_CHECKSUMS.contains(&value.as_str());
        if !name.starts_with(AMZ) || is_signature_parameter(&name) || is_placeholder {
            continue;
        }
        let (name, value) = header_of(&name, &value)?;
        let sent = head.headers.insert(&name, value.clone());
        if sent.is_some_and(|sent| sent != value) {
            let message = format!("header {name}: differs from the URL; leave it out");
            return Err(Refusal::argument(message));
        }
        copied.push(name.to_string());
    }
    Ok(copied)
}

/// Rejects headers and parameters that no S3 operation supports.
pub(crate) fn check(head: &Parts) -> Answer<()> {
    for (name, value) in &head.headers {
        if !is_supported_header(name, value) {
            return Err(Refusal::unsupported(format!("header {name}")));
        }
    }
    for (name, _) in parameters(&head.uri) {
        if !is_supported_parameter(&name, &head.method) {
            return Err(Refusal::unsupported(format!("parameter {name}")));
        }
    }
    Ok(())
}

fn is_supported_parameter(name: &str, method: &Method) -> bool {
    if method.is_safe() {
        // Parts are not kept after completion, so they cannot be read individually.
        return name != "partNumber";
    }
    // s3s treats unknown operations as a plain put or delete.
    name == "x-id" || selector(name).is_some()
}

fn is_supported_header(name: &HeaderName, value: &HeaderValue) -> bool {
    match name.as_str().strip_prefix(AMZ) {
        Some(name) => is_supported_amz_header(name, value.to_str().unwrap_or_default()),
        None => name != header::CONTENT_RANGE,
    }
}

/// Whether the node honours the header `x-amz-NAME`, or may safely ignore it.
fn is_supported_amz_header(name: &str, value: &str) -> bool {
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
        _ => !name.split('-').any(|word| BINDING_WORDS.contains(&word)),
    }
}

/// Rejects headers and parameters that `operation` would ignore. s3s chose the operation, so this check and s3s
/// cannot disagree about which one it is.
pub(crate) fn check_operation(operation: S3Operation, head: &Parts) -> Answer<()> {
    for (name, value) in parameters(&head.uri) {
        if !accepts_parameter(operation, &head.method, &name, &value) {
            return Err(misplaced(&format!("parameter {name}"), operation));
        }
    }
    for (name, value) in &head.headers {
        if !value.is_empty() && !accepts_header(operation, &head.method, name.as_str()) {
            return Err(misplaced(&format!("header {name}"), operation));
        }
    }
    Ok(())
}

fn accepts_parameter(operation: S3Operation, method: &Method, name: &str, value: &str) -> bool {
    if let Some(selector) = selector(name) {
        // Require an exact match, since s3s ignores selectors with different casing.
        return name == selector.name && selector.accepted_by.contains(&operation);
    }
    // SDKs put the intended operation's name in `x-id`.
    if name == "x-id" && !method.is_safe() {
        return value.eq_ignore_ascii_case(&operation.name().replace('_', ""));
    }
    true
}

fn accepts_header(operation: S3Operation, method: &Method, name: &str) -> bool {
    // Ignoring a conditional header is harmless for reads.
    if method.is_safe() && !name.starts_with(AMZ) {
        return true;
    }
    let mut families = HEADER_FAMILIES.iter().filter(|family| name.starts_with(family.prefix));
    families.all(|family| family.accepted_by.contains(&operation))
}

fn misplaced(part: &str, operation: S3Operation) -> Refusal {
    let operation = operation.name();
    Refusal::argument(format!(
        "{part}: does not apply to this request, which is a {operation}; complete the request, or leave this out"
    ))
}

/// The selector with this name, ignoring case.
fn selector(name: &str) -> Option<&'static Selector> {
    SELECTORS.iter().find(|selector| selector.name.eq_ignore_ascii_case(name))
}

/// Whether a parameter is part of the signature of a URL. `name` must be in lower case.
pub(crate) fn is_signature_parameter(name: &str) -> bool {
    const VERSION_4: &[&str] =
        &["algorithm", "credential", "date", "expires", "signedheaders", "signature"];
    const VERSION_2: &[&str] =
        &["awsaccesskeyid", "signature", "expires", "content-type", "content-md5"];
    match name.strip_prefix(AMZ) {
        Some(name) => VERSION_4.contains(&name),
        None => VERSION_2.contains(&name),
    }
}

pub(crate) fn is_form(head: &Parts) -> bool {
    let media_type = text(&head.headers, "content-type").unwrap_or_default().to_ascii_lowercase();
    head.method == Method::POST && media_type.contains("multipart/form-data")
}

/// Every `x-amz-` header must be signed. Otherwise a URL for one put could copy any object that its signer may read.
fn check_signature(head: &Parts) -> Answer<()> {
    let authorization = text(&head.headers, "authorization");
    // s3s does not check the age of a version 2 signature.
    if authorization.is_some_and(|value| !value.starts_with("AWS4-")) {
        let message = "authorization: uses an unsupported scheme; use Signature Version 4";
        return Err(Refusal::new(Code::NotImplemented, message));
    }
    for list in signed_header_lists(head) {
        for name in head.headers.keys().map(HeaderName::as_str) {
            let must_be_signed = name.starts_with(AMZ) && name != "x-amz-content-sha256";
            if must_be_signed && !list.split(';').any(|signed| signed == name) {
                let message = format!("header {name}: is not signed; sign it, or leave it out");
                return Err(Refusal::new(Code::AccessDenied, message));
            }
        }
    }
    Ok(())
}

/// Every list of signed headers in the request, with `;` between the names. s3s might use any one of them.
fn signed_header_lists(head: &Parts) -> Vec<String> {
    let mut lists = Vec::new();
    let authorization = text(&head.headers, "authorization").unwrap_or_default();
    for rest in authorization.split("SignedHeaders=").skip(1) {
        let list = rest.split_once(',').map_or(rest, |(list, _)| list);
        lists.push(list.to_owned());
    }
    for (name, value) in parameters(&head.uri) {
        if name == "X-Amz-SignedHeaders" {
            lists.push(value);
        }
    }
    // A form signs its fields, but no headers.
    if is_form(head) {
        lists.push(String::new());
    }
    lists
}

/// Returns an error with the correct region if s3cmd signed for `US`, which s3s rejects. s3cmd then retries with it.
pub(crate) fn correct_region(head: &Parts) -> Option<HttpResponse> {
    const XML: &str = "<Error><Code>AuthorizationHeaderMalformed</Code>\
        <Message>region US: is unknown; sign for us-east-1</Message><Region>us-east-1</Region></Error>";
    if !text(&head.headers, "authorization")?.contains("/US/s3/aws4_request") {
        return None;
    }
    let response = Response::builder().status(StatusCode::BAD_REQUEST);
    response.header(header::CONTENT_TYPE, "application/xml").body(XML.to_owned().into()).ok()
}

/// The value of a header, if it is text.
pub(crate) fn text<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    str::from_utf8(headers.get(name)?.as_bytes()).ok()
}

/// Builds a header whose value may contain non-ASCII text.
pub(crate) fn header_of(name: &str, value: &str) -> Answer<(HeaderName, HeaderValue)> {
    let header = name.parse().ok().zip(HeaderValue::from_bytes(value.as_bytes()).ok());
    header.ok_or_else(|| {
        Refusal::argument(format!(
            "{name}: contains a character that is not allowed in a header; remove it"
        ))
    })
}

/// The names and values in the query of `uri`, decoded the same way as by s3s.
pub(crate) fn parameters(uri: &Uri) -> impl Iterator<Item = (String, String)> {
    pairs(uri.query().unwrap_or_default())
}

/// The names and values in a query string.
pub(crate) fn pairs(query: &str) -> impl Iterator<Item = (String, String)> {
    form_urlencoded::parse(query.as_bytes()).into_owned()
}
