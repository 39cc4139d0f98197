//! Tests what a salvage does about the things that the other side had closed.

use super::{proceed, voter_and_learner};
use crate::survival::{SPLIT, copy, put_image_back, says, take_cold_image, until_status_says};
use althing_harness::Machine;
use serde_json::{Value, json};
use std::fs;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn salvage_does_not_expose_folders_that_were_private_on_the_other_side() {
    let mut machine = crate::capsules::alone(&[]).await;
    take_cold_image(&mut machine).await;
    says(&machine, "private add /diary local");
    says(&machine, "kv put /diary/monday secret");
    machine.terminate();
    let old = machine.user.path("old");
    copy(&machine.data(), &old);
    put_image_back(&machine);
    machine.start().await;
    let salvage = ["salvage", old.to_str().unwrap(), "--after", "1"];
    assert!(machine.user.fails(&salvage[..2]).2.contains("knew of no split"));
    let ran = machine.user.run(&salvage);
    assert!(ran.code == 1 && ran.out.contains("/diary/monday: was private"), "{ran:?}");
    assert_eq!(machine.user.fails(&["kv", "get", "/diary/monday"]).1, "not-found");
    machine.user.says(&[&salvage[..], &["--private"]].concat());
    assert_eq!(says(&machine, "kv get /diary/monday"), "secret");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn salvage_names_what_the_other_side_had_revoked_or_hidden() {
    let mut machine = crate::capsules::alone(&[]).await;
    let [ann, photo, old] =
        ["ann", "a.jpg", "old"].map(|name| machine.user.path(name).display().to_string());
    says(&machine, &format!("token new ann --role household --out {ann}"));
    says(&machine, "token new dora --role household");
    says(&machine, "token new eve --grant sys/get");
    says(&machine, "private add /home/ann ann");
    fs::write(&photo, "photo").unwrap();
    says(&machine, &format!("file put {photo} /photos/"));
    let shared = machine.number("index").await;
    take_cold_image(&mut machine).await;
    says(&machine, "token revoke dora");
    says(&machine, "token revoke eve");
    says(&machine, &format!("--token-file {ann} file mv /photos/a.jpg /home/ann/"));
    machine.terminate();
    copy(&machine.data(), old.as_ref());
    put_image_back(&machine);
    machine.start().await;

    let salvage = format!("salvage {old} --after {shared} --private --json");
    let by_owner = machine.user.run(&Vec::from_iter(salvage.split(' ')));
    let summary: Value = serde_json::from_str(&by_owner.out).unwrap();
    let mut revoked: Vec<String> = serde_json::from_value(summary["revoked"].clone()).unwrap();
    revoked.sort();
    assert_eq!(revoked, ["dora", "eve"]);
    assert_eq!(summary["not_compared"], json!([]));
    assert!(summary["failures"].to_string().contains("its holder's token"), "{summary}");
    let by_ann = says(&machine, &format!("--token-file {ann} {salvage}"));
    let summary: Value = serde_json::from_str(&by_ann).unwrap();
    assert_eq!(summary["open_copies"], json!(["/photos/a.jpg"]));
    assert!(summary["not_compared"].to_string().contains("who has access"), "{summary}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_reminder_lasts_while_a_revoked_token_works() {
    let mut cluster = voter_and_learner(&[]).await;
    says(&cluster.machines[0], "token new ben --role household");
    take_cold_image(&mut cluster.machines[0]).await;
    says(&cluster.machines[0], "token revoke ben");
    cluster.agree().await;
    cluster.machines.iter_mut().for_each(Machine::terminate);
    put_image_back(&cluster.machines[0]);
    cluster.machines[0].start().await;
    proceed(&cluster.machines[0]).await;
    says(&cluster.machines[0], "kv put /other side");
    cluster.machines[1].start().await;
    for machine in &cluster.machines {
        until_status_says(machine, SPLIT).await;
    }
    cluster.machines[1].terminate();
    let voter = &cluster.machines[0];
    says(voter, "member remove 2 --yes");

    let salvage = format!("salvage {}", cluster.machines[1].data().display());
    let reminds = || voter.user.run(&["status"]).out.contains("only in the old data directory");
    assert!(says(voter, &salvage).contains("ben"));
    assert!(reminds());
    says(voter, "token revoke ben");
    says(voter, &salvage);
    assert!(!reminds());
}
