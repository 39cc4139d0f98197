//! Tests recovery after a majority of voters is lost.

use althing_harness::{Cluster, Machine};
use althing_testing::until;
use serde_json::{Value, json};
use std::fs;

/// Returns the cluster's reported problems as text.
fn needs(machine: &Machine) -> String {
    machine.user.json(&["status"])["house"]["needs"].to_string()
}

/// Puts a capsule, and waits until each keeper has it.
fn put_capsule(machine: &Machine, path: &str) {
    machine.user.write("note", &format!("the content of {path}"));
    machine.user.says(&["file", "put", machine.user.path("note").to_str().unwrap(), path]);
    machine.user.says(&["file", "health", "--wait"]);
}

fn recover(machine: &Machine, flag: &str) -> Value {
    machine.user.json(&["recover", "--alone", flag])
}

fn refusal(machine: &Machine, flags: &[&str]) -> String {
    machine.user.fails(&[&["recover", "--alone"], flags].concat()).2
}

#[tokio::test(flavor = "multi_thread")]
async fn recovered_nodes_keep_all_writes_reject_each_other_and_accept_a_new_member() {
    let mut cluster = Cluster::of(3).await;
    put_capsule(&cluster.machines[0], "/note");
    cluster.machines[0].user.says(&["kv", "put", "/before", "kept"]);
    cluster.machines[0].user.says(&["token", "new", "ben", "--role", "household"]);
    cluster.agree().await;
    let [one, two, three] = &mut cluster.machines[..] else { unreachable!() };
    assert!(refusal(two, &["--yes"]).contains("stop that node first"));
    two.kill();
    assert!(refusal(two, &["--yes"]).contains("needs no recovery"));
    one.kill();
    three.kill();

    // Nothing changes without confirmation.
    let state = || fs::read(two.data().join("realm/state.redb")).unwrap();
    let before = state();
    assert!(refusal(two, &[]).contains("confirm with --yes"));
    let tried = two.user.says(&["recover", "--alone", "--dry-run"]);
    assert!(tried.contains("loses 2 members") && !tried.contains("file"), "{tried}");
    assert!(tried.contains("will have access:\n  ben"), "{tried}");
    assert!(before == state() && !two.data().join("realm.recovering").exists());

    recover(two, "--yes");
    assert!(two.data().join("realm.before-recover-1/state.redb").exists());
    fs::remove_dir_all(three.data().join("capsules")).unwrap();
    assert_eq!(recover(three, "--yes")["incomplete"], json!(["/note"]));

    two.start().await;
    two.user.says(&["open", "--yes"]);
    assert_eq!(two.user.says(&["kv", "get", "/before"]), "kept");
    assert_eq!(two.user.says(&["file", "get", "/note", "-"]), "the content of /note");
    two.user.says(&["kv", "put", "/after", "two"]);
    two.user.says(&["realm-keys", "rotate"]);
    assert!(!needs(two).contains("history"), "{}", needs(two));
    assert!(refusal(one, &["--yes"]).contains("is running without this machine"));

    one.start().await;
    three.start().await;
    for (machine, other) in [(&*two, 3), (&*three, 2), (&*one, 2)] {
        let words = format!("member {other} continued alone");
        until(&words, async || needs(machine).to_lowercase().contains(&words)).await;
    }
    until("the former member is named", async || needs(two).contains("Former member 1")).await;
    assert_eq!(three.user.fails(&["kv", "get", "/after"]).1, "not-found");
    one.kill();
    three.kill();

    let new = cluster.add(Machine::new(&[])).await;
    assert_eq!(cluster.machines[new].user.says(&["kv", "get", "/after"]), "two");
    cluster.agree().await;
    let verified = cluster.running().user.json(&["log", "verify"]);
    assert_eq!(verified["from"], "genesis", "{verified}");
    cluster.verify();
    let hash = |machine: &Machine| {
        let saved = machine.user.json(&["snapshot", "save", "now"]);
        fs::remove_file(saved["path"].as_str().unwrap()).unwrap();
        saved["state_hash"].as_str().unwrap().to_owned()
    };
    until("equal states", async || hash(cluster.running()) == hash(&cluster.machines[new])).await;
}
