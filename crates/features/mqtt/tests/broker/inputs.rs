//! Tests recording topics as series.

use crate::{mosquitto::Mosquitto, node::Node, until};
use althing_realm::now_us;
use serde_json::{Value, json};
use std::fs;

const ADD: &str = "action:mqtt.add.v1";

/// Sets the broker with these inputs, and waits until the node has subscribed to them.
pub(crate) async fn subscribed(broker: &Mosquitto, inputs: &[Value]) -> Node {
    let mut node = Node::new().await;
    node.stop(&node.mqtt).await;
    node.set(broker, json!({})).await;
    for input in inputs {
        node.call(ADD, input.clone()).await;
    }
    node.resume();
    node.connected().await;
    node
}

pub(crate) async fn reading(node: &Node, name: &str) -> Option<Value> {
    serde_json::from_slice(&node.get(&format!("/readings/mqtt-in/{name}")).await?).ok()
}

#[tokio::test]
async fn messages_are_recorded_with_history_and_not_republished() {
    let broker = Mosquitto::open().await;
    broker.publish("old", &["-r", "-m", "1"]).await;
    let inputs = [
        json!({"name": "old/value", "topic": "old"}),
        json!({"name": "freezer/temperature", "topic": "z/freezer", "field": "temperature", "unit": "°C"}),
        json!({"name": "freezer/typo", "topic": "z/freezer", "field": "tempreature"}),
    ];
    let node = subscribed(&broker, &inputs).await;
    let witness = broker.witness().await;
    broker.publish("z/freezer", &["-r", "-m", r#"{"temperature":-18.5}"#]).await;
    let found = until("a reading", async || reading(&node, "freezer/temperature").await).await;
    assert_eq!((&found["value"], &found["unit"]), (&json!(-18.5), &json!("°C")));
    let typo = reading(&node, "freezer/typo").await.unwrap();
    assert!(typo["reason"].as_str().unwrap().contains("has no field \"tempreature\""), "{typo}");
    assert_eq!(reading(&node, "old/value").await.unwrap()["value"], 1.0, "the retained state");
    let range = json!({"series": "mqtt-in/freezer/temperature", "from_us": now_us() - 600_000_000, "to_us": now_us()});
    let history = node.call("query:readings.history.v1", range).await.to_string();
    assert!(history.contains("-18.5"), "{history}");

    node.measure("kitchen/a/b", Some(1.0), 3_600).await;
    witness.sees("house/readings/kitchen/a/b/availability", "online").await;
    assert_eq!(witness.last("mqtt-in"), [].into());

    node.call("action:mqtt.remove.v1", json!({"name": "mqtt-in/freezer/typo"})).await;
    node.call(ADD, json!({"name": "late/value", "topic": "late"})).await;
    until("the new input", async || {
        broker.publish("late", &["-m", "5"]).await;
        reading(&node, "late/value").await
    })
    .await;
    until("the removal", async || reading(&node, "freezer/typo").await.is_none().then_some(()))
        .await;
    assert_eq!(broker.logins(), 1, "other inputs need no other connection");
}

/// Returns the last minute's values. Values within 12 ms are merged into one row.
pub(crate) async fn history(node: &Node, name: &str) -> Vec<f64> {
    let range = json!({"series": format!("mqtt-in/{name}"), "from_us": now_us() - 60_000_000, "points": 5_000});
    let history = node.call("query:readings.history.v1", range).await;
    history["mean"].as_array().unwrap().iter().filter_map(Value::as_f64).collect()
}

#[tokio::test]
async fn changes_are_recorded_and_floods_are_reported_without_delaying_others() {
    let broker = Mosquitto::open().await;
    let inputs = [
        json!({"name": "door/state", "topic": "door", "field": "state", "map": {"ajar": 0.5}}),
        json!({"name": "meter/power", "topic": "power"}),
    ];
    let node = subscribed(&broker, &inputs).await;
    let door = async {
        for word in ["closed", "OPEN", "", "closed", "ajar"] {
            let message = format!(r#"{{"state":"{word}","temperature":-nan}}"#);
            broker.publish("door", &["-m", &message]).await;
            tokio::time::sleep(std::time::Duration::from_millis(300)).await;
        }
    };
    tokio::join!(door, broker.publish("power", &["-m", "1", "--repeat", "900"]));
    until("the last state", async || {
        reading(&node, "door/state").await.filter(|it| it["value"] == 0.5)
    })
    .await;
    assert_eq!(history(&node, "door/state").await, [0.0, 1.0, 0.0, 0.5]);
    assert!(!node.troubled("The device meter sends too much").await.may_pass);
}

#[tokio::test]
async fn flood_writes_few_log_entries() {
    let broker = Mosquitto::open().await;
    let node = subscribed(&broker, &[json!({"name": "meter/power", "topic": "power"})]).await;
    // Trigger flood detection first, since the initial messages are written individually.
    broker.publish("power", &["-m", "0", "--repeat", "500"]).await;
    node.troubled("sends too much").await;
    let (before, begun) = (*node.realm.applied().borrow(), std::time::Instant::now());
    broker.publish("power", &["-m", "1", "--repeat", "500"]).await;
    broker.publish("power", &["-m", "2"]).await;
    until("the last value", async || {
        reading(&node, "meter/power").await.filter(|it| it["value"] == 2.0)
    })
    .await;
    let entries = *node.realm.applied().borrow() - before;
    assert!(entries <= 3 + begun.elapsed().as_secs() / 4, "{entries}");
}

#[tokio::test]
async fn oversized_message_is_reported_and_the_node_reconnects() {
    let broker = Mosquitto::open().await;
    let node = subscribed(&broker, &[json!({"name": "camera/picture", "topic": "camera"})]).await;
    fs::write(broker.path("huge"), vec![b'1'; 2 << 20]).unwrap();
    broker.publish("camera", &["-r", "-f", broker.path("huge").to_str().unwrap()]).await;
    node.troubled("the limit is 1048576").await;
    node.call("action:mqtt.remove.v1", json!({"name": "camera/picture"})).await;
    node.connected().await;
}

#[tokio::test]
async fn invalid_input_is_rejected() {
    let node = Node::new().await;
    let broker = Mosquitto::open().await;
    node.refuses(ADD, json!({"name": "a/b", "topic": "t"}), "althing mqtt set").await;
    node.set(&broker, json!({})).await;
    for (input, words) in [
        (json!({"name": "a", "topic": "t"}), "DEVICE/NAME"),
        (json!({"name": "a/B", "topic": "t"}), "a-z"),
        (json!({"name": "a/b", "topic": "t/#"}), "wildcard"),
        (json!({"name": "a/b", "topic": "house/readings/a/b/c"}), "would loop"),
        (json!({"name": "a/b", "topic": "t", "unit": "u".repeat(17)}), "16 bytes"),
        (json!({"name": "a/b", "topic": "t", "field": "f".repeat(129)}), "128 bytes"),
        (json!({"name": "a/b", "topic": "t", "interval_s": 4}), "5 s to 31 days"),
        (json!({"name": "a/b", "topic": "t", "map": {"a\n": 1}}), "the map may have"),
    ] {
        node.refuses(ADD, input, words).await;
    }
    node.call(ADD, json!({"name": "a/b", "topic": "t/u"})).await;
    node.refuses(
        "action:mqtt.set.v1",
        json!({"address": broker.address(), "topic": "t"}),
        "would loop",
    )
    .await;
}
