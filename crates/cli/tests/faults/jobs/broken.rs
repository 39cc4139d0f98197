//! Tests a worker whose command always fails immediately, alongside a healthy one.

use super::{Queue, worker::Worker};
use crate::capsules::HttpClients as _;
use althing_harness::Cluster;
use althing_testing::until;

const JOBS: u64 = 30;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn retries_go_to_a_healthy_worker_and_the_broken_one_is_reported() {
    let cluster = Cluster::of(1).await;
    let queue = Queue::at(&cluster, 0).await;
    let machine = cluster.running();
    let _workers =
        [("sound", "['/bin/sleep', '0.3']"), ("broken", "['/bin/false']")].map(|(name, run)| {
            Worker::with(machine, name, &[], &format!("[worker.commands.scan]\nrun = {run}"))
        });
    until("both workers offer", async || queue.overview().await.workers.len() == 2).await;
    let submit = || machine.user.says(&["job", "submit", "scan", "--backoff", "1s"]);
    (0..JOBS).for_each(|_| drop(submit()));
    until("the house names the worker", async || {
        submit();
        machine.http().needs("jobs-failing")
    })
    .await;
    until("all jobs have ended", async || queue.overview().await.counts.open() == 0).await;
    let overview = queue.overview().await;
    assert_eq!(overview.counts.dead, 0);
    let failing = overview.workers.iter().filter(|worker| worker.labels.contains_key("failing"));
    assert_eq!(Vec::from_iter(failing.map(|worker| worker.name.as_str())), ["broken"]);
}
