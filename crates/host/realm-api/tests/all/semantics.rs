//! Tests switching a realm from semantics 1 to 2.

use crate::{
    common::{call, output},
    nodes::{found_at, founder, join, join_as, key, options, run, until, value},
};
use althing_protocol::{Batch, Kind, Result, decode, sign, sys, v1};
use althing_realm::{Freshness, Options, Realm};
use althing_realm_api::{show_entry, show_explanation};
use serde_json::{Value, json};
use std::{
    fs,
    path::{Path, PathBuf},
    sync::Arc,
};

const SHOW: &str = "query:semantics.show.v1";
const CHECK: &str = "query:semantics.check.v1";
const RAISE: &str = "action:semantics.raise.v1";

async fn ask(realm: &Arc<Realm>, operation: &str, input: Value) -> Result<Value> {
    call(realm, &founder(), operation, input).await
}

async fn switch(realm: &Arc<Realm>) -> u64 {
    ask(realm, RAISE, json!({"to": 2})).await.unwrap()["index"].as_u64().unwrap()
}

/// Asserts that both the check and the switch reject `input` with the same error.
async fn refused(realm: &Arc<Realm>, input: Value, kind: Kind, words: &str) {
    let (checked, raised) =
        tokio::join!(ask(realm, CHECK, input.clone()), ask(realm, RAISE, input));
    for error in [checked.unwrap_err(), raised.unwrap_err()] {
        assert!(error.kind == kind && error.message.contains(words), "{error}");
    }
}

fn number(realm: &Realm) -> u32 {
    realm.status().unwrap().semantics
}

fn way_back(dir: &Path) -> PathBuf {
    options(dir, 1).dir.join("snapshots/before-semantics-2.snapshot")
}

/// Shuts down and waits for in-flight calls to release the realm's files.
async fn end(realm: Arc<Realm>) {
    realm.shutdown().await.unwrap();
    let blobs = Arc::downgrade(realm.blobs());
    drop(realm);
    until("the end of the realm", async || blobs.strong_count() == 0).await;
}

