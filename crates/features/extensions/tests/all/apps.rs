//! Tests how requests reach an app, and what happens when it misbehaves.

use crate::{LEASE_TTL, PUT, probe::Probe};
use althing_extensions::{Extensions, HttpBody, Sender, provides_import};
use althing_protocol::{Kind::Invalid, PublicKey, sys, v1};
use althing_realm::Freshness;
use althing_test_host::{TestHost, TestNode, refused, until};
use althing_testing::compiled;
use bytes::Bytes;
use http::{Request, Response};
use http_body_util::{BodyExt, Full};
use serde_json::json;
use std::sync::Arc;

/// Writes `/shop/a`, and traps if that fails.
const WRITE: &str =
    "(call $call (i32.const 64) (i32.const 16) (i32.const 0) (i32.const 0) (i32.const 0)
    (i32.const 128) (i32.const 29) (i32.const 256))
    (if (i32.load8_u (i32.const 256)) (then unreachable))";
const SPIN: &str = "(loop (br 0))";
const GROW: &str =
    "(loop (br_if 0 (i32.ne (memory.grow (i32.const 16)) (i32.const -1)))) unreachable";

/// An app that runs `steps` and responds with its configuration. It logs each event's payload.
fn app(steps: &str) -> Vec<u8> {
    wat::parse_str(include_str!("app.wat").replace("(;STEPS;)", steps)).unwrap()
}

fn host() -> TestHost {
    TestHost::new(althing_context::lease::grants()).with_capsules()
}

async fn start(node: &TestNode) -> Arc<Extensions> {
    let capsules = node.storing_capsules().await;
    node.add(|context| Extensions::new(context, &capsules, compiled(), LEASE_TTL))
}

