//! What a client learns about a file or a folder.

use crate::{checksums::Checksums, drive::Drive, reply::except};
use althing_capsules::{Capsule, FileTime, Found};
use althing_protocol::{Error, Kind, Result};
use jiff::{Timestamp, fmt::rfc2822::DateTimePrinter};
use tokio::time::{Instant, timeout_at};

#[derive(Clone, Debug)]
pub(crate) struct Entry {
    /// In its stored spelling, except that listings use the device's. A folder's path ends with a slash.
    pub(crate) path: String,
    pub(crate) size: u64,
    /// In whole seconds.
    pub(crate) modified: Timestamp,
    /// Whether the node took `modified` from its clock when it stored this version.
    pub(super) is_dated_by_node: bool,
    pub(crate) etag: Option<String>,
    /// Like `SHA1:HEX MD5:HEX`.
    pub(crate) checksums: Option<String>,
    pub(crate) content_type: String,
    pub(crate) revision: u64,
}

impl Entry {
    pub(crate) fn folder(bare: &str) -> Self {
        Self {
            path: format!("{bare}/"),
            size: 0,
            // Folders have no time, and a fixed one would tell clients that their cached listing is current.
            modified: time_at(Timestamp::now().as_second()),
            is_dated_by_node: false,
            etag: None,
            checksums: None,
            content_type: String::new(),
            revision: 0,
        }
    }

    /// Describes the original of a file, or a phone's receipt.
    pub(crate) fn original(capsule: Capsule) -> Self {
        let sent = FileTime::of(&capsule.metadata);
        let stored = (capsule.modified_us / 1_000_000).cast_signed();
        Self {
            path: capsule.path,
            size: capsule.size,
            modified: time_at(sent.map_or(stored, FileTime::seconds)),
            is_dated_by_node: sent.is_none(),
            etag: capsule.hash,
            checksums: None,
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
        let version = found.version();
        let checksums = Checksums::listed(&capsule, &version);
        Ok(Self { size, etag: Some(version), checksums, ..Self::original(capsule) })
    }

    pub(crate) fn is_folder(&self) -> bool {
        self.path.ends_with('/')
    }

    /// The time as HTTP writes it.
    pub(crate) fn http_date(&self) -> String {
        // That fails only before the year 0, and no file time is so early.
        DateTimePrinter::new().timestamp_to_rfc9110_string(&self.modified).unwrap_or_default()
    }

    /// Whether a client that knows `date` has seen this version. A client may give many versions one time, in any order.
    pub(crate) fn is_named_by(&self, date: &[u8]) -> bool {
        self.is_dated_by_node && self.http_date().as_bytes() == date
    }
}

fn time_at(seconds: i64) -> Timestamp {
    let last = Timestamp::MAX.as_second();
    Timestamp::from_second(seconds.min(last)).unwrap_or_default()
}
