//! Secrets stay secret, and go only where they belong.

use crate::node::{Node, key};
use althing_neighbours::credentials::SECRET_BYTES_MAX;
use althing_protocol::{Kind, sys, v1};
use serde_json::json;
use std::{fs, net::TcpListener, path::Path};

pub(crate) const STORE: &str = "action:credentials.store.v1";
const LIST: &str = "query:credentials.list.v1";
const SET: &str = "action:mqtt.set.v1";
const HOOK: &str = "http://127.0.0.1:9/sesame";

fn lies_in(path: &Path, text: &str) -> bool {
    match fs::read_dir(path) {
        Ok(mut entries) => entries.any(|entry| lies_in(&entry.unwrap().path(), text)),
        Err(_) => String::from_utf8_lossy(&fs::read(path).unwrap()).contains(text),
    }
}

#[tokio::test]
async fn a_secret_is_in_no_file_and_outlives_a_rotation() {
    let node = Node::new().await;
    node.call(STORE, json!({"name": "phone", "secret": HOOK})).await;
    node.call(STORE, json!({"name": "broker", "secret": "sesame", "receiver": "MQTT://nas"})).await;
    node.call("action:keys.rotate.v1", json!({})).await;
    node.neighbours.check_webhook("phone").await.unwrap();
    let listed = json!([{"name": "broker", "kind": "password", "receiver": "mqtt://nas:1883"},
        {"name": "phone", "kind": "webhook"}]);
    assert_eq!(node.call(LIST, json!({})).await["credentials"], listed);

    node.call("action:credentials.delete.v1", json!({"name": "phone"})).await;
    node.refuses("action:credentials.delete.v1", json!({"name": "phone"}), "does not exist").await;
    assert_eq!(node.neighbours.check_webhook("phone").await.unwrap_err().kind, Kind::NotFound);
    node.realm.shutdown().await.unwrap();
    assert!(lies_in(node.dir.path(), "credentials/phone") && !lies_in(node.dir.path(), "sesame"));
}

#[tokio::test]
async fn a_copied_or_plain_value_is_no_credential() {
    let node = Node::new().await;
    node.call(STORE, json!({"name": "phone", "secret": HOOK})).await;
    let sealed = node.get("/.althing/credentials/phone").await.unwrap();
    let plain = json!({"kind": "webhook", "address": HOOK}).to_string().into_bytes();
    for value in [sealed, plain] {
        node.submit(sys::put("/.althing/credentials/copy", value)).await;
        assert_eq!(node.neighbours.check_webhook("copy").await.unwrap_err().kind, Kind::Invalid);
        assert_eq!(node.call(LIST, json!({})).await["credentials"][0]["kind"], "unreadable");
    }
}

#[tokio::test]
async fn the_grant_for_the_brokers_settings_does_not_move_the_password() {
    let (node, guest) = (Node::new().await, 2);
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
    assert!(error.message.contains("may go only to mqtts://"), "{error}");
    // The grant also allows a write of the key itself.
    node.submit(sys::put("/.althing/mqtt/broker", broker.to_string())).await;
    node.troubled("may go only to mqtts://").await;
    listener.set_nonblocking(true).unwrap();
    assert!(listener.accept().is_err(), "the node has connected");
    assert_eq!(
        node.neighbours.post("broker", "1", &json!({})).await.unwrap_err().kind,
        Kind::Invalid
    );
}

#[tokio::test]
async fn a_refusal_does_not_repeat_the_secret() {
    let node = Node::new().await;
    let long = format!("{HOOK}{}", "a".repeat(SECRET_BYTES_MAX));
    for (name, secret, words) in [
        ("a", "sesame", "--for"),
        ("a", "ftp://host/sesame", "no address"),
        ("a", "http://host/sesame\nhttp://host/2", "one line"),
        ("a", "", "1 to 8192 bytes"),
        ("a", &long, "1 to 8192 bytes"),
        (HOOK, HOOK, "name of the credential"),
    ] {
        let input = json!({"name": name, "secret": secret});
        let message = node.call_as(1, STORE, input).await.unwrap_err().message;
        assert!(message.contains(words) && !message.contains("sesame"), "{message}");
    }
}

#[tokio::test]
async fn a_realm_has_so_many_credentials() {
    let node = Node::new().await;
    let put = |n| node.submit(sys::put(format!("/.althing/credentials/c{n}"), "x"));
    futures::future::join_all((0..256).map(put)).await;
    node.refuses(STORE, json!({"name": "more", "secret": HOOK}), "has 256").await;
    node.call(STORE, json!({"name": "c0", "secret": HOOK})).await;
}
