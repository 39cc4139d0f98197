//! Network partitions between running nodes.

use crate::{
    load::{Load, brisk},
    lots::{Lots, rounds},
};
use althing_client::{Client, Endpoint, Token};
use althing_harness::{Cluster, HTTP_PORT, Network};
use althing_operations::Freshness;
use althing_protocol::{Kind, Result};
use althing_testing::until;
use futures::future::join_all;
use serde_json::{Value, json};
use std::process::Command;

const WRITES: u64 = 40;

async fn state(cluster: &Cluster, place: usize) -> Result<Value> {
    let client = cluster.machines[place].client(&cluster.key, brisk()).await;
    let input = json!({"key": "/state"});
    let item = client.call("query:kv.get.v1", input, Freshness::Linearizable).await?;
    Ok(item["value"].clone())
}

async fn term(cluster: &mut Cluster, place: usize) -> u64 {
    cluster.machines[place].status().await.unwrap()["term"].as_u64().unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_partitioned_leader_commits_nothing_and_serves_no_stale_read() {
    let network = Network::of(3);
    let mut cluster = Cluster::on(network.machines()).await;
    let mut load = Load::start(cluster.clients(brisk()).await);
    load.more(WRITES).await;
    cluster.running().user.says(&["kv", "put", "/state", "old"]);
    let old = cluster.leader().await;
    let follower = cluster.follower().await;
    network.cut(old);
    until("another leads", async || {
        let status = cluster.machines[follower].status().await;
        let status = status.unwrap();
        status["leader"].is_number() && status["leader"] != json!(old + 1)
    })
    .await;
    cluster.machines[follower].user.says(&["kv", "put", "/state", "new"]);
    let refused = state(&cluster, old).await.unwrap_err();
    assert_eq!(refused.kind, Kind::Unavailable, "{refused}");
    load.more(WRITES).await;

    network.mend();
    assert_eq!(state(&cluster, old).await.unwrap(), "new");
    load.more(WRITES).await;
    load.stop().await.check(&mut cluster).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_way_links_do_not_block_other_nodes() {
    let network = Network::of(3);
    let mut lots = Lots::draw();
    let mut cluster = Cluster::on(network.machines()).await;
    let mut load = Load::start(cluster.clients(brisk()).await);
    let mut kinds =
        ["the leader is mute", "the leader is deaf", "a follower is mute", "a follower is deaf"];
    lots.shuffle(&mut kinds);
    for kind in kinds.into_iter().cycle().take(rounds(kinds.len())) {
        load.more(WRITES).await;
        let leader = cluster.leader().await;
        let ill = if kind.contains("leader") { leader } else { cluster.follower().await };
        let before = term(&mut cluster, leader).await;
        for other in (0..3).filter(|place| *place != ill) {
            match kind.contains("mute") {
                true => network.silence(ill, other),
                false => network.silence(other, ill),
            }
        }
        // The two nodes that can still communicate form a majority and have a leader.
        load.more(3 * WRITES).await;
        network.mend();
        cluster.agree_on_leader().await;
        let passed = term(&mut cluster, leader).await - before;
        eprintln!("{kind}: {passed} terms passed");
        assert!(ill == leader || passed == 0, "a follower that hears nobody disturbed the others");
    }
    load.stop().await.check(&mut cluster).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nothing_commits_until_quorum_is_restored() {
    let network = Network::of(3);
    let mut cluster = Cluster::on(network.machines()).await;
    let mut load = Load::start(cluster.clients(brisk()).await);
    load.more(WRITES).await;
    cluster.running().user.says(&["kv", "put", "/state", "known"]);
    // A follower may apply the write after its acknowledgement. A linearizable read waits for that.
    for machine in &cluster.machines {
        machine.user.says(&["kv", "get", "/state", "--read", "linearizable"]);
    }
    (0..3).for_each(|place| network.cut(place));
    for place in 0..3 {
        let refused = state(&cluster, place).await.unwrap_err();
        assert_eq!(refused.kind, Kind::Unavailable, "{refused}");
        // The node still serves local reads.
        let local = cluster.machines[place].user.json(&["kv", "get", "/state", "--read", "local"]);
        assert_eq!(local["value"], "known");
    }
    network.mend();
    load.more(WRITES).await;
    load.stop().await.check(&mut cluster).await;
}

async fn mend_while_requests_wait(network: &Network, cluster: &Cluster) {
    // By the time that the third node gives up on this read, the other requests are waiting too.
    assert_eq!(state(cluster, 2).await.unwrap_err().kind, Kind::Unavailable);
    network.mend();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn requests_that_wait_for_a_partition_to_end_obey_a_revocation() {
    let network = Network::of(3);
    let mut cluster = Cluster::on(network.machines()).await;
    cluster.hand_over(0).await;
    let new = ["token", "new", "lodger", "--grant", "sys/get|list|put"];
    let issued = cluster.machines[0].user.json(&new);
    cluster.agree().await;
    let token = Token::new(issued["token"].as_str().unwrap());
    let endpoint = Endpoint::new(&format!("{}:{HTTP_PORT}", cluster.machines[2].address), token);
    let lodger = Client::connect_with(&endpoint, None, brisk()).await.unwrap();

    network.cut(2);
    let owner = &cluster.machines[0].user;
    owner.says(&["token", "revoke", "lodger"]);
    let index = owner.json(&["kv", "put", "/wifi", "new password"])["modify"].as_u64().unwrap();
    let requests = [
        ("query:kv.get.v1", json!({"key": "/wifi"}), Freshness::Linearizable),
        ("query:kv.get.v1", json!({"key": "/wifi"}), Freshness::AtLeast(index)),
        ("query:kv.get.v1", json!({"key": "/missing"}), Freshness::AtLeast(index)),
        ("query:kv.list.v1", json!({"prefix": "/"}), Freshness::AtLeast(index)),
        // This needs no grant.
        ("query:password.list.v1", json!({}), Freshness::Linearizable),
        // The node signs this write itself, so the log cannot refuse it.
        (
            "action:title.set_room.v1",
            json!({"id": "mqtt-in/plug", "room": "Attic"}),
            Freshness::Local,
        ),
    ];
    let answers = join_all(requests.iter().map(async |(operation, input, read)| {
        let mut answer = None;
        until("the node answers", async || {
            let called = lodger.call(operation, input.clone(), *read).await;
            answer = Some(called).filter(|it| !matches!(it, Err(e) if e.kind == Kind::Unavailable));
            answer.is_some()
        })
        .await;
        answer.unwrap()
    }));
    let (answers, ()) = tokio::join!(answers, mend_while_requests_wait(&network, &cluster));
    let not_denied =
        |(_, answer): &(_, Result<_>)| !matches!(answer, Err(e) if e.kind == Kind::Denied);
    let served = Vec::from_iter(requests.iter().zip(answers).filter(not_denied));
    assert!(served.is_empty(), "{served:#?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn s3_requests_that_wait_for_a_partition_to_end_obey_a_revocation() {
    let network = Network::of(3);
    let mut machines = network.machines();
    let s3 = "127.0.0.1:9000";
    machines[2].set(&format!("s3.listen={s3}"));
    let mut cluster = Cluster::on(machines).await;
    cluster.hand_over(0).await;
    let new = ["token", "new", "lodger", "--s3", "--role", "writer"];
    let issued = cluster.machines[0].user.json(&new);
    let login = ["access_key", "secret_key"].map(|key| issued[key].as_str().unwrap()).join(":");
    let status = async |method: &str, target: &str| {
        let mut curl = Command::new("curl");
        curl.args(["-s", "-o", "/dev/null", "-w", "%{http_code}", "--noproxy", "*", "-X", method]);
        curl.args(["--aws-sigv4", "aws:amz:us-east-1:s3", "-u", &login]);
        curl.args(["-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD"]);
        curl.arg(format!("http://{s3}{target}"));
        let output = tokio::process::Command::from(network.inside(2, curl)).output().await.unwrap();
        String::from_utf8(output.stdout).unwrap()
    };
    assert_eq!(status("PUT", "/papers").await, "200");

    network.cut(2);
    cluster.machines[0].user.says(&["token", "revoke", "lodger"]);
    let requests = [
        ("GET", "/"),
        ("GET", "/missing?location="),
        ("GET", "/papers/missing"),
        ("DELETE", "/papers?lifecycle="),
    ];
    let answers = join_all(requests.map(async |(method, target)| {
        let mut answer = String::new();
        until("the node answers", async || {
            answer = status(method, target).await;
            answer != "503"
        })
        .await;
        answer
    }));
    let (answers, ()) = tokio::join!(answers, mend_while_requests_wait(&network, &cluster));
    assert_eq!(answers, ["403"; 4], "{requests:?}");
}
