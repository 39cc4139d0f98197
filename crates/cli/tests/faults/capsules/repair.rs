//! Tests repair and rebalancing on real nodes, verifying the results on disk.

use super::{Http, MIB, flip, noise, placement::place, shards::parts};
use crate::capsules::HttpClients as _;
use althing_harness::{Cluster, Machine};
use althing_testing::until;
use serde_json::{Value, json};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    time::Instant,
};

const FULL: &str = "capsules.reserve_bytes=1000000000000000000";
const ROOMY: &str = "capsules.reserve_bytes=0";

/// Fetches the health report, or JSON null if the node does not respond.
fn health(http: &Http) -> Value {
    let reply = http.try_call("query:capsule.health.v1", json!({}));
    serde_json::from_slice(&reply.body).unwrap_or_default()
}

/// Waits for a health report that passes `test`, and returns it.
async fn until_health(http: &Http, what: &str, test: impl Fn(&Value) -> bool) -> Value {
    let mut last = Value::Null;
    until(what, async || {
        let now = health(http);
        if now["state"] != last["state"] || now["moving"] != last["moving"] {
            eprintln!("{what}: {now}");
        }
        last = now;
        test(&last)
    })
    .await;
    last
}

pub(super) fn wait(machine: &Machine) -> Value {
    machine.user.json(&["file", "health", "--wait", "--within", "2m"])
}

/// Counts the chunks on the running machines by layout, like `2+1` or `3 copies`. A stripe with a missing or duplicate
/// shard is keyed by its list of files instead.
pub(super) fn census(cluster: &Cluster) -> BTreeMap<String, usize> {
    let mut chunks = BTreeMap::<_, Vec<_>>::new();
    for (place, machine) in cluster.machines.iter().enumerate().filter(|(_, it)| it.runs()) {
        for part in parts(machine) {
            chunks.entry(part.chunk).or_default().push((part.form, place));
        }
    }
    let mut ways = BTreeMap::new();
    for files in chunks.into_values() {
        let (copies, shards): (Vec<_>, Vec<_>) = files.iter().partition(|(form, _)| form == "copy");
        let stripe = shards.first().map(|(form, _)| form.split_once('.').unwrap().0);
        let is_whole = stripe.is_none_or(|stripe| {
            let width: usize = stripe.split('+').map(|count| count.parse::<usize>().unwrap()).sum();
            let forms: BTreeSet<_> = shards.iter().map(|(form, _)| form.clone()).collect();
            let places: BTreeSet<_> = shards.iter().map(|(_, place)| place).collect();
            (shards.len(), places.len()) == (width, width)
                && forms == (0..width).map(|index| format!("{stripe}.{index}")).collect()
        });
        let copies = (!copies.is_empty()).then(|| format!("{} copies", copies.len()));
        let names: Vec<_> = stripe.map(str::to_owned).into_iter().chain(copies).collect();
        *ways
            .entry(if is_whole { names.join(" and ") } else { format!("{files:?}") })
            .or_default() += 1;
    }
    ways
}

#[track_caller]
fn assert_census(cluster: &Cluster, expected: &[(&str, usize)]) {
    let expected = expected.iter().map(|(way, count)| ((*way).to_owned(), *count));
    assert_eq!(census(cluster), expected.collect());
}

/// Reads every copy and shard stored on `machine`.
fn disk(machine: &Machine) -> BTreeMap<(String, String), Vec<u8>> {
    let read = |part: super::shards::Part| ((part.form, part.chunk), fs::read(part.file).unwrap());
    parts(machine).into_iter().map(read).collect()
}

fn rows(machine: &Machine) -> usize {
    machine.user.says(&["kv", "list", "/.althing/nodes/layouts"]).matches("/layouts/").count()
}

/// Puts `count` capsules of one chunk each.
fn put_files(http: &Http, count: u64, bytes: usize) -> Vec<(String, Vec<u8>)> {
    let files: Vec<_> = (0..count).map(|n| (format!("/cold/{n:02}"), noise(n, bytes))).collect();
    files.iter().for_each(|(path, bytes)| drop(http.put(path, bytes).ok()));
    files
}

#[track_caller]
fn assert_readable(http: &Http, files: &[(String, Vec<u8>)]) {
    for (path, bytes) in files {
        assert!(http.get(path).ok() == *bytes, "{path} has other bytes");
    }
}

