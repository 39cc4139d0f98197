//! What passes from one app or version to the next.

use super::Owner;
use althing_harness::House;
use althing_testing::built;
use serde_json::json;
use std::fs;

#[test]
fn data_passes_to_another_component_only_with_consent() {
    let house = House::new();
    let file = house.user.path("app.wasm");
    fs::copy(built("foreign/axum"), &file).unwrap();
    house.says("extension install app.wasm");
    house.says("extension install app.wasm --set greeting=Hi");
    assert_eq!(Owner(&house.user).visit("app").send("POST /count/visits", "").ok(), "1");
    fs::copy(built("foreign/hello"), &file).unwrap();
    house.ends("extension install app.wasm", 5, "--name app");

    house.ends("extension erase app --yes", 5, "disable app");
    house.says("extension disable app");
    house.ends("extension remove app --yes", 0, "althing extension erase app");
    fs::copy(built("foreign/axum"), &file).unwrap();
    house.user.write("app.toml", "name = 'app'\n[http]");
    house.ends("extension install app.wasm --grant all", 1, "inherits the data");
    house.ends("extension erase app --dry-run", 0, "would erase 1 key");
    assert_eq!(house.json("extension data app")["value"], "1");
    house.says("extension erase app --yes");
    assert_eq!(house.says("extension data app"), "");
    house.ends("extension install app.wasm --grant all", 0, "It stores data");
}

#[test]
fn expiring_tokens_gain_and_lose_apps_with_their_role() {
    let house = House::new();
    let owner = Owner(&house.user);
    house.says("token new early --role household --ttl 1h --out early");
    house.says("token new narrow --role household --ttl 1h --prefix /notes --out narrow");
    owner.install("shop", "--visitors role:household");
    let input = json!({"name": "late", "role": "household", "ttl_seconds": 3_600});
    house.says(&format!("ops call action:token.issue.v1 '{input}'"));
    let sees_shop = |token| house.says(&format!("--token-file {token} app list")).contains("shop");
    let visitors = || house.json("extension list shop")["visitors"].take();
    assert!(sees_shop("early") && !sees_shop("narrow"));
    assert_eq!(visitors().as_array().unwrap().len(), 3, "the role, early and late");

    owner.install("shop", "--visitors none");
    assert!(!sees_shop("early") && visitors().is_null());
    house.ends("extension rollback shop --dry-run", 0, "role:household");
}
