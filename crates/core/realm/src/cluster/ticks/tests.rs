//! Tests that ticks are proposed exactly when work is due, including after a restart, under load and after a leader
//! change.

use crate::{
    Options, Realm,
    testing::{
        activate, options, realm, run, stage,
        three::{Three, end, until},
    },
};
use althing_protocol::{Hash, Kind, actor, decode, sys, v1};
use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};
use tempfile::TempDir;

/// An actor whose state is its last message. Each `n` yields a different image.
fn component(n: u8) -> Vec<u8> {
    let text = r#"(component
  (core module $actor
    (memory (export "memory") 8)
    (global $heap (mut i32) (i32.const 1024))
    (data (i32.const 0) "null")
    (func (export "realloc") (param i32 i32 i32 i32) (result i32)
      (global.set $heap (i32.add (global.get $heap) (local.get 3)))
      (i32.sub (global.get $heap) (local.get 3)))
    (func $text (param i32 i32) (result i32)
      (i32.store (i32.const 16) (local.get 0))
      (i32.store (i32.const 20) (local.get 1))
      (i32.const 16))
    (func (export "init") (result i32) (call $text (i32.const 0) (i32.const 4)))
    (func (export "handle") (param i32 i32 i32 i32) (result i32)
      (call $text (local.get 0) (local.get 1)))
    (func (export "message-contract") (param i32 i32 i32 i32) (result i32) (i32.const 1))
    (func (export "state-contract") (param i32 i32) (result i32) (i32.const 1)))
  (core instance $actor (instantiate $actor))
  (alias core export $actor "memory" (core memory $memory))
  (alias core export $actor "realloc" (core func $realloc))
  (func (export "init") (result string)
    (canon lift (core func $actor "init") (memory $memory) (realloc $realloc)))
  (func (export "handle") (param "msg" string) (param "state" string) (result string)
    (canon lift (core func $actor "handle") (memory $memory) (realloc $realloc)))
  (func (export "message-contract") (param "msg" string) (param "state" string) (result bool)
    (canon lift (core func $actor "message-contract") (memory $memory) (realloc $realloc)))
  (func (export "state-contract") (param "state" string) (result bool)
    (canon lift (core func $actor "state-contract") (memory $memory) (realloc $realloc))))"#;
    let mut component = wat::parse_str(text).unwrap();
    component.extend([0, 3, 1, b'v', n]);
    component
}

/// Stages and activates version `n` of the test actor program.
async fn deploy(realm: &Realm, n: u8) -> Hash {
    let image = realm.core.blobs.put(&component(n)).unwrap();
    run(realm, stage("last", &image)).await;
    run(realm, activate("last", &image)).await;
    image
}

/// Deploys the program and spawns actor `a` with an empty inbox.
async fn spawn(realm: &Realm) {
    deploy(realm, 1).await;
    run(realm, actor::spawn("a", "last")).await;
}

fn at(at_us: u64, message: &str) -> v1::Instruction {
    let actor = "a".into();
    let timer = "t".into();
    let message = message.into();
    actor::send_at(&v1::ActorSendAt { actor, timer, at_us, message })
}

fn every(period_us: u64) -> v1::Instruction {
    let actor = "a".into();
    let timer = "t".into();
    let message = b"1".to_vec();
    actor::send_every(&v1::ActorSendEvery { actor, timer, first_us: 0, period_us, message })
}

fn info(realm: &Realm) -> v1::ActorInfo {
    realm.core.machine.actor(&realm.core.store.view(), "a").unwrap()
}

fn state(realm: &Realm) -> String {
    let found = realm.core.machine.actor_state(&realm.core.store.view(), "a", None).unwrap();
    String::from_utf8(found.state.unwrap().to_vec()).unwrap()
}

fn active(realm: &Realm) -> Vec<u8> {
    let program = realm.core.machine.program(&realm.core.store.view(), "last").unwrap();
    program.unwrap().active.unwrap().image
}

