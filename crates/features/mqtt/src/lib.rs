//! MQTT bridge: publishes the realm's readings, and records the topics that the owner configures.
//!
//! ```text
//!   holder ─┬─> session ─> connection ─┬─ outbox ─> discovery       readings out
//!           │                          ├─ subscriptions, probe
//!           │                          ├─ devices::follow            renamed devices
//!           │                          └─ inbox ─> pace, receipts    messages in
//!           ├─> recording ─> meaning ─> payload                      messages become readings
//!           └─> status                    connection status, visible to all nodes
//!
//!   topic, settings, input       user configuration, written by `operations`
//!   devices                      the inputs that devices announce
//!   reception                    delivery health, for features that act on inputs
//!   will                         last wills, for features that control devices
//! ```
//!
//! The lease holder does all its work in one task, so dropping that future stops its broker traffic.
//!
//! The realm has one persistent session on the broker. Messages are acknowledged only after their readings are
//! committed, so the broker redelivers unfinished ones to the next lease holder. `ledger` holds the remaining handover
//! state.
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
//! Out of scope: alarms, automations, plugins and tokens.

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
mod will;

pub use input::{
    Availability, Command, Input, InputKind, Inputs, MOVING, NODE, Source, input_of, inputs,
};
pub use meaning::PRESS_AGE_US_MAX;
pub use mqtt::{CommandGuard, Mqtt, ShortLeaseTest};
pub use reception::{Deafness, Reception};
pub use settings::{Broker, CERTIFICATES_BYTES_MAX};
pub use status::{State, Status, Trouble};
pub use will::{Will, WillEnd};

use althing_outbound::broker::parse_broker;
