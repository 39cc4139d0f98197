//! The operations on the broker, with their inputs and outputs.

pub use crate::{
    Status,
    devices::{Devices, Entity},
    operations::{
        AddInput, BrokerSettings, InputSettings, OffInput, PublishInput, RemoveInput, SetInput,
    },
};
pub use althing_context::Concluded;

use althing_operations::{Nothing, Op};

/// Shows the broker, the inputs and the connection.
pub const MQTT_SHOW: Op<Nothing, Status> = Op::new("query:mqtt.show.v1");
/// Lists the devices that announce themselves.
pub const MQTT_DISCOVER: Op<Nothing, Devices> = Op::new("query:mqtt.discover.v1");
/// Configures the broker.
pub const MQTT_SET: Op<SetInput, Concluded> = Op::new("action:mqtt.set.v1");
/// Removes the broker configuration.
pub const MQTT_OFF: Op<OffInput, Concluded> = Op::new("action:mqtt.off.v1");
/// Adds an input, which records a topic as a series.
pub const MQTT_ADD: Op<AddInput, Concluded> = Op::new("action:mqtt.add.v1");
/// Removes an input.
pub const MQTT_REMOVE: Op<RemoveInput, Concluded> = Op::new("action:mqtt.remove.v1");
/// Sends a message.
pub const MQTT_PUBLISH: Op<PublishInput, Nothing> = Op::new("action:mqtt.publish.v1");
