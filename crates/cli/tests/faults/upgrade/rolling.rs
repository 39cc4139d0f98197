//! The steps and scenarios shared by all releases with semantics 2. `old` is the binary of such a release.

use super::{
    THINK,
    contents::{Contents, LARGE_BYTES, paths},
    write_under, writers,
};
use crate::{capsules::HttpClients as _, jobs::worker::Worker, load::Load};
use althing_harness::{Cluster, Machine, Ran, SHORT_LOG, present_binary};
use althing_testing::until;
use serde_json::json;
use std::{
    path::{Path, PathBuf},
    time::{SystemTime, UNIX_EPOCH},
};

pub(super) fn machine_with(binary: PathBuf, settings: &[&str]) -> Machine {
    let mut machine = Machine::new(settings);
    machine.user.binary = binary;
    machine
}

pub(super) async fn old_realm(old: &Path, settings: &[&str]) -> (Cluster, Contents) {
    let cluster =
        Cluster::on([(); 3].map(|()| machine_with(old.to_owned(), settings)).into()).await;
    let contents = Contents::put_into(&cluster).await;
    (cluster, contents)
}

/// Restarts machine `place` with `binary`, and waits until the realm is healthy again.
pub(super) async fn exchange(cluster: &mut Cluster, place: usize, binary: PathBuf) {
    cluster.machines[place].exchange(binary).await;
    cluster.agree_on_leader().await;
    for machine in &cluster.machines {
        machine.http().settle().await;
    }
}

pub(super) async fn exchange_all(cluster: &mut Cluster, binary: PathBuf) {
    for place in 0..cluster.machines.len() {
        exchange(cluster, place, binary.clone()).await;
    }
}

pub(super) fn delete_files(machine: &Machine, folder: &str) {
    for path in paths(folder) {
        machine.http().capsule(&path, &["-X", "DELETE"]).ok();
    }
}

pub(super) fn undelete(machine: &Machine, folder: &str) {
    for path in paths(folder) {
        assert_eq!(machine.user.json(&["capsule", "undelete", &path])["capsules"], 1);
    }
}

/// Runs a command on `machine`, using the token file `name` from `owner`'s home.
pub(super) fn as_token(name: &str, owner: &Machine, machine: &Machine, args: &[&str]) -> Ran {
    let file = owner.user.path(name);
    machine.user.run(&[&["--token-file", file.to_str().unwrap()], args].concat())
}

pub(super) fn measure(machine: &Machine, percent: u32) {
    let now_us = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_micros() as u64;
    let reading = json!({
        "value": percent, "unit": "%", "quality": "good", "time_us": now_us, "interval_us": 600_000_000,
    });
    machine.user.says(&["kv", "put", "/readings/cellar/dht22/humidity", &reading.to_string()]);
}

