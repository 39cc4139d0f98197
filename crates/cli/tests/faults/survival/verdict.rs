//! Tests that all clients and members report the same health findings.

use super::{FULL, says, until_status_says};
use crate::capsules::HttpClients as _;
use althing_harness::{Cluster, Machine};
use althing_testing::until;
use serde_json::Value;
use std::collections::BTreeSet;

/// Waits until `doctor`, `status` (whose data the web UI also shows) and the metrics report the same findings,
/// including `id`.
async fn until_all_find(machine: &Machine, id: &str) {
    let ids = |list: &Value| {
        BTreeSet::from_iter(list.as_array().into_iter().flatten().map(|it| it["id"].to_string()))
    };
    until(&format!("one verdict, with {id}"), async || {
        let doctor = machine.user.run(&["--json", "doctor"]);
        let findings = ids(&serde_json::from_str::<Value>(&doctor.out).unwrap()["findings"]);
        let house = &machine.user.json(&["status"])["house"];
        let needs = ids(&house["needs"]);
        let warnings = ids(&house["warnings"]);
        let metrics = String::from_utf8(machine.http().send("/metrics", &[]).ok()).unwrap();
        findings.contains(&format!("{id:?}"))
            && findings == &needs | &warnings
            && doctor.code == 1
            && house["sentence"] != "All is well."
            && metrics.contains(&format!("althing_needs {}\n", needs.len()))
            && metrics.contains(&format!("althing_warnings {}\n", warnings.len()))
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_voter_missing_backup_and_full_disk_warnings_appear_in_all_clients() {
    let mut cluster = Cluster::of(2).await;
    assert!(!says(&cluster.machines[0], "status").contains("All is well"));
    until_all_find(&cluster.machines[0], "two-voters").await;
    cluster.machines[0].http().put("/photo", b"photo").ok();
    until_all_find(&cluster.machines[0], "backup-none").await;
    cluster.machines[1].terminate();
    cluster.machines[1].set(FULL);
    cluster.machines[1].start().await;
    until_all_find(&cluster.machines[0], "capsules-full@2").await;
    let said = cluster.machines[0].user.run(&["doctor"]).out;
    let house = said.lines().find(|line| line.starts_with("house")).unwrap();
    assert!(house.contains("PROBLEM"), "{said}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_members_report_a_replaced_state_and_an_offline_members_duties() {
    let mut cluster = Cluster::of(1).await;
    cluster.add_as("learner", Machine::new(&["node.labels.name=nas"])).await;
    let [home, nas] = &mut cluster.machines[..] else { panic!("two machines") };
    nas.user.write("data/realm.before-restore-1/unsalvaged", "");
    until_status_says(home, "At nas: The files from before the restore are still kept").await;
    says(nas, "salvage --replaced --discard");
    says(home, "key recovery");

    says(nas, &format!("config set backup.to {}", nas.user.path("usb").display()));
    until("the duty is recorded", async || {
        home.user.run(&["kv", "get", "/.althing/nodes/duties/2"]).out.contains("backup")
    })
    .await;
    nas.kill();
    until_status_says(home, "nas is offline").await;
    assert!(says(home, "status --without nas").contains("no backups are taken on schedule"));
}
