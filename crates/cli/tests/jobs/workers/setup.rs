//! Keys, grants, labels and directories of workers.

use super::*;

#[test]
fn built_in_worker_inherits_node_labels_and_keeps_its_key() {
    let mut house = House::configured(
        "[node]\nlabels = { name = 'desk', gpu = 'yes' }\n\
         [worker]\nlease_seconds = 3600\ncommands.nap.run = ['sleep', '600']",
    );
    let id = house.submit("nap --require member=desk --require gpu=yes --require rack=2");
    house.says("role add worker worker@desk");
    house.soon("job workers", "desk");
    house.says(r#"ops call action:member.set.v1 {"id":1,"given":{"rack":"2"}}"#);
    let before = house.job_when(id, "running");
    house.down();
    house.up(&[]);
    let after = house.job_when(id, "running");
    assert!(after["claimed_us"] != before["claimed_us"] && after["attempt"] == 1, "{after}");
}

#[test]
fn worker_prints_the_missing_grants_hint_once() {
    let house = House::new();
    house.ends("worker", 2, "token of its own");
    house.says("token new hand --out token");
    house.user.write("worker.toml", "[worker]");
    let mut worker = launch(&house, &[]);
    let said = worker.line();
    house.ends("--token-file token worker --dir work", 5, "another worker");
    house.says(said["waits"].as_str().unwrap().rsplit_once("althing ").unwrap().1);
    assert_eq!(worker.line()["waits"], Value::Null);

    drop(worker);
    house.says("token revoke hand");
    let said = launch(&house, &[]).line();
    assert!(!said["waits"].as_str().unwrap().contains("role add"), "{said}");
}

#[test]
fn worker_with_a_full_disk_does_not_use_up_job_attempts() {
    let house = equip(House::new(), &format!("[worker]\nreserve_bytes = {}\n{HOLD}", i64::MAX));
    let id = house.submit("hold");
    let mut worker = launch(&house, &[]);
    assert!(worker.line()["waits"].as_str().unwrap().contains("is full"));
    worker.interrupt();
    assert_eq!(house.job_when(id, "queued")["worker"], Value::Null);
}
