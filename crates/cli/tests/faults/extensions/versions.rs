//! Packages, upgrades and reloads.

use super::{may_write, probe};
use crate::{
    capsules::{HttpClients as _, alone},
    lots::rounds,
};
use althing_protocol::{Hash, ImageClaim, SecretKey, limits::PROGRAM_VERSIONS_MAX};
use althing_testing::until;
use data_encoding::HEXLOWER;
use serde_json::{Value, json};
use std::fs;

#[tokio::test]
async fn upgrade_needs_consent_for_new_requests_or_a_new_publisher() {
    let machine = alone(&[]).await;
    let notes =
        machine.http().probe("notes").install(json!({"version": "1", "grants": may_write("/a")}));
    let signed = ImageClaim { program: "notes", image: &Hash::of(&probe()), version: "2" }
        .sign(&SecretKey::from_seed(&[3; 32]));
    let signature = json!({"publisher": HEXLOWER.encode(&signed.publisher), "signature": HEXLOWER.encode(&signed.signature)});
    notes
        .try_stage(&probe(), json!({"version": "3"}), signature.clone())
        .refused(403, "did not sign");
    let mut seen = Value::from("nothing");
    for (manifest, signature, words) in [
        (json!({"grants": may_write("/ab")}), Value::Null, "under /ab"),
        (json!({"events": ["/"]}), Value::Null, "in the whole realm"),
        (json!({"limits": {"cpu_ms_max": 9_000}}), Value::Null, "9 s of CPU time"),
        (json!({"version": "2"}), signature, "a different publisher"),
    ] {
        let mut shown = notes.try_stage(&probe(), manifest, signature).json();
        notes.try_action("activate", json!({})).refused(409, words);
        notes.try_action("activate", json!({"accept": seen})).refused(409, "is not staged");
        assert!(
            shown["state"] == "running"
                && shown["active"]["version"] == "1"
                && machine.http().needs("extension-notes")
        );
        seen = shown["staged"]["id"].take();
    }
    notes
        .try_stage(&probe(), json!({"version": "4", "grants": may_write("/a/b")}), Value::Null)
        .ok();
    assert_eq!(notes.action("activate", json!({}))["active"]["version"], "4");
    assert_eq!(notes.action("rollback", json!({}))["active"]["version"], "1");
}

#[tokio::test]
async fn upgrade_revokes_the_grants_that_it_no_longer_requests() {
    let machine = alone(&[]).await;
    let notes = machine.http().probe("notes").install(json!({"grants": may_write("/a")}));
    let shown = notes.install(json!({"grants": may_write("/b")})).shown();
    let grants = shown["grants"].to_string();
    assert!(grants.contains("/b") && !grants.contains("/a"), "{grants}");
}

#[tokio::test]
async fn old_instance_stops_only_after_the_new_one_has_started() {
    let mut machine = alone(&[]).await;
    let speaking = |number: u8| json!({"settings": {"init": [{"log": [format!("init {number}"), 1]}], "cleanup": [{"log": [format!("cleanup {number}"), 1]}, "trap"]}});
    let notes = machine.http().probe("notes").install(speaking(1)).install(speaking(2));
    notes
        .try_install(json!({"grants": may_write("/a"), "settings": {"init": ["trap"]}}))
        .refused(422, "is unchanged");
    notes
        .try_action("reload", json!({"settings": {"init": "rubbish"}}))
        .refused(422, "is unchanged");
    notes
        .try_action("reload", json!({"settings": {"innit": "[]"}}))
        .refused(400, "is not in the manifest");
    assert_eq!(notes.lines("info"), ["init 1", "init 2", "cleanup 1"]);
    assert_eq!(notes.shown()["grants"], json!([]));
    machine.kill();
    machine.start().await;
    until("the old version runs again", async || notes.lines("info") == ["init 2"]).await;
}

#[tokio::test]
async fn reload_and_removal_do_not_leak_resources() {
    let machine = alone(&[]).await;
    let http = machine.http();
    let grants = || http.call("query:grant.list.v1", json!({}))["grants"].take();
    let before = grants();
    let notes = http.probe("notes");
    for version in 0..PROGRAM_VERSIONS_MAX + 2 {
        notes.try_install(json!({"version": version.to_string(), "grants": may_write("/a")})).ok();
    }
    assert_eq!(notes.shown()["earlier"].as_array().unwrap().len(), PROGRAM_VERSIONS_MAX);
    for _ in 0..rounds(50) {
        assert_eq!(notes.action("reload", json!({}))["state"], "running");
    }
    let cache = machine.data().join("extensions");
    let is_mapped = || {
        fs::read_to_string(machine.process().join("maps"))
            .unwrap()
            .contains(cache.to_str().unwrap())
    };
    assert!(is_mapped());
    notes.try_action("remove", json!({})).refused(409, "althing extension disable notes");
    notes.action("disable", json!({}));
    until("no thread and no code is left", async || machine.guests() == 0 && !is_mapped()).await;
    notes.action("remove", json!({}));
    assert_eq!(
        (grants(), http.keys("/.althing/extensions"), http.keys("/.althing/nodes/extensions")),
        (before, 0, 0)
    );
}

#[tokio::test]
async fn client_disconnect_during_a_trial_run_does_not_leak_grants() {
    let machine = alone(&[]).await;
    let notes = machine.http().probe("notes").install(json!({}));
    let slow = json!({"limits": {"wall_ms_max": 2_000}, "settings": {"init": [{"log": ["tried", 1]}, "spin"]}});
    notes.try_stage(&probe(), slow, Value::Null).ok();
    let input =
        json!({"name": "notes", "grants": [{"program": "sys", "method": "get"}]}).to_string();
    let client = machine.user.start(&["ops", "call", "action:extension.activate.v1", &input]);
    until("the trial runs", async || notes.lines("info") == ["tried"]).await;
    drop(client);
    until("the grant is gone", async || notes.shown()["grants"] == json!([])).await;
}