/// The number of ticks in a node's log, and the topics of their events.
async fn ticks(realm: &Realm) -> (usize, Vec<String>) {
    let entries = realm.entries(1, 10_000, usize::MAX).await.unwrap();
    let mut count = 0;
    let mut topics = Vec::new();
    for item in entries {
        let Some(bytes) = item.entry else { continue };
        let entry: v1::Entry = decode("entry", &bytes).unwrap();
        if !matches!(entry.kind, Some(v1::entry::Kind::Tick(_)) | None) {
            continue;
        }
        count += 1;
        let result: v1::Result = decode("result", &item.result.unwrap_or_default()).unwrap();
        let events = result.outcomes.into_iter().flat_map(|outcome| outcome.events);
        topics.extend(events.map(|event| event.topic));
    }
    (count, topics)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_tick_is_proposed_only_when_work_is_due() {
    let dir = TempDir::new().unwrap();
    let realm = realm(dir.path()).await;
    spawn(&realm).await;
    // A message delivered within the entry that sent it does not need a tick.
    run(&realm, actor::send("a", "1")).await;
    assert_eq!(state(&realm), "1");
    run(&realm, at(u64::MAX, "2")).await;
    run(&realm, actor::cancel("a", "t")).await;
    assert_eq!(ticks(&realm).await.0, 0);
    run(&realm, at(1, "3")).await;
    until("a message of a timer", async || state(&realm) == "3").await;
    let applied = || realm.core.store.view().applied().index;
    let before = applied();
    run(&realm, sys::put("/k", "1")).await;
    assert_eq!((ticks(&realm).await.0, applied()), (1, before + 1));
    run(&realm, at(u64::MAX, "2")).await;
    let actors = realm.status().unwrap().actors.unwrap();
    assert_eq!((actors.total, actors.timers, actors.waiting, actors.ready), (1, 1, 0, 0));
    end(realm).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn timers_continue_after_a_restart() {
    let dir = TempDir::new().unwrap();
    let first = realm(dir.path()).await;
    spawn(&first).await;
    run(&first, every(200_000)).await;
    until("a first message", async || state(&first) == "1").await;
    end(first).await;
    let realm = Realm::open(options(dir.path())).await.unwrap();
    let before = info(&realm).step;
    until("another message", async || info(&realm).step > before).await;
    end(realm).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn ticks_are_not_starved_under_load() {
    let dir = TempDir::new().unwrap();
    let realm = realm(dir.path()).await;
    spawn(&realm).await;
    let is_over = Arc::new(AtomicBool::new(false));
    let load = |n: u8| {
        let realm = Arc::clone(&realm);
        let is_over = Arc::clone(&is_over);
        tokio::spawn(async move {
            while !is_over.load(Ordering::Relaxed) {
                run(&realm, sys::put(format!("/{n}"), "1")).await;
            }
        })
    };
    let loads: Vec<_> = (0..8).map(load).collect();
    run(&realm, every(100_000)).await;
    until("five messages", async || info(&realm).step > 5).await;
    is_over.store(true, Ordering::Relaxed);
    for load in loads {
        load.await.unwrap();
    }
    end(realm).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn no_tick_is_proposed_while_the_disk_is_low() {
    let dir = TempDir::new().unwrap();
    let first = realm(dir.path()).await;
    spawn(&first).await;
    end(first).await;
    let low = Options { disk_low_water_bytes: u64::MAX, ..options(dir.path()) };
    let realm = Realm::open(low).await.unwrap();
    until("a look at the disk", async || realm.core.disk.check(&realm.core.cluster).is_err()).await;
    assert_eq!(super::tick(&realm.core).await.unwrap_err().kind, Kind::Exhausted);
    end(realm).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upgrade_completes_and_is_reported() {
    let dir = TempDir::new().unwrap();
    let realm = realm(dir.path()).await;
    spawn(&realm).await;
    let next = deploy(&realm, 2).await;
    until("the next version", async || active(&realm) == next.0).await;
    until("the end of the upgrade", async || info(&realm).generation == 1).await;
    assert_eq!(ticks(&realm).await.1, ["program.activated"]);
    run(&realm, actor::request("a", "2")).await;
    assert_eq!(state(&realm), "2");
    end(realm).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn ticks_continue_under_the_next_leader() {
    let Three { dir: _dir, first, second, third } = Three::new().await;
    spawn(&first).await;
    run(&first, every(200_000)).await;
    until("a first message", async || state(&first) == "1").await;
    let leader = first.standing().unwrap().leader.unwrap();
    let nodes = [first, second, third].into_iter();
    let (leads, others): (Vec<_>, Vec<_>) = nodes.partition(|node| node.core.cluster.me == leader);
    for node in leads {
        end(node).await;
    }
    let before = info(&others[0]).step;
    for node in &others {
        // Both nodes apply the ticks, though only one proposes them.
        until("messages under the next leader", async || info(node).step > before + 1).await;
    }
    for node in others {
        end(node).await;
    }
}
