//! Tests invalid input, missing grants and limits.

use super::*;
use crate::input::SECONDS_MAX;
use crate::series::UNIT_CHARS_MAX;
use crate::series::record::{Change, PREFIX, RECORDS_MAX};
use althing_protocol::Kind;

#[track_caller]
fn refused(answer: Result<Value>, reason: &str) {
    let error = answer.unwrap_err();
    assert!(error.message.contains(reason), "{error}");
}

fn grant(n: u8, method: &str, prefix: &str) -> v1::Instruction {
    let subject = format!("key:{}", key(n).public());
    let program = "sys".into();
    sys::grant(&v1::Grant {
        subject,
        program,
        method: method.into(),
        prefix: prefix.into(),
        ..v1::Grant::default()
    })
}

#[tokio::test]
async fn invalid_input_is_rejected_without_creating_an_alarm() {
    let world = World::new().await;
    *world.inbox.lacks_broker.lock().unwrap() = true;
    for (fields, reason) in [
        (json!({"name": "Freezer"}), "use 1 to 64 characters from a-z"),
        (json!({"name": "a/b"}), "is not a valid name"),
        (json!({"name": "--help"}), "is not a valid name"),
        (json!({"name": "x".repeat(65)}), "is not a valid name"),
        (json!({"series": "freezer"}), "expected NODE/PLUGIN/NAME"),
        (json!({"series": "kitchen/dht22/temprature"}), "did you mean kitchen/dht22/temperature?"),
        (json!({"needs": true}), "either `needs`, or a series"),
        (json!({"series": ""}), "either `needs`, or a series"),
        (json!({"above": null, "silent": false}), "has no condition"),
        (json!({"above": "cold"}), "above \"cold\": is not a number"),
        (json!({"above": true}), "expected a number as the limit"),
        (json!({"below": 0}), "swap the limits"),
        (json!({"for_seconds": SECONDS_MAX + 1}), "the limit is 31 days"),
        (json!({"calm_seconds": 0}), "between 1 s and 31 days"),
        (json!({"webhooks": ["a", "b", "c", "d", "e"]}), "the limit is 4"),
        (json!({"webhooks": ["nowhere"]}), "credential nowhere"),
        (json!({"mqtt": true}), "no broker"),
    ] {
        refused(world.set(fields).await, reason);
    }
    world.write(json!({"value": 1, "unit": "x".repeat(UNIT_CHARS_MAX + 1)})).await;
    refused(world.set(json!({})).await, "its unit is not a single line");
    assert_eq!(world.node.keys(PREFIX).await, 0);
}

#[tokio::test]
async fn setting_requires_read_access_to_the_series_and_gives_no_access_to_the_record() {
    let world = World::new().await;
    let set = async |fields| world.call_as(2, "action:alarm.set.v1", freezer(fields)).await;
    refused(set(json!({})).await, "sys/alarm at freezer");
    world.run(grant(2, "alarm|status", "")).await;
    world.run(grant(2, "list", "/readings/kitchen/dht22/temperatur")).await;
    refused(set(json!({})).await, "sys/list at /readings/kitchen/dht22/temperature");
    refused(set(json!({"series": "kitchen/dht22/temperatur"})).await, "has no reading; `althing");
    world.set(json!({})).await.unwrap();
    assert_eq!(
        world.call_as(2, "query:alarm.list.v1", json!({})).await.unwrap()["alarms"],
        json!([])
    );
    refused(world.call_as(2, "query:alarm.show.v1", json!({"name": "freezer"})).await, "sys/list");
    world.run(grant(2, "list", "/readings/kitchen")).await;
    set(json!({})).await.unwrap();
    world.run(grant(2, "put|delete", "")).await;
    let forged = sys::put(format!("{PREFIX}freezer"), "{}");
    let error = world.realm.submit_as(&key(2), vec![forged]).await.unwrap_err();
    assert_eq!(error.kind, Kind::Denied, "{error}");
}

#[tokio::test]
async fn maximum_number_of_alarms_can_fire_together() {
    let world = World::new().await;
    let set = async |n: usize| {
        let rule = Rule { name: n.to_string(), receivers: vec!["webhook:phone".into()], ..rule(0) };
        world
            .alarms
            .series_alarms
            .apply(&n.to_string(), Change::Set { rule, at_ms: 0 })
            .await
            .unwrap();
    };
    futures::future::join_all((1..RECORDS_MAX).map(set)).await;
    world.set(json!({})).await.unwrap();
    refused(world.set(json!({"name": "more"})).await, "256 alarms, which is the limit");
    world.set(json!({"above": -14})).await.unwrap();
    world.measure(0.0).await;
    assert_eq!(world.inbox.events("phone", RECORDS_MAX).await.len(), RECORDS_MAX);
}

#[tokio::test]
async fn problem_alarms_require_the_status_grant_a_free_name_and_a_free_slot() {
    let world = World::new().await;
    let set = async |name: &str| {
        world.call_as(2, "action:alarm.set.v1", json!({"name": name, "needs": true})).await
    };
    world.run(grant(2, "alarm", "")).await;
    refused(set("0").await, "sys/status");
    world.run(grant(2, "status", "")).await;
    world.set(json!({})).await.unwrap();
    refused(set("freezer").await, "watches a series");
    for n in 0..crate::problems::record::RECORDS_MAX {
        set(&n.to_string()).await.unwrap();
    }
    refused(world.set(json!({"name": "0"})).await, "watches problems");
    refused(set("more").await, "which is the limit");
    set("0").await.unwrap();
}
