//! Validated file paths.

use super::{fault, rooted};
use crate::limits::PATH_BYTES_MAX;
use althing_protocol::{Error, Result};
use std::{fmt, ops::Deref};

/// An absolute path of bounded length, without control characters or `.` and `..` segments.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct FilePath(String);

impl FilePath {
    /// Validates `text`, and adds a missing leading slash. As in S3, `a//b` and `a/b` are different paths.
    ///
    /// # Errors
    /// `invalid`, with the reason.
    pub fn parse(text: &str) -> Result<Self> {
        let path = rooted(text);
        if path.len() > PATH_BYTES_MAX {
            let bytes = path.len();
            return Err(Error::invalid(format!(
                "path: has {bytes} bytes; use at most {PATH_BYTES_MAX}"
            )));
        }
        match fault(&path) {
            Some(fault) => Err(Error::invalid(format!("path {path:?}: {fault}"))),
            None => Ok(Self(path)),
        }
    }

    /// Returns the path as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns the first segment, which S3 calls the bucket.
    pub fn top_folder(&self) -> &str {
        self.0.split('/').nth(1).unwrap_or_default()
    }

    /// Whether the path ends with a slash. S3 clients store an empty file there to mark a folder.
    pub fn is_folder_marker(&self) -> bool {
        self.0.ends_with('/')
    }

    /// Splits `/a/b.jpg` into `/a/b` and `.jpg`. The leading dot of a hidden file does not start an extension.
    pub fn split_extension(&self) -> (&str, &str) {
        let name_end = self.0.trim_end_matches('/').len();
        let name_start = name_end - name(&self.0).len();
        self.0.split_at(self.0.rfind('.').filter(|dot| *dot > name_start).unwrap_or(name_end))
    }
}

/// Returns the last non-empty segment of a file or folder path.
pub fn name(path: &str) -> &str {
    path.rsplit('/').find(|segment| !segment.is_empty()).unwrap_or_default()
}

impl Deref for FilePath {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for FilePath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl From<FilePath> for String {
    fn from(path: FilePath) -> Self {
        path.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_last_segment_has_an_extension() {
        for parts @ (stem, extension) in
            [("/a/b.tar", ".gz"), ("/a.d/b", ""), ("/a/.b", ""), ("/a", "/")]
        {
            let path = FilePath::parse(&format!("{stem}{extension}")).unwrap();
            assert_eq!(path.split_extension(), parts);
        }
    }
}
