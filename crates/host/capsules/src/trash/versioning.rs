//! Top folders whose paths keep their old versions, as the buckets of S3 do.

use super::Position;
use crate::{Capsules, Change, Found, path::is_reserved};
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, View, kv};
use serde::{Deserialize, Serialize};
use std::{fmt, str::FromStr};
use uuid::Uuid;

/// The state of each top folder that has versioning lies at this path and the folder's name.
const VERSIONING: &str = "/.althing/nodes/versioning/";
const SUSPENDED: &[u8] = b"suspended";

/// The state of a top folder that keeps old versions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Versioning {
    /// Each put and each deletion is a version with an id of its own.
    Enabled,
    /// Each put and each deletion replaces the version `null`.
    Suspended,
}

impl Versioning {
    /// The state that holds for `path`. The mark of the top folder has no versions. Blocks.
    pub(crate) fn of(view: &View, path: &str) -> Result<Option<Self>> {
        match path.strip_prefix('/').and_then(|path| path.split_once('/')) {
            Some((name, rest)) if !rest.is_empty() => Self::of_folder(view, name),
            _ => Ok(None),
        }
    }

    /// The state of the top folder `name`. Blocks.
    pub fn of_folder(view: &View, name: &str) -> Result<Option<Self>> {
        let stored = kv::get(view, &format!("{VERSIONING}{name}"))?;
        Ok(stored.map(|it| if it.value == SUSPENDED { Self::Suspended } else { Self::Enabled }))
    }

    pub(crate) fn new_id(self) -> VersionId {
        self.id(Uuid::from_bytes(rand::random()))
    }

    /// The id of the delete markers that the entry `index` causes.
    pub(super) fn marker_id(self, index: u64) -> VersionId {
        self.id(Uuid::from_u64_pair(u64::MAX, index))
    }

    fn id(self, id: Uuid) -> VersionId {
        VersionId((self == Self::Enabled).then_some(id))
    }
}

/// Names one version of a path. The UUID of the capsule cannot, because a copy keeps it. The default is `null`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct VersionId(Option<Uuid>);

impl VersionId {
    /// Whether the version was written while versioning was not enabled.
    pub fn is_null(&self) -> bool {
        self.0.is_none()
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
        (text != "null").then(|| Uuid::try_parse(text)).transpose().map(Self)
    }
}

impl Found {
    /// The id of this version.
    pub fn version_id(&self) -> VersionId {
        self.record.details.version_id
    }

    /// Whether the capsule has lost its path to a later version.
    pub fn is_old(&self) -> bool {
        self.record.details.origin.is_some()
    }
}

impl Capsules {
    /// Sets the state of the top folder `name`, in the name of this node.
    ///
    /// # Errors
    /// `conflict` for the end of versioning, unless the folder is empty. Private capsules and old versions count.
    pub async fn set_versioning(&self, name: &str, versioning: Option<Versioning>) -> Result<()> {
        // Earlier deletions fare as the old state promised.
        self.trash.catch_up(Freshness::Linearizable).await?;
        let (key, folder) = (format!("{VERSIONING}{name}"), format!("/{name}/"));
        let first = self.trash.kept_after(&folder, Position::LAST);
        let has_capsules = || {
            let index = self.records.index();
            let behind = index.from(&folder).skip_while(|it| **it == *folder);
            behind.take_while(|it| it.starts_with(&folder)).any(|path| !is_reserved(&path))
        };
        let change = match versioning {
            Some(Versioning::Enabled) => Change::default().put(&key, b"enabled".into()),
            Some(Versioning::Suspended) => Change::default().put(&key, SUSPENDED.into()),
            None if first.is_some_and(|it| it.path.starts_with(&folder)) || has_capsules() => {
                return Err(Error::conflict(format!(
                    "folder {folder}: has capsules, old versions or delete markers; delete them first"
                )));
            }
            None => Change::default().delete(&key),
        };
        self.records.commit(change).await
    }
}
