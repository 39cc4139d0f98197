//! Jobs and leases under faults. A job may run several times, but it takes effect once.

mod broken;
pub(crate) mod clocks;
mod disks;
mod killed;
mod severed;
pub(crate) mod worker;

use althing_client::{Client, Options};
use althing_harness::Cluster;
use althing_operations::{
    Freshness,
    jobs::{JobsChanged, JobsOverview},
};
use althing_protocol::{Result, limits};
use althing_testing::until;
use serde_json::{Value, json};
use std::time::Duration;

const PLACE: &str = "/results";

/// A client for the realm's job queue, connected to one node.
struct Queue(Client);

impl Queue {
    async fn at(cluster: &Cluster, place: usize) -> Self {
        Self(cluster.machines[place].client(&cluster.key, Options::default()).await)
    }

    async fn call(&self, operation: &str, input: Value) -> Result<Value> {
        self.0.call(operation, input, Freshness::Linearizable).await
    }

    /// Submits `count` jobs with the maximum number of attempts, so that faults cannot exhaust their retries.
    async fn add(&self, count: u64, job_type: &str, arguments: Value) {
        let job = json!({
            "type": job_type, "arguments": arguments, "places": [PLACE],
            "attempts": limits::JOB_ATTEMPTS_MAX, "backoff_us": 10_000,
        });
        for jobs in vec![job; count as usize].chunks(limits::BATCH_PAYLOADS_MAX) {
            let output = self.call("action:jobs.dispatch_many.v1", json!({"jobs": jobs})).await;
            let output: JobsChanged = serde_json::from_value(output.unwrap()).unwrap();
            assert!(output.refused.is_empty(), "{:?}", output.refused);
        }
    }

    async fn job(&self, id: u64) -> Value {
        self.call("query:jobs.show.v1", json!({"id": id})).await.unwrap()
    }

    async fn overview(&self) -> JobsOverview {
        let output = self.call("query:jobs.overview.v1", json!({})).await;
        serde_json::from_value(output.unwrap()).unwrap()
    }

    /// Waits until `count` jobs are done. Times out only if progress stalls.
    async fn until_done(&self, count: u64) {
        let mut done = 0;
        while done < count {
            let before = done;
            until(&format!("more than {before} jobs are done"), async || {
                // Sleep to leave CPU time for the workers.
                tokio::time::sleep(Duration::from_millis(30)).await;
                done = self.overview().await.entered.done;
                done > before
            })
            .await;
        }
    }

    /// Returns the job id of each result on this node, parsed from the start of its key.
    async fn results(&self) -> Vec<u64> {
        let prefix = format!("{PLACE}/");
        let mut input = json!({"prefix": prefix, "limit": 1000});
        let mut ids = Vec::new();
        loop {
            let page = self.call("query:kv.list.v1", input.clone()).await.unwrap();
            for item in page["items"].as_array().unwrap() {
                assert_eq!(item["create"], item["modify"], "written twice: {item}");
                let name = &item["key"].as_str().unwrap()[prefix.len()..];
                ids.push(name.split('-').next().unwrap().parse().unwrap());
                input["after"] = item["key"].clone();
            }
            if page["more"] == false {
                ids.sort_unstable();
                return ids;
            }
        }
    }
}

/// Asserts that on every node, jobs 1 to `count` each have exactly one result, written exactly once.
async fn each_took_effect_once(cluster: &mut Cluster, count: u64) {
    for place in 0..cluster.machines.len() {
        let queue = Queue::at(cluster, place).await;
        queue.until_done(count).await;
        assert_eq!(queue.results().await, Vec::from_iter(1..=count));
        assert_eq!(queue.overview().await.entered.done, count);
    }
    cluster.agree().await;
    cluster.verify();
}
