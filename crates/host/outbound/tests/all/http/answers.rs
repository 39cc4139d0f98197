//! Tests inline and saved responses, including from misbehaving servers.

use super::{ACTION, QUERY, World, refused};
use crate::until;
use althing_outbound::http::limits::{INLINE_BYTES_MAX, OPEN_PER_CALLER_MAX};
use althing_protocol::Kind::{Denied, Exhausted, Invalid, Unavailable};
use futures::future::join_all;
use serde_json::json;

#[tokio::test]
async fn size_limit_and_timeout_are_enforced_against_misbehaving_servers() {
    let world = World::granted().await;
    let bytes = world.get("/bytes").await.unwrap();
    assert!(
        bytes["body_base64"] == "/wA=" && bytes["headers"]["set-cookie"] == "a=1\nb=2",
        "{bytes}"
    );
    let zipped = world.get("/gzip?3").await.unwrap();
    assert!(zipped["body"] == "aaa" && zipped["headers"] == json!({}), "{zipped}");
    assert_eq!(world.call(QUERY, "/gzip?3", json!({"method": "head"})).await.unwrap()["body"], "");
    assert_eq!(world.get("/long").await.unwrap()["body"], "hi");
    let largest = world.get(&format!("/size?{INLINE_BYTES_MAX}")).await.unwrap();
    assert_eq!(largest["body"].as_str().unwrap().len() as u64, INLINE_BYTES_MAX);
    for (path, kind, words) in [
        (format!("/size?{}", INLINE_BYTES_MAX + 1).as_str(), Invalid, "larger than 2097152 bytes"),
        ("/endless", Invalid, "larger than 2097152 bytes"),
        ("/bomb", Invalid, "larger than 2097152 bytes"),
        ("/cut-gzip", Invalid, "damaged gzip"),
        ("/brotli", Invalid, "encoding"),
        ("/short", Unavailable, "shorter than announced"),
        ("/smtp", Unavailable, "not in the protocol"),
    ] {
        refused(world.get(path).await, kind, words);
    }
    let hurried = async |path| world.call(QUERY, path, json!({"timeout_ms": 300})).await;
    for path in ["/stall", "/stall-body"] {
        refused(hurried(path).await, Unavailable, "no response within 0.3 s");
    }

    world.open.take();
    let patient = || world.call(QUERY, "/stall", json!({"timeout_ms": 300_000}));
    let one_more = async {
        until("all turns are taken", async || {
            (world.open.count() >= OPEN_PER_CALLER_MAX).then_some(())
        })
        .await;
        refused(hurried("/a").await, Exhausted, "8 open requests");
    };
    tokio::select! {
        ended = join_all((0..=OPEN_PER_CALLER_MAX).map(|_| patient())) => panic!("{ended:?}"),
        () = one_more => {}
    }
    assert_eq!(
        world.get("/a").await.unwrap()["status"],
        200,
        "a caller that hangs up frees its turns"
    );
}

#[tokio::test]
async fn only_complete_successful_responses_are_saved_as_capsules() {
    let world = World::granted().await;
    let fetch = async |path: &str| world.call(ACTION, path, json!({"capsule": "files/a"})).await;
    refused(fetch("/a").await, Denied, "sys/put");
    assert_eq!(world.open.count(), 0);
    world.grant_of("sys", "put", "/files").await;
    let answer = fetch(&format!("/size?{}", INLINE_BYTES_MAX + 1)).await.unwrap();
    assert!(answer["capsule"] == "/files/a" && answer.get("body").is_none(), "{answer}");
    let end = json!({"path": "/files/a", "offset": INLINE_BYTES_MAX});
    assert_eq!(world.node.call("query:capsule.read.v1", end).await["data_base64"], "YQ==");

    let stored = world.node.get("/files/a").await;
    let missing = fetch("/missing").await.unwrap();
    assert!(missing["body"] == "no such page" && missing.get("capsule").is_none(), "{missing}");
    refused(fetch("/short").await, Unavailable, "shorter than announced");
    assert_eq!(world.node.get("/files/a").await, stored);
}
