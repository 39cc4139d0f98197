//! Tests worker long polling.

use super::{Jobs, Kind, Value, World, call, founder, join, json, offer, worker};
use crate::{
    common::context,
    nodes::{found, run},
};
use althing_operations::{Freshness, Registry, jobs::POLL};

trait Polls {
    async fn poll(&self, input: Value) -> Value;
    /// Starts a poll, runs `event`, and asserts that the poll returns before its timeout.
    async fn poll_until(&self, input: Value, event: impl Future) -> Value;
}

impl Polls for World {
    async fn poll(&self, mut input: Value) -> Value {
        for (field, usual) in [("worker", json!("desk")), ("jobs_max", json!(1))] {
            input.as_object_mut().unwrap().entry(field).or_insert(usual);
        }
        call(&self.realm, &worker(), POLL, input).await.unwrap()
    }

    async fn poll_until(&self, mut input: Value, event: impl Future) -> Value {
        input["wait_ms"] = 20_000.into();
        let poll = tokio::time::timeout(std::time::Duration::from_secs(19), self.poll(input));
        tokio::join!(poll, event).0.expect("the event woke nobody")
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn poll_wakes_on_new_job_cancellation_or_grant() {
    let world = World::new().await.staffed().await;
    assert_eq!(world.poll(json!({"worker": "new"})).await["needs_offer"], true);
    world.dispatch(json!({"places": ["/out"]})).await;
    assert_eq!(world.poll(json!({"wait_ms": 10})).await["has_work"], false);
    assert_eq!(world.poll_until(json!({}), world.dispatch(json!({}))).await["has_work"], true);
    for full in [json!({"jobs_max": 0}), json!({"room": {"type=x": 0}})] {
        assert_eq!(world.poll(full).await["has_work"], false);
    }
    let held = world.claim().await;
    let watch = json!({"held": [{"id": held.id, "fence": held.fence}]});
    assert_eq!(world.poll(watch.clone()).await["over"], json!([]));
    let cancel = world.act("cancel", json!({"id": held.id}));
    assert_eq!(world.poll_until(watch, cancel).await["over"], json!([held.id]));
    assert_eq!(world.poll_until(json!({}), world.grant_worker("put")).await["has_work"], true);
}

#[tokio::test(flavor = "multi_thread")]
async fn second_worker_is_woken_after_a_delay_if_the_first_does_not_claim() {
    let world = World::new().await.staffed().await;
    world.work(offer("attic", 1)).await;
    world.dispatch(json!({})).await;
    // Share one registry, as a node does, since polls only coordinate within a registry.
    let registry = Registry::new(althing_realm_api::operations(&world.realm)).unwrap();
    let begun = std::time::Instant::now();
    for name in ["desk", "attic"] {
        let input = json!({"worker": name, "jobs_max": 1, "wait_ms": 20_000});
        let polled = registry.dispatch(context(&world.realm, &worker()), POLL, input).await;
        assert_eq!(polled.unwrap()["has_work"], true);
    }
    assert!((100..20_000).contains(&begun.elapsed().as_millis()));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_partitioned_node_fails_worker_polls() {
    let dir = tempfile::tempdir().unwrap();
    let leader = found(dir.path()).await;
    let follower = join(&leader, dir.path(), 2).await;
    follower.view(Freshness::AtLeast(run(&leader, offer("desk", 1)).await.index)).await.unwrap();
    leader.shutdown().await.unwrap();
    let input = json!({"worker": "desk", "jobs_max": 1, "wait_ms": 20_000});
    let error = call(&follower, &founder(), POLL, input).await.unwrap_err();
    assert!(
        error.kind == Kind::Unavailable && error.message.contains("cannot reach a leader"),
        "{error}"
    );
    follower.shutdown().await.unwrap();
}
