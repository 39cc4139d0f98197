//! What a client learns about a file or a folder.

use crate::{drive::Drive, reply::except};
use althing_capsules::FileTime;
use althing_capsules::{Capsule, Found};
use althing_protocol::{Error, Kind, Result};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tokio::time::{Instant, timeout_at};

/// The end of the year 9999. Formatting a later date panics.
const SECONDS_MAX: u64 = 253_402_300_799;

#[derive(Clone, Debug)]
pub(crate) struct Entry {
    /// In its stored spelling, except that listings use the device's. A folder's path ends with a slash.
    pub(crate) path: String,
    pub(crate) size: u64,
    pub(crate) modified: SystemTime,
    pub(crate) etag: Option<String>,
    pub(crate) content_type: String,
    pub(crate) revision: u64,
}

impl Entry {
    pub(crate) fn folder(bare: &str) -> Self {
        Self {
            path: format!("{bare}/"),
            size: 0,
            // Folders have no time, and a fixed one would tell clients that their cached listing is current.
            modified: SystemTime::now(),
            etag: None,
            content_type: String::new(),
            revision: 0,
        }
    }

    /// Describes the original of a file, or a phone's receipt.
    pub(crate) fn original(capsule: Capsule) -> Self {
        let sent = FileTime::of(&capsule.metadata);
        // An HTTP date cannot be before 1970.
        let seconds = sent.map_or(capsule.modified_us / 1_000_000, |it| it.seconds().max(0) as u64);
        Self {
            path: capsule.path,
            size: capsule.size,
            modified: UNIX_EPOCH + Duration::from_secs(seconds.min(SECONDS_MAX)),
            etag: capsule.hash,
            content_type: capsule.content_type,
            revision: capsule.revision,
        }
    }

    /// Describes the bytes that a read returns. Only a file whose transforms have never run costs any I/O.
    pub(super) async fn file(drive: &Drive, found: &Found, until: Instant) -> Result<Self> {
        let capsule = found.show(&drive.context);
        let mut size = found.size();
        if size.is_none() && capsule.failure.is_none() {
            let measuring = Box::pin(drive.capsules.measure(found));
            let measured = timeout_at(until, measuring).await.map_err(|_| {
                Error::unavailable(format!(
                    "file {}: its size after the transforms is not known yet; try again",
                    capsule.path
                ))
            })?;
            // A file is listed even if its transforms fail, or a sync would delete the client's copy.
            size = except(&[Kind::GuestFailed], measured)?.map(|measure| measure.size);
        }
        let size = size.unwrap_or(capsule.size);
        Ok(Self { size, etag: Some(found.version()), ..Self::original(capsule) })
    }

    pub(crate) fn is_folder(&self) -> bool {
        self.path.ends_with('/')
    }
}
