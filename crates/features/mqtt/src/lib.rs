//! MQTT: the realm's readings go out, and the topics that the owner names come in.
//!
//! ```text
//!   holder ─┬─> session ─> connection ─┬─ outbox ─> discovery       readings out
//!           │                          └─ inbox ─> payload          readings in
//!           └─> status                    the state in words, for all nodes
//!
//!   topic, settings, input       the keys that people write, by `operations`
//!   devices                      the inputs that devices announce
//! ```
//!
//! All work of the holder is one task. So when the task drops that work, the node has stopped talking.
//!
//! ```text
//!   /.althing/mqtt/broker               address, user and topics of the broker
//!   /.althing/mqtt/inputs/DEVICE/NAME   a topic that becomes a series
//!   /.althing/nodes/mqtt                the state of the connection; disappears with the lease
//! ```
//!
//! Start at [`Mqtt`].
//!
//! Does not know: alarms, automations, plugins, tokens.

pub mod api;
mod connection;
mod devices;
mod discovery;
mod holder;
mod inbox;
mod input;
mod mqtt;
mod operations;
mod outbox;
mod payload;
mod problems;
mod session;
mod settings;
mod status;
mod topic;

pub use input::{Input, NODE};
pub use mqtt::{Mqtt, ShortLeaseTest};
pub use settings::{Broker, CERTIFICATES_BYTES_MAX};
pub use status::{State, Status, Trouble};

use althing_outbound::broker::parse_broker;
