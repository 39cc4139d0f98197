//! Versioned JSON records that features store in the `sys` keyspace.
//!
//! A record is an object with a field `version`. A record without that field has version 1. A record that is malformed
//! or too new is never mistaken for a missing one: it is [`Unreadable`], and its feature reports it as a problem.
//!
//! | the record is written by | use |
//! |---|---|
//! | the node | [`Records`], from [`NodeContext::records`](crate::NodeContext::records) |
//! | a caller, who may sign the change | [`Folder`] or [`get`] to read it, and [`encode`] for the value |

mod store;

pub use store::Records;

use althing_protocol::{Error, Result};
use althing_realm::{View, kv};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::{fmt, marker::PhantomData, ops::ControlFlow};

/// Maximum length of a record name.
pub const NAME_BYTES_MAX: usize = 64;

/// A kind of record. It must serialize as an object that has no field `version` of its own, and ignore unknown fields.
pub trait Record: Serialize + DeserializeOwned + Send + Sync + 'static {
    /// The record type's name in error messages, such as `automation`.
    const NOUN: &str;
    /// The version that this type writes. It must also decode all earlier versions.
    const VERSION: u32;

    /// Whether the records differ only in node-maintained state. If the disk is full, [`Records`] keeps such changes in
    /// memory.
    fn has_same_settings(&self, _other: &Self) -> bool {
        false
    }

    /// Whether [`Records`] should delete the record instead of storing it.
    fn is_finished(&self) -> bool {
        false
    }
}

/// Why a stored value cannot be decoded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Unreadable {
    /// The record was written by a newer release.
    TooNew {
        /// The version in the record.
        version: u32,
    },
    /// The record failed to parse. Contains the decoder's error message.
    Malformed(String),
}

impl fmt::Display for Unreadable {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::TooNew { version } => write!(formatter, "version {version} is too new"),
            Self::Malformed(reason) => formatter.write_str(reason),
        }
    }
}

/// A stored record and its revision.
#[derive(Debug)]
pub struct Entry<T> {
    /// The index of the log entry that wrote the key.
    pub revision: u64,
    /// The decoded value.
    pub record: Result<T, Unreadable>,
}

impl<T: Record> Entry<T> {
    fn decode(stored: &kv::Stored) -> Self {
        Self { revision: stored.modify, record: decode(&stored.value) }
    }
}

/// Serialises `record` with its version field.
pub fn encode<T: Record>(record: &T) -> Result<Vec<u8>> {
    #[derive(Serialize)]
    struct Versioned<'a, R> {
        version: u32,
        #[serde(flatten)]
        record: &'a R,
    }

    serde_json::to_vec(&Versioned { version: T::VERSION, record })
        .map_err(|error| Error::internal(format!("{}: cannot be encoded: {error}", T::NOUN)))
}

/// Decodes a stored value. The version is checked first, because a newer record may have the same fields with another
/// meaning.
pub fn decode<T: Record>(value: &[u8]) -> Result<T, Unreadable> {
    #[derive(Deserialize)]
    struct Header {
        version: Option<u32>,
    }

    let malformed = |error: serde_json::Error| Unreadable::Malformed(error.to_string());
    let header: Header = serde_json::from_slice(value).map_err(malformed)?;
    let version = header.version.unwrap_or(1);
    if version > T::VERSION {
        return Err(Unreadable::TooNew { version });
    }
    serde_json::from_slice(value).map_err(malformed)
}

/// The record at `key`. Blocks.
pub fn get<T: Record>(view: &View, key: &str) -> Result<Option<Entry<T>>> {
    Ok(kv::get(view, key)?.as_ref().map(Entry::decode))
}

/// The first `count_max` keys below `prefix`, without the prefix. Blocks.
pub fn names(view: &View, prefix: &str, count_max: usize) -> Result<Vec<String>> {
    Ok(scan(view, prefix, count_max)?.into_iter().map(|(name, _)| name).collect())
}

fn scan(view: &View, prefix: &str, count_max: usize) -> Result<Vec<(String, kv::Stored)>> {
    let mut found = Vec::new();
    kv::each(view, prefix, None, |key, stored| {
        found.push((String::from_utf8_lossy(&key[prefix.len()..]).into_owned(), stored));
        Ok(if found.len() < count_max { ControlFlow::Continue(()) } else { ControlFlow::Break(()) })
    })?;
    Ok(found)
}

/// The records of one kind, each stored at a common prefix followed by its name.
pub struct Folder<T> {
    prefix: &'static str,
    kind: PhantomData<T>,
}

impl<T: Record> Folder<T> {
    /// Creates a handle for the records under `prefix`, which must end with a slash.
    pub const fn new(prefix: &'static str) -> Self {
        Self { prefix, kind: PhantomData }
    }

    /// The key of the record `name`.
    pub fn key(&self, name: &str) -> String {
        format!("{}{name}", self.prefix)
    }

    /// Reads the record `name`. Blocks.
    pub fn get(&self, view: &View, name: &str) -> Result<Option<Entry<T>>> {
        get(view, &self.key(name))
    }

    /// The names of the first `count_max` records, readable or not. Blocks.
    pub fn names(&self, view: &View, count_max: usize) -> Result<Vec<String>> {
        names(view, self.prefix, count_max)
    }

    /// The first `count_max` records with their names. Blocks.
    pub fn list(&self, view: &View, count_max: usize) -> Result<Vec<(String, Entry<T>)>> {
        let found = scan(view, self.prefix, count_max)?;
        Ok(found.into_iter().map(|(name, stored)| (name, Entry::decode(&stored))).collect())
    }
}

/// Checks that `name` is a single path segment and a single shell word.
pub fn check_name(what: &str, name: &str) -> Result<()> {
    let fits = |b: u8| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-' || b == b'_';
    if (1..=NAME_BYTES_MAX).contains(&name.len()) && name.bytes().all(fits) {
        return Ok(());
    }
    // The user may have typed a secret in place of the name, so the error does not repeat the name.
    Err(Error::invalid(format!(
        "name of the {what}: must be 1 to {NAME_BYTES_MAX} characters of a-z 0-9 - _"
    )))
}
