//! Tests that queued calls from one key are batched into one signed entry without affecting each other.
//!
//! The runtime is single-threaded, so `at_once` queues all of its calls before the first is sent.

use crate::common::{Calls, DONE, World, contract, failure, key, output};
use crate::nodes::{self, founder, three, until, value};
use althing_protocol::{Kind, Result, SecretKey, limits, sys, v1};
use althing_realm::{Freshness, Realm};
use futures::{FutureExt, future::join_all};
use serde_json::json;
use tokio::task::unconstrained;

async fn at_once(
    realm: &Realm,
    key: &SecretKey,
    calls: impl IntoIterator<Item = v1::Instruction>,
) -> Vec<Result<v1::Outcome>> {
    let call =
        |instruction| async move { Ok(realm.submit_as(key, vec![instruction]).await?.remove(0)) };
    unconstrained(join_all(calls.into_iter().map(call))).await
}

/// Returns each call's log index relative to the first call's, or `None` if it was rejected.
fn entries(answers: &[Result<v1::Outcome>]) -> Vec<Option<u64>> {
    let first = answers[0].as_ref().unwrap().index;
    answers.iter().map(|answer| Some(answer.as_ref().ok()?.index - first)).collect()
}

fn put(path: impl AsRef<str>) -> v1::Instruction {
    sys::put(path.as_ref(), "x")
}

fn call(program: &str) -> v1::Instruction {
    v1::Instruction::new(program, "run", Vec::new())
}

async fn has(realm: &Realm, path: &str) -> bool {
    value(realm, path, Freshness::Linearizable).await.is_some()
}

#[tokio::test]
async fn calls_from_one_signer_are_batched_up_to_a_limit() {
    let world = World::new().await;
    let answers =
        at_once(&world.realm, &world.founder, (0..200).map(|n| put(format!("/{n}")))).await;
    assert_eq!(entries(&answers), [vec![Some(0); 128], vec![Some(1); 72]].concat());
    let large = (0..5).map(|n| sys::put(format!("/{n}"), vec![0; 900 << 10]));
    let answers = at_once(&world.realm, &world.founder, large).await;
    assert_eq!(entries(&answers), [0, 1, 2, 3, 4].map(Some));
}

#[tokio::test]
async fn two_writes_of_a_key_get_two_revisions() {
    let world = World::new().await;
    let calls = [put("/a"), put("/b"), sys::put("/a", "last"), put("/c"), sys::delete("/c")];
    let answers = at_once(&world.realm, &world.founder, calls).await;
    assert_eq!(entries(&answers), [0, 0, 1, 1, 2].map(Some));
    assert!(value(&world.realm, "/a", Freshness::Local).await.unwrap().ends_with(b"last"));
}

#[tokio::test]
async fn calls_batched_with_a_rejected_call_are_retried_in_order_on_any_node() {
    let dir = tempfile::tempdir().unwrap();
    for node in three(dir.path()).await {
        let calls = [put("/a"), call("missing"), put("/b"), put("/a"), put("/c")];
        let answers = at_once(&node, &founder(), calls).await;
        assert_eq!(answers[1].as_ref().unwrap_err().kind, Kind::NotFound);
        let [Some(a), None, Some(b), Some(again), Some(c)] = entries(&answers)[..] else {
            panic!("{answers:?}");
        };
        assert!(a < b && b < again && again == c, "{answers:?}");
    }
}

#[tokio::test]
async fn semantics_switch_is_never_batched_even_under_load() {
    let dir = tempfile::tempdir().unwrap();
    let realm = nodes::found_at(dir.path(), 1).await;
    let flood = (0..3 * limits::SESSION_WINDOW).map(|n| put(format!("/{n}")));
    let calls = [put("/a"), sys::semantics(2, false)].into_iter().chain(flood);
    let answers = at_once(&realm, &founder(), calls).await;
    answers.iter().for_each(|answer| drop(output(answer.as_ref().unwrap())));
    let entries = entries(&answers);
    assert_eq!(entries.iter().filter(|entry| **entry == entries[1]).count(), 1);
}

