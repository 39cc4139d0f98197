//! Readings go out, and Home Assistant can find them.

use crate::{mosquitto::Mosquitto, node::Node, until};
use althing_protocol::{Kind, sys};
use serde_json::{Value, json};

const SERIES: &str = "kitchen/bme680/temperature";
const STATE: &str = "house/readings/kitchen/bme680/temperature";
const AVAILABILITY: &str = "house/readings/kitchen/bme680/temperature/availability";

#[tokio::test]
async fn a_reading_is_announced_goes_bad_and_stale_and_is_withdrawn() {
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
async fn all_is_sent_again_when_home_assistant_or_the_broker_comes_back() {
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
    // The last will of an earlier holder.
    broker.publish("house/status", &["-r", "-m", "offline"]).await;
    until("the correction", async || (witness.count("house/status") == 4).then_some(())).await;

    broker.kill().await;
    broker.start().await;
    let witness = broker.witness().await;
    witness.sees("house/status", "online").await;
    until("the same messages", async || (witness.last("kitchen") == before).then_some(())).await;
}

#[tokio::test]
async fn a_series_that_was_deleted_while_no_node_was_connected_is_withdrawn() {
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
async fn a_message_needs_no_lease() {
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
async fn a_message_goes_out_once_and_unchanged_with_a_grant_for_its_topic() {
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
