//! Tests the extension SDK: types, client, mock, template and packaged crate.
#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs, dead_code)]

mod application;
mod behaviour;
mod booking;
#[path = "../../../../docs/examples/booking-rules/lib.rs"]
mod booking_example;
mod client;
mod generator;
mod household;
mod packed;
mod pinboard;
#[path = "tourist/lib.rs"]
mod tourist;
// Including a template here tests and lints it without a separate build.
#[path = "../../templates/extension/rust/src/lib.rs"]
mod template;
#[path = "../../templates/app/rust/contract/src/lib.rs"]
mod template_of_app;
mod web;
#[path = "../../templates/web/rust/src/lib.rs"]
mod web_template;

use althing_harness::User;
use althing_harness::model_server;
use althing_sdk::extension::Limits;
use althing_testing::checkout;
use serde_json::json;
use std::{env, fs};

#[test]
fn generated_types_match_the_registry() {
    let user = User::new();
    let _node = user.up();
    let made = generator::module(&user.json(&["ops", "call", "query:operation.list.v1"]));
    let file = checkout().join("sdk/rust/src/extension/ops.rs");
    if env::var_os("ALTHING_BLESS").is_some() {
        althing_packaging::write_if_changed(&file, made.as_bytes()).unwrap();
    }
    let is_current = fs::read_to_string(&file).unwrap() == made;
    assert!(is_current, "{}: is stale; run this test with ALTHING_BLESS=1", file.display());
}

#[test]
fn sdk_and_packaging_limits_match_the_host() {
    let of_host = json!(althing_extensions::Limits::default());
    for key in of_host.as_object().unwrap().keys() {
        althing_packaging::ManifestFile::parse(&format!("name = 'x'\nlimits.{key} = 1")).unwrap();
    }
    assert_eq!(serde_json::from_value::<Limits>(of_host).unwrap(), Limits::default());
}

#[test]
fn invalid_manifest_fails_the_build_before_compiling() {
    let user = User::new();
    let dir = user.path("mine");
    user.json(&["new", "extension", "mine", "--dir", dir.to_str().unwrap()]);
    let manifest = fs::read_to_string(dir.join("althing.toml")).unwrap();
    for (right, wrong, words) in [
        ("events =", "evnets =", "unknown field `evnets`"),
        ("reason =", "why =", "unknown field `why`"),
        ("[settings]", "[limits]\nfuel_max = 1\n[settings]", "unknown field `fuel_max`"),
        ("[settings]", "[limits]\ncpu_ms_max = 0\n[settings]", "limits.cpu_ms_max 0: use 1 to"),
    ] {
        fs::write(dir.join("althing.toml"), manifest.replace(right, wrong)).unwrap();
        let (_, kind, message) = user.fails(&["build", dir.to_str().unwrap()]);
        assert!(kind == "invalid" && message.contains(words), "{message}");
    }
    assert!(!dir.join("build").exists());
}
