//! A core module with the raw ABI behaves like a component, and its faults affect only its own instance.

use crate::{PUT, alone, probe::Probe};
use althing_protocol::Kind::Invalid;
use althing_test_host::{refused, until};
use serde_json::{Value, json};

const ALLOC: &str = r#"(func (export "alloc") (param i32) (result i32) (i32.const 4096))"#;
/// The arguments of a call that writes `/raw/a`.
const WRITE: [i64; 5] = [16, 16, 0, 64, 28];

/// Builds a module whose `plugin_init` runs `init`. `$show` logs a host-supplied string at info level.
pub(crate) fn module(init: &str, fields: &str) -> Vec<u8> {
    let text = format!(
        r#"(module
        (import "spacedrive" "spacedrive_call" (func $call (param i32 i32 i32 i32 i32) (result i32)))
        (import "spacedrive" "spacedrive_log" (func $log (param i32 i32 i32)))
        (memory (export "memory") 1)
        (data (i32.const 16) "{PUT}")
        (data (i32.const 48) "\ff")
        (data (i32.const 64) "{{\"key\":\"/raw/a\",\"value\":\"1\"}}")
        (data (i32.const 128) "{{\"key\":\"/own/a\",\"value\":\"1\"}}")
        (func $show (param $at i32) (local $count i32)
            (loop $next
                (if (i32.load8_u (i32.add (local.get $at) (local.get $count)))
                    (then (local.set $count (i32.add (local.get $count) (i32.const 1))) (br $next))))
            (call $log (i32.const 1) (local.get $at) (local.get $count)))
        (func (export "plugin_init") {init})
        {fields})"#
    );
    wat::parse_str(text).unwrap()
}

/// The instructions that make a call, and log its reply.
fn call(args: [i64; 5]) -> String {
    format!("(call $show (call $call {}))", args.map(|arg| format!("(i32.const {arg})")).join(" "))
}

fn manifest(limits: Value) -> Value {
    json!({"grants": [{"operations": [PUT], "path": "/raw", "reason": "To test."}], "limits": limits})
}

async fn replies(raw: &Probe<'_>, count: usize) -> Vec<Value> {
    until("the guest logs", async || raw.logged("info").await.len() >= count).await;
    raw.logged("info").await
}

