//! Tests extension permissions, including operations that no grant can allow.

use super::{PUT, ask, may_write, probe, write};
use crate::capsules::{HttpClients as _, alone};
use althing_operations::{Descriptors, text::encode_base64};
use althing_protocol::{sys, v1};
use serde_json::{Value, json};

#[tokio::test]
async fn every_operation_is_denied_without_grants() {
    let machine = alone(&[]).await;
    let mut all: Descriptors =
        serde_json::from_value(machine.http().call(Descriptors::LIST, json!({}))).unwrap();
    assert!(all.operations.len() > 100);
    // Skip examples that would reach the network if a permission check were broken. The `outside` tests cover those
    // denials.
    let connecting = [":http.", ":credentials.connect.", ":mail.connect.", ":mail.fetch."];
    all.operations.retain(|one| !connecting.iter().any(|part| one.name.contains(part)));
    // This one has no example, since whoever copied it would hand the realm to that key.
    let adopt = all.operations.iter_mut().find(|one| one.name == "action:recovery.adopt.v1");
    adopt.unwrap().example = Some(json!({"key": "11".repeat(32)}));
    let mut wrong = Vec::new();
    for some in all.operations.chunks(50) {
        let steps: Value = some
            .iter()
            .map(|one| ask(&one.name, one.example.as_ref().unwrap_or(&json!({}))))
            .collect();
        let answers = machine
            .http()
            .probe("bare")
            .install(json!({"settings": {"init": steps}}))
            .logged("info");
        for (operation, answer) in some.iter().zip(&answers[answers.len() - some.len()..]) {
            if !operation.grant.program.is_empty() && answer["error"]["kind"] != "denied" {
                wrong.push(format!("{}: {answer}", operation.name));
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[tokio::test]
async fn extension_cannot_change_realm_rules_even_with_all_grants() {
    let machine = alone(&[]).await;
    machine.user.says(&["grant", "any", "*/*"]);
    machine.user.says(&["grant", "any", "*/*", "--prefix", "/.althing"]);
    let all: Descriptors =
        serde_json::from_value(machine.http().call(Descriptors::LIST, json!({}))).unwrap();
    let topics = [
        "grant",
        "role",
        "private",
        "invitation",
        "member",
        "node",
        "leader",
        "token",
        "program",
        "blob",
        "policy",
        "trust",
        "keys",
        "extension",
        "models",
        "package",
        "snapshot",
        "semantics",
    ];
    let is_rule = |name: &str| {
        topics.iter().any(|topic| name.starts_with(&format!("action:{topic}.")))
            && name != "action:program.call.v1"
    };
    let rules = all.operations.iter().filter(|operation| is_rule(&operation.name));
    let mut steps: Vec<_> =
        rules.map(|one| ask(&one.name, one.example.as_ref().unwrap_or(&json!({})))).collect();
    let grant = v1::Grant {
        subject: "any".into(),
        program: "a".into(),
        method: "b".into(),
        ..v1::Grant::default()
    };
    for v1::Instruction { method, args, .. } in [
        sys::grant(&grant),
        sys::semantics(2, true),
        sys::put("/.althing/policies/", "{}"),
        sys::delete("/.althing/nodes/keys"),
    ] {
        let instruction =
            json!({"program": "sys", "method": method, "args_base64": encode_base64(&args)});
        steps.push(ask("action:instruction.submit.v1", &json!({"instructions": [instruction]})));
    }
    let hidden = json!({"conditions": [{"key": "/a", "modify": 9}], "failure": [{"delete": {"key": "/.althing/extensions/records/all"}}]});
    steps.extend([
        ask("action:kv.txn.v1", &hidden),
        ask("action:keys.rotate.v1", &json!({"sign": true})),
        write("/open"),
    ]);
    let answers =
        machine.http().probe("all").install(json!({"settings": {"init": steps}})).lines("info");
    assert_eq!((answers.len(), machine.http().keys("/open")), (steps.len() - 1, 1));
    for (step, answer) in steps.iter().zip(answers) {
        let is_for_local = all.operations.iter().any(|operation| {
            step["ask"][0] == operation.name && operation.summary.ends_with("for the caller local.")
        });
        let reason = match is_for_local {
            true => "only the caller local may do this",
            false => "no grant can allow an extension to do this",
        };
        assert!(answer.contains(reason), "{step}: {answer}");
    }
}

#[tokio::test]
async fn manifest_grants_are_limited_to_the_requested_path() {
    let machine = alone(&[]).await;
    let notes = machine.http().probe("notes");
    let stage = |operation: &str, path: Option<&str>| {
        notes.try_stage(
            &probe(),
            json!({"grants": [{"operations": [operation], "path": path, "reason": "r"}]}),
            Value::Null,
        )
    };
    let asked = stage("action:*", Some("notes")).json()["staged"]["requests"][0].take();
    assert!(
        asked["words"].to_string().contains("delete, list, read and write everything under /notes"),
        "{asked}"
    );
    for grant in asked["grants"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|grant| grant["program"] == "sys" && grant["prefix"] != "/notes")
    {
        assert!(grant["method"] == "status" || grant["method"] == "sessions", "{grant}");
    }
    stage(PUT, None).refused(400, "add a line like path");
    stage(PUT, Some("/.althing")).refused(400, "no grant can allow");
    stage("action:grant.*", None).refused(400, "no grant can allow");
    stage("action:kv.putt.v1", Some("/a")).refused(400, "did you mean");
    stage("query:none.*", None).refused(400, "no operation has this name");
    notes
        .try_action("grant", json!({"grants": [{"program": "sys", "method": "*"}]}))
        .refused(400, "no grant can allow");
}

#[tokio::test]
async fn a_rotation_moves_the_grants_to_a_new_key_and_keeps_the_sidecars() {
    let machine = alone(&[]).await;
    let http = machine.http();
    let sidecar = json!({"entry": "/in/a", "name": "s"});
    let settings = json!({
        "/in/a": [{"must": ["action:vdfs.write_sidecar.v1", sidecar]}, write("/in/first")],
        "/in/b": [{"must": ["query:vdfs.read_sidecar.v1", sidecar]}, write("/in/second")],
    });
    let notes = http
        .probe("notes")
        .install(json!({"events": ["/in"], "grants": may_write("/in"), "settings": settings}));
    http.touch("/in/a");
    http.until_written("/in/first").await;
    let old = notes.shown();
    // An owner without permission to grant gets an error saying that the rotation is incomplete.
    let owner = machine.guest(&["--grant", "sys/get|put", "--prefix", "/.althing"]);
    owner.try_call("action:keys.rotate.v1", json!({})).refused(403, "althing extension rekey");
    assert!(notes.shown()["key"] == old["key"] && http.needs("extension-notes"));
    http.call("action:keys.rotate.v1", json!({}));
    let new = notes.shown();
    assert!(
        new["key"] != old["key"]
            && new["grants"] == old["grants"]
            && !http.needs("extension-notes")
    );
    for list in ["query:grant.list.v1", "query:role.list.v1"] {
        assert!(!http.call(list, json!({})).to_string().contains(old["key"].as_str().unwrap()));
    }
    http.touch("/in/b");
    http.until_written("/in/second").await;
    let index = http.call("query:kv.get.v1", json!({"key": "/in/second"}))["modify"].to_string();
    assert!(
        machine
            .user
            .json(&["log", "show", &index])
            .to_string()
            .contains(new["key"].as_str().unwrap())
    );
}
