//! Tests where shards are stored on disk, and how many a read can tolerate losing.

use super::{Http, MIB, flip, noise, placement::place, transform};
use crate::capsules::HttpClients as _;
use althing_harness::{Cluster, Machine};
use althing_testing::until;
use serde_json::json;
use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::PathBuf,
    time::{Duration, Instant},
};

/// A copy or a shard on a disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Part {
    /// The name of the chunk.
    pub(super) chunk: String,
    /// `copy`, or a scheme and shard index such as `2+1.0`.
    pub(super) form: String,
    pub(super) file: PathBuf,
    pub(super) bytes: u64,
}

pub(super) fn parts(machine: &Machine) -> Vec<Part> {
    let part = |file: PathBuf| {
        let steps: Vec<_> = file.iter().rev().take(3).map(|step| step.to_str().unwrap()).collect();
        let chunk = steps[0].to_owned();
        let form = steps[2].replace("chunks", "copy");
        // The node may delete the file concurrently.
        Some(Part { chunk, form, bytes: file.metadata().ok()?.len(), file })
    };
    let files = [machine.chunks(), machine.files("capsules/shards")].concat();
    files.into_iter().filter_map(part).collect()
}

fn all_parts(cluster: &Cluster) -> Vec<Part> {
    cluster.machines.iter().flat_map(parts).collect()
}

/// Puts a capsule, and returns the files of each of its stripes, by index.
async fn put_stripes(cluster: &Cluster, path: &str, bytes: &[u8]) -> Vec<Vec<PathBuf>> {
    let http = cluster.machines[0].http();
    let before = all_parts(cluster);
    http.put(path, bytes).ok();
    http.settle().await;
    let mut stripes = BTreeMap::<_, BTreeMap<_, _>>::new();
    // Under load, a slow member's shard may temporarily be stored on a substitute.
    until("each member has one shard of each stripe", async || {
        let mut new = all_parts(cluster);
        new.retain(|part| before.iter().all(|old| old.chunk != part.chunk));
        stripes.clear();
        for part in new.iter().filter(|part| part.form != "copy") {
            let stripe = stripes.entry(part.chunk.clone()).or_default();
            stripe.insert(part.form.clone(), part.file.clone());
        }
        let count = |chunk| new.iter().filter(|part| part.chunk == chunk).count();
        stripes.iter().all(|(chunk, files)| files.len() == 6 && count(chunk.as_str()) == 6)
    })
    .await;
    stripes.into_values().map(|files| files.into_values().collect()).collect()
}

/// Runs `work` with `files` temporarily removed.
fn without(files: &[&PathBuf], work: impl FnOnce()) {
    let saved: Vec<_> = files.iter().map(|file| fs::read(file).unwrap()).collect();
    files.iter().for_each(|file| fs::remove_file(file).unwrap());
    work();
    files.iter().zip(saved).for_each(|(file, bytes)| fs::write(file, bytes).unwrap());
}

/// Reads `path`, checks it against `expected`, and returns how many bytes the node fetched from peers.
fn traffic(http: &Http, path: &str, expected: &[u8]) -> usize {
    let before = http.metric("peer_received_bytes_total");
    assert!(http.get(path).ok() == expected, "{path} has other bytes");
    http.metric("peer_received_bytes_total") - before
}

