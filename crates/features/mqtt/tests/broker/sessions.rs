//! Tests that failover neither loses nor duplicates messages, and that offline devices remain offline.

use crate::{
    inputs::{history, reading, subscribed},
    mosquitto::Mosquitto,
    node::Node,
    until,
};
use althing_realm::now_us;
use serde_json::{Value, json};
use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpStream},
};

fn leak() -> Value {
    json!({"name": "boiler/leak", "topic": "boiler/leak", "kind": "state"})
}

async fn comes_to(node: &Node, name: &str, field: &str, expected: impl Into<Value>) -> Value {
    let what = format!("the {field} of {name}");
    let expected = expected.into();
    until(&what, async || reading(node, name).await.filter(|it| it[field] == expected)).await
}

async fn gaps(node: &Node, name: &str) -> usize {
    let range = json!({"series": format!("mqtt-in/{name}"), "from_us": now_us() - 600_000_000});
    node.call("query:readings.history.v1", range).await["gaps"].as_array().map_or(0, Vec::len)
}

#[tokio::test]
async fn qos_1_and_retained_states_survive_a_disconnect_and_others_show_a_gap() {
    let broker = Mosquitto::open().await;
    let state = |name: &str| json!({"name": name, "topic": name, "kind": "state"});
    let mut node =
        subscribed(&broker, &[leak(), state("door/retained"), state("door/plain")]).await;
    let send = async |payload| {
        broker.publish("boiler/leak", &["-m", payload]).await;
        broker.publish("door/retained", &["-q", "0", "-r", "-m", payload]).await;
        broker.publish("door/plain", &["-q", "0", "-m", payload]).await;
    };
    send("OFF").await;
    for name in ["boiler/leak", "door/retained", "door/plain"] {
        comes_to(&node, name, "value", 0.0).await;
    }

    node.stop(&node.mqtt).await;
    broker.witness().await.sees("house/status", "offline").await;
    send("ON").await;
    node.resume();
    comes_to(&node, "boiler/leak", "value", 1.0).await;
    comes_to(&node, "door/retained", "value", 1.0).await;
    assert_eq!(reading(&node, "door/plain").await.unwrap()["value"], 0.0);
    assert_eq!([gaps(&node, "boiler/leak").await, gaps(&node, "door/plain").await], [0, 1]);
    assert_eq!(node.connected().await.reliable, ["boiler/leak".to_owned()].into());
}

#[tokio::test]
async fn a_long_backlog_is_not_a_flood() {
    let broker = Mosquitto::open().await;
    let mut node = subscribed(&broker, &[json!({"name": "meter/power", "topic": "power"})]).await;
    node.stop(&node.mqtt).await;
    broker.publish("power", &["-m", "1", "--repeat", "299"]).await;
    broker.publish("power", &["-m", "2"]).await;
    node.resume();
    comes_to(&node, "meter/power", "value", 2.0).await;
    assert_eq!(values(&node, "meter/power").await.len(), 300);
}

/// Returns all raw values, even those only a microsecond apart.
async fn values(node: &Node, name: &str) -> Vec<f64> {
    let view = node.realm.view(althing_realm::Freshness::Linearizable).await.unwrap();
    let series = format!("mqtt-in/{name}").parse().unwrap();
    let newest = althing_readings::reading(&view, &series).unwrap().unwrap();
    newest.values_since(&view, 0).unwrap().iter().filter_map(|reading| reading.value).collect()
}

/// A proxy between a node and the broker that can drop everything the node sends.
struct Relay {
    address: String,
    is_deaf: Arc<AtomicBool>,
}

