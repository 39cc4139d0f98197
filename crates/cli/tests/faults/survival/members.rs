//! Tests typical home setups: two nodes, a sleeping laptop, an outdated SD card and a full disk.

use super::{FULL, MAY_FAIL, NO_COPIES, OFTEN_OFF, needs, roll_back, until_status_says};
use crate::capsules::{HttpClients as _, noise};
use althing_harness::{Cluster, Machine};
use althing_testing::until;
use std::{fs::File, io::Write as _, process::Command, thread};

const MIB: usize = 1 << 20;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn voter_restored_from_an_old_image_catches_up_and_votes_without_an_election() {
    let mut cluster = Cluster::of(3).await;
    cluster.hand_over(0).await;
    roll_back(&mut cluster.machines[2], |machine| {
        machine.user.says(&["kv", "put", "/lost", "with the card"]);
        machine.user.says(&["kv", "get", "/lost"]);
    })
    .await;
    cluster.agree().await;
    cluster.machines[1].kill();
    cluster.machines[2].user.says(&["kv", "put", "/after", "1"]);
    assert_eq!(cluster.machines[2].user.says(&["kv", "get", "/lost"]), "with the card");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn put_succeeds_with_one_of_two_keepers_and_is_replicated_later() {
    let mut cluster = Cluster::of(1).await;
    cluster.add_as("learner", Machine::new(&[])).await;
    let http = cluster.machines[0].http();
    let photo = noise(2, 100_000);
    http.put("/before", &noise(1, 100_000)).ok();
    cluster.machines[1].terminate();
    until_status_says(&cluster.machines[0], "is offline").await;
    http.put("/meanwhile", &photo).ok();
    let outlook = cluster.machines[0].user.says(&["status", "--without", "1"]);
    assert!(outlook.contains("files may be lost"), "{outlook}");

    cluster.machines[1].start().await;
    http.settle().await;
    cluster.machines[0].kill();
    assert!(cluster.machines[1].http().get("/meanwhile?read=local").ok() == photo);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_machines_report_a_full_keeper_and_the_impact_of_another_failure() {
    let full = Machine::new(&[FULL, "node.labels.name=attic"]);
    let cluster = Cluster::on(vec![Machine::new(&[]), Machine::new(&[]), full]).await;
    cluster.machines[0].http().put("/photo", &noise(1, 100_000)).ok();
    until_status_says(&cluster.machines[1], "no file can be stored").await;
    let said =
        until_status_says(&cluster.machines[1], "At attic: This machine cannot store more").await;
    assert!(!said.contains("Nothing needs you") && !said.contains(MAY_FAIL), "{said}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sleeping_laptop_does_not_block_gc_or_acknowledge_a_put_broken_by_it() {
    let mut cluster = Cluster::of(1).await;
    cluster.add_as("learner", Machine::new(&[NO_COPIES, OFTEN_OFF])).await;
    let [home, laptop] = [0, 1].map(|place| cluster.machines[place].http());
    laptop.put("/old", &noise(1, MIB)).ok();
    home.remove("/old");

    // Suspend the laptop in the middle of an upload.
    let pipe = cluster.machines[1].user.path("pipe");
    let film = noise(2, 10 * MIB);
    assert!(Command::new("mkfifo").arg(&pipe).status().unwrap().success());
    let upload = {
        let laptop = laptop.clone();
        let pipe = pipe.clone();
        thread::spawn(move || laptop.capsule("/film", &["--upload-file", pipe.to_str().unwrap()]))
    };
    let mut sender = File::create(pipe).unwrap();
    sender.write_all(&film[..9 * MIB]).unwrap();
    let home_machine = &cluster.machines[0];
    until("a part of the film is stored", async || home_machine.stored() > 3 * MIB).await;
    cluster.machines[1].pause();
    until("the laptop is off", async || {
        cluster.machines[0].user.json(&["status"])["house"]["machines"][1]["says"] == "off"
    })
    .await;
    assert_eq!(needs(&cluster.machines[0]), Vec::<serde_json::Value>::new());
    assert!(home.gc() > 3 * MIB as u64);

    cluster.machines[1].resume();
    // Ignore errors, since the node may abort before reading the rest.
    let _ = sender.write_all(&film[9 * MIB..]);
    drop(sender);
    upload.join().unwrap().refused(503, "");
    home.get("/film").refused(404, "does not exist");
    until("the laptop stores the film", async || laptop.put("/film", &film).success().is_some())
        .await;
    assert!(home.get("/film").ok() == film);
}
