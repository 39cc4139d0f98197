//! The house's other systems: credentials, outgoing HTTP, and MQTT.
//!
//! Any member may have to talk to a neighbour, so all settings are keys of `sys`:
//!
//! ```text
//!   /.althing/credentials/NAME          a secret and the place that may receive it, sealed with the realm keys
//!   /.althing/mqtt/broker               address, user and topics of the broker
//!   /.althing/mqtt/inputs/DEVICE/NAME   a topic that becomes a series
//!   /.althing/nodes/mqtt                the state of the connection; disappears with the lease
//! ```
//!
//! Start at [`Neighbours`]. `mqtt/mod.rs` has a map of its own.
//!
//! Does not know: alarms, plugins, tokens.

pub mod credentials;
mod http;
pub mod mqtt;
mod neighbours;
mod stored;

pub use mqtt::lease::grants;
pub use neighbours::Neighbours;

use althing_operations::Operation;
use std::sync::Arc;

/// All operations on credentials and on the broker.
pub fn operations(neighbours: &Arc<Neighbours>) -> Vec<Operation> {
    let mut all = credentials::operations::all(&neighbours.site.capsules);
    all.extend(mqtt::operations::all(&neighbours.site));
    all
}
