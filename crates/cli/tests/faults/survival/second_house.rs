//! Tests that commands do not accidentally create a second realm or a diverging copy.

use super::{says, until_status_says};
use althing_harness::{Cluster, Machine, User};
use std::path::Path;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restore_refuses_to_split_a_running_realm_and_works_once_it_is_lost() {
    let mut cluster = Cluster::of(3).await;
    let first = &mut cluster.machines[0];
    let usb = format!("{}/", first.user.path("usb").display());
    says(first, &format!("backup {usb} --unencrypted"));
    let snapshot = first.user.json(&["snapshot", "save"])["path"].as_str().unwrap().to_owned();
    says(first, "kv put /later 1");
    first.terminate();

    let new_disk = User::new();
    for user in [&first.user, &new_disk] {
        for command in
            [&["restore", &usb, "--yes"][..], &["snapshot", "restore", &snapshot, "--yes"]]
        {
            let (_, kind, refusal) = user.fails(command);
            let ways_out = ["member 2", "althing join", "althing repair", "restore --path"];
            assert!(
                kind == "conflict" && ways_out.iter().all(|it| refusal.contains(it)),
                "{refusal}"
            );
        }
    }
    assert!(
        first.user.fails(&["restore", &usb, "--drill", "--yes"]).2.contains("replaces nothing")
    );
    new_disk.says(&["restore", &usb, "--dry-run"]);
    new_disk.says(&["restore", &usb, "--drill"]);
    first.start().await;
    until_status_says(first, "3 machines agree.").await;
    assert_eq!(says(first, "kv get /later"), "1");

    cluster.machines[..2].iter_mut().for_each(Machine::kill);
    User::new().says(&["restore", &usb]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restoring_a_sole_voter_snapshot_drops_its_learner() {
    let mut cluster = Cluster::of(1).await;
    cluster.add_as("learner", Machine::new(&[])).await;
    says(&cluster.machines[0], "snapshot save before");
    says(&cluster.machines[0], "kv put /later 1");
    cluster.machines.iter_mut().for_each(Machine::terminate);
    says(&cluster.machines[0], "snapshot restore before --yes");
    for machine in &mut cluster.machines {
        machine.start().await;
    }
    until_status_says(&cluster.machines[1], "has another history").await;
}

#[test]
fn data_directory_is_not_created_if_its_disk_is_missing() {
    let user = User::new();
    let disk = format!("/mnt/althing-test-{}", std::process::id());
    for command in ["up", "init"] {
        let refusal = user.fails(&["--data", &format!("{disk}/althing"), command]).2;
        assert!(refusal.contains("no disk is mounted there"), "{refusal}");
    }
    assert!(user.fails(&["up", "--existing"]).2.contains("holds no realm"));
    assert!(!Path::new(&disk).exists() && !user.path("data").exists());
}
