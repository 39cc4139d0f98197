//! The mock's schedules, sensors, notices and devices.

use super::MockHost;
use crate::{
    Result,
    extension::{Event, Firing, Published, Reading, ops},
};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

impl MockHost {
    /// Queues a firing of a schedule.
    pub fn fire(&self, firing: &Firing) {
        self.emit(Event::Other { topic: Firing::TOPIC.into(), payload: json!(firing).to_string() });
    }

    /// Queues a reading.
    pub fn measure(&self, reading: &Reading) {
        self.emit(Event::Other {
            topic: Reading::TOPIC.into(),
            payload: json!(reading).to_string(),
        });
    }

    /// Queues an event that `contract` emitted.
    pub fn emit_from_contract(&self, contract: &str, topic: &str, payload: Value) {
        let mut state = self.state.borrow_mut();
        state.tree.index += 1;
        let event = Published {
            topic: format!("program:{contract}/{topic}"),
            publisher: format!("program:{contract}"),
            payload,
            index: state.tree.index,
            time_us: state.tree.now_us(),
        };
        state.events.push_back(Event::Published(event));
    }

    /// The notices sent so far.
    pub fn notices(&self) -> Vec<ops::Notify> {
        self.state.borrow().tree.notices.clone()
    }

    /// The MQTT messages published so far.
    pub fn mqtt_messages(&self) -> Vec<ops::PublishMqtt> {
        self.state.borrow().tree.mqtt_messages.clone()
    }

    /// The demands on devices so far.
    pub fn demands(&self) -> Vec<ops::Demand> {
        self.state.borrow().tree.demands.clone()
    }
}

/// Runs an operation whose only effect is outside the realm.
pub(super) fn record<T: DeserializeOwned>(inputs: &mut Vec<T>, input: Value) -> Result<Value> {
    inputs.push(serde_json::from_value(input)?);
    Ok(json!({}))
}
