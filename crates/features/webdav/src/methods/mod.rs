//! The WebDAV methods.

mod get;
mod properties;
mod propfind;
mod proppatch;
mod transfer;
mod write;

pub(crate) use get::get;
pub(crate) use propfind::propfind;
pub(crate) use proppatch::proppatch;
pub(crate) use transfer::transfer;
pub(crate) use write::{delete, lock, mkcol, put};

use crate::{Agent, ROOT, reply};
use axum::response::{IntoResponse, Response};
use http::{HeaderMap, StatusCode};

const ALLOWED: &str =
    "OPTIONS, GET, HEAD, PUT, DELETE, MKCOL, COPY, MOVE, PROPFIND, PROPPATCH, LOCK, UNLOCK";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Method {
    Options,
    Get,
    Put,
    Delete,
    Mkcol,
    Copy,
    Move,
    Propfind,
    Proppatch,
    Lock,
    Unlock,
}

impl Method {
    pub(crate) fn of(method: &http::Method) -> Option<Self> {
        Some(match method.as_str() {
            "OPTIONS" => Self::Options,
            "GET" | "HEAD" => Self::Get,
            "PUT" => Self::Put,
            "DELETE" => Self::Delete,
            "MKCOL" => Self::Mkcol,
            "COPY" => Self::Copy,
            "MOVE" => Self::Move,
            "PROPFIND" => Self::Propfind,
            "PROPPATCH" => Self::Proppatch,
            "LOCK" => Self::Lock,
            "UNLOCK" => Self::Unlock,
            _ => return None,
        })
    }
}

/// The name of a request in the node's metrics. Clients cannot make up new ones.
pub fn metric_name(method: &http::Method) -> String {
    let name = if Method::of(method).is_some() { method.as_str() } else { "other" };
    format!("dav.{}", name.to_ascii_lowercase())
}

pub(crate) fn options() -> Response {
    [("dav", "1, 2"), ("ms-author-via", "DAV"), ("allow", ALLOWED)].into_response()
}

pub(crate) fn unsupported() -> Response {
    let message = format!("the drive does not support this method; use one of {ALLOWED}");
    ([("allow", ALLOWED)], reply::text(StatusCode::METHOD_NOT_ALLOWED, &message)).into_response()
}

/// Answers the requests for `/` with which Windows finds out whether a server speaks WebDAV. They reveal nothing, and
/// so need no password. Other clients get no answer, because GNOME mounts the highest folder that gives one.
pub fn probe(method: &http::Method, headers: &HeaderMap) -> Option<Response> {
    if Agent::of(headers) != Agent::Windows {
        return None;
    }
    let folder = |path: &str| {
        format!(
            "<D:response><D:href>{path}/</D:href><D:propstat><D:prop><D:resourcetype><D:collection/></D:resourcetype>\
             </D:prop><D:status>HTTP/1.1 200 OK</D:status></D:propstat></D:response>"
        )
    };
    match Method::of(method)? {
        Method::Options => Some(options()),
        Method::Propfind => {
            let mut folders = folder("");
            if headers.get("depth").is_none_or(|depth| depth != "0") {
                folders += &folder(ROOT);
            }
            Some(multistatus(&folders))
        }
        _ => None,
    }
}

fn multistatus(responses: &str) -> Response {
    let root = format!(r#"<D:multistatus xmlns:D="DAV:">{responses}</D:multistatus>"#);
    reply::document(StatusCode::MULTI_STATUS, &root)
}
