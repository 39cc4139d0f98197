//! Kills the leader during money transfers in ledger actors. Checks that money is conserved, each transfer is applied
//! once, and histories replay on every node.

use althing_client::{Client, Options};
use althing_harness::{Cluster, Machine};
use althing_operations::Freshness;
use althing_protocol::{actor, v1};
use althing_testing::until;
use serde_json::{Value, json};
use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};
use tokio::{sync::Semaphore, task::JoinSet};

const TRANSFERS: usize = 10_000;
/// Transfers per signed batch.
const BATCH: usize = 50;
const BATCHES: usize = TRANSFERS / BATCH;
const LEDGERS: usize = 4;
/// Number of times that the leader is killed.
const KILLS: usize = 3;
/// Each ledger's initial funds.
const ISSUED: i64 = 1_000_000;
const ACCOUNTS: [&str; 3] = ["alice", "bob", "carol"];

fn ledger(number: usize) -> String {
    format!("bank/{}", number % LEDGERS)
}

/// Builds a batch of transfers, alternating between synchronous requests and asynchronous sends.
fn transfers(batch: usize) -> Vec<v1::Instruction> {
    let numbers = batch * BATCH..(batch + 1) * BATCH;
    let one = |number: usize| {
        let to = ACCOUNTS[number % ACCOUNTS.len()];
        let message = json!({"transfer": {"amount": 1 + number % 7, "from": "vault", "to": to}});
        let to = ledger(batch);
        let message = message.to_string();
        if batch.is_multiple_of(2) { actor::request(to, message) } else { actor::send(to, message) }
    };
    numbers.map(one).collect()
}

/// Computes the expected final balance of each account in a ledger.
fn expected(of: usize) -> BTreeMap<&'static str, i64> {
    let mut accounts: BTreeMap<_, _> = ACCOUNTS.map(|account| (account, 0)).into();
    for batch in (0..BATCHES).filter(|batch| batch % LEDGERS == of) {
        for number in batch * BATCH..(batch + 1) * BATCH {
            *accounts.entry(ACCOUNTS[number % ACCOUNTS.len()]).or_default() +=
                1 + number as i64 % 7;
        }
    }
    accounts.insert("vault", ISSUED - accounts.values().sum::<i64>());
    accounts
}

fn found_banks(machine: &Machine) {
    machine.user.deploy("ledger");
    for number in 0..LEDGERS {
        let id = ledger(number);
        machine.user.says(&["actor", "spawn", &id, "ledger"]);
        for account in ACCOUNTS.iter().chain(&["vault"]) {
            let open = json!({"open": {"account": account}}).to_string();
            machine.user.says(&["actor", "request", &id, &open]);
        }
        let issue = json!({"issue": {"to": "vault", "amount": ISSUED}}).to_string();
        machine.user.says(&["actor", "request", &id, &issue]);
    }
}

/// Submits batches as permits are released, until none remain.
async fn work(
    client: Client,
    released: Arc<Semaphore>,
    next: Arc<AtomicUsize>,
    done: Arc<AtomicUsize>,
) {
    loop {
        let batch = next.fetch_add(1, Ordering::SeqCst);
        if batch >= BATCHES {
            return;
        }
        released.acquire().await.unwrap().forget();
        let outcomes = client.submit(transfers(batch)).await.unwrap();
        for outcome in &outcomes {
            let is_taken = matches!(outcome.result, Some(v1::outcome::Result::Output(_)));
            assert!(is_taken, "{outcome:?}");
        }
        done.fetch_add(1, Ordering::SeqCst);
    }
}

async fn ask(client: &Client, query: &str, input: Value) -> Value {
    client.call(query, input, Freshness::Local).await.unwrap()
}

/// Whether all actor inboxes are empty on this node.
async fn is_quiet(client: &Client) -> bool {
    let list = ask(client, "query:actor.list.v1", json!({})).await;
    let actors = list["actors"].as_array().unwrap();
    assert_eq!(actors.len(), LEDGERS);
    actors.iter().all(|actor| actor["waiting"] == 0)
}

/// Checks this node's local copy of a ledger.
async fn check_ledger(client: &Client, number: usize) {
    let id = ledger(number);
    let found = ask(client, "query:actor.state.v1", json!({"actor": id})).await;
    assert_eq!(found["state"]["accounts"], json!(expected(number)), "{id}");
    let mut page = json!({"actor": id});
    loop {
        let replayed = ask(client, "query:actor.replay.v1", page.clone()).await;
        assert_eq!(replayed["first_difference"], Value::Null, "{id}: {replayed}");
        if replayed["next"].is_null() {
            return;
        }
        page["from"] = replayed["next"].clone();
        page["state"] = replayed["state"].clone();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn money_is_conserved_when_the_leader_dies() {
    let mut cluster = Cluster::of(3).await;
    found_banks(cluster.running());
    let next = Arc::new(AtomicUsize::new(0));
    let done = Arc::new(AtomicUsize::new(0));
    let released = Arc::new(Semaphore::new(0));
    let mut workers = JoinSet::new();
    for client in cluster.clients(Options::default()).await {
        workers.spawn(work(client, Arc::clone(&released), Arc::clone(&next), Arc::clone(&done)));
    }
    for _ in 0..KILLS {
        let leader = cluster.leader().await;
        // Release batches per kill. Otherwise a fast machine would finish all transfers while the previous leader
        // restarts.
        let before = done.load(Ordering::SeqCst);
        released.add_permits(BATCHES / (KILLS + 1));
        until("money moves", async || done.load(Ordering::SeqCst) > before).await;
        cluster.machines[leader].kill();
        cluster.leader().await;
        cluster.machines[leader].start().await;
    }
    released.add_permits(BATCHES);
    workers.join_all().await;
    let clients = cluster.clients(Options::default()).await;
    until("all is delivered", async || is_quiet(&clients[0]).await).await;
    cluster.agree().await;
    for client in &clients {
        for number in 0..LEDGERS {
            check_ledger(client, number).await;
        }
    }
    cluster.verify();
}
