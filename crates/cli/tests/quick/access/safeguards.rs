//! Tests that the API enforces the same safeguards as the CLI.

use super::{Home, now_us};
use serde_json::json;

#[test]
fn folder_stays_private_after_its_grant_is_revoked_or_expires() {
    let home = Home::new();
    home.token("ben", "--role household");
    home.does("kv put /home/revoked/diary secret; kv put /home/expired/diary secret");
    let reserve = |prefix, expires_us| {
        let grant = json!({
            "subject": "role:ann", "program": "sys", "method": "get|list", "prefix": prefix,
            "exclusive": true, "expires_us": expires_us,
        });
        home.call("action:grant.add.v1", grant)["id"].clone()
    };
    home.call("action:grant.revoke.v1", json!({"id": reserve("/home/revoked", 0)}));
    home.refuses("as ben kv get /home/revoked/diary", "/home/revoked");

    reserve("/home/expired", now_us() + 3_600_000_000);
    let grants = home.json("grants");
    let mut there =
        grants["grants"].as_array().unwrap().iter().filter(|it| it["prefix"] == "/home/expired");
    assert!(there.any(|it| it["exclusive"] == true && it["expires_us"].is_null()), "{grants}");
}

#[test]
fn withdrawn_invitation_loses_all_permissions() {
    let mut home = Home::new();
    home.restart_with(&["peers.listen=127.0.0.1:0"]);
    home.does("invite --owner");
    let invite = home.json("members")["invites"][0]["invite"].as_str().unwrap().to_owned();
    let has_grants = || home.json("grants").to_string().contains(&invite);
    assert!(has_grants());
    home.call("action:member.uninvite.v1", json!({"invite": invite}));
    assert!(!has_grants());
}

#[test]
fn client_signed_revocation_does_not_expose_a_private_folder() {
    let home = Home::new();
    home.token("ben", "--role household");
    home.does("kv put /home/ann/diary secret");
    let grant = json!({
        "subject": "role:ann", "program": "sys", "method": "get|list", "prefix": "/home/ann", "exclusive": true,
    });
    let input = json!({"id": home.call("action:grant.add.v1", grant)["id"]});
    let refusal = home.run(&format!("--key founder ops call action:grant.revoke.v1 {input}")).err;
    assert!(refusal.contains("the last one that keeps /home/ann private"), "{refusal}");
    home.refuses("as ben kv get /home/ann/diary", "/home/ann");
    home.does("--key founder private open /home/ann; as ben kv get /home/ann/diary");
}

#[test]
fn private_folders_are_managed_through_the_api() {
    let home = Home::new();
    let ann = format!("key:{}", home.token("ann", "--role household"));
    home.token("ben", "--role household");
    home.does("kv put /papers/will secret");
    let added = home.call("action:private.add.v1", json!({"path": "papers/*", "holders": [ann]}));
    assert_eq!(added["path"], "/papers");
    home.does("as ann kv get /papers/will");
    home.refuses("as ben kv get /papers/will", "/papers");
    let holders = || home.call("query:private.list.v1", json!({}))["folders"][0]["holders"].clone();
    assert_eq!(holders(), json!([ann]));

    for (input, reason) in [
        (json!({"path": "/", "holders": [ann]}), "cannot be private"),
        (json!({"path": "/attic", "holders": []}), "needs a holder"),
        (json!({"path": "/attic", "holders": ["ann"]}), "key:"),
        (json!({"path": "/attic", "holders": ["role:No Role"]}), "role:NAME"),
    ] {
        let answer = home.asks("data/callers/local.token", "action:private.add.v1", input);
        assert!(answer.contains(reason), "{answer}");
    }
    home.does("as ben kv list /attic/");
    let opening = home.asks("ben", "action:private.open.v1", json!({"path": "/papers"}));
    assert!(opening.contains("lacks a grant"), "{opening}");

    home.call("action:private.remove.v1", json!({"path": "/papers", "holder": ann}));
    assert_eq!(holders(), json!([]));
    home.refuses("as ann kv get /papers/will", "/papers");
    home.call("action:private.open.v1", json!({"path": "/papers"}));
    home.does("as ben kv get /papers/will");
}

#[test]
fn no_route_stores_an_exclusive_grant_for_a_misspelt_method() {
    let home = Home::new();
    let grant = json!({
        "subject": "role:ann", "program": "sys", "method": "get|lsit", "prefix": "/home/ann", "exclusive": true,
    });
    let answer = home.asks("data/callers/local.token", "action:grant.add.v1", grant.clone());
    assert!(answer.contains("did you mean sys/list?"), "{answer}");
    home.refuses(&format!("--key founder ops call action:grant.add.v1 {grant}"), "sys/list?");
    assert!(!home.json("grants").to_string().contains("lsit"));
}

#[test]
fn the_api_does_not_revoke_the_last_key_that_a_person_holds() {
    let home = Home::new();
    let founder = home.json("key show founder")["key"].clone();
    let stranger = "11".repeat(32);
    for (operation, input) in [
        ("action:grant.revoke_all.v1", json!({"key": founder})),
        ("action:grant.move.v1", json!({"key": founder, "to": stranger, "held": [founder]})),
    ] {
        let answer = home.asks("data/callers/local.token", operation, input);
        assert!(answer.contains("locked out"), "{answer}");
    }
    home.does("--key founder kv put /still here");
}

#[test]
fn a_key_of_ones_own_signs_what_the_node_has_planned() {
    let mut home = Home::new();
    home.restart_with(&["peers.listen=127.0.0.1:0"]);
    let next = home.json("kv put /before 1")["modify"].as_u64().unwrap() + 1;
    home.does("--key founder token new ann --role household --out ann");
    home.does("--key founder private add /papers ann; as ann kv put /papers/will secret");
    home.does("--key founder invite --owner; --key founder token revoke ann");
    home.waits_for_denial("as ann kv get /papers/will");
    assert_eq!(home.json("members")["invites"].as_array().unwrap().len(), 1);
    let changes_by = |key| home.does(&format!("audit --by {key} --since {next} --json"));
    assert!(changes_by("founder").contains("member_invite"));
    assert_eq!(changes_by("local"), "");

    home.does("key new clerk; grant clerk sys/role_add|role_remove|session_open");
    home.refuses("--key clerk token new ben --grant sys/get", "sys/grant");
    assert!(!home.json("token list").to_string().contains("\"ben\""));
}
