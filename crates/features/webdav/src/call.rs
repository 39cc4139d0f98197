//! One request, and the library's verdict on it.

use crate::{
    files::{Entry, Files, Place},
    locks::Locks,
    reply::{Answer, Refusal},
    request::{Head, ROOT, UrlPath},
    snapshot::Snapshot,
};
use althing_protocol::{Error, Result};
use dav_server::{DavHandler, body::Body, davpath::DavPath, ls::DavLockSystem};
use futures::FutureExt;
use http::{Request, Response, StatusCode};

pub(crate) struct Call {
    pub(crate) head: Head,
    pub(crate) files: Files,
    pub(crate) locks: Locks,
    /// What the request's URL names.
    pub(crate) place: Place,
}

impl Call {
    pub(crate) async fn new(mut head: Head, files: Files) -> Result<Self> {
        let place = files.locate(&head.path).await?;
        if let Some(entry) = &place.entry {
            head.judge_dates(entry);
        }
        Ok(Self { locks: files.locks(), head, files, place })
    }

    /// The file or folder at the request's URL, which must exist.
    pub(crate) fn entry(&self) -> Result<&Entry> {
        let UrlPath { bare, has_slash } = &self.head.path;
        self.place.entry.as_ref().filter(|entry| entry.is_folder() || !has_slash).ok_or_else(|| {
            Error::not_found(format!(
                "{bare} does not exist, or you may not see it; check the path"
            ))
        })
    }

    /// The revision that the file must still have at the commit, for the request's conditions to hold.
    pub(crate) fn expected_revision(&self) -> Option<u64> {
        let revision = self.place.entry.as_ref().map_or(0, |entry| entry.revision);
        self.head.is_conditional().then_some(revision)
    }

    pub(crate) fn snapshot(&self) -> Snapshot {
        Snapshot::default().with(&self.head.path.bare, self.place.entry.clone())
    }

    /// Has the library answer the request from `snapshot`.
    pub(crate) async fn ask(&self, snapshot: &Snapshot, xml: String) -> Result<Response<Body>> {
        let request = Request::builder().method(&self.head.method).uri(self.head.path.href());
        let mut request = request.body(Body::from(xml)).map_err(internal)?;
        request.headers_mut().clone_from(&self.head.headers);
        let handler = DavHandler::<()>::builder()
            .strip_prefix(format!("{ROOT}/"))
            .filesystem(Box::new(snapshot.clone()))
            .locksystem(Box::new(self.locks.clone()))
            .build_handler();
        let response = handler.handle(request).boxed().await;
        self.locks.take_failure().map_or(Ok(response), Err)
    }

    /// Has the library check a write's conditions and locks. Nothing changes.
    pub(crate) async fn rehearse(&self, snapshot: Snapshot, xml: String) -> Answer<()> {
        let status = self.ask(&snapshot, xml).await?.status();
        if snapshot.has_tried_to_write() { Ok(()) } else { self.check(status) }
    }

    /// Adds a reason to the library's refusals, which have none.
    pub(crate) fn check(&self, status: StatusCode) -> Answer<()> {
        let reason = match status {
            _ if status.is_success() => return Ok(()),
            StatusCode::LOCKED => "another program holds a lock; close the file there, or wait",
            StatusCode::PRECONDITION_FAILED => {
                "the request's condition is false, or its date does not identify a version; load it again, and send \
                 its ETag"
            }
            StatusCode::CONFLICT => "you hold no such lock; it may have expired",
            _ => "the request is not valid WebDAV; check its headers and its body",
        };
        Err(Refusal::new(status, format!("{}: {reason}", self.head.path.href())))
    }

    /// The request's path, as the lock system takes it.
    pub(crate) fn dav_path(&self) -> Result<DavPath> {
        dav_path(&self.head.path.href())
    }

    /// Tidies up after the file or folder at the request's URL has gone. A failure here does not undo that.
    pub(crate) async fn vacate(&self) {
        if let Ok(path) = self.dav_path() {
            _ = self.locks.delete(&path).await;
        }
        _ = self.files.keep_parent(&self.place.path).await;
    }
}

pub(crate) fn dav_path(href: &str) -> Result<DavPath> {
    let mut path = DavPath::new(href).map_err(internal)?;
    path.set_prefix(ROOT).map_err(internal)?;
    Ok(path)
}

pub(crate) fn internal(error: impl std::fmt::Display) -> Error {
    Error::internal(format!("WebDAV request: {error}"))
}
