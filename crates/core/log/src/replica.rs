//! The interface of the state machine that the log drives.

use althing_protocol::Error;
use bytes::Bytes;
use std::future::Future;
use std::path::PathBuf;

/// A committed entry, to be applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Committed {
    /// Position in the log. Consecutive, starting at 0.
    pub index: u64,
    /// Term of the leader that proposed it.
    pub term: u64,
    /// Raft id of the leader that proposed it.
    pub node: u64,
    /// The proposed bytes. `None` for the engine's own entries: a leader's first entry, or a membership.
    pub bytes: Option<Bytes>,
    /// The membership from this entry on, to be kept as [`Position::membership`].
    pub membership: Option<Vec<u8>>,
}

/// The last entry that a state has applied. Entry 0 has a membership, so a position without one means that nothing is
/// applied. That position is `Position::default()`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Position {
    /// Index of the last entry applied.
    pub index: u64,
    /// Term of the last applied entry.
    pub term: u64,
    /// Leader that proposed the last applied entry.
    pub node: u64,
    /// The last membership applied; empty at the start.
    pub membership: Vec<u8>,
}

impl Position {
    /// Whether nothing has been applied.
    pub fn is_start(&self) -> bool {
        self.membership.is_empty()
    }
}

/// A fatal error: the state cannot apply any further entries.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Halt(pub String);

/// The position of a snapshot, and its file. There is no file if only the position was asked for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SnapshotFile {
    /// The position of the state in the snapshot.
    pub position: Position,
    /// The file, when it was written or received.
    pub path: Option<PathBuf>,
}

/// A state machine driven by the log.
pub trait Replica: Send + Sync + 'static {
    /// The result of applying an entry, returned to its proposer.
    type Response: Send + Sync + 'static;

    /// The last position applied. At start this is the durable position, and the log replays the later entries.
    fn applied(&self) -> Position;

    /// Applies entries in order, and returns one response for each entry that has bytes. Never called concurrently. An
    /// error stops the log permanently.
    fn apply(
        &self,
        entries: Vec<Committed>,
    ) -> impl Future<Output = Result<Vec<Self::Response>, Halt>> + Send;

    /// Maximum number of entries for the next `apply` call. Their proposers wait for the whole batch.
    fn batch_entries_max(&self) -> usize {
        usize::MAX
    }

    /// The position up to which the state is durable: the log may be purged up to there.
    /// The state on disk is the snapshot; no file is written.
    fn snapshot(&self) -> impl Future<Output = Result<SnapshotFile, Halt>> + Send;

    /// Previews a proposal when it is appended, before it is committed. The entry may still be replaced; if not, it
    /// also goes to `apply`. Entries already in the log when it opens are not previewed. The engine waits for this
    /// call, so it must not block.
    fn appended(&self, index: u64, bytes: &Bytes) {
        let _ = (index, bytes);
    }

    /// Returns a snapshot file at [`snapshot`](Replica::snapshot)'s position or later, for a follower that needs purged
    /// entries. Each attempt to send calls this again. Returning the same file for a while lets an interrupted transfer
    /// resume.
    fn snapshot_file(&self) -> impl Future<Output = Result<SnapshotFile, Error>> + Send {
        async { Err(Error::unavailable("this node does not send snapshots; try another node")) }
    }

    /// Atomically and durably replaces the state with a snapshot from the leader.
    fn install(&self, snapshot: SnapshotFile) -> impl Future<Output = Result<(), Halt>> + Send;
}
