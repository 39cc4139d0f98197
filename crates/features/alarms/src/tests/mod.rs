//! Tests alarms in a single-node realm, using mock receivers.

mod life;
mod migration;
mod records;
mod refusals;

use crate::rule::{Condition, Rule};
use crate::{Alarms, Receivers, receivers::credential};
use althing_protocol::{Error, Result, sys, v1};
use althing_realm::{Freshness, Realm, now_us};
use althing_test_host::{OWNER as FOUNDER, TestHost, TestNode, key, until};
use futures::future::BoxFuture;
use serde_json::{Value, json};
use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex},
    time::{Duration, Instant},
};

const SERIES: &str = "kitchen/dht22/temperature";

/// Returns a rule that triggers above -15, below -30, or on silence.
pub(crate) fn rule(for_ms: u64) -> Rule {
    let series = SERIES.into();
    let unit = "°C".into();
    let condition = Condition {
        series,
        unit,
        above: Some(-15.0),
        below: Some(-30.0),
        silent: true,
        is_state: false,
    };
    let name = "freezer".into();
    let by = "me".into();
    Rule { name, condition, for_ms, calm_ms: 60_000, receivers: vec!["mqtt".into()], by }
}

/// Mock receivers. Accepts every webhook name except `nowhere`.
#[derive(Default)]
struct Inbox {
    got: Mutex<Vec<(String, Value)>>,
    down: Mutex<BTreeSet<&'static str>>,
    lacks_broker: Mutex<bool>,
}

impl Receivers for Inbox {
    fn check<'a>(&'a self, to: &'a str) -> BoxFuture<'a, Result<()>> {
        let checked = match credential(to) {
            Some("nowhere") => Err(Error::not_found("credential nowhere")),
            None if *self.lacks_broker.lock().unwrap() => Err(Error::not_found("no broker")),
            _ => Ok(()),
        };
        Box::pin(async { checked })
    }

    fn send<'a>(&'a self, to: &'a str, body: &'a Value) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let topic = format!("alarms/{}", body["alarm"].as_str().unwrap());
            let to = credential(to).unwrap_or(&topic);
            if self.down.lock().unwrap().contains(to) {
                return Err(Error::unavailable(format!("{to}: is down {}", "€".repeat(999))));
            }
            self.got.lock().unwrap().push((to.to_owned(), body.clone()));
            Ok(())
        })
    }
}

impl Inbox {
    fn of(&self, to: &str) -> Vec<Value> {
        let got = self.got.lock().unwrap();
        got.iter().filter(|(at, _)| at == to).map(|(_, body)| body.clone()).collect()
    }

    /// Waits until `to` has received `count` bodies, and returns their events.
    async fn events(&self, to: &str, count: usize) -> Vec<String> {
        until(&format!("{to} has {count}"), async || self.of(to).len() >= count).await;
        self.of(to).iter().map(|body| body["event"].as_str().unwrap().to_owned()).collect()
    }
}

struct World {
    node: TestNode,
    realm: Arc<Realm>,
    alarms: Arc<Alarms>,
    inbox: Arc<Inbox>,
}

impl World {
    /// Creates a realm with a normal freezer reading.
    async fn new() -> Self {
        Self::on(TestHost::new(record_grants())).await
    }

    async fn on(host: TestHost) -> Self {
        let world = Self::of(host.node().await, Arc::default());
        world.measure(-18.0).await;
        world
    }

    fn of(node: TestNode, inbox: Arc<Inbox>) -> Self {
        Self { alarms: Self::start(&node, &inbox), realm: Arc::clone(&node.realm), node, inbox }
    }

    fn start(node: &TestNode, inbox: &Arc<Inbox>) -> Arc<Alarms> {
        node.add(|context| Alarms::sending_to(context, Arc::<Inbox>::clone(inbox)))
    }

    /// Restarts the feature, losing in-memory state as a leader change would.
    async fn restart(&mut self) {
        self.node.stop(&self.alarms).await;
        self.alarms = Self::start(&self.node, &self.inbox);
    }

    /// Restarts the whole node.
    async fn reopen(self) -> Self {
        let Self { node, realm, alarms, inbox } = self;
        drop((realm, alarms));
        Self::of(node.reopen().await, inbox)
    }

    async fn call(&self, operation: &str, input: Value) -> Result<Value> {
        self.call_as(FOUNDER, operation, input).await
    }

    async fn call_as(&self, n: u8, operation: &str, input: Value) -> Result<Value> {
        self.node.call_as(n, operation, input).await
    }

    async fn run(&self, instruction: v1::Instruction) {
        self.node.submit(instruction).await;
    }

    async fn measure(&self, value: f64) {
        self.write(json!({"value": value})).await;
    }

    /// Writes a reading that stays fresh for hours, unless `fields` say otherwise.
    async fn write(&self, fields: Value) {
        let reading = json!({"unit": "°C", "quality": "good", "time_us": now_us(), "interval_us": 3_600_000_000_u64});
        self.run(sys::put(format!("/readings/{SERIES}"), with(reading, fields).to_string())).await;
    }

    async fn set(&self, fields: Value) -> Result<Value> {
        self.call("action:alarm.set.v1", freezer(fields)).await
    }

    async fn remove(&self) -> Result<Value> {
        self.call("action:alarm.remove.v1", json!({"name": "freezer"})).await
    }

    async fn show(&self) -> Result<Value> {
        self.call("query:alarm.show.v1", json!({"name": "freezer"})).await
    }

    /// Waits until the JSON of `show` has `value` at `pointer`.
    async fn shows(&self, pointer: &str, value: &str) {
        until(pointer, async || {
            self.show().await.unwrap().pointer(pointer).is_some_and(|it| it == value)
        })
        .await;
    }
}

fn record_grants() -> Vec<v1::Grant> {
    althing_context::access::grants(&[key(FOUNDER).public()])
}

fn freezer(fields: Value) -> Value {
    with(
        json!({"name": "freezer", "series": SERIES, "above": -15, "calm_seconds": 1, "webhooks": ["phone"]}),
        fields,
    )
}

fn with(mut object: Value, fields: Value) -> Value {
    object.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    object
}
