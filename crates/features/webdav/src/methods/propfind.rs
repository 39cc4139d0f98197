//! `PROPFIND`. The library would build a tree of elements for each file, and skip the errors of a listing.

use super::{
    properties::Wanted,
    proppatch::{OWNCLOUD, WINDOWS},
};
use crate::{
    call::{Call, dav_path, internal},
    files::Entry,
    locks::Locks,
    reply::{self, Answer},
    request::{UrlPath, encoded},
};
use althing_capsules::{download, path};
use althing_protocol::Result;
use axum::{
    body::Body,
    response::{IntoResponse, Response},
};
use bytes::Bytes;
use dav_server::ls::DavLockSystem;
use futures::{StreamExt, future::BoxFuture, stream};
use http::StatusCode;
use std::sync::Arc;
use tokio::sync::OwnedSemaphorePermit;

const FINITE_DEPTH: &str = r#"<D:error xmlns:D="DAV:"><D:propfind-finite-depth/></D:error>"#;
const HEADERS: [(&str, &str); 2] =
    [("content-type", "application/xml; charset=utf-8"), ("cache-control", "no-cache")];
/// The entries that share one write to the connection.
const ENTRIES_AT_ONCE: usize = 250;

pub(crate) async fn propfind(
    call: Call,
    xml: String,
    free_bytes: BoxFuture<'static, Option<u64>>,
    permit: OwnedSemaphorePermit,
) -> Answer<Response> {
    let entry = call.entry()?;
    let mut wanted = Wanted::parse(&xml, call.head.agent())?;
    let children = match call.head.text("depth") {
        depth if depth == Some("0") || !entry.is_folder() => stream::empty().boxed(),
        Some("1") | None => call.files.children(&call.place.path).await?,
        Some(_) => return Ok(reply::document(StatusCode::FORBIDDEN, FINITE_DEPTH)),
    };
    if wanted.has_quota() {
        wanted.free_bytes = free_bytes.await;
    }
    let locks = (wanted.has_locks() && !call.locks.are_absent()?).then(|| call.locks.clone());
    let href = UrlPath { bare: call.head.path.bare.clone(), has_slash: entry.is_folder() }.href();
    let report = Arc::new(Report { wanted, locks, href: href.clone() });

    let mut start = format!(
        r#"<?xml version="1.0" encoding="utf-8"?><D:multistatus xmlns:D="DAV:" xmlns:O="{OWNCLOUD}" xmlns:Z="{WINDOWS}">"#
    );
    report.describe(&mut start, &href, entry).await?;
    let listed = children
        .ready_chunks(ENTRIES_AT_ONCE)
        .then(move |entries| Arc::clone(&report).list(entries));
    let end = Bytes::from_static(b"</D:multistatus>");
    let pieces =
        stream::iter([Ok(Bytes::from(start))]).chain(listed).chain(stream::iter([Ok(end)]));
    let body = Body::from_stream(download(pieces.boxed(), permit));
    Ok((StatusCode::MULTI_STATUS, HEADERS, [("content-location", href)], body).into_response())
}

struct Report {
    wanted: Wanted,
    /// Present only if there may be any to show.
    locks: Option<Locks>,
    /// What the request names.
    href: String,
}

impl Report {
    /// An error breaks the response off, since a sync client would delete the files that seem to be gone.
    async fn list(self: Arc<Self>, children: Vec<Result<Entry>>) -> Result<Bytes> {
        let mut out = String::new();
        let mut href = String::new();
        for child in children {
            let child = child?;
            href.clone_from(&self.href);
            href.extend(encoded(path::name(&child.path)));
            if child.is_folder() {
                href.push('/');
            }
            self.describe(&mut out, &href, &child).await?;
        }
        Ok(out.into())
    }

    async fn describe(&self, out: &mut String, href: &str, entry: &Entry) -> Result<()> {
        let mut shown = Vec::new();
        if let Some(locks) = &self.locks
            && let Ok(path) = dav_path(href)
        {
            shown = locks.discover(&path).await;
        }
        self.wanted.write(out, href, entry, &shown).map_err(internal)
    }
}
