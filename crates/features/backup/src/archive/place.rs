//! Parses backup destinations: a file, a folder or a bucket.

use althing_protocol::{Error, Result};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{fmt, path::PathBuf};

/// S3 connection settings.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct S3 {
    /// The server, like `https://s3.example.org`.
    pub endpoint: String,
    /// The region of the bucket; empty for `us-east-1`.
    pub region: String,
    /// The access key id.
    pub access_key: String,
    /// The secret access key.
    pub secret_key: String,
}

impl fmt::Debug for S3 {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("S3").field("endpoint", &self.endpoint).finish_non_exhaustive()
    }
}

/// Where backups are stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Place {
    /// A single backup in one file, which is never overwritten.
    File(PathBuf),
    /// A folder of deduplicated backups.
    Folder(PathBuf),
    /// An S3 bucket of deduplicated backups.
    Bucket {
        /// `BUCKET` or `BUCKET/FOLDER`.
        path: String,
        /// The server and the credentials.
        s3: S3,
    },
}

impl Place {
    /// Parses a destination. `s3://BUCKET/FOLDER` is a bucket, an existing directory or a path ending in `/` is a
    /// folder, and anything else is a file.
    ///
    /// # Errors
    /// `invalid` for empty input, an unsupported scheme, or a bucket without endpoint or credentials.
    pub fn parse(text: &str, s3: &S3) -> Result<Self> {
        let refused = |why: &str| {
            Error::invalid(format!(
                "backup place {text:?}: {why}; write FILE, DIR/ or s3://BUCKET/FOLDER"
            ))
        };
        let place = match text.split_once("://") {
            Some((scheme, path)) if scheme.eq_ignore_ascii_case("s3") => {
                let path = path.trim_end_matches('/');
                if path.split('/').any(|step| matches!(step, "" | "." | "..")) {
                    return Err(refused("the name of the bucket or of a folder is missing"));
                }
                let is_plain = |c: char| c.is_ascii_alphanumeric() || "-._".contains(c);
                if !path.chars().take_while(|c| *c != '/').all(is_plain) {
                    return Err(refused(
                        "a bucket's name has only letters, digits, dots and dashes",
                    ));
                }
                Self::Bucket { path: path.into(), s3: s3.clone() }
            }
            Some((scheme, _)) => return Err(refused(&format!("{scheme}:// is not supported"))),
            None => {
                let path = std::path::absolute(text).map_err(|_| refused("is not a valid path"))?;
                match text.ends_with('/') || path.is_dir() {
                    true => Self::Folder(path.components().collect()),
                    false => Self::File(path),
                }
            }
        };
        place.check().map(|()| place)
    }

    /// Validates bucket settings. The endpoint has no default, so a mistake cannot send a backup to a third party.
    pub(super) fn check(&self) -> Result<()> {
        let Self::Bucket { s3, .. } = self else { return Ok(()) };
        let host = ["https://", "http://"].iter().find_map(|it| s3.endpoint.strip_prefix(it));
        let is_host = |host: &str| {
            !host.is_empty()
                && host.chars().all(|c| c.is_ascii_alphanumeric() || "-._:[]".contains(c))
        };
        let why = if !host.is_some_and(|host| is_host(host.trim_end_matches('/'))) {
            "no server is configured; set backup.endpoint to an address like https://s3.example.org"
        } else if s3.access_key.is_empty() || s3.secret_key.is_empty() {
            "needs credentials; set backup.access_key and backup.secret_key"
        } else if !s3.access_key.chars().chain(s3.region.chars()).all(|c| c.is_ascii_graphic()) {
            "backup.access_key or backup.region has a space or a special character; remove it"
        } else {
            return Ok(());
        };
        Err(Error::invalid(format!("{self}: {why}")))
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File(path) | Self::Folder(path) => path.display().fmt(f),
            Self::Bucket { path, .. } => write!(f, "s3://{path}"),
        }
    }
}