/// Waits until `node` has caught up with `leader`.
async fn level(node: &Realm, leader: &Realm) {
    until("the same chains", async || node.head() == leader.head()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_single_voter_switches_and_rolls_back_from_the_snapshot() {
    let dir = tempfile::tempdir().unwrap();
    let again = tempfile::tempdir().unwrap();
    let realm = found_at(dir.path(), 1).await;
    let file = way_back(dir.path());
    run(&realm, sys::put("/before", "1")).await;
    assert_eq!(ask(&realm, CHECK, json!({"to": 2})).await.unwrap()["from"], 1);
    refused(&realm, json!({"to": 99}), Kind::Invalid, "99").await;
    let stranger = call(&realm, &key(9), RAISE, json!({"to": 2})).await;
    assert_eq!(stranger.unwrap_err().kind, Kind::Denied);
    assert!(number(&realm) == 1 && !file.exists());

    // The switch fails if the rollback snapshot cannot be saved.
    fs::create_dir_all(&file).unwrap();
    let unsaved = ask(&realm, RAISE, json!({"to": 2})).await.unwrap_err();
    assert!(unsaved.message.contains("before-semantics-2") && number(&realm) == 1, "{unsaved}");
    fs::remove_dir(&file).unwrap();

    fs::write(&file, "of a switch that was cut short").unwrap();
    let switches = (0..8).map(|_| ask(&realm, RAISE, json!({"to": 2})));
    assert_eq!(futures::future::join_all(switches).await.iter().flatten().count(), 1);
    run(&realm, sys::put("/after", "1")).await;
    for to in [0, 1, 2] {
        refused(&realm, json!({ "to": to }), Kind::Conflict, "semantics").await;
    }
    assert_eq!(ask(&realm, SHOW, json!({})).await.unwrap()["semantics"], 2);
    let later = dir.path().join("later");
    realm.save_snapshot(&later).await.unwrap();
    end(realm).await;

    for (file, semantics) in [(file, 1), (later, 2)] {
        let options = options(&again.path().join(semantics.to_string()), 1);
        Realm::restore(options.clone(), &file, None, None).await.unwrap();
        let realm = Realm::open(options).await.unwrap();
        assert_eq!(number(&realm), semantics);
        assert!(value(&realm, "/before", Freshness::Local).await.is_some());
        assert_eq!(value(&realm, "/after", Freshness::Local).await.is_some(), semantics == 2);
        end(realm).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_log_shows_explains_and_verifies_the_switch() {
    let dir = tempfile::tempdir().unwrap();
    let realm = found_at(dir.path(), 1).await;
    let before = run(&realm, sys::put("/a", "1")).await.index;
    let index = switch(&realm).await;
    let after = run(&realm, sys::put("/a", "2")).await.index;
    let shown = show_entry(&realm, &realm.entries(index, 1, 1 << 20).await.unwrap()[0]).unwrap();
    assert_eq!(shown.summary, "raised the semantics to 2");
    assert_eq!(shown.instructions[0].args, Some(json!({"to": 2, "anyway": false})));
    for index in [before, index, after] {
        let explained = Arc::clone(&realm).explain(index, None, show_explanation).await.unwrap();
        assert_eq!(explained.agrees, Some(true), "entry {index}");
    }
    assert!(realm.verify(|_, _| ()).await.unwrap().to >= after);
    end(realm).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn offline_voter_blocks_the_switch_but_offline_learner_catches_up() {
    let dir = tempfile::tempdir().unwrap();
    let first = found_at(dir.path(), 1).await;
    let second = join(&first, dir.path(), 2).await;
    let third = join(&first, dir.path(), 3).await;
    let voters = || second.standing().unwrap().members.voters.len();
    until("three voters", async || voters() == 3).await;
    level(&second, &first).await;
    end(third).await;
    let anyway = json!({"to": 2, "anyway": true});
    refused(&second, anyway.clone(), Kind::Conflict, "voter 3 is not responding").await;

    ask(&second, "action:member.set.v1", json!({"id": 3, "role": "learner"})).await.unwrap();
    until("two voters", async || voters() == 2).await;
    level(&second, &first).await;
    let (_, checked) = tokio::join!(
        refused(&second, json!({"to": 2}), Kind::Conflict, "learner 3 is not responding"),
        ask(&second, CHECK, anyway),
    );
    assert_eq!(checked.unwrap()["left_behind"], json!([3]));
    assert!(!way_back(dir.path()).exists());

    // A client signs, sends the envelope to a follower, and sends it again.
    let client = key(9);
    let subject = format!("key:{}", client.public());
    let method = "semantics".into();
    let grant = v1::Grant { subject, program: "sys".into(), method, ..v1::Grant::default() };
    run(&first, sys::grant(&grant)).await;
    let send = async |session, instruction| {
        let realm = first.id();
        let author = client.public();
        let instructions = vec![instruction];
        let envelope = sign(&client, Batch { realm, author, session, sequence: 1, instructions });
        second.submit(envelope).await.unwrap().remove(0)
    };
    let opened = output(&send(0, sys::session_open("test")).await);
    let session = decode::<v1::SessionOpened>("output", &opened).unwrap().session;
    let switched = send(session, sys::semantics(2, true)).await;
    assert_eq!(send(session, sys::semantics(2, true)).await.index, switched.index);

    let third = Realm::open(options(dir.path(), 3)).await.unwrap();
    level(&third, &first).await;
    assert_eq!(number(&third), 2);
    for node in [first, second, third] {
        end(node).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn members_are_repaired_and_join_across_the_switch() {
    let dir = tempfile::tempdir().unwrap();
    let first = found_at(dir.path(), 1).await;
    let second = join_as(&first, options(dir.path(), 2), v1::MemberRole::Learner).await;
    level(&second, &first).await;
    end(second).await;
    ask(&first, RAISE, json!({"to": 2, "anyway": true})).await.unwrap();

    Realm::repair(&options(dir.path(), 2), &[], false, |_, _| ()).await.unwrap();
    let second = Realm::open(options(dir.path(), 2)).await.unwrap();
    let third = join(&first, dir.path(), 3).await;
    until("two voters", async || first.standing().unwrap().members.voters.len() == 2).await;
    for node in [&second, &third] {
        level(node, &first).await;
        assert_eq!(number(node), 2);
        node.verify(|_, _| ()).await.unwrap();
    }
    for node in [first, second, third] {
        end(node).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn full_and_light_observers_follow_the_switch() {
    let dir = tempfile::tempdir().unwrap();
    let realm = found_at(dir.path(), 1).await;
    switch(&realm).await;
    let last = run(&realm, sys::put("/kept/a", "1")).await.index;
    for (node, light) in [(2, None), (3, Some(vec![b"/kept".to_vec()]))] {
        let records = realm.decided(0, last + 1, 1 << 20, light.is_some()).await.unwrap();
        let options = Options { identity: None, light, ..options(dir.path(), node) };
        Realm::observe(&options, &realm.genesis()).unwrap();
        let observer = Realm::open(options).await.unwrap();
        assert_eq!(number(&observer), 1);
        observer.follow(records, observer.keeps().is_some()).await.unwrap();
        until("the last entry", async || observer.head().index == last).await;
        assert_eq!(Some(observer.head()), realm.head_at(last).unwrap());
        assert_eq!(number(&observer), 2);
        end(observer).await;
    }
    end(realm).await;
}