#[tokio::test]
async fn read_needs_four_of_six_shards_and_the_error_identifies_the_capsule() {
    let mut cluster = Cluster::of(3).await;
    for _ in 0..3 {
        cluster.add_as("learner", Machine::new(&[])).await;
    }
    let nodes: Vec<_> = cluster.machines.iter().map(Machine::http).collect();
    place(&cluster, "/wide", "4+2").await;
    let large = noise(1, 14 * MIB);
    let small = noise(2, 100_001);
    nodes[0].put("/plain", &small).ok();

    let stripes = put_stripes(&cluster, "/wide/large", &large).await;
    for machine in &cluster.machines {
        let (copies, shards): (Vec<_>, _) =
            parts(machine).into_iter().partition(|part| part.form == "copy");
        assert_eq!(BTreeSet::from_iter(shards.iter().map(|part| &part.form)).len(), 1);
        let bytes = shards.iter().map(|part| part.bytes as usize).sum();
        assert!((large.len() / 4..large.len() / 4 + 4_096).contains(&bytes), "{bytes}");
        assert!(copies.iter().any(|part| part.bytes < 4_096), "the list is a copy");
    }
    // A member with a data shard already has a quarter of the file. Allow for one extra request for a slow shard.
    assert!(traffic(&nodes[1], "/wide/large", &large) < large.len());

    let pairs: Vec<_> = (0..6).flat_map(|one| (0..one).map(move |other| [one, other])).collect();
    let stripe = put_stripes(&cluster, "/wide/small", &small[1..]).await.remove(0);
    for (pair, node) in pairs.iter().zip(nodes.iter().cycle()) {
        without(&pair.map(|index| &stripe[index]), || {
            assert!(node.get("/wide/small").ok() == small[1..], "without {pair:?}");
        });
    }
    let gone = stripes.iter().zip(pairs.iter().cycle());
    let gone: Vec<_> = gone.flat_map(|(stripe, pair)| pair.map(|index| &stripe[index])).collect();
    without(&gone, || {
        assert!(nodes[4].get("/wide/large").ok() == large);
        let range = nodes[2].capsule("/wide/large", &["--range", "2000001-5000000"]);
        assert!(range.ok() == large[2_000_001..=5_000_000]);
    });
    without(&[&stripe[0], &stripe[3], &stripe[5]], || {
        nodes[0].get("/wide/small").refused(500, "file /wide/small: chunk");
        assert!(nodes[0].get("/wide/large").ok() == large);
    });

    damage_counts_as_absence(&nodes, &stripes, &large);
    transforms_run_on_a_member_of_the_layout(&nodes);
    two_members_may_be_away(&mut cluster, &large).await;
    assert!(nodes[0].get("/plain").ok() == small);
}

fn damage_counts_as_absence(nodes: &[Http], stripes: &[Vec<PathBuf>], large: &[u8]) {
    let disks = || stripes.concat().iter().map(|file| fs::read(file).unwrap()).collect::<Vec<_>>();
    let swap = |one: &PathBuf, other: &PathBuf| {
        let bytes = fs::read(one).unwrap();
        fs::copy(other, one).unwrap();
        fs::write(other, bytes).unwrap();
    };
    let whole = disks();
    stripes[0][..2].iter().for_each(flip);
    swap(&stripes[1][0], &stripes[1][2]);
    swap(&stripes[2][1], &stripes[3][1]);
    fs::write(&stripes[4][3], b"").unwrap();
    for node in nodes {
        assert!(node.get("/wide/large").ok() == large);
    }
    assert!(disks() == whole, "each reader has replaced its own damaged shards");
}

fn transforms_run_on_a_member_of_the_layout(nodes: &[Http]) {
    let first_bytes = wat::parse_str(transform("(local.set $len (i32.const 1))")).unwrap();
    nodes[0].put("/module.wasm", &first_bytes).ok();
    let step = json!({"name": "step", "image": "capsule://module.wasm", "trigger": "on-read"});
    let placement = json!({"program": "placement", "args": {"scheme": "1"}});
    nodes[0].set_policy("/thin", json!({"placement": placement, "transform": [step]}));
    let bytes = noise(8, MIB / 4);
    nodes[0].put("/thin/a", &bytes).ok();
    let result: Vec<_> = bytes.iter().copied().step_by(64 << 10).collect();
    for node in nodes {
        assert!(traffic(node, "/thin/a", &result) < bytes.len(), "only the result travels");
    }
}

