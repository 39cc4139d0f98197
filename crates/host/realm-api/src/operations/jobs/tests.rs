//! Tests time-dependent job diagnostics.

use super::*;
use crate::testing;
use althing_protocol::v1;

#[tokio::test(flavor = "multi_thread")]
async fn dead_worker_is_reported_unresponsive_then_offline_then_as_a_problem() {
    let dir = tempfile::tempdir().unwrap();
    let realm = testing::realm(dir.path()).await;
    let types = vec![v1::JobType { name: "x".into(), ..Default::default() }];
    let offer = v1::JobOffer { name: "desk".into(), types, slots: 1, ..Default::default() };
    let request = v1::JobRequest { spec: Some(v1::JobSpec::of("x")), ..Default::default() };
    testing::run(&realm, jobs::offer(&offer)).await;
    testing::run(&realm, jobs::request(&request)).await;
    for (seconds, reason) in [(0, "next"), (70, "silent"), (400, "away")] {
        let mut queue = Queue::open(&realm, Freshness::Local).await.unwrap();
        queue.now_us = queue.tables().find(1).unwrap().changed_us + seconds * 1_000_000;
        assert_eq!(lists::show(&queue, IdInput { id: 1 }).unwrap().waits.unwrap().reason, reason);
        assert_eq!(overview::troubles(&queue).unwrap().stuck.is_some(), reason == "away");
    }
    realm.shutdown().await.unwrap();
}
