//! Traffic counters for each peer.

use althing_protocol::PublicKey;
use std::sync::atomic::AtomicU64;

/// Counters of one peer, over all its connections.
#[derive(Debug, Default)]
pub(crate) struct Traffic {
    pub(crate) frames_in: AtomicU64,
    pub(crate) frames_out: AtomicU64,
    pub(crate) connections: AtomicU64,
    pub(crate) failures: AtomicU64,
}

/// A peer, as far as this node knows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerStats {
    /// Its key.
    pub key: PublicKey,
    /// The address that was dialled last, or that the peer connected from.
    pub address: String,
    /// Whether a connection is open.
    pub connected: bool,
    /// The last failure to dial, while there is no connection.
    pub failure: Option<String>,
    /// Frames received from it.
    pub frames_in: u64,
    /// Frames sent to it.
    pub frames_out: u64,
    /// Connections that were made, by either side.
    pub connections: u64,
    /// Times that dialling it failed.
    pub failures: u64,
}
