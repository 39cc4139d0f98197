//! Tells from the history file whether a starting node may be an old copy of itself.

use prost::Message;
use std::{
    fs::Metadata,
    os::unix::fs::MetadataExt as _,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

/// An image of a whole disk keeps the identity of its files, so only its age gives it away. Power cuts are shorter.
pub(super) const AGE_US_MAX: u64 = 86_400_000_000;

/// Why a node cannot be sure that it has all the writes that it ever acknowledged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, prost::Enumeration)]
#[repr(i32)]
pub(crate) enum Doubt {
    Copied = 1,
    LongOff = 2,
}

impl Doubt {
    /// Judges a node that has no stamp, such as one of an older release, by the last write to its log. Copying may
    /// renew the file's time, and the entry's time may come from a wrong clock, so the older of the two counts.
    pub(super) fn without_stamp(file_time: SystemTime, last_entry_us: Option<u64>) -> Option<Self> {
        let entry_time = last_entry_us.map(|us| UNIX_EPOCH + Duration::from_micros(us));
        let age = entry_time.map_or(file_time, |it| it.min(file_time)).elapsed().ok()?;
        (age > Duration::from_micros(AGE_US_MAX)).then_some(Self::LongOff)
    }
}

/// When the history was saved, and into which file. It follows [`Memory`](super::memory::Memory) in that file, so their
/// tags must differ.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub(super) struct Stamp {
    #[prost(uint64, tag = "101")]
    saved_us: u64,
    #[prost(uint64, tag = "102")]
    inode: u64,
    /// A copy may reuse the inode of a deleted original. Zero if the file system does not record this time.
    #[prost(uint64, tag = "103")]
    created_ns: u64,
}

impl Stamp {
    pub(super) fn of(file: &Metadata, now_us: u64) -> Self {
        let created = file.created().ok().and_then(|at| at.duration_since(UNIX_EPOCH).ok());
        let created_ns = created.and_then(|it| it.as_nanos().try_into().ok()).unwrap_or(0);
        Self { saved_us: now_us, inode: file.ino(), created_ns }
    }

    /// Compares this stored stamp with the one that its file would get `now`.
    pub(super) fn doubt(self, now: Self) -> Option<Doubt> {
        if (self.inode, self.created_ns) != (now.inode, now.created_ns) {
            Some(Doubt::Copied)
        } else {
            (now.saved_us.saturating_sub(self.saved_us) > AGE_US_MAX).then_some(Doubt::LongOff)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_another_file_or_a_long_pause_raises_doubt() {
        let saved = Stamp { saved_us: 5 * AGE_US_MAX, inode: 7, created_ns: 9 };
        for (now, doubt) in [
            (Stamp { saved_us: 6 * AGE_US_MAX, ..saved }, None),
            (Stamp { saved_us: 1, ..saved }, None),
            (Stamp { saved_us: 6 * AGE_US_MAX + 1, ..saved }, Some(Doubt::LongOff)),
            (Stamp { inode: 8, ..saved }, Some(Doubt::Copied)),
            (Stamp { created_ns: 10, ..saved }, Some(Doubt::Copied)),
        ] {
            assert_eq!(saved.doubt(now), doubt, "{now:?}");
        }
    }
}
