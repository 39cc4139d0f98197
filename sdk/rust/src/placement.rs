//! Placement programs decide where and how a capsule's bytes are stored.
//!
//! ```
//! use althing_sdk::placement::{Decision, Facts};
//!
//! fn decide(facts: &Facts) -> Result<Decision, String> {
//!     Ok(match facts.capsule.size {
//!         ..1_000_000 => Decision::replicate(3),
//!         _ => Decision::erasure(2, 1).spread_by("room"),
//!     })
//! }
//!
//! althing_sdk::placement!(decide);
//!
//! // The same code runs natively. Here the realm has three nodes:
//! let facts = Facts::example("/notes/a.txt", "text/plain", 120, 3);
//! assert_eq!(decide(&facts), Ok(Decision::replicate(3)));
//! ```
//!
//! The crate must be a `cdylib` and enable this SDK's `placement` feature. Placement programs may not have imports, so
//! a realm rejects code that calls [`db`](crate::db) or [`context`](crate::context).
//!
//! If the function fails, panics or returns an unsatisfiable decision, the node falls back to its default and warns.
//! The warning includes error messages, but not panic messages.

#[cfg(target_arch = "wasm32")]
#[doc(hidden)]
pub mod guest;

use std::{collections::BTreeMap, str::FromStr};

/// Key-value labels.
pub type Labels = BTreeMap<String, String>;

/// The input of a placement program.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Facts {
    /// The capsule.
    pub capsule: Capsule,
    /// The members available to store chunks.
    pub nodes: Vec<Node>,
    /// The `args` of `placement` in the policy.
    pub args: Labels,
}

/// The capsule that is to be placed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Capsule {
    /// The path.
    pub path: String,
    /// Size in bytes. For an upload of unknown length, the first decision sees at most 4 MiB.
    pub size: u64,
    /// The media type, like `video/mp4`.
    pub content_type: String,
    /// The metadata.
    pub labels: Labels,
    /// Reads on all nodes in the last day.
    pub reads_a_day: u32,
}

/// A member available to store chunks.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Node {
    /// The id of the member.
    pub id: u64,
    /// The labels of the member.
    pub labels: Labels,
    /// Free space, in coarse steps.
    pub free_bytes: u64,
    /// Whether the member has been offline long enough to be considered lost.
    pub is_absent: bool,
}

impl Facts {
    /// Creates test input: a capsule with no reads, and `nodes` members with 1 TiB of free space each.
    pub fn example(path: &str, content_type: &str, size: u64, nodes: u64) -> Self {
        let (path, content_type) = (path.to_owned(), content_type.to_owned());
        let node = |id| Node { id, free_bytes: 1 << 40, ..Node::default() };
        Self {
            capsule: Capsule { path, size, content_type, ..Capsule::default() },
            nodes: (1..=nodes).map(node).collect(),
            args: Labels::new(),
        }
    }

    /// The number of members that are not absent, up to 255.
    pub fn present(&self) -> u8 {
        self.nodes.iter().filter(|node| !node.is_absent).count().try_into().unwrap_or(u8::MAX)
    }
}

/// Copies or shards, each stored on a different node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scheme {
    /// This many full copies.
    Replicate(u8),
    /// Any `data` of the `data + parity` shards are enough to rebuild the bytes.
    Erasure {
        /// Number of data shards.
        data: u8,
        /// Parity shards. This many nodes may be lost.
        parity: u8,
    },
}

/// Parses a copy count like `3`, or an erasure scheme like `2+1`.
impl FromStr for Scheme {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let number = |part: &str| {
            let wrong = |_| format!("scheme {text:?}: write copies like 3, or shards like 2+1");
            part.trim().parse::<u8>().map_err(wrong)
        };
        Ok(match text.split_once('+') {
            Some((data, parity)) => Self::Erasure { data: number(data)?, parity: number(parity)? },
            None => Self::Replicate(number(text)?),
        })
    }
}

/// How chunks are compressed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Compression {
    /// No compression.
    None,
    /// Zstandard, which gives smaller chunks.
    Zstd,
    /// LZ4, which is faster.
    Lz4,
}

/// How chunks are encrypted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Encryption {
    /// No encryption, unless the policy encrypts.
    None,
    /// AES-256-GCM.
    Aes,
    /// ChaCha20-Poly1305.
    Chacha,
}

/// A placement program's output. The node picks members that satisfy it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decision {
    /// Copies or shards.
    pub scheme: Scheme,
    /// Use only nodes with all of these labels.
    pub require: Vec<(String, String)>,
    /// Exclude nodes with any of these labels.
    pub avoid: Vec<(String, String)>,
    /// Use nodes with distinct values for this label, excluding those without it.
    pub spread_by: Option<String>,
    /// The compression to use. Defaults to the policy's.
    pub compression: Option<Compression>,
    /// The cipher to use. Defaults to the policy's.
    pub encryption: Option<Encryption>,
}

impl From<Scheme> for Decision {
    fn from(scheme: Scheme) -> Self {
        let (require, avoid) = (Vec::new(), Vec::new());
        Self { scheme, require, avoid, spread_by: None, compression: None, encryption: None }
    }
}

impl Decision {
    /// Stores full copies, with no node constraints.
    pub fn replicate(copies: u8) -> Self {
        Scheme::Replicate(copies).into()
    }

    /// Stores erasure-coded shards, with no node constraints.
    pub fn erasure(data: u8, parity: u8) -> Self {
        Scheme::Erasure { data, parity }.into()
    }

    /// Restricts placement to nodes with this label.
    #[must_use]
    pub fn require(mut self, name: &str, value: &str) -> Self {
        self.require.push((name.to_owned(), value.to_owned()));
        self
    }

    /// Excludes nodes with this label.
    #[must_use]
    pub fn avoid(mut self, name: &str, value: &str) -> Self {
        self.avoid.push((name.to_owned(), value.to_owned()));
        self
    }

    /// Spreads data across nodes with distinct values for the label `name`.
    #[must_use]
    pub fn spread_by(self, name: &str) -> Self {
        Self { spread_by: Some(name.to_owned()), ..self }
    }

    /// Sets the compression.
    #[must_use]
    pub fn compression(self, compression: Compression) -> Self {
        Self { compression: Some(compression), ..self }
    }

    /// Sets the cipher.
    #[must_use]
    pub fn encryption(self, encryption: Encryption) -> Self {
        Self { encryption: Some(encryption), ..self }
    }
}

/// Exports a `fn(&Facts) -> Result<Decision, String>` as the placement program of this crate. Once per crate.
#[macro_export]
macro_rules! placement {
    ($decide:path) => {
        const _: fn(
            &$crate::placement::Facts,
        ) -> ::core::result::Result<$crate::placement::Decision, ::std::string::String> = $decide;

        #[cfg(target_arch = "wasm32")]
        const _: () = {
            use $crate::placement::guest;

            struct Exports;

            impl guest::Guest for Exports {
                fn decide(
                    facts: guest::Facts,
                ) -> ::core::result::Result<guest::Decision, ::std::string::String> {
                    $decide(&facts.into()).map(::core::convert::Into::into)
                }
            }

    guest::export!(Exports with_types_in guest);
        };
    };
}
