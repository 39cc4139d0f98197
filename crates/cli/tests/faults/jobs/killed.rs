//! Tests killing nodes and workers while jobs are running.

use super::{Queue, each_took_effect_once, worker::Worker};
use crate::lots::{Lots, rounds};
use althing_harness::Cluster;
use althing_testing::PATIENCE;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use serde_json::json;
use tokio::{net::TcpSocket, time::timeout};

const PROBE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../target/tasks/task-probe.wasm");
/// Each attempt writes a different key, so that duplicate effects are detectable.
const RESULT: &str = "{id}-{attempt}";
const ROUND_JOBS: u64 = 250;

/// Starts three nodes, with workers attached to the first two.
async fn realm(flags: &[&str], settings: &str) -> (Cluster, [Worker; 2]) {
    let cluster = Cluster::of(3).await;
    cluster.running().user.says(&["job", "install", PROBE, "--name", "probe"]);
    let workers =
        [0, 1].map(|n| Worker::with(&cluster.machines[n], &format!("worker{n}"), flags, settings));
    (cluster, workers)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_job_takes_effect_once_under_random_kills() {
    let mut lots = Lots::draw();
    let (mut cluster, mut workers) = realm(&["--slots", "16", "--lease", "3s"], "").await;
    let queue = Queue::at(&cluster, 2).await;
    let mut count = 0;
    for _ in 0..rounds(3) {
        queue.add(ROUND_JOBS, "probe", json!({"put": RESULT, "sleep_ms": 20})).await;
        queue.until_done(count + 1 + lots.below(ROUND_JOBS as usize / 2) as u64).await;
        count += ROUND_JOBS;
        let (nodes, killed) = match lots.below(6) {
            0 => (vec![0, 1, 2], vec![0, 1]),
            1 => (vec![cluster.leader().await], vec![]),
            2 => (vec![cluster.leader().await], vec![lots.below(2)]),
            3 => (vec![], vec![0, 1]),
            _ => (vec![lots.below(3)], vec![lots.below(2)]),
        };
        eprintln!("kill -9 of the nodes {nodes:?} and the workers {killed:?}");
        nodes.iter().for_each(|place| cluster.machines[*place].kill());
        killed.iter().for_each(|place| workers[*place].kill());
        for place in nodes {
            cluster.machines[place].start().await;
        }
        killed.iter().for_each(|place| workers[*place].start());
    }
    each_took_effect_once(&mut cluster, count).await;
    let end = queue.overview().await;
    eprintln!("{count} jobs, {} attempts, {} leases ran out", end.entered.running, end.lost);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_thousand_running_jobs_survive_leader_failure() {
    // Each job connects to the test, and runs until the test closes the connection.
    let files = getrlimit(Resource::Nofile);
    setrlimit(
        Resource::Nofile,
        Rlimit { current: files.current.map(|now| now.max(4_096)), ..files },
    )
    .unwrap();
    let gate = TcpSocket::new_v4().unwrap();
    gate.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let gate = gate.listen(1_000).unwrap();
    let grant = format!("[worker.task.probe.addresses]\ngate = '{}'", gate.local_addr().unwrap());
    let (mut cluster, _workers) = realm(&["--slots", "500", "--lease", "5m"], &grant).await;
    let queue = Queue::at(&cluster, 2).await;
    queue.add(1_000, "probe", json!({"put": RESULT, "ask": "gate"})).await;
    let mut running = Vec::new();
    for _ in 0..1_000 {
        running.push(timeout(PATIENCE, gate.accept()).await.unwrap().unwrap());
    }
    assert_eq!(queue.overview().await.counts.running, 1_000);
    cluster.hand_over(0).await;
    cluster.machines[0].kill();
    cluster.leader().await;
    drop(running);
    // The dead node's worker holds its results until that node restarts.
    queue.until_done(500).await;
    cluster.machines[0].start().await;
    each_took_effect_once(&mut cluster, 1_000).await;
    assert_eq!(queue.overview().await.entered.running, 1_000, "a job ran twice");
}
