//! `PROPPATCH`.

use super::multistatus;
use crate::{
    call::{Call, internal},
    reply::Answer,
};
use althing_capsules::{FileTime, need};
use axum::response::Response;
use http::StatusCode;
use jiff::fmt::rfc2822::DateTimeParser;
use xml::escape::escape_str_attribute;
use xmltree::Element;

pub(super) const WINDOWS: &str = "urn:schemas-microsoft-com:";
pub(super) const OWNCLOUD: &str = "http://owncloud.org/ns";

/// What becomes of one property in a `PROPPATCH`.
#[derive(Clone, Copy, PartialEq)]
enum Update {
    Time(FileTime),
    /// Succeeds without effect, because Windows gives up a copy otherwise, and rclone sends the file again.
    Ignored,
    Refused,
}

fn of_date(text: &str) -> Option<FileTime> {
    let time = DateTimeParser::new().relaxed_weekday(true).parse_timestamp(text).ok()?;
    FileTime::from_seconds(time.as_second())
}

impl Update {
    fn of(action: &Element, property: &Element) -> Self {
        let text = property.get_text().unwrap_or_default();
        let time = of_date(text.trim()).or(FileTime::parse(text.trim()));
        match (property.namespace.as_deref(), property.name.as_str()) {
            _ if action.name != "set" => Self::Refused,
            (Some(WINDOWS), "Win32LastModifiedTime") => time.map_or(Self::Ignored, Self::Time),
            (Some(WINDOWS), _) | (Some(OWNCLOUD), "checksums") => Self::Ignored,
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

pub(super) fn children(element: &Element) -> impl Iterator<Item = &Element> {
    element.children.iter().filter_map(|node| node.as_element())
}
