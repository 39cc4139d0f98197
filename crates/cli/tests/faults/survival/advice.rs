//! Tests the advice given when the machine with the only copy of the files goes offline.

use super::{MAY_FAIL, NO_COPIES, copy, needs, until_status_says};
use crate::capsules::{HttpClients as _, noise};
use althing_harness::{Cluster, Machine};
use althing_testing::until;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sole_keeper_is_reported_protected_from_removal_and_recoverable_from_its_disk() {
    let pi = || Machine::new(&[NO_COPIES]);
    let mut cluster = Cluster::on(vec![Machine::new(&["node.labels.name=nas"]), pi(), pi()]).await;
    let photo = noise(1, 300_000);
    cluster.machines[1].http().put("/photo", &photo).ok();
    let said = until_status_says(&cluster.machines[1], "Without nas, one file is lost.").await;
    assert!(said.contains("Only nas keeps files") && !said.contains(MAY_FAIL), "{said}");
    let user = &cluster.machines[1].user;
    assert!(user.run(&["doctor"]).out.contains("capsules-single"));
    assert!(user.says(&["status", "--without", "NAS"]).contains("- one file is lost"));
    assert_eq!(user.fails(&["status", "--without", "attic"]).1, "not-found");

    cluster.machines[0].kill();
    let said = until_status_says(&cluster.machines[1], "Files cannot be read").await;
    assert!(said.contains("nas is offline") && !said.contains("member remove"), "{said}");
    cluster.agree_on_leader().await;
    let user = &cluster.machines[1].user;
    assert!(
        user.says(&["status", "--without", "1"]).contains("Keep its disk, and do not remove it.")
    );
    assert!(user.says(&["member", "remove", "nas", "--dry-run"]).contains("one file is lost"));
    let (_, kind, refusal) = user.fails(&["member", "remove", "1", "--yes"]);
    assert!(kind == "conflict" && refusal.contains("--lose-files"), "{refusal}");

    // A new keeper has none of the files, so the problem must still be reported.
    cluster.machines[2].terminate();
    cluster.machines[2].set("capsules.keep=true");
    cluster.machines[2].start().await;
    let user = &cluster.machines[1].user;
    until("the new keeper has tried", async || {
        user.run(&["status", "--without", "nas"]).out.contains("one file may be lost")
    })
    .await;
    until_status_says(&cluster.machines[1], "One file cannot be read now.").await;
    assert_eq!(user.fails(&["member", "remove", "1", "--yes"]).1, "conflict");
    user.says(&["member", "remove", "1", "--yes", "--lose-files"]);
    let said =
        until_status_says(&cluster.machines[1], "If a former member had them, keep its disk").await;
    assert!(!said.contains("nothing is lost"), "{said}");

    let removed = &mut cluster.machines[0];
    if removed.tries_to_start().await {
        until("the removed node ends", async || removed.has_ended().is_some()).await;
    }
    let said = removed.refuses_to_start().await;
    assert!(said.contains("keep this data directory") && !said.contains("--alone"), "{said}");

    let new = cluster.add(Machine::new(&[])).await;
    let [old, new] = [0, new].map(|place| cluster.machines[place].data().join("capsules"));
    std::fs::create_dir_all(&new).unwrap();
    copy(&old.join("chunks"), &new.join("chunks"));
    let http = cluster.machines[1].http();
    until("the photo is back", async || http.get("/photo").success().as_ref() == Some(&photo))
        .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cloned_sd_card_is_reported_as_a_copy() {
    let mut cluster = Cluster::of(3).await;
    let mut clone = Machine::new(&[]);
    cluster.machines[2].terminate();
    copy(&cluster.machines[2].data(), &clone.data());
    cluster.machines[2].start().await;
    until_status_says(&cluster.machines[2], MAY_FAIL).await;
    clone.start().await;
    let said = until_status_says(&clone, "was a data directory copied?").await;
    assert!(needs(&clone).len() == 1 && !said.contains("recover --alone"), "{said}");
}
