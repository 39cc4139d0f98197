//! Tests the reasons and suggested commands reported for waiting jobs.

use super::{Jobs, World, jobs, json, offer, v1};

trait WaitReasons {
    async fn waits(&self, id: u64, reason: &str, words: &str);
}

impl WaitReasons for World {
    async fn waits(&self, id: u64, reason: &str, words: &str) {
        let waits = self.ask("show", json!({"id": id})).await["waits"].take();
        let says = |field: &str| waits[field].as_str().is_some_and(|text| text.contains(words));
        assert!(waits["reason"] == reason && (says("text") || says("remedy")), "{words}: {waits}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_waiting_job_reports_the_requirement_that_no_worker_meets() {
    let world = World::new().await;
    let plain = world.dispatch(json!({})).await;
    world.waits(plain, "no-worker", "althing worker").await;
    let world = world.staffed().await;
    for (job, reason, words) in [
        (json!({"type": "y"}), "type", "no worker has the command y"),
        (json!({"type": "/y.wasm"}), "type", "/y.wasm does not exist"),
        (json!({"requires": ["memory>=8GiB"]}), "label", "memory>=8GiB"),
        (json!({"inputs": ["/in/a"]}), "grant", "sys/get --prefix /in"),
        (json!({"places": ["/it's $HOME"]}), "grant", r"sys/put --prefix '/it'\''s $HOME'"),
        (json!({"after": [plain]}), "after", "after job 1"),
        (json!({"start_in_us": 86_400_000_000_u64}), "start", "in 24 hours"),
    ] {
        world.waits(world.dispatch(job).await, reason, words).await;
    }
    world.work(offer("desk", 0)).await;
    world.waits(plain, "away", "desk").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_job_with_a_matching_worker_reports_what_blocks_it() {
    let world = World::new().await.staffed().await;
    let first = world.dispatch(json!({"backoff_us": 21_600_000_000_u64})).await;
    let held = Some(world.claim().await);
    let second = world.dispatch(json!({})).await;
    world.waits(second, "busy", "desk").await;
    world.act("configure", json!({"limit": {"*": 1}})).await;
    world.waits(second, "limit", "althing job rules --limit '*=2'").await;
    world.act("configure", json!({"pause": ["type=x"]})).await;
    world.waits(second, "paused", "althing job resume type=x").await;
    world.work(jobs::fail(&v1::JobFail { held, error: "no".into(), ..Default::default() })).await;
    world.waits(first, "backoff", "althing job retry 1").await;
}
