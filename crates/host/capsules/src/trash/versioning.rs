//! Top-level folders that keep old versions of their files, like versioned S3 buckets.

use super::Position;
use crate::{Capsules, Change, Found, path::is_reserved};
use althing_chunks::packed::Packed;
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, View, kv};
use serde::{Deserialize, Serialize};
use std::{fmt, str::FromStr};
use uuid::Uuid;

/// Key prefix for versioning states, followed by the top-level folder's name.
const VERSIONING: &str = "/.althing/nodes/versioning/";
const ENABLED: &[u8] = b"enabled";
const SUSPENDED: &[u8] = b"suspended";

/// A top-level folder's versioning state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Versioning {
    /// Each put and each deletion is a version with its own id.
    Enabled,
    /// Each put and each deletion replaces the version `null`.
    Suspended,
}

impl Versioning {
    /// Returns the versioning state for `path`. A top-level folder's own marker is never versioned. Blocks.
    pub(crate) fn of(view: &View, path: &str) -> Result<Option<Self>> {
        match path.strip_prefix('/').and_then(|path| path.split_once('/')) {
            Some((name, rest)) if !rest.is_empty() => Self::of_folder(view, name),
            _ => Ok(None),
        }
    }

    /// Returns the versioning state of the top-level folder `name`. Blocks.
    pub fn of_folder(view: &View, name: &str) -> Result<Option<Self>> {
        let stored = kv::get(view, &format!("{VERSIONING}{name}"))?;
        Ok(stored.map(|it| if it.value == SUSPENDED { Self::Suspended } else { Self::Enabled }))
    }

    pub(crate) fn new_id(self) -> VersionId {
        self.id(Uuid::from_bytes(rand::random()))
    }

    /// Returns the id for delete markers created by log entry `index`.
    pub(super) fn marker_id(self, index: u64) -> VersionId {
        self.id(Uuid::from_u64_pair(u64::MAX, index))
    }

    fn id(self, id: Uuid) -> VersionId {
        VersionId((self == Self::Enabled).then_some(id))
    }
}

/// Identifies one version of a path. The capsule's UUID cannot do that, because copies share it. The default is `null`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct VersionId(Option<Uuid>);

impl VersionId {
    /// Whether the version was written while versioning was not enabled.
    pub fn is_null(&self) -> bool {
        self.0.is_none()
    }
}

impl Packed for VersionId {
    fn pack(&self, out: &mut Vec<u8>) {
        self.0.pack(out);
    }

    fn unpack(bytes: &mut &[u8]) -> Option<Self> {
        Option::unpack(bytes).map(Self)
    }
}

impl fmt::Display for VersionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Some(id) => write!(f, "{}", id.simple()),
            None => f.write_str("null"),
        }
    }
}

impl FromStr for VersionId {
    type Err = uuid::Error;

    fn from_str(text: &str) -> Result<Self, uuid::Error> {
        if text == "null" {
            return Ok(Self(None));
        }
        Ok(Self(Some(Uuid::try_parse(text)?)))
    }
}

impl Found {
    /// The id of this version.
    pub fn version_id(&self) -> VersionId {
        self.record.details.version_id
    }

    /// Whether a later version has replaced this one.
    pub fn is_old(&self) -> bool {
        self.record.details.origin.is_some()
    }
}

impl Capsules {
    /// Sets the versioning state of the top-level folder `name`, signing with the node's key.
    ///
    /// # Errors
    /// `conflict` when turning versioning off for a folder that contains anything, including private capsules or old
    /// versions.
    pub async fn set_versioning(&self, name: &str, versioning: Option<Versioning>) -> Result<()> {
        // Earlier deletions must be processed under the old state.
        self.trash.catch_up(Freshness::Linearizable).await?;
        let key = format!("{VERSIONING}{name}");
        let folder = format!("/{name}/");
        let change = match versioning {
            Some(Versioning::Enabled) => Change::default().put(&key, ENABLED.into()),
            Some(Versioning::Suspended) => Change::default().put(&key, SUSPENDED.into()),
            None if self.has_kept_versions(&folder) || self.has_capsules_below(&folder) => {
                return Err(Error::conflict(format!(
                    "folder {folder}: still contains files, old versions or delete markers; delete them first"
                )));
            }
            None => Change::default().delete(&key),
        };
        self.records.commit(change).await
    }

    fn has_kept_versions(&self, folder: &str) -> bool {
        let first = self.trash.kept_after(folder, Position::LAST);
        first.is_some_and(|version| version.path.starts_with(folder))
    }

    /// Whether `folder` contains any capsule other than its own folder marker.
    fn has_capsules_below(&self, folder: &str) -> bool {
        let index = self.records.index();
        let paths = index.from(folder).skip_while(|path| **path == *folder);
        paths.take_while(|path| path.starts_with(folder)).any(|path| !is_reserved(&path))
    }
}
