//! Tests the switch from semantics 1 to 2 with invalid input, offline members and kill -9.
//!
//! All nodes run the current binary. Tests that need a released binary are in `upgrade`.

use crate::load::{Load, brisk};
use althing_client::{Keystore, Options};
use althing_harness::{Cluster, Machine, SHORT_LOG};
use althing_protocol::{Kind, sys};
use althing_testing::until;
use serde_json::json;
use std::{fs, time::Duration};

const WRITES: u64 = 20;

/// Creates a machine with a new realm at semantics 1.
fn founder(settings: &[&str]) -> Machine {
    let machine = Machine::new(settings);
    machine.user.says(&["init", "--semantics", "1"]);
    machine
}

async fn three_voters() -> Cluster {
    Cluster::on(vec![founder(&[]), Machine::new(&[]), Machine::new(&[])]).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_switch_needs_its_grant_and_an_envelope_of_its_own() {
    let mut machine = founder(&[]);
    machine.start().await;
    machine.user.says(&["key", "new", "clerk"]);
    machine.user.says(&["grant", "clerk", "sys/put"]);
    machine.refuses_switch(&["2", "--key", "clerk"], "denied", "sys/semantics");

    machine.user.says(&["grant", "clerk", "sys/semantics"]);
    let keys = Keystore::open(machine.user.path("config/althing/keys")).unwrap();
    let clerk = machine.client(&keys.load("clerk").unwrap(), Options::default()).await;
    let switch = || sys::semantics(2, false);
    let put = || sys::put("/beside", "1");
    for batch in [[switch(), put()], [put(), switch()], [switch(), switch()]] {
        assert_eq!(clerk.submit(batch.into()).await.unwrap_err().kind, Kind::Invalid);
    }
    assert_eq!(machine.user.fails(&["kv", "get", "/beside"]).1, "not-found");
    assert_eq!(machine.number("semantics").await, 1);
    assert!(!machine.snapshot_before_switch().exists(), "a refused switch saved a snapshot");

    machine.switch(&["--key", "clerk"]).await;
    assert_eq!(machine.number("semantics").await, 2);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_switch_only_raises_the_version_and_happens_once() {
    let mut cluster = Cluster::on(vec![founder(&[])]).await;
    let machine = &cluster.machines[0];
    machine.refuses_switch(&["1"], "conflict", "semantics 1");
    machine.refuses_switch(&["1000"], "invalid", "1000");

    machine.until_ready_to_switch(&[]).await;
    let rivals = [(); 4].map(|()| machine.user.command(&["semantics", "2"]).spawn().unwrap());
    let mut codes = rivals.map(|mut rival| rival.wait().unwrap().code().unwrap());
    codes.sort_unstable();
    assert_eq!(codes, [0, 5, 5, 5], "one switches, and the others are in conflict");

    let way_back = fs::read(machine.snapshot_before_switch()).unwrap();
    for to in ["2", "1"] {
        machine.refuses_switch(&[to], "conflict", "semantics 2");
        // Bypass the CLI's preflight check to verify that the intake rejects this too.
        let raise = ["ops", "call", "action:semantics.raise.v1", &format!(r#"{{"to":{to}}}"#)];
        assert_eq!(machine.user.fails(&raise).1, "conflict");
    }
    assert!(fs::read(machine.snapshot_before_switch()).unwrap() == way_back, "it was replaced");
    assert_eq!(cluster.semantics().await, 2);
    cluster.verify();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unresponsive_voter_blocks_the_switch() {
    let mut cluster = three_voters().await;
    let silent = cluster.follower().await;
    let id = cluster.machines[silent].number("member").await;
    cluster.machines[silent].pause();
    let asked = cluster.follower().await;
    let words = format!("voter {id} is not responding");
    cluster.machines[asked].refuses_switch(&["2", "--anyway"], "conflict", &words);
    // Bypass the CLI's preflight check to verify that the leader rejects this too.
    let client = cluster.machines[asked].client(&cluster.key, Options::default()).await;
    let refusal = client.submit(vec![sys::semantics(2, true)]).await.unwrap_err();
    assert!(refusal.message.contains(&words), "{refusal}");
    assert_eq!(cluster.semantics().await, 1);

    cluster.machines[silent].resume();
    cluster.machines[asked].switch(&[]).await;
    assert_eq!(cluster.semantics().await, 2);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn offline_learners_catch_up_by_log_and_by_snapshot() {
    let mut cluster = Cluster::on(vec![founder(SHORT_LOG)]).await;
    let by_log = cluster.add_as("learner", Machine::new(&[])).await;
    let by_snapshot = cluster.add_as("learner", Machine::new(&[])).await;
    cluster.machines[by_log].terminate();
    cluster.machines[by_snapshot].terminate();
    let words = "learner 2 is not responding, learner 3 is not responding";
    cluster.machines[0].refuses_switch(&["2"], "conflict", words);
    let switched = cluster.machines[0].user.json(&["semantics", "2", "--anyway"]);
    assert_eq!(switched["left_behind"], json!([2, 3]));

    cluster.machines[by_log].start().await;
    assert_eq!(cluster.semantics().await, 2);
    let index = switched["index"].as_u64().unwrap();
    assert!(cluster.machines[by_log].number("first_kept").await <= index);
    cluster.machines[by_log].kill();

    cluster.cut_logs().await;
    cluster.machines[by_snapshot].start().await;
    assert_eq!(cluster.semantics().await, 2);
    let learner = &mut cluster.machines[by_snapshot];
    until("its log begins later", async || learner.number("first_kept").await > index).await;
    // This learner never received the switch entry, so it must read the version from its state file.
    learner.kill();
    learner.start().await;
    learner.user.says(&["kv", "put", "/after", "1"]);
    assert_eq!(learner.user.json(&["log", "verify"])["agrees"], true);
    assert_eq!(cluster.semantics().await, 2);
}

/// Kills all nodes as soon as the leader `has_reached` a step of the switch, or else as soon as the
/// command ends. Afterwards all nodes have switched, or none has and the switch can be made again.
async fn kill_in_the_switch(has_reached: fn(&Machine) -> bool) {
    let mut cluster = three_voters().await;
    let mut load = Load::start(cluster.clients(brisk()).await);
    load.more(WRITES).await;
    let leader = cluster.leader().await;
    // Move the leader to the front so that it is killed first.
    cluster.machines.swap(0, leader);
    let leader = &cluster.machines[0];
    leader.until_ready_to_switch(&[]).await;
    assert!(!has_reached(leader));
    let mut command = leader.user.command(&["semantics", "2"]).spawn().unwrap();
    // Poll manually, since `until` is too slow to catch a single step of the switch.
    while !has_reached(leader) && command.try_wait().unwrap().is_none() {
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    cluster.machines.iter_mut().for_each(Machine::kill);
    command.kill().unwrap();
    let is_acknowledged = command.wait().unwrap().success();

    for machine in &mut cluster.machines {
        machine.start().await;
    }
    load.more_of_each().await;
    let ledger = load.stop().await;
    let number = cluster.semantics().await;
    eprintln!("acknowledged: {is_acknowledged}; semantics after the restart: {number}");
    if number == 1 && !is_acknowledged {
        cluster.running().switch(&[]).await;
    }
    assert_eq!(cluster.semantics().await, 2);
    ledger.check(&mut cluster).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn switch_is_atomic_if_killed_while_saving_the_snapshot() {
    kill_in_the_switch(|leader| !leader.files("realm/snapshots").is_empty()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn switch_is_atomic_if_killed_after_the_leader_logs_it() {
    kill_in_the_switch(|leader| {
        let mut segments = leader.files("realm/log/wal").into_iter().flat_map(fs::read);
        segments.any(|bytes| String::from_utf8_lossy(&bytes).contains("semantics"))
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn switch_is_atomic_if_killed_after_acknowledgement() {
    kill_in_the_switch(|_| false).await;
}
