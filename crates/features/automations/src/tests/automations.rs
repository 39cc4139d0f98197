//! Tests automations in a single-node realm with a mock smart plug.

use super::{FOUNDER, SERIES, World, with};
use crate::api::NameInput;
use althing_context::Feature as _;
use althing_operations::{GrantTemplate, Nothing, Operation, RequiredGrant};
use althing_protocol::{Kind, Result, SYS, sys, v1};
use althing_readings::{Measurement, Quality, Recorder};
use althing_realm::{Freshness, now_us};
use althing_test_host::{key, refused, until};
use serde_json::{Value, json};
use std::sync::{Arc, Mutex};

const SET: &str = "action:automation.set.v1";
const REMOVE: &str = "action:automation.remove.v1";
const AUTHOR: u8 = 2;
const HOUR_US: u64 = 3_600_000_000;

type Plug = Mutex<Vec<String>>;

/// Returns the mock plug's operations. The input `hang` never completes.
fn plug_operations(plug: &Arc<Plug>) -> Vec<Operation> {
    let run = althing_operations::with(plug, |plug: Arc<Plug>, _, input: NameInput| async move {
        if input.name == "hang" {
            std::future::pending::<()>().await;
        }
        plug.lock().unwrap().push(input.name);
        Ok(Nothing {})
    });
    let need = |_: &NameInput| Ok(RequiredGrant::new(SYS, "plug"));
    let grant = GrantTemplate::new(SYS, "plug");
    vec![Operation::local_action("action:plug.set.v1", "Switches.", grant, need, run)]
}

async fn house() -> (World, Arc<Plug>) {
    let mut world = World::new().await;
    let plug = Arc::<Plug>::default();
    world.node.offer(&plug, plug_operations);
    world.restart().await;
    (world, plug)
}

fn send(message: &str) -> Value {
    json!({"operation": "action:plug.set.v1", "input": {"name": message}})
}

fn cool(fields: Value) -> Value {
    let when = json!({"kind": "limit", "series": SERIES, "above": -15});
    with(json!({"name": "cool", "when": when, "on": send("on"), "off": send("off")}), fields)
}

async fn has(plug: &Plug, messages: &[&str]) {
    until("the messages", async || plug.lock().unwrap().len() >= messages.len()).await;
    assert_eq!(*plug.lock().unwrap(), messages);
}

impl World {
    async fn automation_as(&self, caller: u8) -> Result<Value> {
        self.call_as(caller, "query:automation.show.v1", json!({"name": "cool"})).await
    }

    async fn give(&self, caller: u8, method: &str) {
        let subject = format!("key:{}", key(caller).public());
        let program = SYS.into();
        let method = method.into();
        self.run(sys::grant(&v1::Grant { subject, program, method, ..v1::Grant::default() })).await;
    }

    /// The ids of the grants that have exactly this method.
    async fn grants_for(&self, method: &str) -> Vec<u64> {
        let view = self.realm.view(Freshness::Linearizable).await.unwrap();
        let all = self.realm.grant_list(&view).unwrap();
        all.into_iter().filter(|(_, grant)| grant.method == method).map(|(id, _)| id).collect()
    }

    async fn automation_owes_nothing(&self) {
        until("the record", async || self.automation_as(FOUNDER).await.unwrap()["owes"] == false)
            .await;
    }

    async fn automation_fails(&self, words: &str) {
        let has_failed =
            |shown: Value| shown["failure"].as_str().is_some_and(|it| it.contains(words));
        until(words, async || has_failed(self.automation_as(FOUNDER).await.unwrap())).await;
    }
}

#[tokio::test]
async fn hung_automation_does_not_block_others_and_pause_is_respected() {
    let (world, plug) = house().await;
    world.call(SET, cool(json!({"name": "a", "on": send("hang")}))).await.unwrap();
    world.call(SET, cool(json!({}))).await.unwrap();
    world.measure(-9.0).await;
    has(&plug, &["on"]).await;
    let hanging = world.call(REMOVE, json!({"name": "a"})).await.unwrap();
    assert_eq!(hanging["name"], "a");

    let pause = async |paused: bool| {
        let input = json!({"name": "cool", "paused": paused});
        world.call("action:automation.pause.v1", input).await.unwrap()
    };
    assert_eq!(pause(true).await["state"], "paused");
    world.measure(-18.0).await;
    world.call(SET, cool(json!({"name": "witness", "when": {"kind": "limit", "series": SERIES, "below": 0}, "on": send("seen")}))).await.unwrap();
    has(&plug, &["on", "seen"]).await;
    pause(false).await;
    has(&plug, &["on", "seen", "off"]).await;
}

