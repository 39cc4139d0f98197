//! Slow links between running nodes: at the leader, at a follower, and everywhere.

use althing_client::Options;
use althing_harness::{Cluster, Link, Network, Wires};
use althing_operations::Freshness;
use althing_protocol::sys;
use althing_testing::{until, until_some};
use rand::Rng as _;
use serde_json::{Value, json};
use std::{fs, time::Duration};

const TWO_MBITS: Link = Link { round_trip: Duration::ZERO, bits_per_second: Some(2_000_000) };
const FILE_BYTES: usize = 4 << 20;

fn delayed(ms: u64) -> Link {
    Link { round_trip: Duration::from_millis(ms), bits_per_second: None }
}

/// Three voters, of which the first leads.
async fn wired(network: &Network) -> (Cluster, Wires) {
    let (machines, wires) = network.wired_machines();
    let mut cluster = Cluster::on(machines).await;
    cluster.hand_over(0).await;
    (cluster, wires)
}

/// The machines, as `althing status` describes them at `place`.
async fn machines(cluster: &Cluster, place: usize) -> Option<Vec<Value>> {
    let client = cluster.machines[place].client(&cluster.key, Options::default()).await;
    let house = client.call("query:house.show.v1", json!({}), Freshness::Local).await.ok()?;
    house["machines"].as_array().cloned()
}

/// Waits until the status at `place` calls a link slow, with `words`. Returns the places behind such links.
async fn until_named(cluster: &Cluster, place: usize, words: &str) -> Vec<usize> {
    until_some("the status names a slow link", async || {
        let machines = machines(cluster, place).await?;
        let is_named = |at: &usize| machines[*at]["says"].as_str().unwrap().contains(words);
        Some(Vec::from_iter((0..3).filter(is_named))).filter(|named| !named.is_empty())
    })
    .await
}

/// Waits for the first write through `place`. After that, writes and reads must work without a failure.
async fn writes_go_on(cluster: &Cluster, place: usize) {
    let client = cluster.machines[place].client(&cluster.key, Options::default()).await;
    until("a write", async || client.submit(vec![sys::put("/n", "0")]).await.is_ok()).await;
    for value in ["1", "2"] {
        client.submit(vec![sys::put("/n", value)]).await.unwrap();
    }
    let read = client.call("query:kv.get.v1", json!({"key": "/n"}), Freshness::Linearizable).await;
    assert_eq!(read.unwrap()["value"], "2");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_far_leader_gives_way_and_a_far_follower_holds_up_nobody() {
    let network = Network::of(3);
    let (mut cluster, wires) = wired(&network).await;
    wires.set(0, delayed(50));
    until_named(&cluster, 1, "slow link").await;
    writes_go_on(&cluster, 1).await;

    wires.set(0, delayed(420));
    until("another leads", async || cluster.leader().await != 0).await;
    writes_go_on(&cluster, 1).await;
    assert_eq!(until_named(&cluster, 1, "round trip 4").await, [0]);
    let status = cluster.machines[1].user.run(&["status"]).out;
    assert!(status.contains("is slow") && !status.contains("All is well"), "{status}");

    wires.set(0, delayed(2_000));
    writes_go_on(&cluster, 1).await;
    assert_eq!(until_named(&cluster, 1, "round trip 2").await, [0]);
    writes_go_on(&cluster, 0).await;

    // The far voter is still good for a majority.
    let leader = cluster.leader().await;
    cluster.machines[leader].kill();
    writes_go_on(&cluster, 3 - leader).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_realm_whose_links_are_all_slow_still_works() {
    let network = Network::of(3);
    let (mut cluster, wires) = wired(&network).await;
    for (ms, words) in [(50, "slow link"), (420, "round trip 4"), (2_000, "round trip 2")] {
        (0..3).for_each(|place| wires.set(place, delayed(ms)));
        until_named(&cluster, 1, words).await;
        writes_go_on(&cluster, 1).await;
    }
    (0..3).for_each(|place| wires.set(place, Link::default()));
    cluster.agree().await;
    cluster.verify();
}

/// Puts a file at the first machine while keys are written, and waits until all machines have it.
async fn upload_beside_writes(cluster: &Cluster, wires: &Wires) {
    let user = &cluster.machines[0].user;
    let mut bytes = vec![0; FILE_BYTES];
    rand::rng().fill_bytes(&mut bytes);
    let file = user.path("film");
    fs::write(&file, bytes).unwrap();
    let before = [1, 2].map(|place| wires.received_bytes(place));
    let mut put = user.command(&["file", "put", file.to_str().unwrap(), "/film"]);
    let put = tokio::task::spawn_blocking(move || put.output().unwrap());
    let client = cluster.machines[0].client(&cluster.key, Options::default()).await;
    let mut is_named = false;
    until("all machines have the file", async || {
        client.submit(vec![sys::put("/n", "1")]).await.unwrap();
        let machines = machines(cluster, 0).await.unwrap();
        assert!(machines.iter().all(|it| it["state"] != "away"), "{machines:#?}");
        is_named |= machines.iter().any(|it| it["says"].as_str().unwrap().contains("Mbit/s"));
        put.is_finished() && cluster.machines.iter().all(|it| it.stored() >= FILE_BYTES)
    })
    .await;
    let put = put.await.unwrap();
    assert!(put.status.success(), "{put:?}");
    assert!(is_named, "the status never named the slow link");
    for (place, before) in [1, 2].into_iter().zip(before) {
        let crossed = wires.received_bytes(place) - before;
        assert!(crossed < FILE_BYTES + FILE_BYTES / 8, "{crossed} bytes went to machine {place}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_upload_over_a_thin_link_takes_no_voter_offline_and_crosses_it_once() {
    let network = Network::of(3);
    let (cluster, wires) = wired(&network).await;
    wires.set(2, TWO_MBITS);
    upload_beside_writes(&cluster, &wires).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn writes_go_on_beside_an_upload_from_a_leader_with_a_thin_link() {
    let network = Network::of(3);
    let (cluster, wires) = wired(&network).await;
    wires.set(0, TWO_MBITS);
    upload_beside_writes(&cluster, &wires).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn uploads_and_large_values_pass_when_all_links_are_thin() {
    let network = Network::of(3);
    let (mut cluster, wires) = wired(&network).await;
    (0..3).for_each(|place| wires.set(place, TWO_MBITS));
    upload_beside_writes(&cluster, &wires).await;
    let client = cluster.machines[0].client(&cluster.key, Options::default()).await;
    client.submit(vec![sys::put("/large", vec![7; 900 << 10])]).await.unwrap();
    cluster.agree().await;
}
