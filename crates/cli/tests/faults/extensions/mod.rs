//! Tests the extension host on real nodes. The guest is `packages/extensions/probe`, which is scripted through its
//! settings.
//!
//! In-process tests are in `crates/features/extensions`.

mod authority;
mod events;
mod limits;
mod versions;

use crate::capsules::{Http, Reply};
use althing_testing::until;
use serde_json::{Value, json};

const PING: &str = "query:node.ping.v1";
const PUT: &str = "action:kv.put.v1";

pub(crate) fn probe() -> Vec<u8> {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../target/extensions/probe.wasm");
    std::fs::read(path).expect("`cargo xtask guests` builds it")
}

/// Builds a probe step that calls `operation` and logs the response.
pub(crate) fn ask(operation: &str, input: &Value) -> Value {
    json!({"ask": [operation, null, input.to_string(), 1]})
}

/// Builds a probe step that writes `key` and fails on error.
fn write(key: &str) -> Value {
    json!({"must": [PUT, {"key": key, "value": "1"}]})
}

fn may_write(path: &str) -> Value {
    json!([{"operations": ["query:kv.*", "action:vdfs.*"], "path": path, "reason": "To test."}])
}

/// Handle for managing a probe extension through one node.
pub(crate) struct Probe {
    pub(crate) http: Http,
    pub(crate) name: &'static str,
}

impl Http {
    pub(crate) fn probe(&self, name: &'static str) -> Probe {
        Probe { http: self.clone(), name }
    }

    fn touch(&self, key: &str) {
        self.call(PUT, json!({"key": key, "value": ""}));
    }

    async fn until_written(&self, key: &str) {
        until(key, async || self.keys(key) > 0).await;
    }
}

impl Probe {
    fn try_action(&self, verb: &str, mut input: Value) -> Reply {
        input["name"] = self.name.into();
        self.http.try_call(&format!("action:extension.{verb}.v1"), input)
    }

    #[track_caller]
    pub(crate) fn action(&self, verb: &str, input: Value) -> Value {
        self.try_action(verb, input).json()
    }

    fn query(&self, verb: &str) -> Value {
        self.http.call(&format!("query:extension.{verb}.v1"), json!({"name": self.name}))
    }

    pub(crate) fn shown(&self) -> Value {
        self.query("list")["extensions"][0].take()
    }

    /// Stages `component`. Each setting in `manifest` is a list of probe steps.
    pub(crate) fn try_stage(
        &self,
        component: &[u8],
        mut manifest: Value,
        signature: Value,
    ) -> Reply {
        manifest["name"] = self.name.into();
        let settings = manifest.get_mut("settings").and_then(Value::as_object_mut);
        settings.into_iter().flatten().for_each(|(_, steps)| *steps = steps.to_string().into());
        self.http.put("/.althing/extensions?upload=u&offset=0", component).ok();
        let upload = json!({"name": "u", "size": component.len()});
        self.http.try_call(
            "action:extension.stage.v1",
            json!({"manifest": manifest, "upload": upload, "signature": signature}),
        )
    }

    /// Stages the probe and approves all of its requests.
    #[track_caller]
    pub(crate) fn try_install(&self, manifest: Value) -> Reply {
        let staged = &self.try_stage(&probe(), manifest, Value::Null).json()["staged"];
        let requests = staged["requests"].as_array().unwrap().iter();
        let grants: Value =
            requests.flat_map(|request| request["grants"].as_array().unwrap().clone()).collect();
        self.try_action("activate", json!({"accept": staged["id"], "grants": grants}))
    }

    #[track_caller]
    pub(crate) fn install(self, manifest: Value) -> Self {
        self.try_install(manifest).ok();
        self
    }

    pub(crate) fn lines(&self, level: &str) -> Vec<String> {
        let logs: althing_extensions::Logs = serde_json::from_value(self.query("logs")).unwrap();
        logs.lines.into_iter().filter(|line| line.level == level).map(|line| line.text).collect()
    }

    pub(crate) fn logged(&self, level: &str) -> Vec<Value> {
        self.lines(level).iter().map(|line| serde_json::from_str(line).unwrap()).collect()
    }

    /// Waits for the event `last`, and returns all events in short form: `start`, `written /a`.
    async fn heard(&self, last: &str) -> Vec<String> {
        let short = |event: &Value| {
            ["reason", "type", "path"]
                .iter()
                .filter_map(|field| event[field].as_str())
                .collect::<Vec<_>>()
                .join(" ")
        };
        let heard = || self.logged("debug").iter().map(short).collect::<Vec<_>>();
        until(last, async || heard().iter().any(|event| event == last)).await;
        heard()
    }

    pub(crate) async fn until_troubled(&self, words: &str) {
        until(words, async || {
            self.shown()["trouble"].as_str().is_some_and(|text| text.contains(words))
        })
        .await;
    }
}
