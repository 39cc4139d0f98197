//! Realms of the release 34baeae move over to the present binary, and back.
//!
//! `cargo xtask test-upgrade` names the binary of that release in `ALTHING_RELEASED_34BAEAE`.

mod contents;

use super::{THINK, present, write_under, writers};
use crate::{
    cluster::{Cluster, SHORT_LOG},
    common::Ran,
    jobs::worker::Worker,
    load::Load,
    machine::{Machine, until},
};
use contents::{Contents, LARGE_BYTES, paths};
use serde_json::{Value, json};
use std::{
    env,
    path::PathBuf,
    time::{SystemTime, UNIX_EPOCH},
};

fn old() -> PathBuf {
    let binary = env::var_os("ALTHING_RELEASED_34BAEAE");
    binary.expect("`cargo xtask test-upgrade` runs this test").into()
}

fn machine_with(binary: PathBuf, settings: &[&str]) -> Machine {
    let mut machine = Machine::new(settings);
    machine.user.binary = binary;
    machine
}

async fn old_realm(settings: &[&str]) -> (Cluster, Contents) {
    let cluster = Cluster::on([(); 3].map(|()| machine_with(old(), settings)).into()).await;
    let contents = Contents::put_into(&cluster).await;
    (cluster, contents)
}

/// Gives the machine at `place` another binary, and waits until the realm is whole again.
async fn exchange(cluster: &mut Cluster, place: usize, binary: PathBuf) {
    cluster.machines[place].exchange(binary).await;
    cluster.agree_on_leader().await;
    for machine in &cluster.machines {
        machine.http().settle().await;
    }
}

async fn exchange_all(cluster: &mut Cluster, binary: PathBuf) {
    for place in 0..cluster.machines.len() {
        exchange(cluster, place, binary.clone()).await;
    }
}

fn delete_files(machine: &Machine, folder: &str) {
    for path in paths(folder) {
        machine.http().capsule(&path, &["-X", "DELETE"]).ok();
    }
}

/// The bytes that a collection frees on all members. The trash stays.
fn gc(machine: &Machine) -> usize {
    machine.http().sum("action:capsule.gc.v1", "freed_bytes") as usize
}

fn trash(machine: &Machine) -> Vec<Value> {
    machine.user.json(&["capsule", "list", "--deleted"])["versions"].as_array().unwrap().clone()
}

