//! MQTT: the realm's readings go out, and the topics that the owner names come in.
//!
//! ```text
//!   holder ─┬─> session ─> connection ─┬─ outbound ─> discovery     readings out
//!           │                          └─ inbox ─> payload          readings in
//!           └─> status                    the state in words, for all nodes
//!
//!   address, settings, input     the keys that people write, by `operations`
//! ```
//!
//! All work of the holder is one task. So when the task drops that work, the node has stopped talking.

mod address;
pub mod api;
mod connection;
mod discovery;
mod holder;
mod inbox;
mod input;
pub(crate) mod operations;
mod outbound;
mod payload;
mod session;
mod settings;
pub(crate) mod status;

pub(crate) use address::Address;
pub(crate) use connection::publish;
pub(crate) use holder::run;
pub use input::{Input, NODE};
pub(crate) use settings::Settings;
pub use settings::{Broker, CERTIFICATES_BYTES_MAX};
pub use status::{State, Status, Trouble};
