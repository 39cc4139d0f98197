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