async fn two_members_may_be_away(cluster: &mut Cluster, large: &[u8]) {
    let one = cluster.machines[0].http();
    let two = cluster.machines[1].http();
    let late = noise(3, 5 * MIB);
    cluster.machines[5].kill();
    cluster.machines[4].pause();
    // The time limit is generous to allow for load. `store/pulse.rs` tests the individual timeouts.
    let begun = Instant::now();
    assert!(traffic(&one, "/wide/large", large) < large.len());
    one.put("/wide/late", &late).ok();
    assert!(begun.elapsed() < Duration::from_secs(30), "{:?}", begun.elapsed());

    cluster.machines[4].kill();
    cluster.machines[3].kill();
    assert!(two.get("/wide/late").ok() == late, "one more member may die");
    two.get("/wide/large").refused(503, "file /wide/large: chunk");
    cluster.machines[3].start().await;
    let is_back = async || two.get("/wide/large").body == large;
    until("a member that starts has its shards", is_back).await;
}

#[tokio::test]
async fn bucket_can_store_shards_and_a_full_disk_does_not_fail_puts() {
    let mut server = Machine::new(&[]);
    server.set(&format!("s3.listen={}:9000", server.address));
    server.start().await;
    let token = server.user.json(&["token", "new", "node", "--s3", "--role", "writer"]);
    let bucket = [
        format!("bucket.url=http://{}:9000/parts", server.address),
        format!("bucket.access_key={}", token["access_key"].as_str().unwrap()),
        format!("bucket.secret_key={}", token["secret_key"].as_str().unwrap()),
    ];
    let in_bucket = Machine::new(&bucket.each_ref().map(String::as_str));
    let mut cluster = Cluster::on(vec![Machine::new(&[]), in_bucket, Machine::new(&[])]).await;
    let [one, two] = [0, 1].map(|place| cluster.machines[place].http());
    place(&cluster, "/coded", "2+1").await;
    let objects = || server.user.says(&["file", "list", "/parts", "--recursive"]);

    let bytes = noise(4, 2 * MIB);
    one.put("/plain", &bytes).ok();
    one.put("/coded/shared", &bytes).ok();
    assert_eq!(one.metric("shared_bytes_total"), bytes.len());
    one.settle().await;
    let shards = |machine| parts(machine).into_iter().filter(|part| part.form != "copy");
    let sum: u64 = shards(&cluster.machines[2]).map(|part| part.bytes).sum();
    assert!(sum as usize > bytes.len() / 2, "a shared chunk gets shards too");

    let bytes = noise(5, 2 * MIB);
    one.put("/coded/own", &bytes).ok();
    one.settle().await;
    assert!(objects().contains("/2-1.") && parts(&cluster.machines[1]).is_empty());
    let files: Vec<_> = shards(&cluster.machines[0]).map(|part| part.file).collect();
    without(&Vec::from_iter(&files), || {
        assert!(one.get("/coded/own").ok() == bytes && two.get("/coded/own").ok() == bytes);
    });

    // The realm does not know that this disk rejects writes, so the layout includes its member.
    let scratch = cluster.machines[2].data().join("capsules/scratch");
    fs::remove_dir_all(&scratch).unwrap();
    fs::write(&scratch, b"").unwrap();
    let refused = noise(7, MIB / 4);
    let before = parts(&cluster.machines[0]);
    one.put("/coded/refused", &refused).ok();
    let mut new = parts(&cluster.machines[0]);
    new.retain(|part| !before.contains(part));
    assert!(new.len() == 2 && new[0].form == "copy", "a shard, and a copy that stands in: {new:?}");

    cluster.machines[2].terminate();
    fs::remove_file(&scratch).unwrap();
    cluster.machines[2].set("capsules.reserve_bytes=1000000000000000000");
    cluster.machines[2].start().await;
    cluster.agree_on_leader().await;
    let bytes = noise(6, 2 * MIB);
    let before = parts(&cluster.machines[2]);
    one.put("/coded/late", &bytes).ok();
    assert_eq!(parts(&cluster.machines[2]), before);
    cluster.machines[0].kill();
    assert!(two.get("/coded/late?read=local").ok() == bytes, "one member may die");
    assert!(two.get("/coded/refused?read=local").ok() == refused);
}
