//! File metadata.

use serde::{Deserialize, Serialize};

/// A file, as reported by the client that walks the tree.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct File {
    /// The `/`-separated path.
    pub path: String,
    /// Size in bytes.
    pub size: u64,
    /// When it was last modified, in microseconds since the Unix epoch.
    pub modified_us: u64,
    /// The file type; a regular file by default.
    #[serde(default)]
    pub kind: Kind,
}

/// A file type.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// A regular file.
    #[default]
    File,
    /// A directory.
    Directory,
    /// A symbolic link.
    Symlink,
    /// Any other type, such as a socket, pipe or device.
    Other,
}

/// The record stored under a file's path.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Record {
    pub(crate) size: u64,
    pub(crate) modified_us: u64,
    pub(crate) kind: Kind,
    /// The file's tags, sorted.
    pub(crate) tags: Vec<String>,
}
