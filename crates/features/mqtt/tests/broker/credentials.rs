//! Tests that the broker password is only sent to its authorised address.

use crate::node::Node;
use althing_protocol::{Kind, sys, v1};
use althing_test_host::key;
use serde_json::json;
use std::net::TcpListener;

pub(crate) const STORE: &str = "action:credentials.store.v1";
const LIST: &str = "query:credentials.list.v1";
const SET: &str = "action:mqtt.set.v1";

#[tokio::test]
async fn changing_broker_settings_cannot_redirect_the_password() {
    let node = Node::new().await;
    let guest = 2;
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let at = listener.local_addr().unwrap();
    let password =
        json!({"name": "broker", "secret": "sesame", "receiver": format!("mqtts://{at}")});
    node.call(STORE, password.clone()).await;
    node.submit(sys::grant(&v1::Grant {
        subject: format!("key:{}", key(guest).public()),
        program: "sys".into(),
        method: "put".into(),
        prefix: "/.althing/mqtt".into(),
        ..v1::Grant::default()
    }))
    .await;
    assert_eq!(node.call_as(guest, STORE, password).await.unwrap_err().kind, Kind::Denied);
    assert_eq!(node.call_as(guest, LIST, json!({})).await.unwrap_err().kind, Kind::Denied);

    // The same host and port, but without TLS.
    let broker = json!({"address": format!("mqtt://{at}"), "user": "me", "credential": "broker",
        "topic": "a", "discovery": "b", "lease_s": 90});
    let error = node.call_as(guest, SET, broker.clone()).await.unwrap_err();
    assert!(error.message.contains("may only be sent to mqtts://"), "{error}");
    // The grant also allows writing the settings key directly.
    node.submit(sys::put("/.althing/mqtt/broker", broker.to_string())).await;
    node.troubled("may only be sent to mqtts://").await;
    listener.set_nonblocking(true).unwrap();
    assert!(listener.accept().is_err(), "the node has connected");
    assert_eq!(
        node.outbound.post("broker", "1", &json!({})).await.unwrap_err().kind,
        Kind::Invalid
    );
}
