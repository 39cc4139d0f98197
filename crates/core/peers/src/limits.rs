//! Limits on the resources and time that a peer can use.

use std::time::Duration;

/// Maximum frame body size in bytes, enforced as soon as the length is read.
pub const FRAME_BYTES_MAX: usize = 16 << 20;
/// Maximum number of member connections.
pub const MEMBER_CONNECTIONS_MAX: usize = 256;
/// Maximum number of connections from non-members, such as joining machines.
pub const STRANGER_CONNECTIONS_MAX: usize = 16;
/// Maximum non-member connections per IPv4 address or IPv6 /64, so that one machine with many keys cannot lock out
/// others.
pub const STRANGER_CONNECTIONS_PER_SOURCE_MAX: usize = 8;
/// Maximum number of unauthenticated connections.
pub const HANDSHAKES_MAX: usize = 64;
/// Maximum concurrent handshakes per source. Excess connections are closed.
pub const HANDSHAKES_PER_SOURCE_MAX: usize = 16;
/// Maximum concurrent outgoing streams per peer; further callers wait. This is also the multiplexer's limit on
/// unacknowledged streams.
pub const STREAMS_MAX: usize = 256;
/// Outgoing streams reserved for [urgent](crate::Handler::is_urgent) message kinds.
pub const URGENT_STREAMS_MAX: usize = 4;
/// Outgoing streams shared by all non-urgent message kinds.
pub const ORDINARY_STREAMS_MAX: usize = STREAMS_MAX - URGENT_STREAMS_MAX;
/// Maximum concurrent incoming streams per peer; excess ones are closed. Twice the outgoing limit, because a peer may
/// open new streams before this node has seen the old ones end.
pub const SERVED_STREAMS_MAX: usize = 2 * STREAMS_MAX;
/// Maximum concurrent incoming streams per non-member.
pub const STRANGER_STREAMS_MAX: usize = 4;
/// Maximum size of a non-member's call body, in bytes.
pub const STRANGER_CALL_BYTES_MAX: usize = 64 << 10;
/// The total growth of a connection's receive windows beyond their initial size, in bytes. The windows do not grow if a
/// stranger opened the connection.
pub const WINDOW_GROWTH_BYTES_MAX: usize = 64 << 20;
/// Total bytes of call bodies being received or handled for one peer. Further calls wait.
pub const CALL_BYTES_MAX: usize = 64 << 20;
/// Bodies up to this size do not count towards [`CALL_BYTES_MAX`], so bulk data cannot delay a heartbeat.
pub const SMALL_CALL_BYTES_MAX: usize = 64 << 10;

/// Timeout for dialling and authenticating, including name lookup. That takes three round trips.
pub const HANDSHAKE_MAX: Duration = Duration::from_secs(8);
/// Timeout for receiving a new stream's header.
pub const HEADER_MAX: Duration = Duration::from_secs(5);
/// The timeout for receiving the body of a call, and for sending its answer.
pub const BODY_MAX: Duration = Duration::from_secs(60);
/// The cap on a call's deadline. Use a pipe to wait longer.
pub const DEADLINE_MAX: Duration = Duration::from_secs(3_600);
/// A call's deadline is extended by this many round trips: its own, and those that the peer may need to answer it.
pub const DEADLINE_ROUND_TRIPS: u32 = 3;
/// Interval between keepalive pings from each side.
pub const PING_INTERVAL: Duration = Duration::from_secs(1);
/// A connection is dead after this time without a byte from the peer.
pub const SILENCE_MAX: Duration = Duration::from_secs(4);
/// How long a connection must be silent before a new process with the same member key may replace it. Before that, the
/// newcomer is rejected as another machine with a copied key.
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
