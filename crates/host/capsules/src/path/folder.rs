//! Folder paths.

use super::{FilePath, rooted};
use althing_protocol::Result;
use std::{fmt, ops::Deref};

/// A path that starts and ends with a slash, so that `/photos/` never matches `/photos-private/a.jpg`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FolderPath(String);

impl FolderPath {
    /// Adds a missing slash at either end. As in S3, `/a//` and `/a/` are different folders.
    pub fn new(text: &str) -> Self {
        let path = rooted(text);
        Self(if path.ends_with('/') { path } else { path + "/" })
    }

    /// Like [`Self::new`], but collapses repeated trailing slashes.
    pub fn trimmed(text: &str) -> Self {
        Self::new(text.trim_end_matches('/'))
    }

    /// Whether `path` is this folder or is inside it, at any depth.
    pub fn contains(&self, path: &str) -> bool {
        path.starts_with(&self.0)
    }

    /// Appends a relative path.
    ///
    /// # Errors
    /// `invalid` if the result is not a valid file path, for example because of a `..` segment.
    pub fn join(&self, relative: &str) -> Result<FilePath> {
        FilePath::parse(&format!("{self}{relative}"))
    }
}

impl Deref for FolderPath {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for FolderPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl From<FolderPath> for String {
    fn from(path: FolderPath) -> Self {
        path.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_matches_whole_segments_only() {
        let photos = FolderPath::new("photos");
        assert!(photos.contains(&photos.join("2026/a.jpg").unwrap()));
        assert!(!photos.contains("/photos-private/a.jpg"));
        assert!(photos.join("../a.jpg").is_err());
    }

    #[test]
    fn repeated_slashes_are_kept_unless_trimmed() {
        assert_eq!(&*FolderPath::new("/a//"), "/a//");
        assert_eq!(&*FolderPath::trimmed("/a//"), "/a/");
        assert_eq!(&*FolderPath::trimmed(""), "/");
    }
}
