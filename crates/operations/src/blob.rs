//! The chunked blob upload protocol, `action:blob.put.v1`, shared by node and client.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The operation that uploads one chunk.
pub const PUT: &str = crate::api::BLOB_PUT.name();
/// The operation that reports upload progress.
pub const STAT: &str = crate::api::BLOB_STAT.name();

/// One chunk of a blob. Send the chunks in order. Each chunk carries its own hash and the hash of
/// the whole blob.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PutInput {
    /// BLAKE3 of the whole blob, in hexadecimal.
    pub hash: String,
    /// Size of the whole blob, in bytes.
    pub size: u64,
    /// Where this chunk starts, in bytes.
    pub offset: u64,
    /// The chunk, in base64; at most 1 MiB.
    pub chunk_base64: String,
    /// BLAKE3 of this chunk, in hexadecimal.
    pub chunk_hash: String,
}

/// Identifies a blob.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StatInput {
    /// BLAKE3 of the blob, in hexadecimal.
    pub hash: String,
}

/// How much of a blob the node has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Progress {
    /// Bytes that the node has. The next chunk starts at this offset.
    pub received: u64,
    /// Whether the blob is complete, verified and on disk.
    pub complete: bool,
}
