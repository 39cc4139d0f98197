//! Upgrades realms from the released binary to the current one, and to semantics 2.
//!
//! `cargo xtask test-upgrade` builds the first release (6f6f575) and passes its path in `ALTHING_RELEASED`.

mod contents;
mod later_releases;
mod rolling;
mod second_release;

use crate::load::{Load, Writer, brisk};
use althing_client::{Client, Endpoint};
use althing_harness::{Cluster, Machine, SHORT_LOG, User, present_binary};
use althing_testing::until;
use serde_json::json;
use std::{
    env,
    path::{Path, PathBuf},
    time::Duration,
};

/// Minimum number of acknowledged writes between upgrade steps.
const WRITES: u64 = 60;
/// Clients per node that share a token. The current binary batches their calls together.
const TOKEN_WRITERS: usize = 4;
/// Delay between a client's writes.
const THINK: Duration = Duration::from_millis(50);
/// The released binary's error on reaching the semantics switch entry.
const UNKNOWN_FIELD: &str = "has unknown fields";
/// The released binary's error for a state or snapshot from after the switch.
const NEWER_FORMAT: &str = "format version 2, this program reads up to 1";

pub(crate) fn released() -> PathBuf {
    env::var_os("ALTHING_RELEASED").expect("`cargo xtask test-upgrade` runs this test").into()
}

pub(crate) fn released_machine(settings: &[&str]) -> Machine {
    let mut machine = Machine::new(settings);
    machine.user.binary = released();
    machine
}

/// Asserts that the released binary refuses to start, with an error containing `words`.
async fn released_binary_stops(machine: &mut Machine, words: &str) {
    machine.user.binary = released();
    let said = machine.refuses_to_start().await;
    assert!(said.contains(words), "{said}");
}

/// Creates writers for each node: a signing client, token clients and the CLI of `binary`.
async fn writers(cluster: &Cluster, binary: &Path) -> Vec<Writer> {
    let mut writers = Vec::new();
    for machine in &cluster.machines {
        writers.push(Writer::Signing(machine.client(&cluster.key, brisk()).await));
        let endpoint = Endpoint::discover(&machine.data()).unwrap();
        for _ in 0..TOKEN_WRITERS {
            let client = Client::connect_with(&endpoint, None, brisk()).await.unwrap();
            writers.push(Writer::Token(client));
        }
        let mut user = User::new();
        user.binary = binary.to_owned();
        writers.push(Writer::Command(user, machine.data()));
    }
    writers
}

