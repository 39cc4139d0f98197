//! Tests job operations, simulating workers by signing their instructions directly.

mod poll;
mod reasons;

use crate::{
    common::{Calls, World, call, key, output},
    nodes::{founder, join},
};
use althing_protocol::{Kind, SecretKey, decode, jobs, sys, v1};
use serde_json::{Value, json};

fn worker() -> SecretKey {
    key(7)
}

fn offer(name: &str, slots: u32) -> v1::Instruction {
    jobs::offer(&v1::JobOffer {
        name: name.into(),
        labels: vec![v1::Label { name: "memory".into(), value: "4096".into() }],
        types: vec![v1::JobType { name: "x".into(), ..Default::default() }],
        runs_tasks: false,
        slots,
    })
}

trait Jobs {
    async fn act(&self, verb: &str, input: Value) -> Value;
    async fn ask(&self, verb: &str, input: Value) -> Value;
    /// Dispatches a job, of type `x` by default, and returns its id.
    async fn dispatch(&self, input: Value) -> u64;
    async fn grant_worker(&self, method: &str);
    async fn work(&self, instruction: v1::Instruction) -> Vec<u8>;
    /// Adds the worker `desk`.
    async fn staffed(self) -> Self;
    async fn claim(&self) -> v1::JobHeld;
}

impl Jobs for World {
    async fn act(&self, verb: &str, input: Value) -> Value {
        self.call(&format!("action:jobs.{verb}.v1"), input).await.unwrap()
    }

    async fn ask(&self, verb: &str, input: Value) -> Value {
        self.call(&format!("query:jobs.{verb}.v1"), input).await.unwrap()
    }

    async fn dispatch(&self, mut input: Value) -> u64 {
        input.as_object_mut().unwrap().entry("type").or_insert("x".into());
        self.act("dispatch", input).await["id"].as_u64().unwrap()
    }

    async fn grant_worker(&self, method: &str) {
        let subject = format!("key:{}", worker().public());
        let method = method.into();
        let grant = v1::Grant { subject, program: "sys".into(), method, ..Default::default() };
        output(&self.run(sys::grant(&grant)).await);
    }

    async fn work(&self, instruction: v1::Instruction) -> Vec<u8> {
        output(&self.run_as(&worker(), instruction).await)
    }

    async fn staffed(self) -> Self {
        self.grant_worker(jobs::CLAIM).await;
        self.work(offer("desk", 1)).await;
        self
    }

