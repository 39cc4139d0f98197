//! Tests device discovery.

use crate::{inputs::reading, mosquitto::Mosquitto, node::Node, until};
use serde_json::json;

#[tokio::test]
async fn smart_plug_is_discovered_recorded_and_switched() {
    let mut node = Node::new().await;
    let broker = Mosquitto::open().await;
    let plug = broker.witness().await;
    let announcement = json!({"dev": {"ids": "0x17", "name": "Plug"}, "~": "z/plug", "stat_t": "~", "cmps": {
        "relay": {"p": "switch", "cmd_t": "~/set", "val_tpl": "{{ value_json.state }}"},
        "power": {"p": "sensor", "unit_of_meas": "W", "val_tpl": "{{ value_json.power }}"}}});
    broker
        .publish("homeassistant/device/0x17/config", &["-r", "-m", &announcement.to_string()])
        .await;
    broker.publish("homeassistant/sensor/broken/config", &["-r", "-m", "{"]).await;
    node.stop(&node.mqtt).await;
    node.set(&broker, json!({})).await;

    let found = node.call("query:mqtt.discover.v1", json!({})).await;
    let entities = found["entities"].as_object().unwrap();
    assert_eq!(entities.keys().collect::<Vec<_>>(), ["plug/power", "plug/relay"]);
    for (name, entity) in entities {
        let mut input = entity["input"].clone();
        input["name"] = name.as_str().into();
        node.call("action:mqtt.add.v1", input).await;
    }
    node.resume();
    node.connected().await;

    let command = json!({"topic": entities["plug/relay"]["command_topic"], "payload": "ON"});
    node.call("action:mqtt.publish.v1", command).await;
    plug.sees("z/plug/set", "ON").await;
    broker.publish("z/plug", &["-m", r#"{"state":"ON","power":41}"#]).await;
    let power = until("the power", async || reading(&node, "plug/power").await).await;
    assert_eq!((&power["value"], &power["unit"]), (&json!(41.0), &json!("W")));
    assert_eq!(reading(&node, "plug/relay").await.unwrap()["value"], 1.0);
}
