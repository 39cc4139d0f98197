//! The time that a file had before it was uploaded.

use std::{
    collections::BTreeMap,
    ops::RangeInclusive,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

/// The metadata field in which the page, the command line, WebDAV and S3 clients store the time.
const FIELD: &str = "mtime";
/// `althing ingest` stores it as the second word of this field.
const INGEST_STAMP: &str = "ingest-stamp";
/// The years 1 to 9999. Few libraries can format another one.
const SECONDS: RangeInclusive<i64> = -62_135_596_800..=253_402_300_799;

/// A file's own modification time, in whole seconds. It may be before 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FileTime(i64);

impl FileTime {
    /// `None` outside the years 1 to 9999.
    pub fn from_seconds(seconds: i64) -> Option<Self> {
        SECONDS.contains(&seconds).then_some(Self(seconds))
    }

    /// Parses seconds since the Unix epoch, and drops a fraction.
    pub fn parse(text: &str) -> Option<Self> {
        Self::from_seconds(text.split('.').next()?.parse().ok()?)
    }

    /// The time in a file's metadata, if its uploader sent one.
    pub fn of(metadata: &BTreeMap<String, String>) -> Option<Self> {
        let of_ingest = || metadata.get(INGEST_STAMP)?.split(' ').nth(1);
        Self::parse(metadata.get(FIELD).map(String::as_str).or_else(of_ingest)?)
    }

    /// The time for a local copy of a file: its own, or else that of its upload.
    pub fn or_upload(metadata: &BTreeMap<String, String>, uploaded_us: u64) -> SystemTime {
        Self::of(metadata).map_or(UNIX_EPOCH + Duration::from_micros(uploaded_us), SystemTime::from)
    }

    /// Seconds since the Unix epoch.
    pub fn seconds(self) -> i64 {
        self.0
    }

    /// The name and the value of the metadata field.
    pub fn field(self) -> (String, String) {
        (FIELD.to_owned(), self.0.to_string())
    }
}

impl From<FileTime> for SystemTime {
    fn from(FileTime(seconds): FileTime) -> Self {
        let distance = Duration::from_secs(seconds.unsigned_abs());
        if seconds < 0 { UNIX_EPOCH - distance } else { UNIX_EPOCH + distance }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_may_have_a_fraction_or_be_before_1970() {
        let seconds = |text| FileTime::parse(text).map(FileTime::seconds);
        assert_eq!(seconds("1262347200.25"), Some(1_262_347_200));
        assert_eq!(seconds("-86400"), Some(-86_400));
        assert_eq!([seconds("9223372036854775807"), seconds("yesterday")], [None, None]);
        assert_eq!(SystemTime::from(FileTime(-5)) + Duration::from_secs(5), UNIX_EPOCH);
    }
}