#[tokio::test]
async fn author_permissions_are_checked_on_every_action() {
    let (world, plug) = house().await;
    for method in ["automation", "list", "plug"] {
        refused(world.call_as(AUTHOR, SET, cool(json!({}))).await, Kind::Denied, method);
        world.give(AUTHOR, method).await;
    }
    world.call_as(AUTHOR, SET, cool(json!({}))).await.unwrap();
    world.measure(-9.0).await;
    has(&plug, &["on"]).await;
    world.automation_owes_nothing().await;

    world.run(sys::revoke(world.grants_for("plug").await[0])).await;
    // No action has failed yet.
    let problems = world.automations.problems(0).await.unwrap().present;
    assert_eq!(problems[0].title, "The automation cool can no longer switch");
    assert!(
        world.automation_as(FOUNDER).await.unwrap()["denied"]
            .as_str()
            .unwrap()
            .contains("sys/plug")
    );
    world.measure(-18.0).await;
    world.automation_fails("sys/plug").await;
    let problems = world.automations.problems(0).await.unwrap().present;
    assert!(problems[0].id == "automation-cool" && !format!("{problems:?}").contains(SERIES));
    assert_eq!(*plug.lock().unwrap(), ["on"]);
    world.give(AUTHOR, "plug").await;
    has(&plug, &["on", "off"]).await;

    world.give(3, "status").await;
    refused(world.automation_as(3).await, Kind::NotFound, "does not exist");
}

#[tokio::test]
async fn bad_rules_and_hostile_names_are_refused() {
    let (world, _) = house().await;
    let call =
        |operation: &str, input: Value| json!({"on": {"operation": operation, "input": input}});
    let limit = |fields| json!({"when": with(json!({"kind": "limit", "series": SERIES}), fields)});
    let night = json!({"from": "22:00", "to": "06:00"});
    for (fields, words) in [
        (json!({"name": "../alarms/x"}), "is not a valid name"),
        (json!({"name": "<b>\u{1b}[2J"}), "is not a valid name"),
        (limit(json!({})), "exactly one limit"),
        (limit(json!({"above": 1, "release": 2})), "swap"),
        (json!({"when": {"kind": "change", "series": SERIES}}), "is a single moment"),
        (json!({"when": {"kind": "time", "at": "24:00", "until": "*:*"}}), "like 18:30"),
        (json!({"only_between": night, "zone": "../zoneinfo/UTC"}), "is a path"),
        (json!({"only_between": {"from": "7:00", "to": "07:00"}}), "two different times"),
        (json!({"only_if": {"series": SERIES, "above": 9, "below": 5}}), "no value meets both"),
        (json!({"gap_seconds": u64::MAX}), "31 days"),
        (json!({"on": send(&"x".repeat(9_000))}), "8 KiB"),
        (call("action:plug.set.v1", json!({"nmae": "on"})), "unknown field"),
        (call("query:alarm.list.v1", json!({})), "no automation can run this"),
        (call(REMOVE, json!({"name": "cool"})), "no automation can run this"),
        (call("action:grant.revoke.v1", json!({"id": 1})), "no automation can run this"),
    ] {
        refused(world.call(SET, cool(fields)).await, Kind::Invalid, words);
    }
    for name in 0..64 {
        world.call(SET, cool(json!({"name": name.to_string()}))).await.unwrap();
    }
    refused(world.call(SET, cool(json!({}))).await, Kind::Exhausted, "which is the limit");
}

#[tokio::test]
async fn instructions_are_signed_by_a_least_privilege_key() {
    let (world, _) = house().await;
    let put = |key: &str| {
        let on = json!({"operation": "action:kv.put.v1", "input": {"key": key, "value": "1"}});
        cool(json!({"on": on, "off": null}))
    };
    refused(world.call(SET, put("/.althing/x")).await, Kind::Invalid, "no automation can run this");
    world.give(AUTHOR, "automation|list|put").await;
    refused(world.call_as(AUTHOR, SET, put("/warm")).await, Kind::Denied, "sys/grant");
    world.give(AUTHOR, "grant|revoke").await;
    for key in ["/first", "/warm"] {
        world.call_as(AUTHOR, SET, put(key)).await.unwrap();
        assert_eq!(world.grants_for("put").await.len(), 1);
    }
    world.measure(-9.0).await;
    until("the key", async || world.node.get("/warm").await.is_some()).await;

    // Revoking the author's grant takes effect even though the automation's key keeps its own.
    world.give(AUTHOR, "automation|list").await;
    world.run(sys::revoke(world.grants_for("automation|list|put").await[0])).await;
    world.measure(-18.0).await;
    until("off", async || world.automation_as(FOUNDER).await.unwrap()["state"] == "off").await;
    world.measure(-9.0).await;
    world.automation_fails("sys/put").await;
    world.call(REMOVE, json!({"name": "cool"})).await.unwrap();
    assert!(world.grants_for("put").await.is_empty());
}

