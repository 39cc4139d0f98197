//! A node with capsules, credentials, HTTP, MQTT and readings.

use crate::{mosquitto::Mosquitto, until};
use althing_mqtt::{Mqtt, State, Status, Trouble};
use althing_operations::Freshness;
use althing_outbound::Outbound;
use althing_protocol::sys;
use althing_realm::now_us;
use althing_test_host::{TestHost, TestNode};
use serde_json::{Value, json};
use std::{ops::Deref, sync::Arc};

pub(crate) struct Node {
    node: TestNode,
    pub(crate) outbound: Arc<Outbound>,
    pub(crate) mqtt: Arc<Mqtt>,
}

impl Deref for Node {
    type Target = TestNode;

    fn deref(&self) -> &TestNode {
        &self.node
    }
}

impl Node {
    /// Creates a single-node realm with the same setup as `althing init`.
    pub(crate) async fn new() -> Self {
        let grants = [althing_readings::grants(), althing_context::lease::grants()].concat();
        Self::of(TestHost::new(grants).with_capsules().node().await)
    }

    /// Adds another voter to the realm.
    pub(crate) async fn invite(&self, n: u8) -> Self {
        Self::of(self.node.invite(n).await)
    }

    fn of(node: TestNode) -> Self {
        let capsules = node.capsules();
        node.offer(&node.realm, althing_readings::operations);
        let outbound = node.add(|context| Outbound::new(context, &capsules));
        let mqtt = node.add(|context| Mqtt::new(context, &outbound));
        Self { node, outbound, mqtt }
    }

    /// Restarts the stopped MQTT service.
    pub(crate) fn resume(&mut self) {
        self.mqtt = self.node.add(|context| Mqtt::new(context, &self.outbound));
    }

    /// Records a temperature. `None` records a bad-quality reading.
    pub(crate) async fn measure(&self, series: &str, value: Option<f64>, interval_s: u64) {
        let quality = if value.is_some() { "good" } else { "bad" };
        let reading = json!({"value": value, "unit": "°C", "quality": quality, "time_us": now_us(),
            "interval_us": interval_s * 1_000_000});
        self.submit(sys::put(format!("/readings/{series}"), reading.to_string())).await;
    }

    /// Sets the broker, with the base topic `house` and the settings in `more`.
    pub(crate) async fn set(&self, broker: &Mosquitto, mut more: Value) {
        (more["address"], more["topic"]) = (broker.address().into(), "house".into());
        self.call("action:mqtt.set.v1", more).await;
    }

    pub(crate) async fn connected(&self) -> Status {
        self.status("a connection", |status| status.state == State::Connected).await
    }

    /// Waits until the status reports a problem whose reason contains `words`.
    pub(crate) async fn troubled(&self, words: &str) -> Trouble {
        let has =
            |status: &Status| status.trouble.as_ref().is_some_and(|it| it.reason.contains(words));
        self.status(words, has).await.trouble.unwrap()
    }

    pub(crate) async fn status(&self, what: &str, is_so: impl Fn(&Status) -> bool) -> Status {
        until(what, async || self.mqtt.status(Freshness::Linearizable).await.ok().filter(&is_so))
            .await
    }
}
