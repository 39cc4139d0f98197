//! Tests invalid input, missing grants and an unrecognised alarm program.

use super::*;
use crate::actors::{ALARMS_MAX, INSTALL};
use crate::data::Message;
use crate::input::SECONDS_MAX;
use crate::series::UNIT_CHARS_MAX;
use althing_protocol::{Kind, actor};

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
        (json!({"above": null}), "has no condition"),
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
    assert!(world.actor().await.is_err());
}

#[tokio::test]
async fn setting_requires_read_access_to_the_series_and_only_nodes_message_the_actor() {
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
    let id = actors::id("freezer");
    for instruction in [actor::send(&id, "{}"), actor::request(&id, "{}"), actor::stop(&id)] {
        let error = world.realm.submit_as(&key(FOUNDER), vec![instruction]).await.unwrap_err();
        assert_eq!(error.kind, Kind::Denied, "{error}");
    }
}

#[tokio::test]
async fn errors_in_an_older_realm_name_each_setup_command() {
    let world = World::bare(Vec::new()).await;
    refused(world.set(json!({})).await, "run: althing grant role:node '*/spawn|");
    world.run(sys::grant(&crate::grants()[0])).await;
    refused(
        world.set(json!({})).await,
        &format!("the program alarm is not installed; run: {INSTALL}"),
    );
    world.deploy(DESCRIPTION).await;
    world.set(json!({})).await.unwrap();
}

#[tokio::test]
async fn unrelated_program_named_alarm_is_never_messaged() {
    assert!(
        include_str!("../../../../../packages/guests/alarm/althing.toml").contains(DESCRIPTION)
    );
    let world = World::new().await;
    world.set(json!({})).await.unwrap();
    world.deploy("Wakes me up").await;
    let step = world.actor().await.unwrap()["step"].clone();
    world.measure(0.0).await;
    refused(world.set(json!({"above": 1})).await, "another program has the name alarm");
    assert_eq!(world.alarms.list(Freshness::Local).await.unwrap().stalled, 1);
    tokio::time::sleep(3 * crate::watch::POLL_INTERVAL).await;
    assert_eq!(world.actor().await.unwrap()["step"], step);
    world.remove().await.unwrap();
    assert_eq!(world.alarms.list(Freshness::Linearizable).await.unwrap().stalled, 0);
}

#[tokio::test]
async fn maximum_number_of_alarms_can_fire_together() {
    let world = World::new().await;
    let spawn = async |n: usize| {
        let rule = Rule { name: n.to_string(), receivers: vec!["webhook:phone".into()], ..rule(0) };
        world.alarms.actors.spawn(&n.to_string(), &Message::Set { rule, at_ms: 0 }).await.unwrap();
    };
    futures::future::join_all((1..ALARMS_MAX).map(spawn)).await;
    world.set(json!({})).await.unwrap();
    refused(world.set(json!({"name": "more"})).await, "256 alarms, which is the limit");
    world.set(json!({"above": -14})).await.unwrap();
    world.measure(0.0).await;
    assert_eq!(world.inbox.events("phone", ALARMS_MAX).await.len(), ALARMS_MAX);
}

#[tokio::test]
async fn problem_alarms_require_the_status_grant_a_free_name_and_a_free_slot() {
    let world = World::new().await;
    let subject = "role:node".into();
    let program = "sys".into();
    let method = "get|put|delete".into();
    let prefix = "/.althing/nodes".into();
    world
        .run(sys::grant(&v1::Grant { subject, program, method, prefix, ..v1::Grant::default() }))
        .await;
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
