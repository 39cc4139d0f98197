//! A webhook's secret opens the listed paths of one app, until it is revoked.

use super::Owner;
use crate::capsules::noise;
use althing_harness::{House, web::WebClient};
use serde_json::{Value, json};

const HOOKS: &str = "--hook /echo --hook /seen --hook /set-cookie";

#[test]
fn a_secret_opens_the_listed_paths_until_it_is_revoked() {
    let house = House::new();
    let owner = Owner(&house.user);
    owner.install("bell", HOOKS);
    owner.install("other", HOOKS);
    let porch = owner.create_hook("bell", "porch");
    let gate = owner.create_hook("bell", "gate");
    let sender = owner.stranger();
    requests_arrive_unchanged(&sender, &porch);
    responses_cannot_act_as_the_page(&sender, &porch);

    for path in ["", "/keys", "/seen/", "/seen/../keys", "/seen%2F..%2Fkeys", "//seen"] {
        sender.get(&format!("{porch}{path}")).says(404, "takes no webhook at this path");
    }
    let is_unknown =
        |hook: &str| sender.get(&format!("{hook}/seen")).says(404, "there is no webhook");
    is_unknown(&porch[..porch.len() - 1]);
    is_unknown(&porch.replace("/bell/", "/other/"));

    let listed = owner.says("app hook list --json");
    let (_, secret) = porch.rsplit_once('/').unwrap();
    assert!(listed.contains("porch") && !listed.contains(secret), "{listed}");
    owner.add_person("ann");
    assert_eq!(house.run("--token-file ann app hook create bell").code, 4);

    owner.says("app hook revoke bell porch");
    is_unknown(&porch);
    sender.get(&format!("{gate}/seen")).ok();

    owner.says("extension disable bell");
    sender.get(&format!("{gate}/seen")).has_status(503);
    owner.says("extension remove bell --yes");
    owner.install("bell", HOOKS);
    is_unknown(&gate);
}

/// A sender's signature covers the exact bytes, whatever their type claims.
fn requests_arrive_unchanged(sender: &WebClient, hook: &str) {
    let sender = sender.with("content-type", "application/json").with("x-signature", "sha256=12ab");
    for body in [b"{ \"b\": 1.0,\r\n\"a\" :\"\\u00e4\" }\n".to_vec(), noise(1, 20_000)] {
        assert!(sender.send(&format!("POST {hook}/echo"), &body).has_status(200).body == body);
    }
    let sender = sender.with("althing-visitor", "ann").with("althing-hook", "gate");
    let seen = sender.send(&format!("PUT {hook}/seen?a=%20b"), "").json();
    assert_eq!(seen[":method"], json!(["PUT"]));
    assert_eq!(seen[":uri"], json!([format!("http://{}/seen?a=%20b", sender.header("host"))]));
    assert_eq!(seen["x-signature"], json!(["sha256=12ab"]));
    assert_eq!(seen["althing-hook"], json!(["porch"]));
    assert_eq!(seen["althing-visitor"], Value::Null);
}

fn responses_cannot_act_as_the_page(sender: &WebClient, hook: &str) {
    let response = sender.send(&format!("POST {hook}/set-cookie"), "theme=dark").has_status(200);
    assert_eq!(response.cookies(), "");
    let policy = response.header("content-security-policy").unwrap();
    assert!(policy.starts_with("sandbox;"), "{policy}");
}
