//! Tests that secrets never leak and are sent only to allowed receivers.

use crate::node::Node;
use althing_outbound::credentials::{SECRET_BYTES_MAX, remove_of, secret_for};
use althing_protocol::{Kind, sys};
use serde_json::{Value, json};
use std::{fs, path::Path};

pub(crate) const STORE: &str = "action:credentials.store.v1";
pub(crate) const LIST: &str = "query:credentials.list.v1";
pub(crate) const GET: &str = "query:credentials.get.v1";
const HOOK: &str = "http://127.0.0.1:9/sesame";

pub(crate) fn lies_in(path: &Path, text: &str) -> bool {
    match fs::read_dir(path) {
        Ok(mut entries) => entries.any(|entry| lies_in(&entry.unwrap().path(), text)),
        Err(_) => String::from_utf8_lossy(&fs::read(path).unwrap()).contains(text),
    }
}

#[tokio::test]
async fn a_secret_is_never_on_disk_in_plaintext_and_survives_key_rotation() {
    let node = Node::new().await;
    node.call(STORE, json!({"name": "phone", "secret": HOOK})).await;
    node.call(STORE, json!({"name": "broker", "secret": "sesame", "receiver": "MQTT://nas"})).await;
    node.call("action:keys.rotate.v1", json!({})).await;
    node.outbound.check_webhook("phone").await.unwrap();
    let listed = json!([{"name": "broker", "kind": "password", "receiver": "mqtt://nas:1883",
        "receivers": ["mqtt://nas:1883"]},
        {"name": "phone", "kind": "webhook"}]);
    let mut shown = node.call(LIST, json!({})).await["credentials"].take();
    for credential in shown.as_array_mut().unwrap() {
        assert!(credential.as_object_mut().unwrap().remove("revision").is_some());
    }
    assert_eq!(shown, listed);

    node.call("action:credentials.delete.v1", json!({"name": "phone"})).await;
    node.refuses("action:credentials.delete.v1", json!({"name": "phone"}), "does not exist").await;
    assert_eq!(node.outbound.check_webhook("phone").await.unwrap_err().kind, Kind::NotFound);
    node.realm.shutdown().await.unwrap();
    assert!(lies_in(node.dir.path(), "credentials/phone") && !lies_in(node.dir.path(), "sesame"));
}

#[tokio::test]
async fn a_copied_or_unsealed_value_is_not_a_credential() {
    let node = Node::new().await;
    node.call(STORE, json!({"name": "phone", "secret": HOOK})).await;
    let sealed = node.get("/.althing/credentials/phone").await.unwrap();
    let plain = json!({"kind": "webhook", "address": HOOK}).to_string().into_bytes();
    for value in [sealed, plain] {
        node.submit(sys::put("/.althing/credentials/copy", value)).await;
        assert_eq!(node.outbound.check_webhook("copy").await.unwrap_err().kind, Kind::Invalid);
        assert_eq!(node.call(LIST, json!({})).await["credentials"][0]["kind"], "unreadable");
    }
}

#[tokio::test]
async fn errors_do_not_echo_the_secret() {
    let node = Node::new().await;
    let long = format!("{HOOK}{}", "a".repeat(SECRET_BYTES_MAX));
    for (name, secret, words) in [
        ("a", "sesame", "--for"),
        ("a", "ftp://host/sesame", "not an address"),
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
async fn each_credential_kind_builds_its_auth_header_only_for_allowed_receivers() {
    let node = Node::new().await;
    let outbound = &node.outbound;
    let input = |mut more: Value| {
        (more["name"], more["secret"]) = ("a".into(), "sesame".into());
        more["receivers"] = json!(["https://a.example", "http://b.example:8080"]);
        more["replace"] = true.into();
        more
    };
    for (more, header, value) in [
        (json!({"user": "me"}), "authorization", "Basic bWU6c2VzYW1l"),
        (json!({"api_key": true}), "authorization", "Bearer sesame"),
        (json!({"header": "X-Key"}), "x-key", "sesame"),
    ] {
        node.call(STORE, input(more)).await;
        for to in ["https://A.example:443/v1", "http://b.example:8080"] {
            assert_eq!(
                secret_for(outbound, "a", to).await.unwrap().header(),
                Some((header.parse().unwrap(), value.parse().unwrap()))
            );
        }
        for to in [
            "http://a.example",
            "https://a.example:444",
            "https://b.a.example",
            "imaps://a.example:443",
        ] {
            assert_eq!(
                secret_for(outbound, "a", to).await.err().unwrap().error.kind,
                Kind::Denied,
                "{to}"
            );
        }
    }
    for (more, words) in [
        (json!({"header": "Host"}), "cannot carry"),
        (json!({"header": "a: b"}), "cannot carry"),
        (json!({"api_key": true, "user": "me"}), "has no user"),
        (json!({"api_key": true, "receiver": "imaps://a.example"}), "can only be sent to https"),
        (json!({"user": "me\r\n"}), "one line"),
        (json!({"user": "a".repeat(257)}), "1 to 256 bytes"),
    ] {
        node.refuses(STORE, input(more), words).await;
    }
    node.call(STORE, json!({"name": "phone", "secret": HOOK})).await;
    node.refuses(GET, json!({"name": "phone"}), "is a webhook").await;
}

#[tokio::test]
async fn extensions_have_a_separate_quota() {
    let node = Node::new().await;
    let own =
        |name: &str| json!({"name": name, "secret": "sesame", "receiver": "https://a.example"});
    let put = |n: u32| {
        node.submit(sys::put(format!("/.althing/nodes/credentials/own/e{}/c{n}", n / 16), "x"))
    };
    futures::future::join_all((0..256).map(put)).await;
    node.refuses(STORE, own("e1/more"), "extension e1 has 16").await;
    node.refuses(STORE, own("other/a"), "together have 256").await;
    node.refuses(STORE, json!({"name": "e1/c16", "secret": HOOK}), "--for").await;
    node.call(STORE, own("person")).await;
    remove_of(&node.capsules(), "e1").await.unwrap();
    node.call(STORE, own("other/a")).await;
    assert_eq!(node.call(LIST, json!({})).await["credentials"].as_array().unwrap().len(), 242);
}

#[tokio::test]
async fn the_number_of_credentials_is_limited() {
    let node = Node::new().await;
    let put = |n| node.submit(sys::put(format!("/.althing/credentials/c{n}"), "x"));
    futures::future::join_all((0..256).map(put)).await;
    node.refuses(STORE, json!({"name": "more", "secret": HOOK}), "has 256").await;
    node.call(STORE, json!({"name": "c0", "secret": HOOK})).await;
}