    async fn claim(&self) -> v1::JobHeld {
        let worker = "desk".into();
        let ttl_us = 3_600_000_000;
        let claim =
            jobs::claim(&v1::JobClaim { worker, jobs_max: 1, ttl_us, ..Default::default() });
        let job =
            decode::<v1::JobsClaimed>("claim", &self.work(claim).await).unwrap().jobs.remove(0);
        v1::JobHeld { id: job.id, fence: job.lease.unwrap().fence }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn pagination_returns_each_matching_job_once() {
    let world = World::new().await;
    let job = |id: u64| json!({"type": if id.is_multiple_of(2) { "x" } else { "y" }, "group": "g"});
    world.act("dispatch_many", json!({"jobs": (1..=256).map(job).collect::<Vec<_>>()})).await;
    let cancelled = world.act("cancel_many", json!({"ids": [2, 999, 5]})).await;
    assert!(cancelled["jobs"][1]["id"] == 5 && cancelled["refused"][0]["position"] == 1);
    for (mut input, wanted) in [
        (json!({"limit": 128}), (1..=256).rev().collect::<Vec<_>>()),
        (json!({"type": "x", "limit": 7}), (1..=256).rev().step_by(2).collect()),
        (json!({"state": "cancelled", "limit": 1}), vec![5, 2]),
        (json!({"group": "g", "state": "cancelled", "type": "y"}), vec![5]),
    ] {
        let mut ids = Vec::new();
        while input.get("next") != Some(&Value::Null) {
            let mut page = world.ask("list", input.clone()).await;
            ids.extend(page["jobs"].as_array().unwrap().iter().map(|job| job["id"].clone()));
            input["next"] = page["next"].take();
        }
        assert_eq!(ids, wanted, "{input}");
    }
    let large = json!({"type": "x", "arguments": {"text": "a".repeat(30_000)}});
    world.act("dispatch_many", json!({"jobs": vec![large; 20]})).await;
    assert!(world.ask("list", json!({})).await["jobs"].as_array().unwrap().len() < 20);
}

#[tokio::test(flavor = "multi_thread")]
async fn progress_report_updates_overview_and_logs_and_checkpoint_is_restricted_to_its_worker() {
    let world = World::new().await.staffed().await;
    let id = world.dispatch(json!({})).await;
    let other = world.dispatch(json!({})).await;
    let report = jobs::progress(&v1::JobProgress {
        held: Some(world.claim().await),
        advance: Some(v1::JobAdvance { done: 1, total: 2, note: String::new() }),
        log: "ä".repeat(5_000),
        checkpoint: Some(b"a".into()),
    });
    world.work(report.clone()).await;
    world.work(report).await;
    let overview = world.ask("overview", json!({})).await;
    assert_eq!(overview["workers"][0]["running"][0]["progress"]["total"], 2);
    assert_eq!(world.ask("logs", json!({"id": id})).await["dropped"], 20_000 - (16 << 10));
    for (from, text) in [(19_999, "ä"), (20_000, ""), (u64::MAX, "")] {
        assert_eq!(world.ask("logs", json!({"id": id, "from": from})).await["text"], text);
    }
    let checkpoint = async |id: u64| {
        call(&world.realm, &worker(), "query:jobs.checkpoint.v1", json!({"id": id})).await
    };
    assert_eq!(checkpoint(id).await.unwrap()["checkpoint_base64"], "YQ==");
    assert_eq!(checkpoint(other).await.unwrap_err().kind, Kind::Denied);
}

/// An actor whose state is its last message.
const ECHO: &str = r#"(component
  (core module $m
    (memory (export "memory") 1)
    (global $heap (mut i32) (i32.const 64))
    (data (i32.const 16) "{}")
    (func (export "realloc") (param i32 i32 i32 i32) (result i32)
      (global.get $heap) (global.set $heap (i32.add (global.get $heap) (local.get 3))))
    (func $text (param i32 i32) (result i32)
      (i32.store (i32.const 0) (local.get 0)) (i32.store (i32.const 4) (local.get 1)) (i32.const 0))
    (func (export "init") (result i32) (call $text (i32.const 16) (i32.const 2)))
    (func (export "handle") (param i32 i32 i32 i32) (result i32) (call $text (local.get 0) (local.get 1)))
    (func (export "message") (param i32 i32 i32 i32) (result i32) (i32.const 1))
    (func (export "state") (param i32 i32) (result i32) (i32.const 1)))
  (core instance $i (instantiate $m))
  (alias core export $i "memory" (core memory $memory))
  (alias core export $i "realloc" (core func $realloc))
  (func (export "init") (result string) (canon lift (core func $i "init") (memory $memory)))
  (func (export "handle") (param "msg" string) (param "state" string) (result string)
    (canon lift (core func $i "handle") (memory $memory) (realloc $realloc)))
  (func (export "message-contract") (param "msg" string) (param "state" string) (result bool)
    (canon lift (core func $i "message") (memory $memory) (realloc $realloc)))
  (func (export "state-contract") (param "state" string) (result bool)
    (canon lift (core func $i "state") (memory $memory) (realloc $realloc))))"#;

#[tokio::test(flavor = "multi_thread")]
async fn an_actor_is_notified_when_a_job_is_done() {
    let world = World::new().await.staffed().await;
    world.deploy("echo", &wat::parse_str(ECHO).unwrap()).await;
    world.call("action:actor.spawn.v1", json!({"actor": "a", "program": "echo"})).await.unwrap();
    let topic = json!({"actor": "a", "program": "sys", "topic": "jobs.done"});
    world.call("action:actor.subscribe.v1", topic).await.unwrap();
    let state = async || {
        world.call("query:actor.state.v1", json!({"actor": "a"})).await.unwrap()["state"].take()
    };
    let id = world.dispatch(json!({})).await;
    let held = Some(world.claim().await);
    assert_eq!(state().await, json!({}));
    world.work(jobs::complete(&v1::JobComplete { held, ..Default::default() })).await;
    let heard = state().await;
    assert_eq!(heard["event"]["data"], json!({"attempt": 1, "id": id, "type": "x"}), "{heard}");
}