#[tokio::test]
async fn shards_survive_a_lost_disk_a_dead_member_and_a_departure() {
    let settings = ["capsules.gone_seconds=4"];
    let mut cluster = Cluster::with(3, &settings).await;
    let http = cluster.machines[0].http();
    let files = put_files(&http, 16, 40_000);
    http.put("/twin", &files[0].1).ok();
    place(&cluster, "/cold", "2+1").await;
    wait(&cluster.machines[0]);
    assert_census(&cluster, &[("2+1", 15), ("2+1 and 3 copies", 1)]);
    http.remove("/twin");
    assert!(http.gc() > 3 * 40_000);
    assert_census(&cluster, &[("2+1", 16)]);

    // The disk disappears while the node runs.
    let before = disk(&cluster.machines[1]);
    fs::remove_dir_all(cluster.machines[1].data().join("capsules")).unwrap();
    wait(&cluster.machines[0]);
    assert!(disk(&cluster.machines[1]) == before);
    let own = parts(&cluster.machines[1]);
    flip(&own[0].file);
    fs::copy(&own[2].file, &own[1].file).unwrap();
    fs::remove_file(&own[2].file).unwrap();
    assert_eq!(http.sum("action:capsule.verify.v1", "mended"), 3);
    assert!(disk(&cluster.machines[1]) == before);

    // With no spare member available, the shards cannot be rebuilt elsewhere.
    cluster.machines[2].kill();
    until("the house asks for a machine", async || http.needs("capsules-degraded")).await;
    let degraded = until_health(&http, "the program warns", |it| it["waiting"] == 16).await;
    assert_eq!(
        (&degraded["state"], &degraded["degraded"]["paths"][3]),
        (&json!("degraded"), &json!("/cold/03"))
    );
    assert_eq!(
        (&degraded["members"][2]["state"], &degraded["warnings"][0]["count"]),
        (&json!("gone"), &json!(16))
    );
    assert!(disk(&cluster.machines[1]) == before);

    cluster.add_as("learner", Machine::new(&settings)).await;
    wait(&cluster.machines[0]);
    assert!(
        disk(&cluster.machines[3]) == disk(&cluster.machines[2])
            && disk(&cluster.machines[1]) == before
    );

    // Delete a capsule while the member is offline, leaving an orphaned shard on its disk.
    http.remove(&files[15].0);
    cluster.machines[2].start().await;
    // Wait for the member explicitly, since the health check ignores members marked as gone.
    until_health(&http, "the member is back", |it| it["members"][2]["state"] == "answers").await;
    wait(&cluster.machines[0]);
    assert!(census(&cluster)["2+1"] == 15 && parts(&cluster.machines[2]).len() > 1);
    http.gc();
    assert_census(&cluster, &[("2+1", 15)]);
    assert_eq!(rows(&cluster.machines[0]), 15);

    // With the placement program disabled, its last decision is used to pick replacement members.
    cluster.machines[0].user.says(&["disable", "placement"]);
    cluster.machines[3].user.says(&["leave", "--yes"]);
    cluster.machines.pop();
    assert_census(&cluster, &[("2+1", 15)]);
    http.call("action:policy.remove.v1", json!({"prefix": "/cold"}));
    wait(&cluster.machines[0]);
    assert_census(&cluster, &[("3 copies", 15)]);
    assert_eq!(rows(&cluster.machines[0]), 0);
    assert_readable(&http, &files[..15]);
}

