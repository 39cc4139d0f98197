//! Tests what owners approve for an app, and what becomes of its visitors and its data.

use crate::{LEASE_TTL, probe::Probe};
use althing_context::Feature;
use althing_extensions::{Extensions, FOLDER, HttpBody, Sender, follower_mark, visit_grant};
use althing_operations::presets::{giving, member};
use althing_protocol::{
    Kind::{Denied, Invalid},
    RequiredGrant, SYS, sys, v1,
};
use althing_realm::kv;
use althing_test_host::{OWNER, TestHost, TestNode, key, refused, until};
use althing_testing::compiled;
use serde_json::{Value, json};
use std::sync::Arc;

const ANN: u8 = 2;

async fn start() -> (TestNode, Arc<Extensions>) {
    let node = TestHost::new(Vec::new()).with_capsules().node().await;
    let capsules = node.storing_capsules().await;
    let extensions = node.add(|context| Extensions::new(context, &capsules, compiled(), LEASE_TTL));
    (node, extensions)
}

fn counter() -> Vec<u8> {
    wat::parse_str(include_str!("app_records.wat")).unwrap()
}

fn open_to(visitors: &[&str]) -> Value {
    json!({"http": {"visitors": visitors}})
}

/// Sends a request, and returns how many the app has counted.
async fn visit(extensions: &Arc<Extensions>, name: &str) -> u16 {
    let request = http::Request::get("http://app.localhost/").body(HttpBody::default()).unwrap();
    let sender =
        Sender::Visitor { id: "owner".into(), name: "owner".into(), key: key(OWNER).public() };
    extensions.serve(name, sender, request).await.status().as_u16() - 200
}

async fn shown(app: &Probe<'_>) -> Value {
    app.query("list").await["extensions"][0].take()
}

