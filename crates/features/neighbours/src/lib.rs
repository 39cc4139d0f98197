//! The house's other systems: credentials, outgoing HTTP, and MQTT.
//!
//! Any member may have to talk to a neighbour, so all settings are keys of `sys`:
//!
//! ```text
//!   /.althing/credentials/NAME          a secret and the place that may receive it, sealed with the realm keys
//!   /.althing/nodes/credentials/...     refreshed tokens, and the credentials of extensions; sealed too
//!   /.althing/mqtt/broker               address, user and topics of the broker
//!   /.althing/mqtt/inputs/DEVICE/NAME   a topic that becomes a series
//!   /.althing/nodes/event               the last published event
//!   /.althing/nodes/mqtt                the state of the connection; disappears with the lease
//! ```
//!
//! Start at [`Neighbours`]. `mqtt/mod.rs` has a map of its own.
//!
//! Does not know: alarms, plugins, tokens.

pub mod credentials;
pub mod events;
pub mod http;
pub mod lease;
pub mod mqtt;
mod neighbours;
pub mod stored;

pub use lease::grants;
pub use neighbours::{Neighbours, Site};

use althing_operations::Operation;
use std::sync::Arc;

/// All operations on credentials, on HTTP and on the broker.
pub fn operations(neighbours: &Arc<Neighbours>) -> Vec<Operation> {
    let mut all = credentials::operations::all(&neighbours.site);
    all.extend(http::operations(&neighbours.site, http::Guard::default()));
    all.extend(mqtt::operations::all(&neighbours.site));
    all
}
