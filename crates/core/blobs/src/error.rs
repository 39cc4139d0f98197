//! Blob store errors.

use althing_protocol::{Error, Hash};
use std::{
    io,
    path::{Path, PathBuf},
};

/// An error from the blob store.
#[derive(Debug, thiserror::Error)]
pub enum BlobError {
    /// The request was rejected.
    #[error(transparent)]
    Refused(#[from] Error),
    /// The blob is corrupt on disk. It was quarantined and now counts as missing.
    #[error(
        "blob {hash}: its bytes on disk have changed; they were moved to {}, upload the blob again",
        moved_to.display()
    )]
    Damaged {
        /// The blob's hash.
        hash: Hash,
        /// Where the corrupt file was moved to.
        moved_to: PathBuf,
    },
    /// The directory has an unsupported format version.
    #[error("{}: expected {expected:?}, found {found:?}", path.display())]
    Format {
        /// The version file.
        path: PathBuf,
        /// The version in the file.
        found: String,
        /// The supported version.
        expected: &'static str,
    },
    /// An I/O error.
    #[error("{}: {source}", path.display())]
    Io {
        /// The file or directory.
        path: PathBuf,
        /// The underlying error.
        source: io::Error,
    },
}

pub(crate) type Result<T, E = BlobError> = std::result::Result<T, E>;

impl From<BlobError> for Error {
    fn from(error: BlobError) -> Self {
        let full = |source: &io::Error| {
            matches!(source.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
        };
        match error {
            BlobError::Refused(error) => error,
            BlobError::Damaged { .. } => Self::unavailable(error.to_string()),
            BlobError::Io { ref source, .. } if full(source) => {
                Self::exhausted(format!("{error}; free up space on that disk"))
            }
            BlobError::Io { .. } | BlobError::Format { .. } => Self::internal(error.to_string()),
        }
    }
}

/// Adds a path to an I/O error.
pub(crate) trait At<T> {
    fn at(self, path: &Path) -> Result<T>;
}

impl<T> At<T> for io::Result<T> {
    fn at(self, path: &Path) -> Result<T> {
        self.map_err(|source| BlobError::Io { path: path.to_owned(), source })
    }
}
