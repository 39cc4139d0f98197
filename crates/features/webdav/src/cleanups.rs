//! Refuses the delete with which rclone cleans up after a failed put. Puts are atomic, so it would hit a good version.
//!
//! The put may have died with another member, or before a restart, so no record of failures would do. But rclone looks
//! a file up before it deletes it on purpose, and after each put that it saw succeed. So a delete counts as meant if
//! this member has seen such a lookup, and no put since. rclone also takes a put for failed if a policy has changed
//! the file's size, and then that lookup proves nothing.

use crate::{
    limits::RECENT_FILES_MAX,
    methods::Method,
    request::{Head, UrlPath, parent_of},
};
use althing_capsules::recent::{Recent, Subject};
use althing_protocol::{Error, Result};
use headers::{ContentLength, HeaderMapExt};
use http::{HeaderMap, HeaderValue, header, request::Parts};
use std::time::{Duration, Instant};

/// An older lookup may be from another run. A longer run deletes at its next attempt, which lists again.
const LOOKUP_AGE_MAX: Duration = Duration::from_hours(1);

/// What rclone has last done with a file or a folder.
#[derive(Clone, Copy)]
struct Visit {
    /// The time of its last lookup, unless it has put the file since.
    looked_up: Option<Instant>,
    /// The size of its last put.
    sent_bytes: Option<u64>,
}

#[derive(Default)]
pub(crate) struct Cleanups(Recent<Visit, RECENT_FILES_MAX>);

impl Cleanups {
    pub(crate) fn note(&self, request: &Parts) {
        let Some(device) = rclone_credentials(&request.headers) else { return };
        let Ok(path) = UrlPath::parse(request.uri.path()) else { return };
        let subject = Subject::new(device, &path.bare);
        let shows_files =
            !path.has_slash || request.headers.get("depth").is_none_or(|it| it != "0");
        let visit = match Method::of(&request.method) {
            Some(Method::Put) => {
                let length = request.headers.typed_get::<ContentLength>();
                Visit { looked_up: None, sent_bytes: length.map(|length| length.0) }
            }
            Some(Method::Propfind) if shows_files => {
                let sent_bytes = self.0.get(subject).and_then(|visit| visit.sent_bytes);
                Visit { looked_up: Some(Instant::now()), sent_bytes }
            }
            _ => return,
        };
        self.0.insert(subject, visit);
    }

    /// Checks the delete of a file of `size` bytes. rclone does not repeat a cleanup after a 403, so a second delete is
    /// meant.
    pub(crate) fn check(&self, head: &Head, size: u64) -> Result<()> {
        let Some(device) = rclone_credentials(&head.headers) else { return Ok(()) };
        let path = &head.path.bare;
        let file = Subject::new(device, path);
        let is_recent =
            |visit: Visit| visit.looked_up.is_some_and(|at| at.elapsed() < LOOKUP_AGE_MAX);
        let folder = self.0.get(Subject::new(device, parent_of(path)));
        let is_meant = match self.0.get(file) {
            Some(Visit { looked_up: None, .. }) => false,
            Some(Visit { sent_bytes: Some(sent), .. }) if sent != size => false,
            visit => visit.into_iter().chain(folder).any(is_recent),
        };
        if is_meant {
            return Ok(());
        }
        self.0.insert(file, Visit { looked_up: Some(Instant::now()), sent_bytes: None });
        Err(Error::denied(format!(
            "file {path}: was kept, since an upload leaves nothing to clean up; to delete it, try again. If a policy \
             changes its size, upload with --ignore-size"
        )))
    }
}

/// Identifies the device of a request from rclone, even if its password cannot be checked just now.
fn rclone_credentials(headers: &HeaderMap) -> Option<&[u8]> {
    let is_rclone = headers.get(header::USER_AGENT)?.as_bytes().starts_with(b"rclone/");
    headers.get(header::AUTHORIZATION).filter(|_| is_rclone).map(HeaderValue::as_bytes)
}
