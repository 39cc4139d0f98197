//! Refuses the delete with which rclone cleans up after a failed put. Puts are atomic, so it would hit a good version.
//!
//! The put may have died with another member, or before a restart, so no record of failures would do. But rclone looks
//! a file up before it deletes it on purpose, and after each put that it saw succeed. So a delete counts as meant if
//! this member has seen such a lookup, and no put since.

use crate::{
    limits::RECENT_FILES_MAX,
    methods::Method,
    request::{Head, UrlPath, parent_of},
};
use althing_capsules::recent::{Recent, Subject};
use althing_protocol::{Error, Result};
use http::{HeaderMap, HeaderValue, header, request::Parts};
use std::time::{Duration, Instant};

/// An older lookup may be from another run. A longer run deletes at its next attempt, which lists again.
const LOOKUP_AGE_MAX: Duration = Duration::from_hours(1);

#[derive(Clone, Copy)]
enum Step {
    LookedUp(Instant),
    Put,
}

#[derive(Default)]
pub(crate) struct Cleanups(Recent<Step, RECENT_FILES_MAX>);

impl Cleanups {
    pub(crate) fn note(&self, request: &Parts) {
        let Some(device) = rclone_credentials(&request.headers) else { return };
        let Ok(path) = UrlPath::parse(request.uri.path()) else { return };
        let shows_files =
            !path.has_slash || request.headers.get("depth").is_none_or(|it| it != "0");
        let step = match Method::of(&request.method) {
            Some(Method::Put) => Step::Put,
            Some(Method::Propfind) if shows_files => Step::LookedUp(Instant::now()),
            _ => return,
        };
        self.0.insert(Subject::new(device, &path.bare), step);
    }

    /// Checks the delete of a file. rclone does not repeat a cleanup after a 403, so a second delete is meant.
    pub(crate) fn check(&self, head: &Head) -> Result<()> {
        let Some(device) = rclone_credentials(&head.headers) else { return Ok(()) };
        let path = &head.path.bare;
        let file = Subject::new(device, path);
        for subject in [file, Subject::new(device, parent_of(path))] {
            match self.0.get(subject) {
                Some(Step::LookedUp(at)) if at.elapsed() < LOOKUP_AGE_MAX => return Ok(()),
                Some(Step::Put) => break,
                _ => {}
            }
        }
        self.0.insert(file, Step::LookedUp(Instant::now()));
        Err(Error::denied(format!(
            "file {path}: was kept, since a failed upload leaves nothing to clean up; to delete it, try again"
        )))
    }
}

/// Identifies the device of a request from rclone, even if its password cannot be checked just now.
fn rclone_credentials(headers: &HeaderMap) -> Option<&[u8]> {
    let is_rclone = headers.get(header::USER_AGENT)?.as_bytes().starts_with(b"rclone/");
    headers.get(header::AUTHORIZATION).filter(|_| is_rclone).map(HeaderValue::as_bytes)
}
