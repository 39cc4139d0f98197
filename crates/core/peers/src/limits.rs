//! Limits on the resources and time that a peer can use.

use std::time::Duration;

/// The body of a frame, in bytes; a longer one is refused when its length is read.
pub const FRAME_BYTES_MAX: usize = 16 << 20;
/// Connections with members.
pub const MEMBER_CONNECTIONS_MAX: usize = 256;
/// Connections with non-members: machines that want to join.
pub const STRANGER_CONNECTIONS_MAX: usize = 16;
/// Connections with strangers from one source: an IPv4 address or an IPv6 /64 network. So one machine with many keys
/// cannot keep the others out.
pub const STRANGER_CONNECTIONS_PER_SOURCE_MAX: usize = 8;
/// Connections that have not yet proven a key.
pub const HANDSHAKES_MAX: usize = 64;
/// Unfinished handshakes from one source. A further connection is closed.
pub const HANDSHAKES_PER_SOURCE_MAX: usize = 16;
/// Streams that a node has open to a peer at a time. Further callers wait. The multiplexer allows no more
/// unacknowledged streams than this.
pub const STREAMS_MAX: usize = 256;
/// The part of these streams that is kept for [urgent](crate::Handler::is_urgent) kinds.
pub const URGENT_STREAMS_MAX: usize = 4;
/// The part that all other kinds share.
pub const ORDINARY_STREAMS_MAX: usize = STREAMS_MAX - URGENT_STREAMS_MAX;
/// Streams that a node serves at a time for one peer; further ones are closed. The limit is doubled, because a peer may
/// open new streams before this node has seen the old ones end.
pub const SERVED_STREAMS_MAX: usize = 2 * STREAMS_MAX;
/// Streams of a stranger that a node serves at a time.
pub const STRANGER_STREAMS_MAX: usize = 4;
/// The body of a stranger's call, in bytes.
pub const STRANGER_CALL_BYTES_MAX: usize = 64 << 10;
/// The total growth of a connection's receive windows beyond their initial size, in bytes. The windows do not grow if a
/// stranger opened the connection.
pub const WINDOW_GROWTH_BYTES_MAX: usize = 64 << 20;
/// Total bytes of call bodies being received or handled for one peer. Further calls wait.
pub const CALL_BYTES_MAX: usize = 64 << 20;
/// Bodies up to this size do not count towards [`CALL_BYTES_MAX`], so bulk data cannot delay a heartbeat.
pub const SMALL_CALL_BYTES_MAX: usize = 64 << 10;

/// The time from dialling to an authenticated connection, name lookup included.
pub const HANDSHAKE_MAX: Duration = Duration::from_secs(5);
/// The time from the opening of a stream to its header.
pub const HEADER_MAX: Duration = Duration::from_secs(5);
/// The timeout for receiving the body of a call, and for sending its answer.
pub const BODY_MAX: Duration = Duration::from_secs(60);
/// The cap on a call's deadline. Use a pipe to wait longer.
pub const DEADLINE_MAX: Duration = Duration::from_secs(3_600);
/// The interval of the pings that each side sends.
pub const PING_INTERVAL: Duration = Duration::from_secs(1);
/// A connection is dead after this time without a byte from the peer.
pub const SILENCE_MAX: Duration = Duration::from_secs(4);
/// A new process with a member's key replaces the connected one only after this much silence. Earlier, it is refused as
/// another machine with a copied key.
pub const RESTART_MIN: Duration = Duration::from_secs(2);
/// A connection is dead after its writes have been blocked for this long.
pub const STALL_MAX: Duration = Duration::from_secs(10);
/// A connection is closed after this time without a stream.
pub const IDLE_MAX: Duration = Duration::from_secs(60);
/// The idle timeout of a connection that a stranger opened.
pub const STRANGER_IDLE_MAX: Duration = Duration::from_secs(10);
/// The timeout for closing a connection cleanly.
pub const CLOSE_MAX: Duration = Duration::from_secs(1);
/// How long a shutdown waits for running tasks.
pub const SHUTDOWN_MAX: Duration = Duration::from_secs(5);

/// The delay after the first failure to dial. It doubles with each further failure.
pub const BACKOFF_MIN: Duration = Duration::from_millis(100);
/// The longest delay before dialling again.
pub const BACKOFF_MAX: Duration = Duration::from_secs(5);
/// A connection that ended before this age counts as a failure to dial.
pub const STABLE_AFTER: Duration = Duration::from_secs(5);
/// How long a node waits for the peer's own connection after it was told to yield.
pub const YIELD_MAX: Duration = Duration::from_secs(2);
