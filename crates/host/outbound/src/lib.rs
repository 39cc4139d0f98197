//! Access to external systems: credentials and outgoing HTTP.
//!
//! Credentials are replicated in the `sys` keyspace, since any member may need them:
//!
//! ```text
//!   /.althing/credentials/NAME          a secret and its allowed receivers, sealed with the realm keys
//!   /.althing/nodes/credentials/...     refreshed tokens, and the credentials of extensions; sealed too
//!   /.althing/nodes/event               the last published event
//! ```
//!
//! Start at [`Outbound`].
//!
//! Out of scope: specific features and client tokens.

pub mod broker;
pub mod credentials;
pub mod events;
pub mod http;
mod outbound;
pub mod stored;
pub mod tls;

pub use outbound::Outbound;
