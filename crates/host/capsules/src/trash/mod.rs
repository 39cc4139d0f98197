//! The trash: capsules that were deleted or replaced, each stored under its own key until it expires.
//!
//! ```text
//!   apply reports dropped records ─> fill ─> keys of the trash ─> versions, in memory ─> select, check ─> undelete
//!                                                  ├─> destroy    at an owner's request
//!                                                  ├─> carry      along with a moved file or folder
//!                                                  ├─> hiding     out of sight, along with a hidden file
//!                                                  ├─> folders    tell a folder's deletion from earlier ones
//!                                                  ├─> expire     after the retention period
//!                                                  ├─> evict      early, when a disk is full: care/collect/room
//!                                                  ├─> snapshots  retain a point in time
//!                                                  └─> versioning retains a path's history until it is deleted
//! ```
//!
//! `docs/internals/capsules.md` explains the design.

mod batch;
mod carry;
mod check;
mod destroy;
mod displaced;
mod disposable;
mod edits;
mod entry;
mod expire;
mod fill;
mod folders;
mod hiding;
mod history;
mod ingested;
mod private_drops;
mod release;
mod select;
mod snapshots;
pub(crate) mod tidied;
mod undelete;
mod versioning;
mod versions;

use crate::{Change, attached, moves::AttachedFinder, record::Record, records::Records};
use althing_chunks::{Ledger, packed::Packed, packed_fields};
use althing_keys::Keys;
use althing_protocol::Result;
use althing_realm::{Freshness, View, kv};
use check::VersionCheck;
pub(crate) use destroy::Emptying;
pub use displaced::Successor;
pub(crate) use disposable::Disposable;
pub(crate) use expire::recent_cut_us;
pub(crate) use fill::trash_time_us;
pub(crate) use folders::FolderDeletion;
pub use history::{PathVersion, VersionListing};
pub use ingested::INGEST_SOURCE;
pub(crate) use select::Filter;
use serde::{Deserialize, Serialize};
pub(crate) use snapshots::Snapshots;
pub use snapshots::{FolderSnapshot, SnapshotSchedule};
use std::{collections::BTreeMap, fmt, sync::Arc};
pub(crate) use undelete::Choice;
pub use versioning::{VersionId, Versioning};
pub(crate) use versions::{Version, Versions};

/// Key prefix for trashed versions, followed by the log position. Keys omit the old path, which may be private.
pub(crate) const VERSIONS: &str = "/.althing/nodes/trash/";

/// Sentinel `until_us` for versions retained by versioning: the end of year 9999, which all clients can display.
const KEPT_US: u64 = 253_402_300_799_000_000;

/// Fills, searches and empties the trash.
pub(crate) struct Trash {
    pub(crate) records: Arc<Records>,
    ledger: Ledger,
    /// Kept here, because the trash sees every edit of a photo, whatever its route.
    pub(crate) finder: AttachedFinder,
    /// Ensures that only one task per node fills the trash at a time.
    filling: tokio::sync::Mutex<()>,
    /// The same for the [migration](crate::migration).
    pub(crate) migrating: tokio::sync::Mutex<()>,
    /// Serialises version removal per path on this node. Locks are striped by path hash.
    removing: [tokio::sync::Mutex<()>; 32],
}

impl Trash {
    pub(crate) fn new(records: Arc<Records>, ledger: Ledger) -> Self {
        Self {
            records,
            ledger,
            finder: AttachedFinder::default(),
            filling: Default::default(),
            migrating: Default::default(),
            removing: Default::default(),
        }
    }

    /// Works off `pending`, one transaction at a time. `step` builds each from a fresh state, and removes what it covers.
    pub(crate) async fn commit_in_steps<T: Send + 'static>(
        self: &Arc<Self>,
        mut pending: Vec<T>,
        step: fn(&Self, &View, &mut Vec<T>) -> Result<Change>,
    ) -> Result<()> {
        while !pending.is_empty() {
            let batch =
                self.records.inspect_with(self, Freshness::Linearizable, move |this, view| {
                    let change = step(this, view, &mut pending)?;
                    Ok((change, pending))
                });
            let (change, rest) = batch.await?;
            if !change.is_empty() {
                self.records.commit(change).await?;
            }
            pending = rest;
        }
        Ok(())
    }
}

/// The log position at which a record was dropped.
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

    /// Returns the associated data for sealing a trashed record. It is not a valid path, so ordinary reads cannot
    /// bypass the old path's grants and policy.
    pub(crate) fn seal(self) -> String {
        format!("trash {self}")
    }

    /// The change that replaces the record here. It fails rather than bring back one that was destroyed. Blocks.
    pub(crate) fn rewrite(self, view: &View, keys: &Keys, record: &Record) -> Result<Change> {
        let key = self.key();
        let unchanged = Change::default().expect(&key, Some(kv::revision(view, &key)?));
        Ok(unchanged.put(&key, record.seal(keys, &self.seal())?))
    }
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}{:08x}", self.index, self.number)
    }
}

/// A trashed record's original location and retention.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Origin {
    pub(crate) path: String,
    /// The entry that created the key. For a sidecar, this and `revision` are copied from its file.
    create: u64,
    /// The entry that wrote the record.
    revision: u64,
    dropped_us: u64,
    /// Expiry time. After it, the version is retained only if a snapshot contains it.
    until_us: u64,
    /// Whether the record is a delete marker, which has no content.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_marker: bool,
    /// The attached values that were dropped with the record, by name, in base64. Sidecars are separate versions.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    attached: BTreeMap<String, String>,
    /// How the file was removed. `None` for plain deletions, and in records from before this field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    fate: Option<Fate>,
    /// Whether it was a later version that moved to the private path in `fate`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_draft: bool,
}

impl Origin {
    /// Records that the file has gone to the private `path`: with this content, or else as a later version.
    pub(crate) fn hide(&mut self, path: &str, is_draft: bool) {
        self.fate = Some(Fate::MovedTo(path.to_owned()));
        self.is_draft = is_draft;
    }
}

/// How a file was removed from its path, for cases that affect access control.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Fate {
    /// The file was overwritten with different content.
    Overwritten,
    /// The file was moved to this private path.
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
