//! Upgrades realms of release 34baeae to the current binary, and downgrades them again.
//!
//! `cargo xtask test-upgrade` passes the path of that release's binary in `ALTHING_RELEASED_34BAEAE`.

use super::{
    contents::{LARGE_BYTES, paths},
    rolling::{
        self, add_automation_and_private_folder, as_token, delete_files, exchange, exchange_all,
        measure, old_realm, undelete,
    },
};
use crate::capsules::HttpClients as _;
use althing_harness::{Cluster, Machine, present_binary};
use althing_testing::until;
use serde_json::Value;
use std::{env, path::PathBuf};

fn old() -> PathBuf {
    let binary = env::var_os("ALTHING_RELEASED_34BAEAE");
    binary.expect("`cargo xtask test-upgrade` runs this test").into()
}

/// Runs GC without emptying the trash, and returns the bytes freed across all members.
fn gc(machine: &Machine) -> usize {
    machine.http().sum("action:capsule.gc.v1", "freed_bytes") as usize
}

fn trash(machine: &Machine) -> Vec<Value> {
    machine.user.json(&["capsule", "list", "--deleted"])["versions"].as_array().unwrap().clone()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the released binary: cargo xtask test-upgrade"]
async fn three_nodes_upgrade_and_one_downgrades_while_clients_write() {
    rolling::move_over_and_back(&old()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the released binary: cargo xtask test-upgrade"]
async fn an_upgraded_realm_switches_its_semantics_while_old_clients_write() {
    rolling::switch_semantics(&old()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the released binary: cargo xtask test-upgrade"]
async fn old_and_new_nodes_catch_up_from_each_others_snapshots() {
    rolling::catch_up_by_snapshots(&old()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the released binary: cargo xtask test-upgrade"]
async fn trash_works_with_one_upgraded_member_and_old_nodes_preserve_it() {
    let (mut cluster, mut contents) = old_realm(&old(), &[]).await;
    exchange(&mut cluster, 0, present_binary()).await;
    for (leader, through, folder) in [(0, 2, "a"), (1, 0, "b"), (1, 2, "c")] {
        cluster.hand_over(leader).await;
        contents.put_files(&cluster.machines[through], folder).await;
        delete_files(&cluster.machines[through], folder);
        // With an old leader, these chunks are not yet referenced by a trash key.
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

    exchange_all(&mut cluster, present_binary()).await;
    assert_eq!(trash(&cluster.machines[1]), versions);
    undelete(&cluster.machines[1], "a");
    undelete(&cluster.machines[2], "b");
    contents.check(&cluster.machines, &["old", "a", "b", "c"]);
    cluster.agree().await;
}

/// Checks that only ann can read her diary, and that only old nodes list it for the guest with an expiring token.
fn check_access(cluster: &Cluster) {
    for machine in &cluster.machines {
        let run = |name, args: &[&str]| as_token(name, &cluster.machines[0], machine, args);
        assert_eq!(run("ann", &["kv", "get", "/home/ann/diary"]).out.trim(), "secret");
        let refused = run("guest", &["kv", "get", "/home/ann/diary"]);
        assert!(refused.err.contains("lacks a grant"), "{refused:?}");
        let listed = run("guest", &["kv", "list", "/home/"]);
        let is_old = machine.user.binary == old();
        assert_eq!((listed.code, listed.out.contains("diary")), (0, is_old), "{listed:?}");
        let tokens = machine.user.says(&["token", "list"]);
        assert_eq!(tokens.contains("until-"), is_old, "{tokens}");
    }
}

/// Checks that the plug switches from `before` to `after` only once the upgraded founder becomes the leader.
async fn check_switching(cluster: &mut Cluster, before: &str, after: &str) {
    let plug = |cluster: &Cluster| cluster.machines[2].user.says(&["kv", "get", "/plug"]);
    assert_eq!(plug(cluster), before);
    cluster.hand_over(0).await;
    until("the automation switches", async || plug(cluster) == after).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the released binary: cargo xtask test-upgrade"]
async fn a_private_folder_an_automation_and_a_token_expiry_survive_a_downgrade() {
    let (mut cluster, contents) = old_realm(&old(), &[]).await;
    exchange(&mut cluster, 0, present_binary()).await;
    cluster.hand_over(1).await;
    add_automation_and_private_folder(&cluster.machines[0]);
    let tokens = cluster.machines[0].user.json(&["token", "list"]);
    check_access(&cluster);
    check_switching(&mut cluster, "unset", "on").await;

    exchange(&mut cluster, 0, old()).await;
    cluster.hand_over(1).await;
    measure(&cluster.machines[0], 50);
    check_access(&cluster);
    contents.check(&cluster.machines, &["old"]);

    exchange(&mut cluster, 0, present_binary()).await;
    check_switching(&mut cluster, "on", "off").await;
    exchange_all(&mut cluster, present_binary()).await;
    check_access(&cluster);
    assert_eq!(cluster.machines[0].user.json(&["token", "list"]), tokens);
    cluster.agree().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the released binary: cargo xtask test-upgrade"]
async fn old_and_new_nodes_extend_and_restore_each_others_backups() {
    rolling::exchange_backups(&old()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the released binary: cargo xtask test-upgrade"]
async fn newer_cli_reports_that_the_node_is_outdated() {
    let mut machine = Machine::new(&[]);
    machine.exchange(old()).await;
    machine.user.binary = present_binary();
    let (.., message) = machine.user.fails(&["automation", "list"]);
    assert!(message.contains("newer than the node") && message.contains("runs 0.1.0"), "{message}");
}
