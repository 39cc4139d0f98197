//! Reads XML bodies within limits.

use crate::{
    limits::{NAMESPACE_BYTES_MAX, XML_BYTES_MAX, XML_DEPTH_MAX, XML_ELEMENTS_MAX},
    reply::{Answer, Refusal},
};
use althing_capsules::{Body, limits::STALL_MAX};
use althing_protocol::{Error, Result};
use futures::TryStreamExt;
use http::StatusCode;
use std::fmt::Display;
use tokio::time::{Instant, timeout_at};
use xml::reader::{EventReader, XmlEvent};

/// Returns a well-formed document, or an empty text if the request has none.
pub(crate) async fn read_xml(body: Body) -> Answer<String> {
    let text = String::from_utf8(read(body).await?).map_err(|_| invalid("is not UTF-8"))?;
    let text = text.trim();
    if !text.is_empty() {
        check(text)?;
    }
    Ok(text.to_owned())
}

pub(crate) async fn require_empty(body: Body) -> Answer<()> {
    if read(body).await?.is_empty() {
        return Ok(());
    }
    Err(Refusal::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, "this method takes no body; leave it out"))
}

async fn read(mut body: Body) -> Answer<Vec<u8>> {
    let until = Instant::now() + STALL_MAX;
    let late = |_| Refusal::new(StatusCode::REQUEST_TIMEOUT, "the body is late; send it again");
    let mut bytes = Vec::new();
    while let Some(piece) = timeout_at(until, body.try_next()).await.map_err(late)?? {
        if bytes.len() + piece.len() > XML_BYTES_MAX {
            let message = format!("the body is too large; send at most {XML_BYTES_MAX} bytes");
            return Err(Refusal::new(StatusCode::PAYLOAD_TOO_LARGE, message));
        }
        bytes.extend_from_slice(&piece);
    }
    Ok(bytes)
}

fn check(text: &str) -> Result<()> {
    // The parser expands entities before it reports their declaration. Zero bytes could hide one as UTF-16.
    if text.contains("<!DOCTYPE") || text.contains('\0') {
        return Err(invalid("has a document type or a zero byte"));
    }
    let mut depth = 0;
    let mut elements = 0;
    for event in EventReader::new(text.as_bytes()) {
        match event.map_err(invalid)? {
            XmlEvent::StartElement { namespace, .. } => {
                depth += 1;
                elements += 1;
                let bytes: usize =
                    namespace.0.iter().map(|(name, url)| name.len() + url.len()).sum();
                if depth > XML_DEPTH_MAX
                    || elements > XML_ELEMENTS_MAX
                    || bytes > NAMESPACE_BYTES_MAX
                {
                    return Err(invalid(format!(
                        "exceeds {XML_DEPTH_MAX} levels, {XML_ELEMENTS_MAX} elements or {NAMESPACE_BYTES_MAX} bytes \
                         of namespaces"
                    )));
                }
            }
            XmlEvent::EndElement { .. } => depth -= 1,
            _ => {}
        }
    }
    if elements == 0 { Err(invalid("has no element")) } else { Ok(()) }
}

fn invalid(reason: impl Display) -> Error {
    Error::invalid(format!("XML body: {reason}; send a plain WebDAV document"))
}
