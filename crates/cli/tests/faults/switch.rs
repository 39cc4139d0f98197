//! Tests the switch to the newest semantics: without an owner's machine, with offline members and under kill -9.
//!
//! All nodes run the current binary. Tests that need a released binary are in `upgrade`.

use crate::load::{Load, brisk};
use althing_client::{Keystore, Options};
use althing_harness::{Cluster, Machine, SHORT_LOG};
use althing_node::InitOptions;
use althing_protocol::{Kind, SEMANTICS, sys};
use althing_testing::until;
use serde_json::Value;
use std::{fs, time::Duration};

const WRITES: u64 = 20;
const OLD: u32 = 1;
/// A file in this place holds the switch back, because the leader cannot save its snapshot.
const SNAPSHOTS: &str = "realm/snapshots";

/// Creates a machine whose realm has old semantics, and keeps them until [`let_switch`].
fn founder(settings: &[&str]) -> Machine {
    let machine = Machine::new(settings);
    let founder = keystore(&machine).create("founder").unwrap().public();
    let options =
        InitOptions { dir: machine.data(), name: "home".into(), founder, settings: Vec::new() };
    althing_node::init_at(&options, OLD, None).unwrap();
    hold_switch(&machine);
    machine
}

fn keystore(machine: &Machine) -> Keystore {
    Keystore::open(machine.user.path("config/althing/keys")).unwrap()
}

fn hold_switch(machine: &Machine) {
    fs::write(machine.data().join(SNAPSHOTS), "").unwrap();
}

fn let_switch(machines: &[Machine]) {
    machines.iter().for_each(|it| fs::remove_file(it.data().join(SNAPSHOTS)).unwrap());
}

async fn three_voters() -> Cluster {
    let cluster = Cluster::on(vec![founder(&[]), Machine::new(&[]), Machine::new(&[])]).await;
    cluster.machines[1..].iter().for_each(hold_switch);
    cluster
}

