//! Upgrades realms of the previous release, one machine at a time.

use super::{
    THINK, WRITES,
    contents::{LARGE_BYTES, paths},
    machine_with, old_realm, released, write_under, writers,
};
use crate::{
    capsules::HttpClients as _,
    jobs::worker::Worker,
    load::{Load, brisk},
};
use althing_harness::{Cluster, Machine, Ran, SHORT_LOG, present_binary};
use althing_protocol::SEMANTICS;
use althing_testing::until;
use serde_json::json;
use std::{
    path::PathBuf,
    time::{SystemTime, UNIX_EPOCH},
};

fn previous() -> PathBuf {
    released("ALTHING_PREVIOUS_RELEASE")
}

/// Restarts machine `place` with `binary`, and waits until the realm is healthy again.
async fn exchange(cluster: &mut Cluster, place: usize, binary: PathBuf) {
    cluster.machines[place].exchange(binary).await;
    cluster.agree_on_leader().await;
    for machine in &cluster.machines {
        machine.http().settle().await;
    }
}

fn delete_files(machine: &Machine, folder: &str) {
    for path in paths(folder) {
        machine.http().capsule(&path, &["-X", "DELETE"]).ok();
    }
}

fn undelete(machine: &Machine, folder: &str) {
    for path in paths(folder) {
        assert_eq!(machine.user.json(&["file", "undelete", &path])["capsules"], 1);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the released binaries: cargo xtask test-upgrade"]
async fn three_nodes_are_upgraded_in_turn_under_writes_and_switch_by_themselves() {
    let (mut cluster, mut contents) = old_realm(&previous(), &[]).await;
    let mut load = Load::of(writers(&cluster, &previous()).await, THINK);
    for (place, folders) in [(0, ["a", "b"]), (1, ["c", "d"])] {
        exchange(&mut cluster, place, present_binary()).await;
        // A new node puts files under an old leader, and an old node under a new leader.
        for ((leader, writer), folder) in [(2, place), (place, 2)].into_iter().zip(folders) {
            write_under(leader, &mut cluster, &mut load).await;
            contents.put_files(&cluster.machines[writer], folder).await;
            contents.check_files(&cluster.machines, folder);
            cluster.machines[place].until_upgrade_waits("one at a time").await;
            assert_eq!(
                cluster.machines[leader].number("semantics").await,
                u64::from(SEMANTICS - 1)
            );
        }
    }

    exchange(&mut cluster, 2, present_binary()).await;
    cluster.until_switched().await;
    assert!(cluster.machines.iter().any(|it| it.snapshot_before_switch().exists()));
    contents.put_files(&cluster.machines[2], "new").await;

    // A node that is downgraded by mistake must neither start nor damage its data.
    for stop in [Machine::kill, Machine::terminate] {
        let machine = &mut cluster.machines[1];
        stop(machine);
        machine.user.binary = previous();
        let said = machine.refuses_to_start().await;
        // After kill -9, the switch may be only in the log.
        assert!(said.contains("format version") || said.contains("up to semantics"), "{said}");
        exchange(&mut cluster, 1, present_binary()).await;
        write_under(1, &mut cluster, &mut load).await;
    }
    load.stop().await.check(&mut cluster).await;
    contents.check(&cluster.machines, &["old", "a", "b", "c", "d", "new"]);

    let worker = Worker::at(&cluster.machines[0], "desktop", &[]);
    worker.open_gate();
    let user = &cluster.machines[2].user;
    until("the old job is done", async || user.json(&["job", "show", "1"])["state"] == "done")
        .await;
    assert_eq!(user.says(&["file", "get", "/results/1-desktop", "-"]), "desktop");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the released binaries: cargo xtask test-upgrade"]
async fn old_and_new_nodes_catch_up_from_each_others_snapshots() {
    let (mut cluster, mut contents) = old_realm(&previous(), SHORT_LOG).await;
    for (leader, follower, binary, folder) in
        [(0, 2, present_binary(), "a"), (2, 1, previous(), "b")]
    {
        cluster.hand_over(leader).await;
        contents.put_files(&cluster.machines[follower], folder).await;
        cluster.machines[follower].kill();
        cluster.cut_logs().await;
        exchange(&mut cluster, follower, binary).await;
        cluster.hand_over(follower).await;
        contents.check(&cluster.machines, &["old", folder]);
        cluster.agree().await;
        // The restart withdraws the offered snapshot, which would block log truncation.
        let same = cluster.machines[leader].user.binary.clone();
        exchange(&mut cluster, leader, same).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the released binaries: cargo xtask test-upgrade"]
async fn an_old_backup_is_extended_and_still_leads_back() {
    let safe = tempfile::tempdir().unwrap();
    let [usb, words] = ["usb/", "words"].map(|name| format!("{}/{name}", safe.path().display()));
    let back_up = |machine: &Machine| {
        let taken = machine.user.json(&["backup", &usb]);
        let mut warnings = taken["warnings"].as_array().unwrap().iter();
        assert!(warnings.all(|it| it.to_string().contains("same disk")), "{taken}");
        machine.user.says(&["backup", &usb, "--check"]);
        taken["backup"]["added_bytes"].as_u64().unwrap() as usize
    };
    let (mut cluster, mut contents) = old_realm(&previous(), &[]).await;
    cluster.machines[0].user.says(&["key", "recovery", "--out", &words]);
    assert!(back_up(&cluster.machines[0]) > 2 * LARGE_BYTES);
    for place in 0..3 {
        exchange(&mut cluster, place, present_binary()).await;
    }
    cluster.until_switched().await;
    contents.put_files(&cluster.machines[0], "new").await;
    delete_files(&cluster.machines[0], "old");
    assert!(back_up(&cluster.machines[0]) < 3 * LARGE_BYTES, "only the new files are added");
    drop(cluster);

    let restore = async |binary: PathBuf, id: &str| {
        let starts_closed = binary == present_binary();
        let mut machine = machine_with(binary, &[]);
        machine.user.says(&["restore", &usb, "--id", id, "--words", &words]);
        machine.start().await;
        if starts_closed {
            machine.user.says(&["open", "--yes"]);
        }
        [machine]
    };
    for binary in [previous(), present_binary()] {
        contents.check(&restore(binary, "1").await, &["old"]);
    }
    let restored = restore(present_binary(), "2").await;
    undelete(&restored[0], "old");
    contents.check(&restored, &["old", "new"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the released binaries: cargo xtask test-upgrade"]
async fn an_old_learner_stops_at_the_switch_and_loses_nothing() {
    let mut cluster = Cluster::on(vec![machine_with(previous(), &[])]).await;
    let mut load = Load::start(cluster.clients(brisk()).await);
    let asleep = cluster.add_as("learner", machine_with(previous(), &[])).await;
    cluster.machines[asleep].terminate();
    cluster.machines[0].exchange(present_binary()).await;
    cluster.machines[0].until_upgrade_waits("--anyway").await;
    cluster.machines[0].user.says(&["semantics", &SEMANTICS.to_string(), "--anyway"]);
    load.more(WRITES).await;

    let learner = &mut cluster.machines[asleep];
    let said = learner.refuses_to_start().await;
    assert!(said.contains("the node goes on without loss"), "{said}");
    learner.exchange(present_binary()).await;
    cluster.until_switched().await;
    load.stop().await.check(&mut cluster).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the released binaries: cargo xtask test-upgrade"]
async fn an_old_binary_that_joins_after_the_switch_does_not_become_a_voter() {
    let mut cluster = Cluster::on(vec![machine_with(previous(), &[])]).await;
    cluster.machines[0].exchange(present_binary()).await;
    cluster.until_switched().await;
    let mut late = machine_with(previous(), &[]);
    let invitation = cluster.running().user.json(&["invite", "--role", "voter"]);
    let said = late.refuses(&["join", invitation["token"].as_str().unwrap()]).await;
    assert!(said.contains("up to semantics"), "{said}");
    // Writes only succeed if the stopped node did not become a voter.
    let mut load = Load::start(cluster.clients(brisk()).await);
    load.more(WRITES).await;

    late.exchange(present_binary()).await;
    until("it votes", async || late.status().await.is_some_and(|it| it["role"] == "voter")).await;
    cluster.machines.push(late);
    load.stop().await.check(&mut cluster).await;
}

/// Runs a command on `machine`, using the token file `name` from `owner`'s home.
fn as_token(name: &str, owner: &Machine, machine: &Machine, args: &[&str]) -> Ran {
    let file = owner.user.path(name);
    machine.user.run(&[&["--token-file", file.to_str().unwrap()], args].concat())
}

fn measure(machine: &Machine, percent: u32) {
    let now_us = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_micros() as u64;
    let reading = json!({
        "value": percent, "unit": "%", "quality": "good", "time_us": now_us, "interval_us": 600_000_000,
    });
    machine.user.says(&["kv", "put", "/readings/cellar/dht22/humidity", &reading.to_string()]);
}

/// Adds the automation `dry`, which is about to switch `/plug` on, and a private diary readable only by the token
/// `ann`.
fn add_automation_and_private_folder(founder: &Machine) {
    let user = &founder.user;
    user.says(&["kv", "put", "/plug", "unset"]);
    measure(founder, 70);
    let set = |value| format!("op kv.put {}", json!({"key": "/plug", "value": value}));
    let rule = ["automation", "set", "dry", "--series", "cellar/dht22/humidity", "--above", "65"];
    user.says(&[&rule[..], &["--on", &set("on"), "--off", &set("off")]].concat());
    for (name, end) in [("ann", &[][..]), ("guest", &["--ttl", "30d"])] {
        let file = user.path(name);
        let new = ["token", "new", name, "--role", "household", "--out", file.to_str().unwrap()];
        user.says(&[&new, end].concat());
    }
    user.says(&["private", "add", "/home/ann", "ann"]);
    let put = as_token("ann", founder, founder, &["kv", "put", "/home/ann/diary", "secret"]);
    assert_eq!(put.code, 0, "{put:?}");
}

async fn until_plug_is(cluster: &Cluster, state: &str) {
    let plug = || cluster.machines[2].user.says(&["kv", "get", "/plug"]);
    until("the automation switches", async || plug() == state).await;
}

fn check_private_folder(cluster: &Cluster) {
    for machine in &cluster.machines {
        let run = |name, args: &[&str]| as_token(name, &cluster.machines[0], machine, args);
        assert_eq!(run("ann", &["kv", "get", "/home/ann/diary"]).out.trim(), "secret");
        let listed = run("guest", &["kv", "list", "/home/"]);
        assert!(listed.code == 0 && !listed.out.contains("diary"), "{listed:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the released binaries: cargo xtask test-upgrade"]
async fn an_automation_a_private_folder_and_the_trash_work_under_each_binary() {
    let (mut cluster, contents) = old_realm(&previous(), &[]).await;
    add_automation_and_private_folder(&cluster.machines[0]);
    until_plug_is(&cluster, "on").await;

    // Each leader resumes from the automation state written by a leader running the other version.
    exchange(&mut cluster, 0, present_binary()).await;
    for (leader, percent, plug) in [(0, 50, "off"), (1, 70, "on"), (0, 50, "off")] {
        cluster.hand_over(leader).await;
        measure(&cluster.machines[0], percent);
        until_plug_is(&cluster, plug).await;
        check_private_folder(&cluster);
    }

    delete_files(&cluster.machines[2], "old");
    for place in [1, 2] {
        exchange(&mut cluster, place, present_binary()).await;
    }
    cluster.until_switched().await;
    undelete(&cluster.machines[1], "old");
    contents.check(&cluster.machines, &["old"]);
    check_private_folder(&cluster);
}
