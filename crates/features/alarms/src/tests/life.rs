//! Tests the alarm lifecycle, from creation to the final notice.

use super::*;
use crate::series::{record::PREFIX, watch::POLL_INTERVAL};

#[tokio::test]
async fn an_alarm_waits_then_fires_and_clears_once_across_leader_changes() {
    let mut world = World::new().await;
    let set = world.set(json!({"above": "-15,5", "for_seconds": 2, "mqtt": true})).await.unwrap();
    assert_eq!(set["rule"], "kitchen/dht22/temperature is above -15.5 °C or silent for 2s");
    let begun = Instant::now();
    world.measure(-12.25).await;
    until("trouble", async || world.show().await.unwrap()["alarm"]["state"] != "quiet").await;
    world.restart().await;
    world.inbox.events("phone", 1).await;
    assert!(begun.elapsed() >= Duration::from_millis(1_990));
    world.shows("/history/0/deliveries/0/state", "sent").await;
    world.shows("/history/0/deliveries/1/state", "sent").await;
    world.restart().await;
    world.measure(-18.0).await;
    assert_eq!(world.inbox.events("phone", 2).await, ["on", "off"]);
    world.inbox.events("alarms/freezer", 2).await;
    let bodies = world.inbox.of("phone");
    assert_eq!(bodies, world.inbox.of("alarms/freezer"));
    let [on, off] = &bodies[..] else { panic!("{bodies:?}") };
    assert_eq!(
        on["text"],
        "Alarm freezer: kitchen/dht22/temperature is above -15.5 °C (-12.25 °C)."
    );
    assert_eq!(off["text"], "Alarm freezer is over: kitchen/dht22/temperature is back at -18 °C.");
    assert!(on["firing"] == off["firing"] && on["id"] != off["id"]);
}

#[tokio::test]
async fn an_idle_realm_with_alarms_writes_nothing() {
    let mut world = World::new().await;
    world.set(json!({"name": "quiet", "above": 99, "silent": true})).await.unwrap();
    world.set(json!({"above": -99})).await.unwrap();
    world.shows("/history/0/deliveries/0/state", "sent").await;
    let index = *world.realm.applied().borrow();
    world.restart().await;
    // There is no condition to wait for, since nothing should happen. A slow machine just polls less often.
    tokio::time::sleep(4 * POLL_INTERVAL).await;
    assert_eq!(*world.realm.applied().borrow(), index);
}

#[tokio::test]
async fn offline_receiver_does_not_block_others_and_catches_up_in_order() {
    let world = World::new().await;
    world.inbox.down.lock().unwrap().insert("pager");
    world.set(json!({"webhooks": ["pager", "phone"]})).await.unwrap();
    world.measure(0.0).await;
    world.inbox.events("phone", 1).await;
    world.measure(-18.0).await;
    assert_eq!(world.inbox.events("phone", 2).await, ["on", "off"]);
    world.shows("/alarm/failing/0/to", "webhook:pager").await;
    let trial = world.call("action:alarm.try.v1", json!({"name": "freezer"})).await.unwrap();
    assert_eq!([0, 1].map(|n| trial["deliveries"][n]["state"].clone()), ["failed", "sent"]);
    world.inbox.down.lock().unwrap().clear();
    assert_eq!(world.inbox.events("pager", 2).await, ["on", "off"]);
    assert_eq!(world.show().await.unwrap()["alarm"]["failing"], json!([]));
}

#[tokio::test]
async fn changing_or_removing_a_firing_alarm_clears_it() {
    let world = World::new().await;
    world.set(json!({})).await.unwrap();
    world.measure(0.0).await;
    world.inbox.events("phone", 1).await;
    assert_eq!(world.set(json!({"for_seconds": 9})).await.unwrap()["state"], "on");
    world.set(json!({"above": -10})).await.unwrap();
    world.inbox.events("phone", 3).await;
    world.remove().await.unwrap();
    assert_eq!(world.inbox.events("phone", 4).await, ["on", "off", "on", "off"]);
    let bodies = world.inbox.of("phone");
    assert_eq!([&bodies[1]["end"], &bodies[3]["end"]], ["changed", "removed"]);
    until("it is gone", async || world.show().await.is_err()).await;
    assert_eq!(world.node.keys(PREFIX).await, 0);
}

#[tokio::test]
async fn a_second_removal_drops_undeliverable_notices() {
    let world = World::new().await;
    world.inbox.down.lock().unwrap().insert("phone");
    world.set(json!({"above": -99})).await.unwrap();
    world.shows("/alarm/state", "on").await;
    assert_eq!(world.remove().await.unwrap()["owes"], true);
    world.shows("/alarm/state", "removed").await;
    assert_eq!(world.remove().await.unwrap()["owes"], false);
    assert!(world.remove().await.unwrap_err().message.contains("does not exist"));
}

#[tokio::test]
async fn silence_fires_the_alarm_and_any_value_clears_it() {
    let world = World::new().await;
    world.set(json!({"above": null, "silent": true})).await.unwrap();
    until("silence", async || {
        world.write(json!({"value": 1, "interval_us": 400_000})).await;
        let silence = world.inbox.events("phone", 1);
        tokio::time::timeout(Duration::from_secs(5), silence).await.is_ok()
    })
    .await;
    assert_eq!(world.inbox.of("phone")[0]["cause"], "silent");
    world.measure(1.234_567_8e20).await;
    assert_eq!(world.inbox.events("phone", 2).await, ["on", "off"]);
}

#[tokio::test]
async fn transient_value_fires_only_alarms_without_a_delay() {
    use althing_readings::{Measurement, Quality, Recorder};
    let world = World::new().await;
    world.set(json!({})).await.unwrap();
    world.set(json!({"name": "patient", "for_seconds": 1, "webhooks": ["tablet"]})).await.unwrap();
    // This alarm fires immediately, which proves that the node has polled the series.
    world.set(json!({"name": "looked", "above": -99, "webhooks": ["bell"]})).await.unwrap();
    world.inbox.events("bell", 1).await;
    let begin_us = now_us();
    let measured = |(after_us, value)| Measurement {
        plugin: "dht22".into(),
        name: "temperature".into(),
        value: Some(value),
        unit: "°C".into(),
        quality: Quality::Good,
        time_us: begin_us + after_us,
        interval_us: 3_600_000_000,
        simulated: false,
    };
    let recorder = Recorder::under(Arc::clone(&world.realm), key(FOUNDER), "kitchen".into());
    recorder.record([(0, -18.0), (1, 4.5), (2, -19.0)].map(measured).into()).await.unwrap();
    assert_eq!(world.inbox.events("phone", 2).await, ["on", "off"]);
    assert!(world.inbox.of("phone")[0]["text"].as_str().unwrap().contains("4.5"));
    assert!(world.inbox.of("tablet").is_empty());
}
