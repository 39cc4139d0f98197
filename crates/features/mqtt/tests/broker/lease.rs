//! Tests that only one node at a time connects to the broker.

use crate::{credentials::STORE, mosquitto::Mosquitto, node::Node, until};
use althing_mqtt::State;
use althing_realm::Freshness;
use serde_json::json;

#[tokio::test(flavor = "multi_thread")]
async fn lease_fails_over_and_a_node_without_quorum_disconnects() {
    let first = Node::new().await;
    let broker = Mosquitto::open().await;
    let mut nodes = vec![first.invite(2).await, first.invite(3).await, first];
    for node in &nodes {
        until("three voters", async || {
            (node.realm.standing().unwrap().members.voters.len() == 3).then_some(())
        })
        .await;
    }
    let witness = broker.witness().await;
    nodes[2]
        .call(STORE, json!({"name": "pw", "secret": "sesame", "receiver": broker.address()}))
        .await;
    nodes[2].measure("a/b/c", Some(1.0), 3_600).await;
    nodes[2].set(&broker, json!({"user": "me", "credential": "pw", "lease_s": 6})).await;
    let holder = nodes[0].connected().await.member;
    witness.sees("house/status", "online").await;
    let configs = witness.last("/config");

    // Simulate a crash: with its realm shut down, the holder cannot release the lease.
    let dead = nodes.remove(nodes.iter().position(|node| Some(node.realm.me()) == holder).unwrap());
    dead.realm.shutdown().await.unwrap();
    let next = nodes[0]
        .status("a takeover", |it| it.state == State::Connected && it.member != holder)
        .await;
    nodes[0].measure("a/b/c", Some(2.0), 3_600).await;
    witness.sees("house/readings/a/b/c", r#""value":2.0"#).await;
    witness.sees("house/status", "online").await;
    assert_eq!(witness.last("/config"), configs, "ids do not depend on the holder");

    let other = nodes.iter().find(|node| Some(node.realm.me()) != next.member).unwrap();
    other.realm.shutdown().await.unwrap();
    witness.sees("house/status", "offline").await;
}

#[tokio::test]
async fn the_lease_exists_only_while_a_broker_is_set() {
    let node = Node::new().await;
    let broker = Mosquitto::open().await;
    let lease = async || {
        let view = node.realm.view(Freshness::Linearizable).await.unwrap();
        althing_machine::leases::get(&view, "althing/mqtt").unwrap().and_then(|named| named.lease)
    };
    assert_eq!(lease().await, None);
    node.set(&broker, json!({})).await;
    assert_eq!(until("a lease", lease).await.ttl_us, 90_000_000);
    node.set(&broker, json!({"lease_s": 3})).await;
    let short =
        until("a shorter lease", async || lease().await.filter(|it| it.ttl_us == 3_000_000)).await;
    until("a renewal", async || lease().await.filter(|it| it.ends_us > short.ends_us)).await;
    node.call("action:mqtt.off.v1", json!({})).await;
    until("the release", async || lease().await.is_none().then_some(())).await;
    assert_eq!(node.get("/.althing/nodes/mqtt").await, None);
}