fn undelete(machine: &Machine, folder: &str) {
    for path in paths(folder) {
        assert_eq!(machine.user.json(&["capsule", "undelete", &path])["capsules"], 1);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the released binary: cargo xtask test-upgrade"]
async fn three_nodes_move_over_and_one_goes_back_while_clients_write() {
    let (mut cluster, mut contents) = old_realm(&[]).await;
    let mut load = Load::of(writers(&cluster, &old()).await, THINK);
    for (place, folders) in [(0, ["a", "b"]), (1, ["c", "d"])] {
        exchange(&mut cluster, place, present()).await;
        // A new node puts files under an old leader, and an old node under a new leader.
        for ((leader, writer), folder) in [(2, place), (place, 2)].into_iter().zip(folders) {
            write_under(leader, &mut cluster, &mut load).await;
            contents.put_files(&cluster.machines[writer], folder).await;
            contents.check_files(&cluster.machines, folder);
        }
    }

    for (stop, folder) in [Machine::terminate, Machine::kill].into_iter().zip(["e", "f"]) {
        // The node that goes back has led, and has stored files with the present binary.
        exchange(&mut cluster, 2, present()).await;
        write_under(2, &mut cluster, &mut load).await;
        contents.put_files(&cluster.machines[2], folder).await;
        stop(&mut cluster.machines[2]);
        exchange(&mut cluster, 2, old()).await;
        write_under(2, &mut cluster, &mut load).await;
        contents.check_files(&cluster.machines, folder);
    }
    load.stop().await.check(&mut cluster).await;
    contents.check(&cluster.machines, &["old", "a", "b", "c", "d", "e", "f"]);

    let worker = Worker::at(&cluster.machines[0], "desktop", &[]);
    worker.open_gate();
    let user = &cluster.machines[2].user;
    until("the old job is done", async || user.json(&["job", "show", "1"])["state"] == "done")
        .await;
    assert_eq!(user.says(&["capsule", "get", "/results/1-desktop", "-"]), "desktop");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the released binary: cargo xtask test-upgrade"]
async fn each_binary_catches_up_by_a_snapshot_of_the_other() {
    let (mut cluster, mut contents) = old_realm(SHORT_LOG).await;
    for (leading, following, folder) in [(old(), present(), "a"), (present(), old(), "b")] {
        // The restart also ends the offer of the last snapshot, which would keep the log from being cut.
        exchange(&mut cluster, 0, leading).await;
        cluster.hand_over(0).await;
        contents.put_files(&cluster.machines[2], folder).await;
        cluster.machines[2].kill();
        cluster.cut_logs().await;
        exchange(&mut cluster, 2, following).await;
        cluster.hand_over(2).await;
        contents.check(&cluster.machines, &["old", folder]);
        cluster.agree().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the released binary: cargo xtask test-upgrade"]
async fn one_new_member_fills_the_trash_and_old_nodes_keep_it() {
    let (mut cluster, mut contents) = old_realm(&[]).await;
    exchange(&mut cluster, 0, present()).await;
    for (leader, through, folder) in [(0, 2, "a"), (1, 0, "b"), (1, 2, "c")] {
        cluster.hand_over(leader).await;
        contents.put_files(&cluster.machines[through], folder).await;
        delete_files(&cluster.machines[through], folder);
        // Under an old leader, no key of the trash names these chunks yet.
        gc(&cluster.machines[2]);
    }
    undelete(&cluster.machines[0], "c");
    contents.check(&cluster.machines, &["old", "c"]);
    let versions = trash(&cluster.machines[0]);
    assert_eq!(versions.len(), 2 * paths("a").count());

    exchange(&mut cluster, 0, old()).await;
    contents.put_files(&cluster.machines[0], "final").await;
    delete_files(&cluster.machines[0], "final");
    assert!(gc(&cluster.machines[0]) > 4 * LARGE_BYTES, "three copies, and shards of 2+1");
    contents.check(&cluster.machines, &["old", "c"]);

    exchange_all(&mut cluster, present()).await;
    assert_eq!(trash(&cluster.machines[1]), versions);
    undelete(&cluster.machines[1], "a");
    undelete(&cluster.machines[2], "b");
    contents.check(&cluster.machines, &["old", "a", "b", "c"]);
    cluster.agree().await;
}

/// Runs a command with the token `name` of `owner`, at the node of `machine`.
fn as_token(name: &str, owner: &Machine, machine: &Machine, args: &[&str]) -> Ran {
    let file = owner.user.path(name);
    machine.user.run(&[&["--token-file", file.to_str().unwrap()], args].concat())
}

/// Only ann reads her diary, and only an old node lists it for the guest, whose token has an end.
fn check_access(cluster: &Cluster) {
    for machine in &cluster.machines {
        let run = |name, args: &[&str]| as_token(name, &cluster.machines[0], machine, args);
        assert_eq!(run("ann", &["kv", "get", "/home/ann/diary"]).out.trim(), "secret");
        let refused = run("guest", &["kv", "get", "/home/ann/diary"]);
        assert!(refused.err.contains("lacks a grant"), "{refused:?}");
        let (listed, is_old) =
            (run("guest", &["kv", "list", "/home/"]), machine.user.binary == old());
        assert_eq!((listed.code, listed.out.contains("diary")), (0, is_old), "{listed:?}");
        let tokens = machine.user.says(&["token", "list"]);
        assert_eq!(tokens.contains("until-"), is_old, "{tokens}");
    }
}

fn measure(machine: &Machine, percent: u32) {
    let now_us = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_micros() as u64;
    let reading = json!({
        "value": percent, "unit": "%", "quality": "good", "time_us": now_us, "interval_us": 600_000_000,
    });
    machine.user.says(&["kv", "put", "/readings/cellar/dht22/humidity", &reading.to_string()]);
}

/// The automation switches the plug from `before` to `after` only once the founder leads, which has the present binary.
async fn check_switching(cluster: &mut Cluster, before: &str, after: &str) {
    let plug = |cluster: &Cluster| cluster.machines[2].user.says(&["kv", "get", "/plug"]);
    assert_eq!(plug(cluster), before);
    cluster.hand_over(0).await;
    until("the automation switches", async || plug(cluster) == after).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the released binary: cargo xtask test-upgrade"]
async fn a_private_folder_an_automation_and_the_end_of_a_token_outlast_the_way_back() {
    let (mut cluster, contents) = old_realm(&[]).await;
    exchange(&mut cluster, 0, present()).await;
    cluster.hand_over(1).await;
    let founder = &cluster.machines[0];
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
    let tokens = user.json(&["token", "list"]);
    check_access(&cluster);
    check_switching(&mut cluster, "unset", "on").await;

    exchange(&mut cluster, 0, old()).await;
    cluster.hand_over(1).await;
    measure(&cluster.machines[0], 50);
    check_access(&cluster);
    contents.check(&cluster.machines, &["old"]);

    exchange(&mut cluster, 0, present()).await;
    check_switching(&mut cluster, "on", "off").await;
    exchange_all(&mut cluster, present()).await;
    check_access(&cluster);
    assert_eq!(cluster.machines[0].user.json(&["token", "list"]), tokens);
    cluster.agree().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the released binary: cargo xtask test-upgrade"]
async fn each_binary_continues_and_restores_the_backups_of_the_other() {
    let safe = tempfile::tempdir().unwrap();
    let [usb, words] = ["usb/", "words"].map(|name| format!("{}/{name}", safe.path().display()));
    let back_up = |machine: &Machine| {
        let taken = machine.user.json(&["backup", &usb]);
        assert_eq!(taken["warnings"], json!([]));
        machine.user.says(&["backup", &usb, "--check"]);
        taken["backup"]["added_bytes"].as_u64().unwrap() as usize
    };
    let (mut cluster, mut contents) = old_realm(&[]).await;
    cluster.machines[0].user.says(&["key", "recovery", "--out", &words]);
    assert!(back_up(&cluster.machines[0]) > 2 * LARGE_BYTES);
    exchange(&mut cluster, 0, present()).await;
    contents.put_files(&cluster.machines[0], "new").await;
    delete_files(&cluster.machines[0], "old");
    assert!(back_up(&cluster.machines[0]) < 3 * LARGE_BYTES, "only the new files are added");
    assert!(back_up(&cluster.machines[1]) < LARGE_BYTES, "an old node adds no file again");
    drop(cluster);

    let restore = async |binary: PathBuf, id: &str| {
        let mut machine = machine_with(binary, &[]);
        machine.user.says(&["restore", &usb, "--id", id, "--words", &words]);
        machine.start().await;
        [machine]
    };
    contents.check(&restore(present(), "1").await, &["old"]);
    // An old node has taken the third backup, and the present binary the second.
    for (binary, id) in [(present(), "3"), (old(), "2")] {
        let mut restored = restore(binary, id).await;
        contents.check(&restored, &["new"]);
        restored[0].exchange(present()).await;
        undelete(&restored[0], "old");
        contents.check_files(&restored, "old");
    }
}
