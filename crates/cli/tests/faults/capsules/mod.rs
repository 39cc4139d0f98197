//! Capsule fault tests that drive real nodes with curl while inspecting, corrupting, filling and removing disks.

mod bytes;
mod collection;
mod contents;
mod copies;
mod derived;
mod growth;
mod large_house;
pub(crate) mod placement;
mod power;
mod repair;
mod secrecy;
mod shards;
mod storm;

use althing_harness::{HTTP_PORT, Machine};
use althing_testing::until;
use rand::{Rng, SeedableRng, rngs::StdRng};
use serde_json::{Value, json};
use std::{
    fs,
    path::PathBuf,
    process::{Command, Stdio},
};

const MIB: usize = 1 << 20;
const UPPERCASE: &str = include_str!("../../../../../packages/transforms/uppercase/uppercase.wat");

/// Generates incompressible, non-repeating bytes.
pub(crate) fn noise(seed: u64, length: usize) -> Vec<u8> {
    let mut bytes = vec![0; length];
    StdRng::seed_from_u64(seed).fill_bytes(&mut bytes);
    bytes
}

pub(crate) async fn alone(settings: &[&str]) -> Machine {
    let mut machine = Machine::new(settings);
    machine.start().await;
    machine
}

/// Builds an ABI v0 transform that runs `code` for each chunk and returns the chunk's first `$len` bytes.
fn transform(code: &str) -> String {
    format!(
        r#"(module (memory (export "memory") 1) (global $calls (mut i32) (i32.const 0))
            (func (export "alloc") (param i32) (result i32) (i32.const 0))
            (func (export "dealloc") (param i32 i32))
            (func (export "process") (param i32) (param $len i32) (result i64)
                (global.set $calls (i32.add (global.get $calls) (i32.const 1)))
                {code} (i64.extend_i32_u (local.get $len))))"#
    )
}

fn flip(file: &PathBuf) {
    let mut bytes = fs::read(file).unwrap();
    *bytes.last_mut().unwrap() ^= 1;
    fs::write(file, bytes).unwrap();
}

/// An HTTP response.
pub(crate) struct Reply {
    status: u16,
    body: Vec<u8>,
    /// Whether the body was received in full.
    is_whole: bool,
}

impl Reply {
    /// Returns the body if the request succeeded.
    pub(crate) fn success(self) -> Option<Vec<u8>> {
        (self.is_whole && self.status / 100 == 2).then_some(self.body)
    }

    #[track_caller]
    pub(crate) fn ok(self) -> Vec<u8> {
        assert!(self.is_whole && self.status / 100 == 2, "{}: {:.500}", self.status, self.text());
        self.body
    }

    #[track_caller]
    pub(crate) fn refused(self, status: u16, words: &str) {
        assert!(
            self.status == status && self.text().contains(words),
            "{}: {:.500}",
            self.status,
            self.text()
        );
    }

    #[track_caller]
    pub(crate) fn json(self) -> Value {
        serde_json::from_slice(&self.ok()).unwrap()
    }

    fn text(&self) -> String {
        String::from_utf8_lossy(&self.body).into_owned()
    }
}

/// An authenticated HTTP client for one node.
#[derive(Clone)]
pub(crate) struct Http {
    url: String,
    token: String,
}

impl Http {
    fn curl(&self, path: &str, args: &[&str]) -> Command {
        let mut curl = Command::new("curl");
        curl.args([
            "--silent",
            "--noproxy",
            "*",
            "--max-time",
            "120",
            "--write-out",
            "%{stderr}%{http_code}",
        ]);
        curl.args(["--oauth2-bearer", &self.token]).args(args).arg(format!("{}{path}", self.url));
        curl.stdout(Stdio::piped()).stderr(Stdio::piped());
        curl
    }

    pub(crate) fn send(&self, path: &str, args: &[&str]) -> Reply {
        let output = self.curl(path, args).output().unwrap();
        let status = String::from_utf8(output.stderr).unwrap().parse().unwrap();
        Reply { status, body: output.stdout, is_whole: output.status.success() }
    }

    pub(crate) fn capsule(&self, path: &str, args: &[&str]) -> Reply {
        self.send(&format!("/v1/capsules{path}"), args)
    }

    pub(crate) fn get(&self, path: &str) -> Reply {
        self.capsule(path, &[])
    }

