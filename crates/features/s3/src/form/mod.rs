//! Browser form uploads. A form that satisfies its policy becomes a put.

#[cfg(test)]
mod fuzz;
mod policy;
mod reader;

use crate::{
    body,
    dispatch::{Dispatcher, encode},
    functions::Api,
    host::Address,
    refusal::{Answer, Refusal},
    screen::{header_of, text},
};
use althing_capsules::Body;
use althing_protocol::Error;
use futures::{StreamExt, TryStreamExt, stream};
use hyper::{HeaderMap, Method, StatusCode, Uri, http::request::Parts};
use parking_lot::Mutex;
use reader::{Fields, Piece, Reader};
use s3s::{
    HttpResponse, S3ErrorCode as Code,
    dto::{PostResponse, Tagging},
    path::check_bucket_name,
    xml::{Deserialize, Deserializer, Serialize, Serializer},
};
use std::{ops::RangeInclusive, sync::Arc};

pub(crate) async fn post(
    api: &Api,
    dispatcher: &Dispatcher,
    mut head: Parts,
    body: Body,
) -> Answer<HttpResponse> {
    let mut address = head.extensions.remove::<Address>().unwrap_or_default();
    address.check_root(&Method::POST, &[])?;
    let bucket = address.bucket().to_owned();
    if !address.key().is_empty() || head.uri.query().is_some_and(|query| !query.is_empty()) {
        let message = "form: has a key or parameters in its URL; post it to the bucket";
        return Err(Refusal::new(Code::MethodNotAllowed, message));
    }
    // An encoded slash would prepend a folder to the key, bypassing the policy's conditions.
    if !check_bucket_name(&bucket) {
        let message = format!("bucket {bucket}: is not a valid S3 bucket name; correct the URL");
        return Err(Refusal::new(Code::InvalidBucketName, message));
    }
    let mut reader = Reader::new(text(&head.headers, "content-type").unwrap_or_default(), body)?;
    let (mut fields, file_name) = reader.fields().await?;
    let secret = policy::signer(api, &fields).await?;
    for value in fields.values_mut() {
        *value = value.replacen("${filename}", &file_name, 1);
    }
    if fields.insert("bucket".into(), bucket.clone()).is_some_and(|named| named != bucket) {
        let message = "field bucket: differs from the URL; post the form to its bucket";
        return Err(Error::denied(message).into());
    }
    let key = policy::field(&fields, "key")?;
    let sizes = policy::check(&fields)?;
    let key = encode(key).replace("%2F", "/");
    let location = format!("{}/{key}", head.uri.path().trim_end_matches('/'));
    address.path = format!("/{bucket}/{key}");
    head.extensions.insert(address);
    // Pin the operation with `x-id`, so that form fields cannot turn the put into a copy.
    head.uri = Uri::from_static("/?x-id=PutObject");
    head.method = Method::PUT;
    head.headers = headers(&fields)?;
    // Capture the body's S3 error code here, since the put handler only sees a generic failure.
    let failure = Arc::new(Mutex::new(None));
    let slot = Arc::clone(&failure);
    let file = file(reader, sizes).map_err(move |it| slot.lock().insert(it).error.clone());
    let response = dispatcher.dispatch(secret, head, body::blob(file.boxed()).into(), None).await?;
    if let Some(refusal) = failure.lock().take() {
        return Err(refusal);
    }
    if response.status().is_success() {
        conclude(response, &fields, &location)
    } else {
        Ok(response)
    }
}

/// Converts form fields to `PutObject` headers.
fn headers(fields: &Fields) -> Answer<HeaderMap> {
    let starts = ["x-amz-", "content-", "cache-control", "expires", "if-"];
    let header = |(name, value): (&String, &String)| match name.as_str() {
        "acl" => Some(header_of("x-amz-acl", value)),
        "tagging" => Some(tags(value).and_then(|tags| header_of("x-amz-tagging", &tags))),
        _ => starts.iter().any(|start| name.starts_with(start)).then(|| header_of(name, value)),
    };
    fields.iter().filter_map(header).collect()
}

fn tags(xml: &str) -> Answer<String> {
    let refused =
        |_| Refusal::new(Code::MalformedXML, "field tagging: expected the XML of PutObjectTagging");
    let tagging = Tagging::deserialize(&mut Deserializer::new(xml.as_bytes())).map_err(refused)?;
    let encode = |text: Option<String>| encode(&text.unwrap_or_default());
    let pairs = tagging.tag_set.into_iter().map(|tag| encode(tag.key) + "=" + &encode(tag.value));
    Ok(Vec::from_iter(pairs).join("&"))
}

/// Streams the file. A size outside `sizes` fails before the final chunk, so nothing is stored.
fn file(
    reader: Reader,
    sizes: RangeInclusive<u64>,
) -> stream::BoxStream<'static, Answer<bytes::Bytes>> {
    let (min, max) = sizes.into_inner();
    let pieces =
        stream::try_unfold((Some(reader), 0), move |(reader, size): (_, u64)| async move {
            let Some(mut reader) = reader else { return Ok(None) };
            let Piece { bytes, is_last } = reader.file().await?;
            let size = size + bytes.len() as u64;
            if size > max || (is_last && size < min) {
                let code = if size > max { Code::EntityTooLarge } else { Code::EntityTooSmall };
                return Err(Refusal::new(
                    code,
                    format!("file: the policy allows {min} to {max} bytes; send another file"),
                ));
            }
            Ok(Some((bytes, ((!is_last).then_some(reader), size))))
        });
    pieces.boxed()
}

/// Converts the `PutObject` response to the one that the form requested.
fn conclude(mut response: HttpResponse, fields: &Fields, location: &str) -> Answer<HttpResponse> {
    let field = |name: &str| fields.get(name).map_or("", String::as_str);
    let bucket = field("bucket");
    let key = field("key");
    let etag = &text(response.headers(), "etag").unwrap_or_default().to_owned();
    // Ignore an invalid redirect URL, as S3 does.
    let mut urls = ["success_action_redirect", "redirect"].into_iter().map(field);
    let url = urls.find(|url| url.parse::<Uri>().is_ok_and(|url| url.scheme().is_some()));
    let mut target = location.to_owned();
    *response.status_mut() = match (url, field("success_action_status")) {
        (Some(url), _) => {
            let (url, fragment) = url.split_at(url.find('#').unwrap_or(url.len()));
            let mark = if url.contains('?') { '&' } else { '?' };
            let key = encode(key);
            let etag = encode(etag);
            target = format!("{url}{mark}bucket={bucket}&key={key}&etag={etag}{fragment}");
            StatusCode::SEE_OTHER
        }
        (None, "200") => StatusCode::OK,
        (None, "201") => {
            let mut xml = Vec::new();
            let written = PostResponse { location, bucket, key, etag }
                .serialize(&mut Serializer::new(&mut xml));
            written.map_err(|error| Error::internal(format!("form: {error}")))?;
            *response.body_mut() = xml.into();
            response.headers_mut().extend([header_of("content-type", "application/xml")?]);
            StatusCode::CREATED
        }
        _ => StatusCode::NO_CONTENT,
    };
    response.headers_mut().extend([header_of("location", &target)?]);
    Ok(response)
}
