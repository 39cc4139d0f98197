//! MQTT: the realm's readings go out, and the topics that the owner names come in.
//!
//! ```text
//!   holder ─┬─> session ─> connection ─┬─ outbox ─> discovery       readings out
//!           │                          ├─ subscriptions, probe
//!           │                          ├─ devices::follow            renamed devices
//!           │                          └─ inbox ─> pace, receipts    messages in
//!           ├─> recording ─> meaning ─> payload                      messages become readings
//!           └─> status                    the state in words, for all nodes
//!
//!   topic, settings, input       the keys that people write, by `operations`
//!   devices                      the inputs that devices announce
//!   reception                    how well the inputs are heard, for those who act on them
//! ```
//!
//! All work of the holder is one task. So when the task drops that work, the node has stopped talking.
//!
//! The realm has one lasting session at the broker. A message is acknowledged only after its readings are in the log, so
//! the broker gives the next holder whatever the last one has not finished. `ledger` has all else that the next one needs.
//!
//! ```text
//!   /.althing/mqtt/broker               address, user and topics of the broker
//!   /.althing/mqtt/inputs/DEVICE/NAME   a topic that becomes a series
//!   /.althing/nodes/mqtt                the state of the connection; disappears with the lease
//!   /.althing/nodes/mqtt/holder         the fence of the lease; disappears with it
//!   /.althing/nodes/mqtt/ledger         written with the readings
//!   /.althing/nodes/mqtt/links/DEVICE/NAME   the announcement that an input follows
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
mod ledger;
mod meaning;
mod mqtt;
mod operations;
mod outbox;
mod pace;
mod payload;
mod probe;
mod problems;
mod receipts;
mod reception;
mod recording;
mod session;
mod settings;
mod status;
mod subscriptions;
mod topic;

pub use input::{Availability, Command, Input, InputKind, Inputs, MOVING, NODE, Source, inputs};
pub use meaning::PRESS_AGE_US_MAX;
pub use mqtt::{CommandGuard, Mqtt, ShortLeaseTest};
pub use reception::{Deafness, Reception};
pub use settings::{Broker, CERTIFICATES_BYTES_MAX};
pub use status::{State, Status, Trouble};

use althing_outbound::broker::parse_broker;