/// Adds the automation `dry`, which is about to switch `/plug` on, and a private diary readable only by the token
/// `ann`.
pub(super) fn add_automation_and_private_folder(founder: &Machine) {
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

pub(super) async fn move_over_and_back(old: &Path) {
    let (mut cluster, mut contents) = old_realm(old, &[]).await;
    let mut load = Load::of(writers(&cluster, old).await, THINK);
    for (place, folders) in [(0, ["a", "b"]), (1, ["c", "d"])] {
        exchange(&mut cluster, place, present_binary()).await;
        // A new node puts files under an old leader, and an old node under a new leader.
        for ((leader, writer), folder) in [(2, place), (place, 2)].into_iter().zip(folders) {
            write_under(leader, &mut cluster, &mut load).await;
            contents.put_files(&cluster.machines[writer], folder).await;
            contents.check_files(&cluster.machines, folder);
        }
    }

    for (stop, folder) in [Machine::terminate, Machine::kill].into_iter().zip(["e", "f"]) {
        // The node being downgraded has led, and has stored files with the current binary.
        exchange(&mut cluster, 2, present_binary()).await;
        write_under(2, &mut cluster, &mut load).await;
        contents.put_files(&cluster.machines[2], folder).await;
        stop(&mut cluster.machines[2]);
        exchange(&mut cluster, 2, old.to_owned()).await;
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

fn rehearse_switch(machine: &Machine) -> Ran {
    machine.user.run(&["semantics", "3", "--dry-run"])
}

pub(super) async fn switch_semantics(old: &Path) {
    let (mut cluster, mut contents) = old_realm(old, &[]).await;
    let mut load = Load::of(writers(&cluster, old).await, THINK);
    for place in [0, 1] {
        exchange(&mut cluster, place, present_binary()).await;
    }
    for leader in [2, 0] {
        write_under(leader, &mut cluster, &mut load).await;
        let founder = &cluster.machines[0];
        let reason = "voter 3 runs only semantics 2";
        until(reason, async || rehearse_switch(founder).err.contains(reason)).await;
        founder.refuses_switch(&["3"], "conflict", reason);
    }

    exchange(&mut cluster, 2, present_binary()).await;
    write_under(2, &mut cluster, &mut load).await;
    let founder = &cluster.machines[0];
    until("the realm can switch", async || rehearse_switch(founder).code == 0).await;
    assert_eq!(founder.user.json(&["semantics", "3"])["from"], 2);
    contents.put_files(&cluster.machines[1], "new").await;

    // A node that is downgraded by mistake must neither start nor damage its data.
    for stop in [Machine::kill, Machine::terminate] {
        let machine = &mut cluster.machines[1];
        stop(machine);
        machine.user.binary = old.to_owned();
        let said = machine.refuses_to_start().await;
        // After kill -9, the switch may be only in the log.
        assert!(said.contains("format version 3") || said.contains("up to semantics 2"), "{said}");
        exchange(&mut cluster, 1, present_binary()).await;
        write_under(1, &mut cluster, &mut load).await;
    }

    load.stop().await.check(&mut cluster).await;
    contents.check(&cluster.machines, &["old", "new"]);
    assert_eq!(cluster.semantics().await, 3);
}

pub(super) async fn catch_up_by_snapshots(old: &Path) {
    let (mut cluster, mut contents) = old_realm(old, SHORT_LOG).await;
    for (leading, following, folder) in
        [(old.to_owned(), present_binary(), "a"), (present_binary(), old.to_owned(), "b")]
    {
        // The restart also withdraws the offered snapshot, which would block log truncation.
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

pub(super) async fn exchange_backups(old: &Path) {
    let safe = tempfile::tempdir().unwrap();
    let [usb, words] = ["usb/", "words"].map(|name| format!("{}/{name}", safe.path().display()));
    let back_up = |machine: &Machine| {
        let taken = machine.user.json(&["backup", &usb]);
        let mut warnings = taken["warnings"].as_array().unwrap().iter();
        assert!(warnings.all(|it| it.to_string().contains("same disk")), "{taken}");
        machine.user.says(&["backup", &usb, "--check"]);
        taken["backup"]["added_bytes"].as_u64().unwrap() as usize
    };
    let (mut cluster, mut contents) = old_realm(old, &[]).await;
    cluster.machines[0].user.says(&["key", "recovery", "--out", &words]);
    assert!(back_up(&cluster.machines[0]) > 2 * LARGE_BYTES);
    exchange(&mut cluster, 0, present_binary()).await;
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
    contents.check(&restore(present_binary(), "1").await, &["old"]);
    // Restore across versions: the old binary took backup 3, and the current one took backup 2.
    for (binary, id) in [(present_binary(), "3"), (old.to_owned(), "2")] {
        let mut restored = restore(binary, id).await;
        contents.check(&restored, &["new"]);
        restored[0].exchange(present_binary()).await;
        undelete(&restored[0], "old");
        contents.check_files(&restored, "old");
    }
}
