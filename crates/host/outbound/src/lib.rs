//! Access to external systems: credentials and outgoing HTTP.
//!
//! Any member may have to talk to another system, so all credentials are keys of `sys`:
//!
//! ```text
//!   /.althing/credentials/NAME          a secret and the place that may receive it, sealed with the realm keys
//!   /.althing/nodes/credentials/...     refreshed tokens, and the credentials of extensions; sealed too
//!   /.althing/nodes/event               the last published event
//! ```
//!
//! Start at [`Outbound`].
//!
//! Does not know: any feature, tokens.

pub mod broker;
pub mod credentials;
pub mod events;
pub mod http;
mod outbound;
pub mod stored;
pub mod tls;

pub use outbound::Outbound;
