//! Traffic counters for each peer.

use althing_protocol::PublicKey;
use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering::Relaxed},
};

/// Counters of one peer, over all its connections.
#[derive(Debug, Default)]
pub(crate) struct Traffic {
    pub(crate) frames_in: AtomicU64,
    pub(crate) frames_out: AtomicU64,
    pub(crate) connections: AtomicU64,
    pub(crate) failures: AtomicU64,
}

/// Counts the bytes that one stream has sent and received, so that its user can tell a slow peer from a stalled one.
#[derive(Clone, Debug, Default)]
pub struct Progress(Arc<AtomicU64>);

impl Progress {
    /// The bytes so far.
    pub fn bytes(&self) -> u64 {
        self.0.load(Relaxed)
    }

    pub(crate) fn add(&self, bytes: usize) {
        self.0.fetch_add(bytes as u64, Relaxed);
    }
}

/// Connection status and traffic counters for one peer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerStats {
    /// The peer's key.
    pub key: PublicKey,
    /// The address that was dialled last, or that the peer connected from.
    pub address: String,
    /// Whether a connection is open.
    pub connected: bool,
    /// The last dial error, if not connected.
    pub failure: Option<String>,
    /// Frames received from the peer.
    pub frames_in: u64,
    /// Frames sent to the peer.
    pub frames_out: u64,
    /// Total connections established, in either direction.
    pub connections: u64,
    /// Number of failed dials.
    pub failures: u64,
}