async fn until_troubled(raw: &Probe<'_>, words: &str) {
    let trouble = async || raw.query("list").await["extensions"][0]["trouble"].to_string();
    until(words, async || trouble().await.contains(words)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn raw_module_calls_obey_grants_and_the_rate_limit() {
    let node = alone().await;
    let id = node.realm.id().to_string();
    let library: String = (0..16).map(|at| format!("\\{}", &id[2 * at..][..2])).collect();
    let library = format!(r#"(data (i32.const 256) "{library}")"#);
    let init = [WRITE, [16, 16, 256, 64, 28], [16, 16, 0, 128, 28], WRITE].map(call).concat();
    let wasm_alloc = ALLOC.replace("alloc", "wasm_alloc");
    for (name, allocator) in [("alloc", ALLOC), ("wasm-alloc", wasm_alloc.as_str()), ("none", "")] {
        let raw = Probe { node: &node, name };
        let image = module(&init, &format!("{library} {allocator}"));
        raw.activate(&image, manifest(json!({"calls_per_minute": 3}))).await;
        let replies = replies(&raw, 4).await;
        let kinds: Vec<_> = replies.iter().map(|reply| &reply["error"]["kind"]).collect();
        assert_eq!(json!(kinds), json!([null, null, "denied", "exhausted"]), "{replies:?}");
        let calls = raw.query("audit").await["calls"].take();
        assert!(calls[0]["operation"] == PUT && calls[0]["target"] == "/raw/a", "{calls}");
    }
    assert_eq!((node.keys("/raw").await, node.keys("/own").await), (1, 0));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_raw_module_gets_its_settings_its_events_and_a_cleanup() {
    let node = alone().await;
    // The first event is answered with "more".
    let fields = format!(
        r#"(global $more (mut i32) (i32.const 1))
        (func (export "plugin_configure") (param i32 i32) (call $show (local.get 0)))
        (func (export "plugin_on_event") (param i32 i32) (result i32)
            (call $log (i32.const 1) (local.get 0) (local.get 1))
            (global.get $more) (global.set $more (i32.const 0)))
        (func (export "plugin_cleanup") {})"#,
        call(WRITE)
    );
    let raw = Probe { node: &node, name: "raw" };
    let mut manifest = manifest(json!({}));
    manifest["events"] = json!(["/in"]);
    manifest["settings"] = json!({"unit": 7});
    raw.activate(&module("", &fields), manifest).await;
    replies(&raw, 3).await;
    node.call(PUT, json!({"key": "/in/a", "value": ""})).await;
    let texts = replies(&raw, 4).await;
    assert_eq!(texts[0]["settings"]["unit"], "7");
    let resync = json!({"topic": "resync", "payload": {"reason": "start"}});
    assert_eq!(texts[1..3], [resync.clone(), resync]);
    assert!(texts[3]["topic"] == "entry" && texts[3]["payload"]["path"] == "/in/a", "{texts:?}");
    assert_eq!(node.keys("/raw").await, 0);
    raw.action("reload", json!({})).await;
    until("the old instance cleans up", async || node.keys("/raw").await == 1).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn invalid_raw_call_returns_an_error() {
    let node = alone().await;
    let cases = [
        ([65_530, 16, 0, 64, 28], "method: 16 bytes at 65530 are outside"),
        ([16, 16, 65_530, 64, 28], "library id: 16 bytes at 65530 are outside"),
        ([16, 16, 0, -1, 28], "payload: 28 bytes at 4294967295 are outside"),
        ([16, 16, 0, 64, -1], "payload: 4294967295 bytes at 64 are outside"),
        ([16, 16, 0, 8_192, 50_000], "limits.payload_bytes_max"),
        ([48, 1, 0, 64, 28], "method: is not valid UTF-8"),
        ([16, 16, 0, 48, 1], "payload: is not valid UTF-8"),
        ([16, 16, 0, 64, 27], "payload"),
        ([16, 16, 16, 64, 28], "realm: is not on this node"),
        ([23, 6, 0, 64, 28], "did you mean action:kv.put.v1"),
    ];
    let init = cases.map(|(args, _)| call(args)).concat() + &call(WRITE);
    let raw = Probe { node: &node, name: "raw" };
    raw.activate(&module(&init, ALLOC), manifest(json!({"payload_bytes_max": 40_000}))).await;
    let replies = replies(&raw, cases.len() + 1).await;
    for ((_, words), reply) in cases.iter().zip(&replies) {
        assert!(reply["error"]["message"].to_string().contains(words), "{words}: {reply}");
    }
    assert_eq!(node.keys("/raw").await, 1);
    assert!(
        raw.query("logs").await.to_string().contains("spacedrive_call: method: is not valid UTF-8")
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn raw_module_fault_kills_only_its_instance() {
    let node = alone().await;
    let write = call(WRITE);
    let allocator = |body: &str| ALLOC.replace("(i32.const 4096)", body);
    let log = |at: u32| format!("(call $log (i32.const 1) (i32.const {at}) (i32.const 1))");
    let grow = "(drop (memory.grow (i32.const 2000))) unreachable";
    let cases = [
        (write.clone(), allocator("unreachable"), "unreachable"),
        (write.clone(), allocator(&format!("{write} (i32.const 4096)")), "from its allocator"),
        (write.clone(), allocator("(i32.const 0)"), "returned the address 0,"),
        (write.clone(), allocator("(i32.const 65535)"), "returned the address 65535,"),
        (String::new(), format!("(func $first {write}) (start $first)"), "its start function"),
        (log(65_536), String::new(), "are outside the memory"),
        (log(48), String::new(), "is not valid UTF-8"),
        ("(result i32) (i32.const 7)".into(), String::new(), "plugin_init returned 7"),
        ("(param i32)".into(), String::new(), "plugin_init must take 0 i32"),
        (grow.into(), String::new(), "more memory than its limit"),
        ("(loop (br 0))".into(), String::new(), "limits.cpu_ms_max"),
    ];
    let names = ["a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k"];
    for (name, (init, fields, words)) in names.into_iter().zip(cases) {
        let raw = Probe { node: &node, name };
        raw.activate(&module(&init, &fields), manifest(json!({"cpu_ms_max": 300}))).await;
        until_troubled(&raw, words).await;
        raw.action("disable", json!({})).await;
    }
    let sound = Probe { node: &node, name: "sound" };
    sound.activate(&module(&write, ALLOC), manifest(json!({}))).await;
    assert_eq!(replies(&sound, 1).await[0]["error"], Value::Null);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_incompatible_raw_module_is_not_staged() {
    let node = alone().await;
    let raw = Probe { node: &node, name: "raw" };
    let foreign = r#"(module (import "env" "now" (func)) (memory (export "memory") 1) (func (export "plugin_init")))"#;
    for (bytes, manifest, words) in [
        (wat::parse_str(foreign).unwrap(), json!({}), "does not fit this host"),
        (module("", "")[..40].to_vec(), json!({}), "module: "),
        (module("", ""), json!({"events": ["/a"]}), "(plugin_on_event in a core module); add it"),
    ] {
        refused(raw.try_stage(&bytes, manifest).await, Invalid, words);
    }
    assert_eq!(node.keys("/.althing/extensions").await, 0);
}