#[tokio::test]
async fn copies_stay_until_all_shards_exist_and_lost_capsules_are_listed() {
    const RATE: usize = 2 * MIB;
    let rate = format!("capsules.background_bytes_per_second={RATE}");
    let mut cluster = Cluster::with(3, &[&rate]).await;
    let nodes: Vec<_> = cluster.machines.iter().map(Machine::http).collect();
    let files = put_files(&nodes[0], 12, MIB / 2);
    wait(&cluster.machines[0]);

    cluster.machines[2].kill();
    cluster.machines[2].set(FULL);
    place(&cluster, "/cold", "2+1").await;
    until("the move begins", async || census(&cluster).len() > 1).await;
    // Kill the leader mid-move, while one target is full.
    cluster.machines[0].kill();
    cluster.machines[2].start().await;
    cluster.machines[0].start().await;
    let is_stuck =
        |it: &Value| it["members"][2]["obstacle"].as_str().is_some_and(|it| it.contains("full"));
    let is_done =
        |it: &Value| it["to_check"] == 0 && (0..2).all(|n| it["members"][n]["left_bytes"] == 0);
    until_health(&nodes[1], "only the full target is left", |it| is_stuck(it) && is_done(it)).await;
    assert!(cluster.machines.iter().all(|machine| machine.chunks().len() == 12));

    cluster.machines[2].kill();
    cluster.machines[2].set(ROOMY);
    cluster.machines[2].start().await;
    until("the first copy goes", async || cluster.machines[1].chunks().len() < 12).await;
    cluster.machines[1].kill();
    cluster.machines[1].start().await;
    wait(&cluster.machines[0]);
    assert_census(&cluster, &[("2+1", 12)]);

    let before = disk(&cluster.machines[0]);
    let began = Instant::now();
    fs::remove_dir_all(cluster.machines[0].data().join("capsules/shards")).unwrap();
    let busy =
        until_health(&nodes[1], "the repair runs", |it| it["state"] == "being-repaired").await;
    assert!(busy["seconds_left"].is_u64() && busy["bytes_per_second_max"] == RATE, "{busy}");
    // Start a concurrent second repair of the same stripes.
    nodes[1].call("action:capsule.verify.v1", json!({"prefix": "/cold/11"}));
    wait(&cluster.machines[0]);
    assert!(began.elapsed().as_secs() >= 2 && disk(&cluster.machines[0]) == before);

    nodes[0].put("/plain", b"has three copies").ok();
    let shards = |place: usize| cluster.machines[place].data().join("capsules/shards");
    let attic = cluster.machines[1].user.path("attic");
    fs::rename(shards(1), &attic).unwrap();
    fs::remove_dir_all(shards(2)).unwrap();
    until_health(&nodes[0], "the capsules are lost", |it| it["lost"]["count"] == 12).await;
    let ran = cluster.machines[0].user.run(&["file", "health"]);
    assert!(ran.code == 1 && ran.out.contains("lost: 12 capsules\n  /cold/00\n"), "{ran:?}");
    assert_eq!((nodes[1].get("/plain").ok(), nodes[0].gc()), (b"has three copies".to_vec(), 0));
    assert!(disk(&cluster.machines[0]).len() == 13);
    // Files from an old disk can be restored onto any member.
    fs::rename(attic, shards(2)).unwrap();
    until_health(&nodes[0], "the capsules are back", |it| it["is_settled"] == true).await;
    assert_census(&cluster, &[("2+1", 12), ("3 copies", 1)]);
    assert_readable(&nodes[2], &files);
}

#[tokio::test]
async fn data_is_rebalanced_to_a_new_member_once_placement_is_stable() {
    let mut cluster = Cluster::of(1).await;
    let http = cluster.machines[0].http();
    place(&cluster, "/cold", "1").await;
    let mut files = put_files(&http, 24, 1_000);
    cluster.add_as("learner", Machine::new(&[])).await;
    let waiting =
        until_health(&http, "moves wait", |it| it["is_settled"] == true && it["waiting"] != 0)
            .await;
    assert_eq!(parts(&cluster.machines[1]), []);

    // Start the moves while their target is offline, then bring it back with a full disk.
    cluster.machines[1].kill();
    cluster.machines[1].set(FULL);
    cluster.machines[0].terminate();
    cluster.machines[0].set("capsules.steady_seconds=1");
    cluster.machines[0].start().await;
    until("the moves begin", async || json!(http.metric("moving")) == waiting["waiting"]).await;
    cluster.machines[1].start().await;
    wait(&cluster.machines[0]);
    assert_eq!((parts(&cluster.machines[0]).len(), parts(&cluster.machines[1])), (24, Vec::new()));

    cluster.machines[1].kill();
    cluster.machines[1].set(ROOMY);
    cluster.machines[1].start().await;
    until("the member has its share", async || {
        waiting["waiting"] == parts(&cluster.machines[1]).len()
    })
    .await;
    wait(&cluster.machines[0]);
    assert_eq!(waiting["waiting"], parts(&cluster.machines[1]).len());
    assert_census(&cluster, &[("1 copies", 24)]);

    // This capsule is large enough to need chunk lists.
    files.push(("/cold/large".to_owned(), noise(99, 12 * MIB)));
    http.put(&files[24].0, &files[24].1).ok();
    place(&cluster, "/cold", "1+1").await;
    wait(&cluster.machines[0]);
    assert_eq!(census(&cluster).into_keys().collect::<Vec<_>>(), ["1+1", "2 copies"]);
    place(&cluster, "/cold", "1").await;
    cluster.machines[0].user.says(&["member", "remove", "2", "--yes"]);
    cluster.machines.pop();
    assert_readable(&http, &files);
}
