//! Decision unit tests and single-node integration tests.

mod automations;
mod deciding;
mod everyday;
mod records;

use crate::Automations;
use althing_alarms::{Alarms, Receivers};
use althing_mqtt::Mqtt;
use althing_protocol::{Error, Result, sys, v1};
use althing_realm::{Realm, now_us};
use althing_test_host::{OWNER as FOUNDER, TestHost, TestNode, key};
use futures::future::{BoxFuture, ready};
use parking_lot::Mutex;
use serde_json::{Value, json};
use std::sync::Arc;

const SERIES: &str = "kitchen/dht22/temperature";
const NODE: u8 = 200;

/// A mock webhook that records notices in memory.
#[derive(Default)]
struct Phone(Mutex<Vec<Value>>);

impl Phone {
    fn notices(&self) -> Vec<Value> {
        self.0.lock().clone()
    }
}

impl Receivers for Phone {
    fn check<'a>(&'a self, to: &'a str) -> BoxFuture<'a, Result<()>> {
        Box::pin(ready(match to.trim_start_matches("webhook:") {
            "phone" => Ok(()),
            other => Err(Error::not_found(format!("credential {other}"))),
        }))
    }

    fn send<'a>(&'a self, to: &'a str, body: &'a Value) -> BoxFuture<'a, Result<()>> {
        assert_eq!(to, "webhook:phone");
        self.0.lock().push(body.clone());
        Box::pin(ready(Ok(())))
    }
}

struct World {
    node: TestNode,
    realm: Arc<Realm>,
    alarms: Arc<Alarms>,
    mqtt: Arc<Mqtt>,
    automations: Arc<Automations>,
    phone: Arc<Phone>,
}

impl World {
    /// Creates a realm with a normal freezer reading.
    async fn new() -> Self {
        let grants = althing_context::access::grants(&[key(FOUNDER).public()]);
        let node = TestHost { node_key: NODE, ..TestHost::new(grants) }.node().await;
        let phone = Arc::<Phone>::default();
        let alarms = node.add(|context| Alarms::sending_to(context, Arc::<Phone>::clone(&phone)));
        let capsules = node.capsules();
        let outbound = node.add(|context| althing_outbound::Outbound::new(context, &capsules));
        let mqtt = node.add(|context| Mqtt::new(context, &outbound));
        let automations = Self::start(&node, &alarms, &mqtt);
        let world = Self { realm: Arc::clone(&node.realm), node, alarms, mqtt, automations, phone };
        world.measure(-18.0).await;
        world
    }

    fn start(node: &TestNode, alarms: &Arc<Alarms>, mqtt: &Arc<Mqtt>) -> Arc<Automations> {
        let capsules = node.capsules();
        node.add(|context| Automations::new(context, &capsules.keyring, alarms, mqtt))
    }

    /// Starts the feature again, so that it can call the operations that the test has added.
    async fn restart(&mut self) {
        self.node.stop(&self.automations).await;
        self.automations = Self::start(&self.node, &self.alarms, &self.mqtt);
    }

    async fn call(&self, operation: &str, input: Value) -> Result<Value> {
        self.call_as(FOUNDER, operation, input).await
    }

    async fn call_as(&self, caller: u8, operation: &str, input: Value) -> Result<Value> {
        self.node.call_as(caller, operation, input).await
    }

    async fn run(&self, instruction: v1::Instruction) {
        self.node.submit(instruction).await;
    }

    /// Writes a reading that stays fresh for hours.
    async fn measure(&self, value: f64) {
        let reading = json!({
            "value": value, "unit": "°C", "quality": "good", "time_us": now_us(), "interval_us": 3_600_000_000_u64,
        });
        self.run(sys::put(format!("/readings/{SERIES}"), reading.to_string())).await;
    }
}

fn with(mut object: Value, fields: Value) -> Value {
    object.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    object
}
