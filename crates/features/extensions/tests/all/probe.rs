//! Helpers for installing and inspecting the probe extension.

use althing_extensions::{FOLDER, Logs};
use althing_operations::text::encode_base64;
use althing_protocol::Result;
use althing_test_host::{OWNER, TestNode, until_some};
use serde_json::{Value, json};

pub(crate) fn component() -> Vec<u8> {
    althing_testing::component("extensions/probe")
}

/// The step that calls an operation and logs the answer.
pub(crate) fn ask(operation: &str, input: &Value) -> Value {
    json!({"ask": [operation, null, input.to_string(), 1]})
}

pub(crate) struct Probe<'a> {
    pub(crate) node: &'a TestNode,
    pub(crate) name: &'static str,
}

impl<'a> Probe<'a> {
    /// Stages the probe, and approves all its requests.
    pub(crate) async fn install(node: &'a TestNode, name: &'static str, manifest: Value) -> Self {
        let probe = Self { node, name };
        probe.activate(&component(), manifest).await;
        probe
    }

    /// Stages `image`, and approves all its requests.
    pub(crate) async fn activate(&self, image: &[u8], manifest: Value) {
        let staged = self.try_stage(image, manifest).await.unwrap()["staged"].take();
        let requests = staged["requests"].as_array().unwrap().iter();
        let grants: Value =
            requests.flat_map(|request| request["grants"].as_array().unwrap().clone()).collect();
        self.action("activate", json!({"accept": staged["id"], "grants": grants})).await;
    }

    /// Stages `component`. Each setting in `manifest` is a list of probe steps.
    pub(crate) async fn try_stage(&self, component: &[u8], mut manifest: Value) -> Result<Value> {
        manifest["name"] = self.name.into();
        let settings = manifest.get_mut("settings").and_then(Value::as_object_mut);
        settings.into_iter().flatten().for_each(|(_, steps)| *steps = steps.to_string().into());
        let piece = json!({"path": FOLDER, "upload": "u", "data_base64": encode_base64(component)});
        self.node.call("action:capsule.append.v1", piece).await;
        let input = json!({"manifest": manifest, "upload": {"name": "u", "size": component.len()}});
        self.node.call_as(OWNER, "action:extension.stage.v1", input).await
    }

    pub(crate) async fn action(&self, verb: &str, mut input: Value) -> Value {
        input["name"] = self.name.into();
        self.node.call(&format!("action:extension.{verb}.v1"), input).await
    }

    pub(crate) async fn query(&self, verb: &str) -> Value {
        self.node.call(&format!("query:extension.{verb}.v1"), json!({"name": self.name})).await
    }

    /// Returns the log lines at `level`, parsed as JSON.
    pub(crate) async fn logged(&self, level: &str) -> Vec<Value> {
        let logs: Logs = serde_json::from_value(self.query("logs").await).unwrap();
        let lines = logs.lines.iter().filter(|line| line.level == level);
        lines.map(|line| serde_json::from_str(&line.text).unwrap()).collect()
    }

    /// Waits for the event `last`, and returns all events in short form: `start`, `written /a`.
    pub(crate) async fn heard(&self, last: &str) -> Vec<String> {
        let short = |event: &Value| {
            let fields = ["reason", "type", "path"].map(|field| event[field].as_str());
            fields.into_iter().flatten().collect::<Vec<_>>().join(" ")
        };
        until_some(last, async || {
            let heard: Vec<_> = self.logged("debug").await.iter().map(short).collect();
            heard.iter().any(|event| event == last).then_some(heard)
        })
        .await
    }
}