/// Makes the machine at `place` the leader, and waits until each client has written again.
async fn write_under(place: usize, cluster: &mut Cluster, load: &mut Load) {
    cluster.hand_over(place).await;
    load.more(WRITES).await;
    load.more_of_each().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the released binary: cargo xtask test-upgrade"]
async fn a_realm_of_three_is_upgraded_while_clients_write() {
    let mut cluster = Cluster::on([(); 3].map(|()| released_machine(&[])).into()).await;
    let mut load = Load::of(writers(&cluster, &released()).await, THINK);
    write_under(2, &mut cluster, &mut load).await;
    for place in [0, 1] {
        cluster.machines[place].exchange(present_binary()).await;
        write_under(2, &mut cluster, &mut load).await;
        cluster.machines[place].refuses_switch(&["2"], "conflict", "semantics 1");
        write_under(place, &mut cluster, &mut load).await;
        cluster.machines[place].comes_to_refuse_switch("voter 3 runs only semantics 1").await;
    }
    cluster.machines[2].exchange(present_binary()).await;

    // The node being downgraded has led, so its log has entries written by the current binary.
    for stop in [Machine::terminate, Machine::kill] {
        write_under(2, &mut cluster, &mut load).await;
        stop(&mut cluster.machines[2]);
        cluster.machines[2].exchange(released()).await;
        write_under(0, &mut cluster, &mut load).await;
        cluster.machines[1].comes_to_refuse_switch("voter 3 runs only semantics 1").await;
        write_under(2, &mut cluster, &mut load).await;
        cluster.verify();
        stop(&mut cluster.machines[2]);
        cluster.machines[2].exchange(present_binary()).await;
    }

    write_under(0, &mut cluster, &mut load).await;
    assert_eq!(cluster.machines[1].switch(&[]).await["from"], 1);
    write_under(0, &mut cluster, &mut load).await;
    write_under(2, &mut cluster, &mut load).await;
    let ledger = load.stop().await;
    eprintln!("{} writes; errors: {:#?}", ledger.acknowledged(), ledger.errors());
    ledger.check(&mut cluster).await;
    assert_eq!(cluster.semantics().await, 2);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the released binary: cargo xtask test-upgrade"]
async fn images_ticks_and_snapshots_replicate_between_versions() {
    let mut cluster = Cluster::on(vec![released_machine(SHORT_LOG), Machine::new(SHORT_LOG)]).await;
    for (leader, follower, guest) in [(0, 1, "counter"), (1, 0, "ledger")] {
        cluster.hand_over(leader).await;
        cluster.machines[follower].user.deploy(guest);
    }
    cluster.running().user.says(&["actor", "spawn", "bank", "ledger"]);
    // The released binary truncates its log only at checkpoints, which are far apart.
    cluster.machines[0].exchange(present_binary()).await;
    cluster.cut_logs().await;
    cluster.machines[0].exchange(released()).await;
    for (leader, newcomer) in [(0, Machine::new(&[])), (1, released_machine(&[]))] {
        cluster.hand_over(leader).await;
        let place = cluster.add_as("learner", newcomer).await;
        let user = &cluster.machines[place].user;
        user.says(&["call", "counter", "increment"]);
        user.says(&["actor", "send", "bank", "{}"]);
    }
    let user = &cluster.running().user;
    until("ticks deliver the mail", async || user.json(&["status"])["actors"]["waiting"] == 0)
        .await;
    assert_eq!(cluster.semantics().await, 1);
    for machine in &cluster.machines {
        assert_eq!(machine.user.json(&["query", "counter", "value"])["output"], 2);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the released binary: cargo xtask test-upgrade"]
async fn old_learners_stop_at_the_switch_and_lose_nothing() {
    let mut cluster = Cluster::on(vec![released_machine(SHORT_LOG)]).await;
    let mut load = Load::start(cluster.clients(brisk()).await);
    let awake = cluster.add_as("learner", released_machine(&[])).await;
    let asleep = cluster.add_as("learner", released_machine(&[])).await;
    cluster.machines[asleep].terminate();
    cluster.machines[0].exchange(present_binary()).await;
    cluster.machines[0].comes_to_refuse_switch("learner 2 runs only semantics 1").await;
    let switched = cluster.machines[0].switch(&["--anyway"]).await;
    assert_eq!(switched["left_behind"], json!([2, 3]));

    let learner = &mut cluster.machines[awake];
    learner.fails().await;
    assert!(learner.log().contains(&format!("entry {}: malformed", switched["index"])));
    released_binary_stops(learner, UNKNOWN_FIELD).await;
    load.more(WRITES).await;
    learner.exchange(present_binary()).await;
    let ledger = load.stop().await;
    ledger.check(&mut cluster).await;
    assert_eq!(cluster.semantics().await, 2);
    cluster.machines[awake].terminate();

    cluster.cut_logs().await;
    cluster.machines[asleep].start().await;
    let says_so = |machine: &Machine| machine.log().contains(NEWER_FORMAT);
    until("the snapshot is refused", async || cluster.machines.iter().any(says_so)).await;
    assert!(Some(cluster.machines[asleep].number("index").await) < switched["index"].as_u64());
    cluster.machines[asleep].exchange(present_binary()).await;
    ledger.check(&mut cluster).await;
    assert_eq!(cluster.semantics().await, 2);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the released binary: cargo xtask test-upgrade"]
async fn the_released_binary_refuses_a_switched_directory_and_leaves_it_usable() {
    // Delay state flushes, so that after kill -9 the switch is only in the log.
    let mut machine = released_machine(&["data.flush_idle_ms=600000"]);
    machine.start().await;
    machine.user.says(&["kv", "put", "/written", "before"]);
    machine.exchange(present_binary()).await;
    machine.switch(&[]).await;
    machine.user.says(&["kv", "put", "/written", "after"]);
    let stops = [Machine::kill, Machine::terminate];
    for (stop, words) in stops.into_iter().zip([UNKNOWN_FIELD, NEWER_FORMAT]) {
        stop(&mut machine);
        released_binary_stops(&mut machine, words).await;
        machine.exchange(present_binary()).await;
        assert_eq!(machine.user.says(&["kv", "get", "/written"]), "after");
        assert_eq!(machine.user.json(&["log", "verify"])["agrees"], true);
    }

    // The downgrade procedure for a realm with one voter.
    machine.terminate();
    let snapshot = machine.snapshot_before_switch();
    machine.user.says(&["snapshot", "restore", snapshot.to_str().unwrap(), "--yes"]);
    machine.exchange(released()).await;
    assert_eq!(machine.user.says(&["kv", "get", "/written"]), "before");
    machine.user.says(&["kv", "put", "/written", "again"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the released binary: cargo xtask test-upgrade"]
async fn old_binary_joining_after_the_switch_does_not_become_a_voter() {
    let mut cluster = Cluster::on(vec![released_machine(&[])]).await;
    cluster.machines[0].exchange(present_binary()).await;
    cluster.machines[0].switch(&[]).await;
    let mut late = released_machine(&[]);
    let invitation = cluster.running().user.json(&["invite"]);
    let said = late.refuses(&["join", invitation["token"].as_str().unwrap()]).await;
    assert!(said.contains(UNKNOWN_FIELD), "{said}");
    // Writes only succeed if the stopped node did not become a voter.
    let mut load = Load::start(cluster.clients(brisk()).await);
    load.more(WRITES).await;

    late.exchange(present_binary()).await;
    until("it votes", async || late.status().await.is_some_and(|it| it["role"] == "voter")).await;
    cluster.machines.push(late);
    load.stop().await.check(&mut cluster).await;
}
