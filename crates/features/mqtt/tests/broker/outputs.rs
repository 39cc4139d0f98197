//! Tests publishing readings and Home Assistant discovery.

use crate::{mosquitto::Mosquitto, node::Node, until};
use althing_protocol::{Kind, sys};
use serde_json::{Value, json};

const SERIES: &str = "kitchen/bme680/temperature";
const STATE: &str = "house/readings/kitchen/bme680/temperature";
const AVAILABILITY: &str = "house/readings/kitchen/bme680/temperature/availability";

#[tokio::test]
async fn new_bad_stale_and_deleted_readings_update_the_broker() {
    let node = Node::new().await;
    let broker = Mosquitto::open().await;
    let witness = broker.witness().await;
    node.measure(SERIES, Some(21.5), 3_600).await;
    let imported = json!({"value": 1, "unit": "", "quality": "uncertain", "reason": "imported from a file", "time_us": 1, "interval_us": 1});
    node.submit(sys::put("/readings/import/log/a", imported.to_string())).await;
    node.set(&broker, json!({})).await;
    witness.sees("house/status", "online").await;
    assert_eq!(witness.count("/config"), 1, "the last value of a file is no sensor");
    let config: Value =
        serde_json::from_str(&witness.last("/config").pop_first().unwrap().1).unwrap();
    let told = ["state_topic", "unit_of_measurement", "device_class"].map(|field| &config[field]);
    assert_eq!(told, [STATE, "°C", "temperature"]);
    witness.sees(STATE, r#""value":21.5"#).await;

    for (value, interval_s, availability) in
        [(None, 3_600, "offline"), (Some(22.0), 3_600, "online"), (Some(23.0), 1, "offline")]
    {
        node.measure(SERIES, value, interval_s).await;
        witness.sees(AVAILABILITY, availability).await;
    }
    witness.sees(STATE, r#""value":23.0"#).await;
    node.submit(sys::delete(format!("/readings/{SERIES}"))).await;
    until("the withdrawal", async || witness.last("kitchen").is_empty().then_some(())).await;

    node.call("action:mqtt.off.v1", json!({})).await;
    witness.sees("house/status", "offline").await;
}

#[tokio::test]
async fn everything_is_republished_after_home_assistant_or_broker_restarts() {
    let node = Node::new().await;
    let mut broker = Mosquitto::open().await;
    let witness = broker.witness().await;
    node.measure(SERIES, Some(21.5), 3_600).await;
    node.set(&broker, json!({})).await;
    witness.sees("house/status", "online").await;
    let before = witness.last("kitchen");

    broker.publish("homeassistant/status", &["-m", "online"]).await;
    until("the repetition", async || (witness.count("house/status") == 2).then_some(())).await;
    assert_eq!([witness.count("/config"), witness.count(AVAILABILITY)], [2, 2]);
    // Simulate a late last will from a previous lease holder.
    broker.publish("house/status", &["-r", "-m", "offline"]).await;
    until("the correction", async || (witness.count("house/status") == 4).then_some(())).await;

    broker.kill().await;
    broker.start().await;
    let witness = broker.witness().await;
    witness.sees("house/status", "online").await;
    until("the same messages", async || (witness.last("kitchen") == before).then_some(())).await;
}

#[tokio::test]
async fn series_deleted_while_disconnected_is_removed_from_the_broker() {
    let mut node = Node::new().await;
    let broker = Mosquitto::open().await;
    let witness = broker.witness().await;
    node.measure(SERIES, Some(21.5), 3_600).await;
    node.measure("attic/dht22/temperature", Some(9.0), 3_600).await;
    node.set(&broker, json!({})).await;
    witness.sees("house/status", "online").await;
    let attic = witness.last("attic");
    node.stop(&node.mqtt).await;
    witness.sees("house/status", "offline").await;
    node.submit(sys::delete(format!("/readings/{SERIES}"))).await;
    node.resume();
    until("the withdrawal", async || witness.last("kitchen").is_empty().then_some(())).await;
    assert_eq!((attic.len(), witness.last("attic")), (3, attic));
}

#[tokio::test]
async fn publishing_does_not_require_the_lease() {
    let node = Node::new().await;
    let mut broker = Mosquitto::open().await;
    let publish = async |topic| node.mqtt.publish(topic, &json!({"id": 7})).await;
    assert_eq!(publish("alarms/a").await.unwrap_err().kind, Kind::NotFound);
    node.stop(&node.mqtt).await;
    node.set(&broker, json!({})).await;
    let witness = broker.witness().await;
    publish("alarms/a").await.unwrap();
    witness.sees("house/alarms/a", r#"{"id":7}"#).await;
    assert_eq!(publish("alarms/#").await.unwrap_err().kind, Kind::Invalid);
    broker.kill().await;
    assert_eq!(publish("alarms/a").await.unwrap_err().kind, Kind::Unavailable);
}

#[tokio::test]
async fn publish_requires_a_topic_grant_and_sends_the_payload_once_unchanged() {
    const PUBLISH: &str = "action:mqtt.publish.v1";
    let node = Node::new().await;
    let broker = Mosquitto::open().await;
    let guest = 2;
    node.refuses(PUBLISH, json!({"topic": "a", "payload": ""}), "althing mqtt set").await;
    node.stop(&node.mqtt).await;
    node.set(&broker, json!({})).await;
    node.submit(sys::grant(&althing_protocol::v1::Grant {
        subject: format!("key:{}", althing_test_host::key(guest).public()),
        program: "sys".into(),
        method: "mqtt.publish".into(),
        prefix: "cmnd/plug".into(),
        ..Default::default()
    }))
    .await;
    let witness = broker.witness().await;
    let payload = r#"{ "b": 1.0,"a":"ü" } "#;
    let publish = |topic| node.call_as(guest, PUBLISH, json!({"topic": topic, "payload": payload}));
    publish("cmnd/plug/POWER").await.unwrap();
    assert_eq!(publish("cmnd/plug2/POWER").await.unwrap_err().kind, Kind::Denied);
    assert_eq!(publish("cmnd/plug/#").await.unwrap_err().kind, Kind::Invalid);
    node.refuses(PUBLISH, json!({"topic": "a", "payload": "a".repeat(300_000)}), "262144").await;
    node.call(PUBLISH, json!({"topic": "cmnd/kept", "payload": "1", "retain": true})).await;
    witness.sees("cmnd/kept", "1").await;
    assert_eq!((witness.count("/POWER"), &*witness.last("cmnd")["cmnd/plug/POWER"]), (1, payload));
    let late = broker.witness().await;
    late.sees("cmnd/kept", "1").await;
    assert_eq!(late.count("/POWER"), 0);
}
