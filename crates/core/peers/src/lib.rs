//! Authenticated, encrypted connections between nodes, one per pair, with many streams on each.
//!
//! ```text
//! call, pipe         frames: length, tag, body                      frame, pipe, serve
//! pace               large frames yield to small ones               pace, pings
//! streams            yamux, a window each                           link, wire
//! one connection     dialling, greeting, backoff                    table, dial, accept, greeting
//! TLS 1.3            both sides prove their node's ed25519 key      tls
//! TCP                detects silence and stalls                     pulse
//! ```
//!
//! This crate deals only in keys, addresses, realm ids and opaque bytes. The [`Handler`] interprets and authorises
//! messages. Each stream carries a realm id, so one connection serves all realms.
//!
//! Delivery is at most once. A call that fails without a response may still have taken effect, so only retry idempotent
//! calls.

mod accept;
mod backoff;
mod dial;
mod frame;
#[cfg(test)]
mod fuzz;
mod greeting;
mod handler;
mod header;
pub mod limits;
mod link;
mod notices;
mod pace;
mod peers;
mod pings;
mod pipe;
mod pulse;
mod serve;
mod shared;
mod source;
mod table;
mod tls;
mod traffic;
mod wire;

pub use handler::{Handler, Kind, PeerRole};
pub use pace::LinkQuality;
pub use peers::{Peer, Peers};
pub use pipe::{Pipe, PipeReceiver, PipeSender};
pub use traffic::{PeerStats, Progress};
