//! Tests staging of extension packages.

use crate::{
    alone,
    probe::{Probe, component},
};
use althing_protocol::Kind::Invalid;
use althing_test_host::refused;
use serde_json::{Value, json};

/// A component that exports only `init`, using a newer interface version.
const MINIMAL: &str = r#"(component
    (core module $code (memory (export "memory") 1)
        (func (export "realloc") (param i32 i32 i32 i32) (result i32) (i32.const 16))
        (func (export "init") (param i32 i32) (result i32) (i32.const 0)))
    (core instance $guest (instantiate $code))
    (alias core export $guest "memory" (core memory $memory))
    (alias core export $guest "realloc" (core func $realloc))
    (func $init (param "config" string) (result (result (error string)))
        (canon lift (core func $guest "init") (memory $memory) (realloc $realloc)))
    (instance $start (export "init" (func $init)))
    (export "althing:extension/start@1.1.0" (instance $start)))"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn staging_requires_a_matching_world_and_a_valid_manifest() {
    let node = alone().await;
    let small = Probe { node: &node, name: "small" };
    let of = |text: &str| wat::parse_str(text).unwrap();
    let raw = r#"(module (import "spacedrive" "spacedrive_log" (func (param i32 i32 i32))))"#;
    let many: Value = (0..101).map(|number| format!("/{number}")).collect();
    for (bytes, manifest, words) in [
        (of(raw), json!({}), "must export `memory` and `plugin_init`"),
        (of("(component)"), json!({}), "althing:extension/start"),
        (of(r#"(component (import "net" (func)))"#), json!({}), "does not fit this host"),
        (component()[..999].to_vec(), json!({}), "does not compile"),
        (of(MINIMAL), json!({"events": ["/a"]}), "does not export on-event"),
        (of(MINIMAL), json!({"permissions": []}), "unknown field `permissions`"),
        (of(MINIMAL), json!({"limits": {"cpu_ms_max": 0}}), "use 1 to 60000"),
        (of(MINIMAL), json!({"description": "x".repeat(16 << 10)}), "shorten it"),
        (of(MINIMAL), json!({"events": many}), "ask for fewer"),
    ] {
        refused(small.try_stage(&bytes, manifest).await, Invalid, words);
    }
    assert_eq!(node.keys("/.althing/extensions").await, 0);
    small.try_stage(&of(MINIMAL), json!({})).await.unwrap();
    assert_eq!(small.action("activate", json!({})).await["state"], "running");
}
