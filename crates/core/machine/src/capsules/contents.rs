//! The node's side of capsules: the bytes behind a record.
//!
//! If a method fails in an entry, the machine halts, because other nodes may succeed. So a node that expects to
//! get the bytes later waits inside the method. If a method fails in a query, the contract gets the error.

use super::Capsule;
use althing_protocol::Result;
use prost::bytes::Bytes;

/// Reads and writes the content of capsules for contracts.
pub trait Contents: Send + Sync {
    /// A reader of the original of `capsule`. In an entry, the leader has checked the seal.
    ///
    /// # Errors
    /// When the record has no valid seal for its path, or this node lacks the key.
    fn open(&self, capsule: &Capsule, occasion: Occasion) -> Result<Box<dyn Reader>>;

    /// A writer whose chunks and record depend only on `new` and on the bytes.
    ///
    /// # Errors
    /// When this node lacks the key.
    fn create(&self, new: NewCapsule) -> Result<Box<dyn Writer>>;
}

/// The run in which a contract reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Occasion {
    /// The entry of this index, which every node runs.
    Entry(u64),
    /// A query, which only this node runs.
    Query,
}

/// One open capsule.
pub trait Reader: Send {
    /// The chunk that has the byte at `offset`, which lies before the end. The bounds of a piece decide fuel,
    /// so they must follow from the record alone.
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

/// The only inputs, beside the content, that may decide the stored bytes of a capsule that a contract writes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewCapsule {
    /// The path that the record is sealed for.
    pub path: String,
    /// Id of the realm key, from the entry.
    pub key: Vec<u8>,
    /// The source of salts. Each writer has another seed. The log is enough to compute the seed.
    pub seed: [u8; 32],
    /// Index of the entry.
    pub index: u64,
    /// The log's clock, in microseconds since the Unix epoch.
    pub timestamp_us: u64,
}

/// One capsule that is being written. If the writer is dropped, no record names its chunks.
pub trait Writer: Send {
    /// Appends `bytes`.
    ///
    /// # Errors
    /// When this node cannot store a chunk.
    fn write(&mut self, bytes: &[u8]) -> Result<()>;

    /// Stores the rest, and gives the record.
    ///
    /// # Errors
    /// When this node cannot store a chunk.
    fn finish(self: Box<Self>) -> Result<Vec<u8>>;
}
