//! Traits through which the node provides capsule content to the state machine.
//!
//! A failure while applying an entry halts the machine, because other nodes may succeed. So an implementation should
//! block if it expects the bytes to arrive later. A failure in a query is returned to the contract.

use super::Capsule;
use althing_protocol::Result;
use prost::bytes::Bytes;

/// Reads and writes the content of capsules for contracts.
pub trait Contents: Send + Sync {
    /// Opens the untransformed content of `capsule`. In an entry, the leader has already verified the seal.
    ///
    /// # Errors
    /// When the record has no valid seal for its path, or this node lacks the key.
    fn open(&self, capsule: &Capsule, occasion: Occasion) -> Result<Box<dyn Reader>>;

    /// Creates a writer. Its chunks and record must depend only on `new` and the bytes written.
    ///
    /// # Errors
    /// When this node lacks the key.
    fn create(&self, new: NewCapsule) -> Result<Box<dyn Writer>>;
}

/// Whether a contract is reading in an entry or in a query.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Occasion {
    /// The entry of this index, which every node runs.
    Entry(u64),
    /// A query, which only this node runs.
    Query,
}

/// One open capsule.
pub trait Reader: Send {
    /// Returns the chunk that contains `offset`, which must be less than the size. Chunk boundaries affect fuel, so
    /// they must depend only on the record.
    ///
    /// # Errors
    /// When this node cannot get the chunk.
    fn piece(&mut self, offset: u64) -> Result<Piece>;
}

/// The plaintext of one chunk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Piece {
    /// The offset of the first byte in the capsule.
    pub start: u64,
    /// The bytes.
    pub bytes: Bytes,
}

/// The only inputs, besides the content, that may affect the stored bytes of a capsule written by a contract.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewCapsule {
    /// The path that the record is sealed for.
    pub path: String,
    /// Id of the realm key, from the entry.
    pub key: Vec<u8>,
    /// The seed for salts. It is unique per writer, and can be derived from the log alone.
    pub seed: [u8; 32],
    /// Index of the entry.
    pub index: u64,
    /// The log's clock, in microseconds since the Unix epoch.
    pub timestamp_us: u64,
}

/// A capsule that is being written. If the writer is dropped, no record references its chunks.
pub trait Writer: Send {
    /// Appends `bytes`.
    ///
    /// # Errors
    /// When this node cannot store a chunk.
    fn write(&mut self, bytes: &[u8]) -> Result<()>;

    /// Stores the remaining bytes, and returns the record.
    ///
    /// # Errors
    /// When this node cannot store a chunk.
    fn finish(self: Box<Self>) -> Result<Vec<u8>>;
}
