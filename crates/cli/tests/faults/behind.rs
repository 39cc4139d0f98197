//! Tests a node that was offline while the others went on.

use althing_client::{Client, Options};
use althing_harness::{Cluster, HTTP_PORT, Machine, web::WebClient};
use althing_protocol::{limits::CHECKPOINT_INTERVAL, sys};
use althing_testing::until;
use serde_json::{Value, json};

/// Performs `count` writes, one log entry each.
async fn write(client: Client, count: u64) {
    let stream = client.submit_stream().await.unwrap();
    let mut answers = Vec::new();
    for number in 0..count {
        let put = sys::put(format!("/far/{}", number % 1_000), number.to_string());
        answers.push(stream.send(vec![put]).await.unwrap());
    }
    for answer in answers {
        answer.await.unwrap();
    }
}

fn number(status: &Value, name: &str) -> u64 {
    status[name].as_u64().unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn long_offline_node_catches_up_from_a_snapshot() {
    let mut cluster = Cluster::with(3, &["log.keep_entries=100", "data.flush_idle_ms=200"]).await;
    let away = cluster.follower().await;
    let had = number(&cluster.machines[away].status().await.unwrap(), "index");
    cluster.machines[away].terminate();

    let clients = cluster.clients(Options::default()).await;
    let share = CHECKPOINT_INTERVAL / clients.len() as u64 + 200;
    let writes = clients.into_iter().map(|client| tokio::spawn(write(client, share)));
    for written in futures::future::join_all(writes).await {
        written.unwrap();
    }
    until("the others have cut the log", async || {
        let statuses = cluster.statuses().await;
        statuses.iter().flatten().all(|status| number(status, "first_kept") > had + 1)
    })
    .await;

    cluster.machines[away].start().await;
    cluster.agree().await;
    until("it begins its log behind a snapshot", async || {
        let status = cluster.machines[away].status().await.unwrap();
        number(&status, "first_kept") > had + 1
    })
    .await;
    cluster.verify();

    // The lagging node now has the complete state, so the realm can tolerate losing another.
    let leader = cluster.leader().await;
    cluster.machines[leader].kill();
    let value = cluster.machines[away].user.json(&["kv", "get", "/far/7"]);
    assert_eq!(value["key"], "/far/7");
    cluster.machines[away].user.says(&["kv", "put", "/after", "1"]);
    cluster.machines[leader].start().await;
    cluster.agree().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_cannot_catch_up_does_not_call_a_new_token_invalid() {
    let mut cluster = Cluster::of(3).await;
    cluster.machines[2].terminate();
    let made = cluster.machines[0].user.json(&["token", "new", "ada", "--role", "household"]);
    cluster.machines[..2].iter_mut().for_each(Machine::kill);
    cluster.machines[2].start().await;

    let node = WebClient::of((cluster.machines[2].address, HTTP_PORT).into());
    let ada = node.with("authorization", &format!("Bearer {}", made["token"].as_str().unwrap()));
    let ping = || ada.send_json("POST /v1/call/query:node.ping.v1", &json!({})).status;
    assert_eq!(ping(), 503);
    cluster.machines[0].start().await;
    until("it knows the token", async || ping() == 200).await;
}
