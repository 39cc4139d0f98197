//! `PROPFIND` and `PROPPATCH`.

use super::multistatus;
use crate::{
    call::{Call, internal},
    files::{Entry, FileTime},
    reply::{self, Answer},
    snapshot::Snapshot,
};
use althing_capsules::{download, need};
use althing_protocol::Error;
use axum::{body::Body, response::Response};
use bytes::Bytes;
use futures::{StreamExt, TryStreamExt, future::BoxFuture};
use http::{HeaderValue, StatusCode};
use tokio::sync::OwnedSemaphorePermit;
use xml::escape::escape_str_attribute;
use xmltree::Element;

const WINDOWS: &str = "urn:schemas-microsoft-com:";
const FINITE_DEPTH: &str = r#"<D:error xmlns:D="DAV:"><D:propfind-finite-depth/></D:error>"#;
/// The library yields each entry separately, which would cost a write each.
const ENTRIES_AT_ONCE: usize = 32;

pub(crate) async fn propfind(
    mut call: Call,
    xml: String,
    free_bytes: BoxFuture<'static, Option<u64>>,
    permit: OwnedSemaphorePermit,
) -> Answer<Response> {
    let entry = call.entry()?.clone();
    let has_children = match call.head.text("depth") {
        _ if !entry.is_folder() => false,
        Some("0") => false,
        Some("1") | None => true,
        Some(_) => return Ok(reply::document(StatusCode::FORBIDDEN, FINITE_DEPTH)),
    };
    call.head.headers.insert("depth", HeaderValue::from(u16::from(has_children)));
    let mut snapshot = Snapshot::default().with(&call.head.path.bare, Some(quoted(entry)));
    if has_children {
        let children = call.files.children(&call.place.path).await?;
        snapshot.set_children(children.map_ok(quoted).boxed());
    }
    if xml.contains("quota-") {
        snapshot.free_bytes = free_bytes.await;
    }
    let (head, body) = call.ask(&snapshot, xml).await?.into_parts();
    call.check(head.status)?;
    let checked = body.ready_chunks(ENTRIES_AT_ONCE).map(move |pieces| {
        snapshot.check_listing()?;
        let pieces: Vec<Bytes> = pieces.into_iter().collect::<Result<_, _>>().map_err(internal)?;
        Ok::<_, Error>(Bytes::from(pieces.concat()))
    });
    Ok(Response::from_parts(head, Body::from_stream(download(checked.boxed(), permit))))
}

/// The library quotes an ETag in headers only, but clients compare the two.
fn quoted(entry: Entry) -> Entry {
    Entry { etag: entry.etag.map(|etag| format!("\"{etag}\"")), ..entry }
}

/// What becomes of one property in a `PROPPATCH`.
#[derive(Clone, Copy, PartialEq)]
enum Update {
    Time(FileTime),
    /// Succeeds without effect, because Windows gives up a copy otherwise.
    Ignored,
    Refused,
}

impl Update {
    fn of(action: &Element, property: &Element) -> Self {
        let text = property.get_text().unwrap_or_default();
        let time = FileTime::from_date(text.trim()).or(FileTime::from_seconds(text.trim()));
        match (property.namespace.as_deref(), property.name.as_str()) {
            _ if action.name != "set" => Self::Refused,
            (Some(WINDOWS), "Win32LastModifiedTime") => time.map_or(Self::Ignored, Self::Time),
            (Some(WINDOWS), _) => Self::Ignored,
            (Some("DAV:"), "lastmodified" | "getlastmodified") => {
                time.map_or(Self::Refused, Self::Time)
            }
            _ => Self::Refused,
        }
    }
}

/// Sets a file's time. The library would report success for that, and discard it.
pub(crate) async fn proppatch(call: Call, xml: String) -> Answer<Response> {
    let entry = call.entry()?;
    call.files.local.context.allow(&need("put", &entry.path)).await?;
    call.rehearse(call.snapshot(), xml.clone()).await?;
    let root = Element::parse(xml.as_bytes()).map_err(internal)?;
    let updates = updates(&root);
    let is_refused = updates.iter().any(|(_, update)| *update == Update::Refused);
    let mut time = None;
    let mut results = String::new();
    for (property, update) in updates {
        let status = match update {
            Update::Refused => StatusCode::FORBIDDEN,
            _ if is_refused => StatusCode::FAILED_DEPENDENCY,
            Update::Ignored => StatusCode::OK,
            Update::Time(new) => {
                time = Some(new);
                StatusCode::OK
            }
        };
        let name = &property.name;
        let namespace = escape_str_attribute(property.namespace.as_deref().unwrap_or_default());
        results += &format!(
            "<D:propstat><D:prop><{name} xmlns=\"{namespace}\"/></D:prop>\
             <D:status>HTTP/1.1 {status}</D:status></D:propstat>"
        );
    }
    if let Some(time) = time.filter(|_| !entry.is_folder()) {
        call.files.set_time(&call.place, time).await?;
    }
    let href = call.head.path.href();
    Ok(multistatus(&format!("<D:response><D:href>{href}</D:href>{results}</D:response>")))
}

fn updates(root: &Element) -> Vec<(&Element, Update)> {
    let mut updates = Vec::new();
    for action in children(root) {
        let properties = children(action).flat_map(children);
        updates.extend(properties.map(|property| (property, Update::of(action, property))));
    }
    updates
}

fn children(element: &Element) -> impl Iterator<Item = &Element> {
    element.children.iter().filter_map(|node| node.as_element())
}
