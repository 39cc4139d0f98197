//! The trash: capsules that were deleted or replaced, each stored under its own key until it expires.
//!
//! ```text
//!   apply reports dropped records ─> fill ─> keys of the trash ─> versions, in memory ─> select, check ─> undelete
//!                                                  ├─> destroy    at an owner's request
//!                                                  ├─> expire     when their time is up
//!                                                  ├─> a cut      earlier, for a put without room: care/collect/room
//!                                                  ├─> snapshots  keep the versions of one moment
//!                                                  └─> versioning keeps the history of a path, until a release
//! ```
//!
//! `docs/internals/capsules.md` explains the design.

mod check;
mod destroy;
mod expire;
mod fill;
mod hidden;
mod history;
mod private_drops;
mod release;
mod select;
mod snapshots;
mod undelete;
mod versioning;
mod versions;

use check::VersionCheck;
pub(crate) use destroy::Emptying;
pub(crate) use expire::recent_cut_us;
pub use hidden::INGEST_SOURCE;
pub use history::{PathVersion, VersionListing};
pub(crate) use select::Filter;
pub(crate) use snapshots::Snapshots;
pub use snapshots::{FolderSnapshot, SnapshotSchedule};
pub(crate) use undelete::Choice;
pub use versioning::{VersionId, Versioning};
pub(crate) use versions::{Version, Versions};

use crate::{
    attached,
    keys::Keys,
    packed::{Packed, packed_fields},
    record::Record,
    records::Records,
    store::Ledger,
};
use althing_protocol::Result;
use althing_realm::{View, kv};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, fmt, sync::Arc};

/// A version is stored at this prefix plus its position. The key does not reveal the old path, which may be private.
pub(crate) const VERSIONS: &str = "/.althing/nodes/trash/";

/// The `until_us` of a version that versioning keeps: the end of the year 9999, which every client can still display.
const KEPT_US: u64 = 253_402_300_799_000_000;

/// Fills, searches and empties the trash.
pub(crate) struct Trash {
    records: Arc<Records>,
    ledger: Ledger,
    /// Ensures that only one task per node fills the trash at a time.
    filling: tokio::sync::Mutex<()>,
    /// Ensures that only one task per node removes versions of a path at a time. The path's hash picks the lock.
    removing: [tokio::sync::Mutex<()>; 32],
}

impl Trash {
    pub(crate) fn new(records: Arc<Records>, ledger: Ledger) -> Self {
        Self { records, ledger, filling: Default::default(), removing: Default::default() }
    }
}

/// The place of a dropped record in the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Position {
    /// The entry that dropped the record.
    pub(crate) index: u64,
    /// The record's number within that entry.
    number: u32,
}

packed_fields!(Position { index, number });

impl Position {
    const LAST: Self = Self { index: u64::MAX, number: u32::MAX };

    /// Parses the position at the start of `text`, and returns it with the remaining text.
    fn split(text: &str) -> Option<(Self, &str)> {
        let index = u64::from_str_radix(text.get(..16)?, 16).ok()?;
        let number = u32::from_str_radix(text.get(16..24)?, 16).ok()?;
        Some((Self { index, number }, &text[24..]))
    }

    pub(crate) fn of_key(key: &[u8]) -> Option<Self> {
        let name = str::from_utf8(key.strip_prefix(VERSIONS.as_bytes())?).ok()?;
        let (position, rest) = Self::split(name)?;
        rest.is_empty().then_some(position)
    }

    pub(crate) fn key(self) -> String {
        format!("{VERSIONS}{self}")
    }

    /// The text that the record is sealed for. It is not a path, so no route can read the record and bypass the
    /// grants and policy of its old path, not even on an older node.
    pub(crate) fn seal(self) -> String {
        format!("trash {self}")
    }
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}{:08x}", self.index, self.number)
    }
}

/// Where a record in the trash came from, and how long it stays.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Origin {
    pub(crate) path: String,
    /// The entry that created the key. For a sidecar, this and `revision` are copied from its file.
    create: u64,
    /// The entry that wrote the record.
    revision: u64,
    dropped_us: u64,
    /// From this time on, only a snapshot keeps the version.
    until_us: u64,
    /// Whether the record is a delete marker, which has no content.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_marker: bool,
    /// The attached values that were dropped with the record, by name, in base64. Sidecars are separate versions.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    attached: BTreeMap<String, String>,
    /// None after a plain deletion. Older nodes note no fate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    fate: Option<Fate>,
}

/// How a file lost its path, where that decides who sees the version.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Fate {
    /// Other content took its place.
    Overwritten,
    /// The file lived on at this private path.
    MovedTo(String),
}

impl Packed for Fate {
    fn pack(&self, out: &mut Vec<u8>) {
        let new_path = match self {
            Self::Overwritten => None,
            Self::MovedTo(path) => Some(path.clone()),
        };
        new_path.pack(out);
    }

    fn unpack(bytes: &mut &[u8]) -> Option<Self> {
        Some(Option::unpack(bytes)?.map_or(Self::Overwritten, Self::MovedTo))
    }
}

/// The record at `position`. Blocks.
pub(crate) fn record(view: &View, keys: &Keys, position: Position) -> Result<Option<Record>> {
    let Some(stored) = kv::get(view, &position.key())? else { return Ok(None) };
    Record::open(keys, position.seal().as_bytes(), &stored.value)
}

/// The path that `key` is attached to, or `key` itself.
fn file_of(key: &str) -> &str {
    attached::split(key).map_or(key, |(path, _)| path)
}
