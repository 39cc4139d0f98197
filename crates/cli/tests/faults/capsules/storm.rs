//! Six nodes are killed at random during puts, deletes, snapshots, moves and repairs.
//!
//! `ALTHING_FAULT_ROUNDS` sets the number of kills, and `ALTHING_FAULT_SEED` repeats a run's random choices.

use super::{
    Http, HttpClients as _, noise,
    placement::place,
    repair::{census, wait},
};
use crate::lots::{Lots, rounds};
use althing_harness::{Cluster, Machine};
use althing_testing::until;
use serde_json::json;
use std::{
    collections::BTreeMap,
    fs,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    thread,
};

const SETTINGS: &[&str] = &["capsules.gone_seconds=3", "capsules.steady_seconds=1"];
const SCHEMES: [&str; 3] = ["4+2", "2+1", "3"];
/// Small enough for one chunk per capsule, so that chunk and capsule counts can be compared.
const FILE_BYTES: usize = 60_000;

#[derive(Default)]
struct Shared {
    acknowledged: AtomicUsize,
    ends: AtomicBool,
}

impl Shared {
    async fn until_more_is_acknowledged(&self) {
        let count = || self.acknowledged.load(Ordering::Relaxed);
        let goal = count() + 4;
        until("the writer gets on", async || count() >= goal).await;
    }
}

/// Writes to random nodes. Returns the paths that must be readable, with their content seeds.
fn write(nodes: &[Http], mut lots: Lots, shared: &Shared) -> BTreeMap<String, u64> {
    let (mut live, mut kept) = (BTreeMap::<String, u64>::new(), BTreeMap::new());
    for seed in (0..).take_while(|_| !shared.ends.load(Ordering::Relaxed)) {
        let node = &nodes[lots.below(nodes.len())];
        let is_done = match lots.below(6) {
            0 if !live.is_empty() => {
                // A delete may take effect even without a response.
                let path = live.keys().nth(lots.below(live.len())).unwrap().clone();
                live.remove(&path);
                node.capsule(&path, &["-X", "DELETE"]).status / 100 == 2
            }
            1 => {
                let args = json!({"dataset": "data", "name": format!("s{seed}")});
                let call = json!({"program": "zfs", "method": "snapshot", "args": args});
                let is_done = node.try_call("action:program.call.v1", call).status == 200;
                let files = live.iter().filter(|(path, _)| is_done && path.starts_with("/zfs/"));
                let at_snapshot = |path: &str| path.replace("/data/", &format!("/data@s{seed}/"));
                kept.extend(files.map(|(path, seed)| (*seed, at_snapshot(path))));
                is_done
            }
            kind => {
                let path = format!("{}/{seed}", if kind % 2 == 0 { "/zfs/data" } else { "/plain" });
                let is_done = node.put(&path, &noise(seed, FILE_BYTES)).status / 100 == 2;
                live.extend(is_done.then_some((path, seed)));
                is_done
            }
        };
        shared.acknowledged.fetch_add(is_done.into(), Ordering::Relaxed);
    }
    live.into_iter().chain(kept.into_iter().map(|(seed, path)| (path, seed))).collect()
}

#[tokio::test]
async fn random_kills_lose_no_acknowledged_capsules_and_leave_no_garbage() {
    let mut lots = Lots::draw();
    let mut cluster = Cluster::with(3, SETTINGS).await;
    for _ in 0..3 {
        cluster.add_as("learner", Machine::new(SETTINGS)).await;
    }
    let nodes: Vec<_> = cluster.machines.iter().map(Machine::http).collect();
    let user = &cluster.machines[0].user;
    user.deploy("zfs");
    user.write("first", "first");
    user.says(&["zfs", "put", user.path("first").to_str().unwrap(), "data/first", "--yes"]);
    user.says(&["zfs", "snapshot", "data@first"]);
    place(&cluster, "/", "2+1").await;

    let shared = Arc::<Shared>::default();
    let at = nodes.clone();
    let own_lots = lots.part();
    let own = Arc::clone(&shared);
    let writer = thread::spawn(move || write(&at, own_lots, &own));
    let rounds = rounds(3);
    let wiped = lots.below(rounds);
    let outstayed = lots.below(rounds);
    for round in 0..rounds {
        let placement = json!({"program": "placement", "args": {"scheme": SCHEMES[lots.below(3)]}});
        let policy = json!({"prefix": "/", "policy": {"placement": placement}});
        nodes[0].try_call("action:policy.set.v1", policy);
        shared.until_more_is_acknowledged().await;
        let victim = lots.below(nodes.len());
        cluster.machines[victim].kill();
        if round == wiped {
            drop(fs::remove_dir_all(cluster.machines[victim].data().join("capsules")));
        }
        shared.until_more_is_acknowledged().await;
        if round == outstayed || lots.once_in(8) {
            let other = &nodes[(victim + 1) % nodes.len()];
            let health = || other.try_call("query:capsule.health.v1", json!({})).text();
            until("the member is gone", async || health().contains("\"gone\"")).await;
        }
        cluster.machines[victim].start().await;
        // The realm tolerates one lost disk, but no further failures until it has been repaired.
        if round == wiped {
            let state = || nodes[victim].try_call("query:capsule.health.v1", json!({})).text();
            until("the disk is full again", async || state().contains("\"state\":\"whole\"")).await;
        }
    }
    shared.ends.store(true, Ordering::Relaxed);
    let files = writer.join().unwrap();

    // Restart all nodes, because an unanswered put pins its chunks for 30 minutes or until its node exits.
    cluster.machines.iter_mut().for_each(Machine::kill);
    futures::future::join_all(cluster.machines.iter_mut().map(Machine::start)).await;
    cluster.agree_on_leader().await;
    // Files in the trash must be resharded too.
    nodes[0].call("query:trash.list.v1", json!({}));
    place(&cluster, "/", "4+2").await;
    let health = wait(&cluster.machines[0]);
    nodes[0].sum("action:capsule.gc.v1", "freed_bytes");
    let capsules = health["capsules"].as_u64().unwrap() as usize;
    assert_eq!(census(&cluster), [("4+2".to_owned(), capsules)].into());
    assert!(
        files.keys().any(|path| path.contains('@')) || rounds < 10,
        "no snapshot was acknowledged"
    );
    for ((path, seed), node) in files.iter().zip(nodes.iter().cycle()) {
        assert!(node.get(path).ok() == noise(*seed, FILE_BYTES), "{path} has other bytes");
    }
    cluster.agree().await;
}
