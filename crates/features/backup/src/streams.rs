//! The streams of a backup, in storage order.

use althing_protocol::{Error, Hash, Result};
use std::fmt;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Stream {
    /// A file of the data directory.
    File(String),
    /// A snapshot.
    State,
    /// The entries, with their results and notes.
    Log,
    Image(Hash),
    /// The realm keys in the clear.
    Keys,
    /// The stored bytes of a chunk.
    Chunk(Hash),
    /// A JSON list of messages about missing items. Always the last stream.
    Gaps,
}

impl Stream {
    pub(crate) fn parse(name: &str) -> Result<Self> {
        let is_named = |stream: &Self| stream.to_string() == name;
        let known = match name.split_once('/') {
            None => [Self::State, Self::Log, Self::Keys, Self::Gaps].into_iter().find(is_named),
            Some(("file", path)) => Some(Self::File(path.to_owned())),
            Some(("image", hash)) => hash.parse().ok().map(Self::Image),
            Some(("chunk", hash)) => hash.parse().ok().map(Self::Chunk),
            _ => None,
        };
        known.ok_or_else(|| {
            Error::invalid(format!(
                "backup: contains {name:?}, which this version does not recognise; use a newer althing"
            ))
        })
    }
}

impl fmt::Display for Stream {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File(path) => write!(f, "file/{path}"),
            Self::State => f.write_str("state"),
            Self::Log => f.write_str("log"),
            Self::Image(hash) => write!(f, "image/{hash}"),
            Self::Keys => f.write_str("keys"),
            Self::Chunk(hash) => write!(f, "chunk/{hash}"),
            Self::Gaps => f.write_str("gaps"),
        }
    }
}