async fn remove(app: &Probe<'_>) {
    assert_eq!(app.action("disable", json!({})).await["state"], "disabled");
    app.action("remove", json!({})).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn visitors_follow_the_approved_version() {
    let (node, _) = start().await;
    let shop = Probe { node: &node, name: "shop" };
    let ann = key(ANN).public();
    let may_visit = |name: &str| node.realm.allow(&ann, &visit_grant(name)).is_ok();
    shop.activate(&counter(), open_to(&[])).await;
    assert_eq!(shown(&shop).await["state"], "running");

    let staged = shop.try_stage(&counter(), open_to(&["role:household"])).await.unwrap();
    node.refuses("action:extension.activate.v1", json!({"name": "shop"}), "role:household").await;
    assert_eq!(shown(&shop).await["visitors"], Value::Null);
    shop.action("activate", json!({"accept": staged["staged"]["id"]})).await;
    node.submit(sys::role_add(&member("household", &ann))).await;
    assert!(may_visit("shop") && !may_visit("shopping"));
    let preset = RequiredGrant::new(SYS, "put").at("/notes");
    assert_eq!(node.realm.allow(&ann, &preset), Ok(()));

    let by_hand = v1::Grant {
        subject: "role:sitter".into(),
        program: "app".into(),
        method: "visit".into(),
        prefix: "shop".into(),
        ..v1::Grant::default()
    };
    node.submit(sys::grant(&by_hand)).await;
    shop.activate(&counter(), open_to(&["role:kids"])).await;
    assert_eq!(shown(&shop).await["visitors"], json!(["role:sitter", "role:kids"]));
    let earlier = shop.action("rollback", json!({})).await;
    assert_eq!(earlier["visitors"], json!(["role:sitter", "role:household"]));

    remove(&shop).await;
    shop.activate(&counter(), open_to(&[])).await;
    assert_eq!(shown(&shop).await["visitors"], Value::Null);
    let grants = json!([{"program": "app", "method": "visit", "prefix": "shop/"}]);
    let input = json!({"name": "shop", "grants": grants});
    node.refuses("action:extension.grant.v1", input, "a person must do it").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_version_brings_back_a_revoked_token() {
    let (node, _) = start().await;
    let shop = Probe { node: &node, name: "shop" };
    let ann = key(ANN).public();
    let subject = format!("key:{ann}");
    node.submit(sys::role_add(&member("kids", &ann))).await;
    shop.activate(&counter(), open_to(&[&subject])).await;
    assert_eq!(shown(&shop).await["visitors"], json!([subject]));
    shop.activate(&counter(), open_to(&[])).await;
    node.submit(sys::role_remove(&member("kids", &ann))).await;
    refused(shop.try_stage(&counter(), open_to(&[&subject])).await, Invalid, "valid token");
    assert_eq!(shop.action("rollback", json!({})).await["visitors"], Value::Null);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_the_app_and_owners_read_its_data() {
    let (node, extensions) = start().await;
    let [shop, other] = ["shop", "shop-2"].map(|name| Probe { node: &node, name });
    for app in [&shop, &other] {
        app.activate(&counter(), open_to(&["role:household"])).await;
        assert_eq!(visit(&extensions, app.name).await, 1);
    }
    let items = json!([{"bucket": "", "key": "visits", "value": "1"}]);
    assert_eq!(shop.query("data").await["items"], items);

    let ann = key(ANN).public();
    node.submit(sys::role_add(&member("household", &ann))).await;
    let data = node.call_as(ANN, "query:extension.data.v1", json!({"name": "shop"})).await;
    refused(data, Denied, "sys/grant");
    let stored = kv::first(
        &node.realm.local_view(),
        "/.althing/nodes/app-data/",
        b"/.althing/nodes/app-data/",
    );
    let stored = stored.unwrap().unwrap();
    for method in ["get", "list", "put", "delete"] {
        let need = RequiredGrant::new(SYS, method);
        assert!(node.realm.allow(&ann, &need.clone().at("/notes")).is_ok(), "{method}");
        assert!(node.realm.allow(&ann, &need.at(stored.clone())).is_err(), "{method}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn data_outlives_its_app_until_an_owner_erases_it() {
    let (node, extensions) = start().await;
    let shop = Probe { node: &node, name: "shop" };
    let is_told = async || {
        let staged = shop.try_stage(&counter(), open_to(&[])).await.unwrap();
        staged["cautions"].to_string().contains("inherits the data of an earlier app named shop")
    };
    shop.activate(&counter(), open_to(&[])).await;
    assert_eq!(visit(&extensions, "shop").await, 1);
    assert!(!is_told().await);
    node.refuses("action:extension.erase.v1", json!({"name": "shop"}), "disable shop").await;

    remove(&shop).await;
    assert!(is_told().await);
    shop.activate(&counter(), open_to(&[])).await;
    assert_eq!(visit(&extensions, "shop").await, 2);

    remove(&shop).await;
    shop.action("erase", json!({})).await;
    assert_eq!(shop.query("data").await, json!({"stored": {"keys": 0, "bytes": 0}, "items": []}));
    assert!(!is_told().await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_expiring_token_gains_and_loses_visits_with_its_role() {
    let (node, _) = start().await;
    let shop = Probe { node: &node, name: "shop" };
    let [ann, ben] = [ANN, 3].map(|number| key(number).public());
    let now_us = node.realm.log_time_us();
    let ends_us = now_us + 3_600_000_000;
    node.submit(giving(&ann, ends_us, follower_mark("household"))).await;
    node.submit(giving(&ben, ends_us, follower_mark("house"))).await;
    let admitted = |time_us| {
        let (table, _) = node.realm.grants().unwrap();
        [ann, ben].map(|key| table.allows(&key, &visit_grant("shop"), time_us))
    };
    shop.activate(&counter(), open_to(&["role:household"])).await;
    assert_eq!(admitted(now_us), [true, false]);
    assert_eq!(admitted(ends_us), [false, false]);
    shop.activate(&counter(), open_to(&["role:house"])).await;
    assert_eq!(admitted(now_us), [false, true]);
    shop.activate(&counter(), open_to(&[&format!("key:{ben}")])).await;
    assert_eq!(admitted(now_us), [false, true]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_app_is_failing_while_a_member_cannot_load_it() {
    let (node, extensions) = start().await;
    let shop = Probe { node: &node, name: "shop" };
    shop.activate(&counter(), open_to(&[])).await;
    let disabled = shop.action("disable", json!({})).await;
    let image = disabled["active"]["image"].as_str().unwrap();
    node.submit(sys::delete(format!("{FOLDER}/apps/shop/{image}"))).await;
    shop.action("enable", json!({})).await;
    until("it is failing", async || shown(&shop).await["state"] == "failing").await;
    assert!(shown(&shop).await["instances"][0]["trouble"].to_string().contains("is gone"));
    assert_eq!(extensions.problems(0).await.unwrap().present.len(), 1);

    // Staging stores the component again, without starting a new run.
    shop.try_stage(&counter(), open_to(&[])).await.unwrap();
    until("it is running", async || shown(&shop).await["state"] == "running").await;
    assert!(extensions.problems(0).await.unwrap().present.is_empty());
    assert_eq!(visit(&extensions, "shop").await, 1);
}