/// Runs the command that `problem` names.
fn follow(machine: &Machine, problem: &Value) -> Value {
    let words: Vec<_> = problem["command"].as_str().unwrap().split(' ').skip(1).collect();
    machine.user.json(&words)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_an_owners_machine_status_names_the_command() {
    let mut machine = founder(&[]);
    machine.start().await;
    let as_founder = |args: &[&str]| machine.user.says(&[&["--key", "founder"], args].concat());
    let founders = format!("key:{}", keystore(&machine).load("founder").unwrap().public());
    let grants = machine.user.json(&["grants"]);
    let mut grants = grants["grants"].as_array().unwrap().iter();
    let of_local = grants.find(|it| it["program"] == "*" && it["subject"] != founders).unwrap();
    as_founder(&["grant", "local", "sys/status|get|list"]);
    as_founder(&["revoke", &of_local["id"].to_string()]);
    let_switch(std::slice::from_ref(&machine));
    let problem = machine.until_upgrade_waits("none is an owner's").await;

    let owner = keystore(&machine).load("founder").unwrap();
    let owner = machine.client(&owner, Options::default()).await;
    let switch = || sys::semantics(SEMANTICS, false);
    let put = || sys::put("/beside", "1");
    for batch in [[switch(), put()], [put(), switch()], [switch(), switch()]] {
        assert_eq!(owner.submit(batch.into()).await.unwrap_err().kind, Kind::Invalid);
    }
    assert_eq!(machine.user.fails(&["semantics", &SEMANTICS.to_string()]).1, "denied");
    assert_eq!(machine.user.fails(&["kv", "get", "/beside"]).1, "not-found");
    assert_eq!(machine.number("semantics").await, u64::from(OLD));
    assert!(!machine.snapshot_before_switch().exists(), "a refused switch saved a snapshot");

    assert_eq!(follow(&machine, &problem)["to"], SEMANTICS);
    assert_eq!(machine.number("semantics").await, u64::from(SEMANTICS));
    assert!(!machine.user.run(&["status"]).out.contains("upgrade"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_switch_waits_for_a_silent_voter() {
    let mut cluster = three_voters().await;
    let silent = cluster.follower().await;
    let id = cluster.machines[silent].number("member").await;
    cluster.machines[silent].pause();
    let asked = cluster.follower().await;
    cluster.machines[asked].until_upgrade_waits("is not responding").await;
    let_switch(&cluster.machines);
    // The leader refuses too, even if it is told to go on.
    let client = cluster.machines[asked].client(&cluster.key, Options::default()).await;
    let refusal = client.submit(vec![sys::semantics(SEMANTICS, true)]).await.unwrap_err();
    assert!(refusal.message.contains(&format!("voter {id} is not responding")), "{refusal}");
    assert_eq!(cluster.semantics().await, u64::from(OLD));

    cluster.machines[silent].resume();
    cluster.until_switched().await;
    cluster.verify();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn offline_learners_catch_up_by_log_and_by_snapshot() {
    let mut cluster = Cluster::on(vec![founder(SHORT_LOG)]).await;
    let by_log = cluster.add_as("learner", Machine::new(&[])).await;
    let by_snapshot = cluster.add_as("learner", Machine::new(&[])).await;
    cluster.machines[by_log].terminate();
    cluster.machines[by_snapshot].terminate();
    let problem = cluster.machines[0].until_upgrade_waits("--anyway").await;
    let_switch(&cluster.machines[..1]);
    let switched = follow(&cluster.machines[0], &problem);
    assert_eq!(switched["left_behind"], serde_json::json!([2, 3]));

    cluster.machines[by_log].start().await;
    cluster.until_switched().await;
    let index = switched["index"].as_u64().unwrap();
    assert!(cluster.machines[by_log].number("first_kept").await <= index);
    cluster.machines[by_log].kill();

    cluster.cut_logs().await;
    cluster.machines[by_snapshot].start().await;
    cluster.until_switched().await;
    let learner = &mut cluster.machines[by_snapshot];
    until("its log begins later", async || learner.number("first_kept").await > index).await;
    // This learner never received the switch entry, so it must read the version from its state file.
    learner.kill();
    learner.start().await;
    learner.user.says(&["kv", "put", "/after", "1"]);
    assert_eq!(learner.user.json(&["log", "verify"])["agrees"], true);
    assert_eq!(cluster.semantics().await, u64::from(SEMANTICS));
}

/// Kills all nodes as soon as the leader `has_reached` a step of the switch, or else as soon as the command that hurries
/// it ends. After the restart, the realm finishes the switch, and has lost nothing.
async fn kill_in_the_switch(has_reached: fn(&Machine) -> bool) {
    let mut cluster = three_voters().await;
    let mut load = Load::start(cluster.clients(brisk()).await);
    load.more(WRITES).await;
    let leader = cluster.leader().await;
    // Move the leader to the front so that it is killed first.
    cluster.machines.swap(0, leader);
    let_switch(&cluster.machines);
    let leader = &cluster.machines[0];
    let mut command = leader.user.command(&["semantics", &SEMANTICS.to_string()]).spawn().unwrap();
    // Poll manually, since `until` is too slow to catch a single step of the switch.
    while !has_reached(leader) && command.try_wait().unwrap().is_none() {
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    cluster.machines.iter_mut().for_each(Machine::kill);
    command.kill().unwrap();
    command.wait().unwrap();

    for machine in &mut cluster.machines {
        machine.start().await;
    }
    load.more_of_each().await;
    cluster.until_switched().await;
    load.stop().await.check(&mut cluster).await;
    assert!(cluster.machines.iter().any(|it| it.snapshot_before_switch().exists()));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn switch_is_atomic_if_killed_while_saving_the_snapshot() {
    kill_in_the_switch(|leader| !leader.files(SNAPSHOTS).is_empty()).await;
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