#[tokio::test]
async fn notice_needs_no_grant_permission_and_identifies_its_transition() {
    let (world, _) = house().await;
    let input = json!({"text": "warm\u{1b}", "webhook": "phone"});
    let rule =
        cool(json!({"on": {"operation": "action:alarm.notify.v1", "input": input}, "off": null}));
    world.give(AUTHOR, "automation|list|alarm").await;
    world.call_as(AUTHOR, SET, rule).await.unwrap();
    world.measure(-9.0).await;
    until("the notice", async || !world.phone.notices().is_empty()).await;
    let [body] = &world.phone.notices()[..] else { panic!("expected exactly one notice") };
    assert_eq!(body["event"], "notice");
    assert!(body["text"] == "warm\u{fffd}" && body["id"].as_str().unwrap().starts_with("cool-"));
}

#[tokio::test]
async fn rule_change_updates_the_device_or_logs_why_not() {
    let (world, plug) = house().await;
    world.call(SET, cool(json!({}))).await.unwrap();
    world.measure(-9.0).await;
    has(&plug, &["on"]).await;
    world.automation_owes_nothing().await;
    world.call(SET, cool(json!({"on": send("1")}))).await.unwrap();
    has(&plug, &["on", "1"]).await;
    world.automation_owes_nothing().await;
    world.measure(-20.0).await;
    has(&plug, &["on", "1", "off"]).await;
    world.automation_owes_nothing().await;
    world.call(SET, cool(json!({"on": send("1"), "off": send("0")}))).await.unwrap();
    has(&plug, &["on", "1", "off", "0"]).await;
    world.automation_owes_nothing().await;

    world.measure(-9.0).await;
    has(&plug, &["on", "1", "off", "0", "1"]).await;
    let other = world.call(SET, cool(json!({"on": send("a"), "off": send("b")}))).await.unwrap();
    assert!(other["history"][0]["text"].as_str().unwrap().contains("switch it off yourself"));
}

#[tokio::test]
async fn a_call_to_an_unknown_program_is_refused_at_once() {
    let (world, _) = house().await;
    let input = json!({"program": "shoping", "method": "add"});
    let rule = cool(json!({"on": {"operation": "action:program.call.v1", "input": input}}));
    let error = world.call(SET, rule).await.unwrap_err();
    assert!(error.message.contains("shoping\": does not exist"), "{error}");
}

#[tokio::test]
async fn a_notice_to_an_unknown_webhook_is_refused_at_once() {
    let (world, _) = house().await;
    world.measure(-20.0).await;
    let input = json!({"text": "warm", "webhook": "nowhere"});
    let rule = cool(json!({"on": {"operation": "action:alarm.notify.v1", "input": input}}));
    assert_eq!(world.call(SET, rule).await.unwrap_err().message, "credential nowhere");
}

#[tokio::test]
async fn changing_the_series_still_switches_the_device_off() {
    let (world, plug) = house().await;
    world.call(SET, cool(json!({}))).await.unwrap();
    world.measure(-9.0).await;
    has(&plug, &["on"]).await;
    world.automation_owes_nothing().await;
    let cold = json!({"value": -30, "unit": "°C", "quality": "good", "time_us": now_us(), "interval_us": HOUR_US});
    world.run(sys::put("/readings/a/b/c", cold.to_string())).await;
    let when = json!({"kind": "limit", "series": "a/b/c", "above": -15});
    world.call(SET, cool(json!({"when": when}))).await.unwrap();
    has(&plug, &["on", "off"]).await;
}

#[tokio::test]
async fn transient_value_during_failover_triggers_once() {
    let (mut world, plug) = house().await;
    world.run(sys::grant(&althing_readings::grants()[0])).await;
    world.run(sys::grant(&althing_readings::grants()[1])).await;
    world.call(SET, cool(json!({"off": null}))).await.unwrap();
    world.node.stop(&world.automations).await;
    let measured = |(after_us, value)| Measurement {
        plugin: "dht22".into(),
        name: "temperature".into(),
        value: Some(value),
        unit: "°C".into(),
        quality: Quality::Good,
        time_us: now_us() + after_us,
        interval_us: HOUR_US,
        simulated: false,
    };
    let recorder =
        Recorder::under(Arc::clone(&world.realm), world.node.key.clone(), "kitchen".into());
    recorder.record([(1_000_000, -9.0), (2_000_000, -18.0)].map(measured).to_vec()).await.unwrap();

    world.automations = World::start(&world.node, &world.alarms, &world.mqtt);
    has(&plug, &["on"]).await;
    let switchings = async |world: &World| {
        world.automation_as(FOUNDER).await.unwrap()["history"].as_array().unwrap().len()
    };
    until("off", async || switchings(&world).await == 2).await;
    world.automation_owes_nothing().await;
    world.restart().await;
    let when = json!({"kind": "limit", "series": SERIES, "below": 0});
    world
        .call(SET, cool(json!({"name": "witness", "when": when, "on": send("seen")})))
        .await
        .unwrap();
    has(&plug, &["on", "seen"]).await;
    assert_eq!(switchings(&world).await, 2);
}