#[tokio::test]
async fn cancelled_call_does_not_affect_the_rest_of_its_batch() {
    let world = World::new().await;
    world.run(put("/opens-the-session")).await;
    let begin = |path| {
        let mut call = world.realm.submit_as(&world.founder, vec![put(path)]).boxed();
        assert!((&mut call).now_or_never().is_none());
        call
    };
    let early = begin("/early");
    let late = begin("/late");
    let stays = begin("/stays");
    drop(early);
    // Yield so that the queue task signs the two remaining calls.
    tokio::spawn(async {}).await.unwrap();
    drop(late);
    output(&stays.await.unwrap()[0]);
    output(&world.run(put("/next")).await);
    assert!(!has(&world.realm, "/early").await && has(&world.realm, "/late").await);
}

#[tokio::test]
async fn revoked_flooding_and_trapping_callers_do_not_affect_the_others() {
    let world = World::new().await;
    world.deploy("traps", &contract("(unreachable)", DONE)).await;
    let revoked = 10;
    let floods = 11;
    let grant = |n: u8| json!({ "subject": format!("key:{}", key(n).public()), "program": "sys", "method": "put" });
    let mut grants = Vec::new();
    for n in 10..109 {
        grants.push(world.call("action:grant.add.v1", grant(n)).await.unwrap());
    }
    output(&world.run_as(&key(revoked), put("/before")).await);
    world.call("action:grant.revoke.v1", json!({ "id": grants[0]["id"] })).await.unwrap();

    let realm = &world.realm;
    let writes = |n: u8| async move {
        let count = if n == floods { 3_000 } else { 5 };
        (n, at_once(realm, &key(n), (0..count).map(|at| put(format!("/{n}/{at}")))).await)
    };
    let mixed = at_once(realm, &world.founder, [put("/one"), call("traps"), put("/two")]);
    let (all, mixed) = tokio::join!(join_all((10..109).map(writes)), mixed);

    assert_eq!(entries(&mixed), [Some(0); 3]);
    assert!(failure(mixed[1].as_ref().unwrap()).message.contains("unreachable"));
    assert!(has(realm, "/one").await && has(realm, "/two").await);
    let flood_ended = all[1].1.last().unwrap().as_ref().unwrap().index;
    let mut owners = std::collections::HashMap::new();
    for (n, answers) in all {
        for answer in answers {
            if n == revoked {
                assert_eq!(answer.unwrap_err().kind, Kind::Denied);
                continue;
            }
            let outcome = answer.unwrap();
            output(&outcome);
            assert_eq!(*owners.entry(outcome.index).or_insert(n), n, "two keys share an entry");
            assert!(outcome.index <= flood_ended, "caller {n} waited for the whole flood");
        }
    }
}

#[tokio::test]
async fn queued_calls_fail_together_without_quorum_and_succeed_on_retry() {
    let dir = tempfile::tempdir().unwrap();
    let [first, second, third] = three(dir.path()).await;
    for gone in [second, third] {
        gone.shutdown().await.unwrap();
    }
    // Writes to the same key cannot be batched, so failing them one by one would take seconds each.
    let calls = || (0..300).map(|n| sys::put("/same", n.to_string()));
    let key = founder();
    let patience = std::time::Duration::from_secs(90);
    for answer in tokio::time::timeout(patience, at_once(&first, &key, calls())).await.unwrap() {
        assert_eq!(answer.unwrap_err().kind, Kind::Unavailable);
    }
    let _second = Realm::open(nodes::options(dir.path(), 2)).await.unwrap();
    until("a retry", async || at_once(&first, &key, calls()).await.iter().all(Result::is_ok)).await;
    assert!(value(&first, "/same", Freshness::Linearizable).await.unwrap().ends_with(b"299"));
}