impl Relay {
    async fn to(broker: &Mosquitto) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = format!("mqtt://{}", listener.local_addr().unwrap());
        let relay = Self { address, is_deaf: Arc::default() };
        let port = broker.port;
        let is_deaf = Arc::clone(&relay.is_deaf);
        tokio::spawn(async move {
            while let Ok((node, _)) = listener.accept().await {
                let broker = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
                tokio::spawn(Self::carry(node, broker, Arc::clone(&is_deaf)));
            }
        });
        relay
    }

    async fn carry(mut node: TcpStream, mut broker: TcpStream, is_deaf: Arc<AtomicBool>) {
        let ((mut from_node, mut to_node), (mut from_broker, mut to_broker)) =
            (node.split(), broker.split());
        let upstream = async {
            let mut bytes = [0; 4_096];
            let mut has_lost_bytes = false;
            while let Ok(count @ 1..) = from_node.read(&mut bytes).await {
                has_lost_bytes |= is_deaf.load(Ordering::SeqCst);
                if !has_lost_bytes && to_broker.write_all(&bytes[..count]).await.is_err() {
                    break;
                }
            }
        };
        tokio::select! {
            () = upstream => {}
            _ = tokio::io::copy(&mut from_broker, &mut to_node) => {}
        }
    }
}

#[tokio::test]
async fn message_is_recorded_once_when_its_acknowledgement_is_lost() {
    let broker = Mosquitto::open().await;
    let mut node = Node::new().await;
    let relay = Relay::to(&broker).await;
    node.stop(&node.mqtt).await;
    node.call("action:mqtt.set.v1", json!({"address": relay.address})).await;
    let bell = json!({"name": "door/bell", "topic": "bell", "kind": "button", "map": {"single": 1, "double": 2}});
    node.call("action:mqtt.add.v1", bell).await;
    node.resume();
    node.connected().await;

    relay.is_deaf.store(true, Ordering::SeqCst);
    broker.publish("bell", &["-m", "single"]).await;
    comes_to(&node, "door/bell", "value", 1.0).await;
    node.stop(&node.mqtt).await;
    relay.is_deaf.store(false, Ordering::SeqCst);
    broker.publish("bell", &["-m", "single"]).await;
    broker.publish("bell", &["-m", "double"]).await;
    node.resume();
    comes_to(&node, "door/bell", "value", 2.0).await;
    assert_eq!(values(&node, "door/bell").await, [1.0, 1.0, 2.0]);
}

#[tokio::test]
async fn messages_sent_while_mqtt_was_off_are_never_recorded() {
    let broker = Mosquitto::open().await;
    let mut node = subscribed(&broker, &[leak()]).await;
    // Stop MQTT first, so that no lease holder cleans up the session.
    node.stop(&node.mqtt).await;
    node.call("action:mqtt.off.v1", json!({})).await;
    broker.publish("boiler/leak", &["-m", "ON"]).await;
    node.set(&broker, json!({})).await;
    node.resume();
    node.connected().await;
    broker.publish("boiler/leak", &["-m", "OFF"]).await;
    comes_to(&node, "boiler/leak", "value", 0.0).await;
    assert_eq!(history(&node, "boiler/leak").await, [0.0]);
}

#[tokio::test]
async fn device_stays_offline_across_failover_and_later_recovers_its_state() {
    let broker = Mosquitto::open().await;
    let mut input = leak();
    input["availability"] =
        json!([{"topic": "boiler/status", "online": "online", "offline": "offline"}]);
    let mut node = subscribed(&broker, &[input]).await;
    broker.publish("boiler/leak", &["-m", "ON"]).await;
    broker.publish("boiler/status", &["-r", "-m", "offline"]).await;
    let dead = comes_to(&node, "boiler/leak", "offline", true).await;
    assert_eq!((&dead["quality"], &dead["value"]), (&json!("bad"), &Value::Null));

    node.stop(&node.mqtt).await;
    node.resume();
    node.connected().await;
    assert_eq!(reading(&node, "boiler/leak").await, Some(dead));
    broker.publish("boiler/status", &["-r", "-m", "online"]).await;
    comes_to(&node, "boiler/leak", "value", 1.0).await;
}
