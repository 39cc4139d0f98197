//! Tests error reporting for unreachable, slow or restrictive brokers, and for outdated realms.

use crate::{credentials::STORE, mosquitto::Mosquitto, node::Node};
use althing_protocol::sys;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};
use rustix::process::Signal;
use serde_json::json;
use std::{fs, process::Command, time::Instant};

#[tokio::test]
async fn unreachable_broker_is_reported_and_connected_once_it_starts() {
    let node = Node::new().await;
    let mut broker = Mosquitto::configured("mqtt", "allow_anonymous true");
    node.set(&broker, json!({})).await;
    assert!(node.troubled("Connection refused").await.may_pass);
    broker.start().await;
    assert_eq!(node.connected().await.trouble, None);
}

#[tokio::test]
async fn reconnects_back_off_when_the_server_keeps_disconnecting() {
    let node = Node::new().await;
    let server = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = format!("mqtt://{}", server.local_addr().unwrap());
    let begun = Instant::now();
    node.call("action:mqtt.set.v1", json!({ "address": address })).await;
    for _ in 0..3 {
        drop(server.accept().await.unwrap());
    }
    assert!(begun.elapsed().as_millis() >= 500 + 1_000);
}

#[tokio::test]
async fn hung_broker_and_webhook_time_out_without_queueing_values() {
    let node = Node::new().await;
    let broker = Mosquitto::open().await;
    let witness = broker.witness().await;
    node.set(&broker, json!({})).await;
    node.connected().await;
    broker.signal(Signal::STOP);
    for value in 0..=50 {
        node.measure("a/b/c", Some(value.into()), 3_600).await;
    }
    // Test a hung webhook concurrently, since its timeout is just as long.
    let silent = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let hook = format!("http://{}/", silent.local_addr().unwrap());
    node.call(STORE, json!({"name": "hook", "secret": hook})).await;
    let body = json!({"value": -3});
    let post = node.outbound.post("hook", "freezer-7", &body);
    let (posted, _) = tokio::join!(post, node.troubled("has not answered within 10 s"));
    assert!(posted.unwrap_err().message.contains("no response within 10 s"));
    broker.signal(Signal::CONT);
    node.connected().await;
    witness.sees("house/readings/a/b/c", r#""value":50.0"#).await;
    assert!(witness.count("a/b/c") <= 3);
}

#[tokio::test]
async fn wrong_password_is_reported_and_a_correction_applies_immediately() {
    let node = Node::new().await;
    let mut broker = Mosquitto::configured("mqtt", "password_file DIR/users");
    let mut passwd = Command::new("mosquitto_passwd");
    assert!(
        passwd
            .args(["-c", "-b"])
            .arg(broker.path("users"))
            .args(["me", "sésame "])
            .status()
            .unwrap()
            .success()
    );
    broker.start().await;
    let password = |secret| json!({"name": "pw", "secret": secret, "receiver": broker.address()});
    node.call(STORE, password("wrong")).await;
    node.set(&broker, json!({"user": "me", "credential": "pw"})).await;
    assert!(!node.troubled("refuses the user or the password").await.may_pass);
    let error = node.mqtt.publish("a", &json!(1)).await.unwrap_err();
    assert!(
        error.message.contains("refuses the user") && !error.message.contains("wrong"),
        "{error}"
    );
    node.call(STORE, password("sésame ")).await;
    node.connected().await;
    node.call("action:credentials.delete.v1", json!({"name": "pw"})).await;
    node.troubled("Credential pw: does not exist").await;
}

#[tokio::test]
async fn tls_trusts_only_the_configured_ca() {
    let settings = "allow_anonymous true\ncertfile DIR/crt\nkeyfile DIR/key";
    let node = Node::new().await;
    let mut broker = Mosquitto::configured("mqtts", settings);
    let mut params = CertificateParams::default();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let issuer = CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap();
    let key = KeyPair::generate().unwrap();
    let params = CertificateParams::new(["127.0.0.1".into()]).unwrap();
    fs::write(broker.path("crt"), params.signed_by(&key, &issuer).unwrap().pem()).unwrap();
    fs::write(broker.path("key"), key.serialize_pem()).unwrap();
    broker.start().await;
    node.set(&broker, json!({})).await;
    node.troubled("does not trust").await;
    node.set(&broker, json!({"ca": issuer.pem()})).await;
    node.connected().await;

    let hook = broker.address().replace("mqtts", "https");
    node.call(STORE, json!({"name": "hook", "secret": hook})).await;
    let error = node.outbound.post("hook", "1", &json!({})).await.unwrap_err();
    assert!(error.message.contains("does not trust"), "{error}");
}

#[tokio::test]
async fn invalid_settings_are_rejected_or_reported() {
    let node = Node::new().await;
    let broker = Mosquitto::configured("mqtts", "");
    for (field, value, words) in [
        ("ca", json!("no PEM"), "no PEM certificate"),
        ("ca", json!("-----BEGIN PRIVATE KEY-----"), "private key"),
        ("ca", json!("a".repeat(33 << 10)), "32768 bytes"),
        ("user", json!("a".repeat(257)), "256 bytes"),
        ("credential", json!("pw"), "--user"),
        ("topic", json!("a/"), "end with /"),
        ("topic", json!("homeassistant"), "share one status"),
        ("lease_s", json!(2), "3 to 3600 s"),
    ] {
        node.refuses(
            "action:mqtt.set.v1",
            json!({"address": broker.address(), field: value}),
            words,
        )
        .await;
    }
    node.submit(sys::put("/.althing/mqtt/broker", "rubbish")).await;
    node.troubled("does not contain broker settings").await;
}

#[tokio::test]
async fn corrupt_input_is_reported_until_it_is_removed() {
    let node = Node::new().await;
    let broker = Mosquitto::open().await;
    node.set(&broker, json!({})).await;
    node.submit(sys::put("/.althing/mqtt/inputs/freezer/temperature", "{}")).await;
    assert!(!node.troubled("\"freezer/temperature\" cannot be read").await.may_pass);
    node.call("action:mqtt.remove.v1", json!({"name": "freezer/temperature"})).await;
    assert_eq!(node.connected().await.trouble, None);
}