    pub(crate) fn put(&self, path: &str, bytes: &[u8]) -> Reply {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, bytes).unwrap();
        self.capsule(path, &["--upload-file", file.path().to_str().unwrap()])
    }

    /// Removes a capsule permanently, so that the trash cannot mask a garbage collection bug.
    pub(crate) fn remove(&self, path: &str) {
        self.capsule(path, &["-X", "DELETE"]).ok();
        self.empty_trash();
    }

    pub(crate) fn empty_trash(&self) {
        while self.call("action:trash.empty.v1", json!({"path": "/"}))["next"].is_string() {}
    }

    pub(crate) fn try_call(&self, operation: &str, input: Value) -> Reply {
        self.send(&format!("/v1/call/{operation}"), &["--data", &input.to_string()])
    }

    #[track_caller]
    pub(crate) fn call(&self, operation: &str, input: Value) -> Value {
        self.try_call(operation, input).json()
    }

    /// Calls `operation` and sums `field` across all members' responses.
    #[track_caller]
    pub(crate) fn sum(&self, operation: &str, field: &str) -> u64 {
        let all = self.call(operation, json!({}));
        let members = all["members"].as_array().unwrap().iter();
        members
            .map(|member| member["answer"][field].as_u64().unwrap_or_else(|| panic!("{all}")))
            .sum()
    }

    /// Empties the trash, collects garbage, and returns the bytes freed.
    pub(crate) fn gc(&self) -> u64 {
        self.empty_trash();
        self.sum("action:capsule.gc.v1", "freed_bytes")
    }

    fn metric(&self, name: &str) -> usize {
        let text = self.send("/metrics", &[]).text();
        let name = format!("althing_capsules_{name} ");
        text.lines().find_map(|line| line.strip_prefix(&name)).unwrap().parse::<f64>().unwrap()
            as usize
    }

    pub(crate) fn needs(&self, id: &str) -> bool {
        self.call("query:house.show.v1", json!({}))["needs"]
            .as_array()
            .unwrap()
            .iter()
            .any(|need| need["id"] == id)
    }

    /// Sets a policy with one transform in WebAssembly text.
    fn set_transform(&self, prefix: &str, trigger: &str, text: &str) {
        self.put("/module.wasm", &wat::parse_str(text).unwrap()).ok();
        let transform =
            json!({"name": "step", "image": "capsule://module.wasm", "trigger": trigger});
        self.set_policy(prefix, json!({"transform": [transform]}));
    }

    fn set_policy(&self, prefix: &str, policy: Value) {
        self.call("action:policy.set.v1", json!({"prefix": prefix, "policy": policy}));
    }

    /// Waits until all capsules are fully replicated and no moves or deletions are pending.
    pub(crate) async fn until_whole(&self) {
        until("all capsules are whole and at rest", async || {
            let reply = self.try_call("query:capsule.health.v1", json!({}));
            serde_json::from_slice::<Value>(&reply.body)
                .is_ok_and(|health| health["is_settled"] == true)
        })
        .await;
    }

    /// Waits until all members have the keys and their copies, and all transform result sizes are known.
    pub(crate) async fn settle(&self) {
        until("all copies are complete", async || {
            let reply = self.try_call("query:capsule.status.v1", json!({}));
            let status: Value = serde_json::from_slice(&reply.body).unwrap_or_default();
            let is_done = |member: &Value| {
                member["answer"]["to_fill"] == 0 && member["answer"]["to_measure"] == 0
            };
            status["members"].as_array().is_some_and(|members| members.iter().all(is_done))
        })
        .await;
    }
}

/// A machine's HTTP clients.
pub(crate) trait HttpClients {
    /// Returns a client authenticated as `local`.
    fn http(&self) -> Http;

    /// Returns a client with a new token created with `flags`.
    fn guest(&self, flags: &[&str]) -> Http;
}

impl HttpClients for Machine {
    fn http(&self) -> Http {
        let token = fs::read_to_string(self.data().join("callers/local.token")).unwrap();
        Http { url: format!("http://{}:{HTTP_PORT}", self.address), token: token.trim().to_owned() }
    }

    fn guest(&self, flags: &[&str]) -> Http {
        let made = self.user.json(&[&["token", "new", "guest"], flags].concat());
        Http { token: made["token"].as_str().unwrap().to_owned(), ..self.http() }
    }
}