async fn post(extensions: &Arc<Extensions>, name: &str, bytes: usize) -> Response<String> {
    let body = Full::new(Bytes::from(vec![0; bytes])).map_err(|never| match never {});
    let request = Request::post("http://shop.localhost/ring?secret").body(HttpBody::new(body));
    let sender = Sender::Webhook { label: "bell".to_owned() };
    let (head, body) = extensions.serve(name, sender, request.unwrap()).await.into_parts();
    let body = body.collect().await.unwrap().to_bytes();
    Response::from_parts(head, String::from_utf8(body.to_vec()).unwrap())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_follower_writes_and_sees_each_change_of_the_app_at_once() {
    let nodes = host().cluster(2).await;
    nodes[1].storing_capsules().await;
    start(&nodes[0]).await;
    let follower = start(&nodes[1]).await;
    let visit = async |bytes| {
        nodes[1].realm.view(Freshness::Linearizable).await.unwrap();
        post(&follower, "shop", bytes).await
    };
    let shop = Probe { node: &nodes[0], name: "shop" };
    let grants = json!([{"operations": [PUT], "path": "/shop", "reason": "To test."}]);
    shop.activate(&app(WRITE), json!({"http": {}, "grants": grants, "settings": {"unit": 1}}))
        .await;

    assert_eq!(visit(1).await.status(), 200);
    assert!(follower.apps().borrow().contains_key("shop"));
    assert_eq!(shop.query("audit").await["calls"][0]["target"], "/shop/a");
    shop.action("reload", json!({"settings": {"unit": "dozen"}})).await;
    assert!(visit(1).await.body().contains("dozen"));
    assert_eq!(visit((1 << 20) + 1).await.status(), 413);
    shop.action("disable", json!({})).await;
    assert_eq!(visit(1).await.status(), 503);
    assert!(shop.query("logs").await.to_string().contains("the app is disabled"));
    shop.action("remove", json!({})).await;
    assert_eq!(visit(1).await.status(), 404);
    assert!(follower.apps().borrow().is_empty());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_failure_is_explained_in_the_log_but_not_to_the_sender() {
    let node = host().node().await;
    let extensions = start(&node).await;
    for (name, steps, limits, status, reason) in [
        ("traps", "unreachable", json!({}), 500, "unreachable"),
        ("loops", SPIN, json!({"cpu_ms_max": 30}), 500, "limits.cpu_ms_max"),
        ("late", SPIN, json!({"wall_ms_max": 30}), 504, "limits.wall_ms_max"),
        ("grows", GROW, json!({}), 500, "limits.memory_bytes_max"),
        ("talks", "", json!({"reply_bytes_max": 8}), 500, "limits.reply_bytes_max"),
        ("odd", "(i32.store (i32.const 4) (i32.const 101))", json!({}), 500, "status 101"),
    ] {
        let probe = Probe { node: &node, name };
        probe.activate(&app(steps), json!({"http": {}, "limits": limits})).await;
        let response = post(&extensions, name, 0).await;
        assert!(response.status() == status && !response.body().contains(reason), "{response:?}");
        let log = probe.query("logs").await.to_string();
        assert!(log.contains("POST /ring: ") && log.contains(reason), "{log}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_request_sees_the_memory_of_an_earlier_one() {
    let node = host().node().await;
    let extensions = start(&node).await;
    let steps = "(drop (memory.grow (i32.const 1)))
        (if (i32.or (i32.load (i32.const 900)) (i32.load (i32.const 140000))) (then unreachable))
        (i32.store (i32.const 900) (i32.const 1))
        (i32.store (i32.const 140000) (i32.const 1))";
    Probe { node: &node, name: "shop" }.activate(&app(steps), json!({"http": {}})).await;
    for _ in 0..20 {
        assert_eq!(post(&extensions, "shop", 0).await.status(), 200);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_instance_stops_when_its_sender_leaves_or_the_node_stops() {
    let node = host().node().await;
    let extensions = start(&node).await;
    let shop = Probe { node: &node, name: "shop" };
    let steps = format!("(call $log (i32.const 1) (i32.const 64) (i32.const 16)) {SPIN}");
    shop.activate(&app(&steps), json!({"http": {}, "limits": {"cpu_ms_max": 60_000}})).await;
    let logged = async |words: &str| shop.query("logs").await.to_string().matches(words).count();
    let [leaves, stays] = [(); 2].map(|()| {
        let extensions = Arc::clone(&extensions);
        tokio::spawn(async move { post(&extensions, "shop", 0).await })
    });
    until("both requests run", async || logged(PUT).await == 2).await;

    leaves.abort();
    until("one has stopped", async || logged("its sender has left").await == 1).await;
    node.stop(&extensions).await;
    assert_eq!(stays.await.unwrap().status(), 503);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_app_hears_what_its_requests_publish() {
    let node = host().node().await;
    let extensions = start(&node).await;
    let shop = Probe { node: &node, name: "shop" };
    let publish =
        "(call $call (i32.const 512) (i32.const 24) (i32.const 0) (i32.const 0) (i32.const 0)
        (i32.const 576) (i32.const 33) (i32.const 256))";
    let grants = json!([{"operations": ["action:events.publish.v1"], "topics": ["bell"], "reason": "To test."}]);
    shop.activate(&app(publish), json!({"http": {}, "topics": ["bell"], "grants": grants})).await;
    assert_eq!(post(&extensions, "shop", 0).await.status(), 200);
    let has_heard =
        async || shop.logged("info").await.iter().any(|event| event["payload"] == "rang");
    until("on-event has run", has_heard).await;

    let body = Full::new(Bytes::new()).map_err(|never| match never {});
    let link = Request::get("http://shop.localhost/").body(HttpBody::new(body)).unwrap();
    let ann = Sender::Visitor { id: "ann".into(), name: "Ann".into(), key: PublicKey::default() };
    extensions.serve("shop", ann, link).await.into_body().collect().await.unwrap();
    let calls = shop.query("audit").await["calls"].to_string();
    assert!(calls.contains("must not command a device or publish an event"), "{calls}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_newer_drafts_count_swap_and_log() {
    let node = host().node().await;
    let extensions = start(&node).await;
    let shop = Probe { node: &node, name: "shop" };
    shop.activate(&wat::parse_str(include_str!("drafts.wat")).unwrap(), json!({"http": {}})).await;
    assert_eq!(post(&extensions, "shop", 0).await.status(), 207);
    assert!(shop.query("logs").await.to_string().contains("stock: counted"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_refusal_names_each_missing_interface() {
    let node = host().node().await;
    start(&node).await;
    let missing = ["wasi:http/types@0.3.0", "wasi:keyvalue/watcher@0.2.0-draft2", "spin:llm/llm"];
    assert!(provides_import("wasi:http/types@0.2.3"));
    let imports =
        missing.map(|name| format!(r#"(import "{name}" (instance (export "f" (func))))"#));
    for (text, words) in [
        (format!("(component {})", imports.concat()), missing.join(", ")),
        ("(component)".to_owned(), "exports neither".to_owned()),
    ] {
        let shop = Probe { node: &node, name: "shop" };
        let staged = shop.try_stage(&wat::parse_str(text).unwrap(), json!({"http": {}})).await;
        refused(staged, Invalid, &words);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_grant_opens_the_data_of_other_apps() {
    const LOGS: &str = "query:extension.logs.v1";
    let node = host().node().await;
    let extensions = start(&node).await;
    let shop = Probe { node: &node, name: "shop" };
    let steps =
        "(call $call (i32.const 640) (i32.const 23) (i32.const 0) (i32.const 0) (i32.const 0)
        (i32.const 704) (i32.const 15) (i32.const 256))";
    let manifest = json!({"http": {}, "grants": [{"operations": [LOGS], "reason": "To test."}]});
    refused(shop.try_stage(&app(steps), manifest).await, Invalid, "settings of other apps");

    shop.activate(&app(steps), json!({"http": {}})).await;
    for (method, prefix) in [("status|log_read", ""), ("get", "/.althing/nodes/app-data/diary")] {
        let grants = json!([{"program": "sys", "method": method, "prefix": prefix}]);
        let input = json!({"name": "shop", "grants": grants});
        node.refuses("action:extension.grant.v1", input, "no grant").await;
    }

    let by_hand = v1::Grant {
        subject: "role:extension-shop".into(),
        program: "sys".into(),
        method: "log_read".into(),
        ..v1::Grant::default()
    };
    node.submit(sys::grant(&by_hand)).await;
    post(&extensions, "shop", 0).await;
    let call = shop.query("audit").await["calls"][0].take();
    assert!(call["error"].to_string().contains("settings of other apps"), "{call}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_merged_history_names_the_members_that_it_lacks() {
    let nodes = host().cluster(2).await;
    nodes[1].storing_capsules().await;
    start(&nodes[0]).await;
    let shop = Probe { node: &nodes[0], name: "shop" };
    shop.activate(&app(""), json!({"http": {}})).await;
    for verb in ["logs", "audit"] {
        assert_eq!(shop.query(verb).await["silent_members"], json!([nodes[1].realm.me()]));
    }
    start(&nodes[1]).await;
    until("both respond", async || shop.query("logs").await["silent_members"].is_null()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn events_from_while_an_app_only_served_are_not_replayed() {
    let node = host().node().await;
    let extensions = start(&node).await;
    let shop = Probe { node: &node, name: "shop" };
    let listening = || json!({"http": {}, "topics": ["bell"]});
    let ring = async |payload: &str| {
        node.call("action:events.publish.v1", json!({"topic": "bell", "payload": payload})).await;
    };
    shop.activate(&app(""), listening()).await;
    // It has no `start`. An action that gave up waiting for its progress would answer `starting`.
    assert_eq!(shop.action("reload", json!({})).await["state"], "running");

    let only_serves = wat::parse_str(include_str!("app_records.wat")).unwrap();
    shop.activate(&only_serves, json!({"http": {}})).await;
    assert!(post(&extensions, "shop", 0).await.status().is_success());
    ring("stale").await;
    shop.activate(&app(""), listening()).await;
    ring("fresh").await;
    let has_heard = async |payload: &str| {
        shop.logged("info").await.iter().any(|event| event["payload"] == payload)
    };
    until("on-event has run", async || has_heard("fresh").await).await;
    assert!(!has_heard("stale").await);
}
