//! Upgrades realms of 5919ea28 and each later release to the current binary, and downgrades them again.

use super::rolling::{
    self, add_automation_and_private_folder, as_token, delete_files, exchange, exchange_all,
    machine_with, measure, old_realm, undelete,
};
use crate::capsules::{HttpClients as _, noise};
use althing_harness::{Cluster, present_binary};
use althing_testing::until;
use serde_json::{Value, json};
use std::{
    env,
    path::{Path, PathBuf},
};

/// Defines the tests for one release, whose binary `cargo xtask test-upgrade` passes in `$variable`.
macro_rules! release {
    ($module:ident, $variable:literal) => {
        mod $module {
            use super::*;

            fn old() -> PathBuf {
                let binary = env::var_os($variable);
                binary.expect("`cargo xtask test-upgrade` runs this test").into()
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
            async fn old_and_new_nodes_extend_and_restore_each_others_backups() {
                rolling::exchange_backups(&old()).await;
            }

            #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            #[ignore = "needs the released binary: cargo xtask test-upgrade"]
            async fn an_automation_a_private_folder_and_the_trash_work_under_each_binary() {
                use_features_under_each_binary(&old()).await;
            }

            #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            #[ignore = "needs the released binary: cargo xtask test-upgrade"]
            async fn upgrade_does_not_move_files_and_downgrade_does_not_lose_them() {
                spread_files_and_go_back(&old()).await;
            }

            #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            #[ignore = "needs the released binary: cargo xtask test-upgrade"]
            async fn a_scheduled_extension_is_refused_beside_an_old_member() {
                stage_a_schedule_beside(&old()).await;
            }
        }
    };
}

release!(from_5919ea28, "ALTHING_RELEASED_5919EA28");
release!(from_5662a800, "ALTHING_RELEASED_5662A800");

async fn stage_a_schedule_beside(old: &Path) {
    let mut cluster = Cluster::on([(); 3].map(|()| machine_with(old.to_owned(), &[])).into()).await;
    cluster.machines[0].exchange(present_binary()).await;
    cluster.agree_on_leader().await;
    let manifest = json!({"schedules": [{"name": "daily", "cron": "0 17 * * *"}]});
    let extension = cluster.machines[0].http().probe("daily");
    let stage = || extension.try_stage(b"never compiled", manifest.clone(), Value::Null);
    stage().refused(409, "runs an older release");
    cluster.machines[1].kill();
    cluster.leader().await;
    stage().refused(409, "member 2 ");
}

async fn until_plug_is(cluster: &Cluster, state: &str) {
    let plug = || cluster.machines[2].user.says(&["kv", "get", "/plug"]);
    until("the automation switches", async || plug() == state).await;
}

/// Waits until the upgraded first machine and the old ones can read each other's reports. Old binaries reject unknown
/// fields.
async fn until_only_the_comparison_is_missing(cluster: &Cluster) {
    let [new, old] = [0, 2].map(|place| &cluster.machines[place].user);
    assert!(new.says(&["log", "verify"]).contains("not compared with member 2, member 3"));
    until("each binary reads the reports of the other", async || {
        let status = new.says(&["status"]);
        let members = old.json(&["members"]);
        assert!(!status.contains("machines agree"), "{status}");
        status.contains("were not compared")
            && members["seen_by"] == members["leader"]
            && members["members"][0]["live"]["version"].is_string()
    })
    .await;
}

fn check_private_folder(cluster: &Cluster) {
    for machine in &cluster.machines {
        let run = |name, args: &[&str]| as_token(name, &cluster.machines[0], machine, args);
        assert_eq!(run("ann", &["kv", "get", "/home/ann/diary"]).out.trim(), "secret");
        let listed = run("guest", &["kv", "list", "/home/"]);
        assert!(listed.code == 0 && !listed.out.contains("diary"), "{listed:?}");
    }
}

async fn use_features_under_each_binary(old: &Path) {
    let (mut cluster, contents) = old_realm(old, &[]).await;
    add_automation_and_private_folder(&cluster.machines[0]);
    until_plug_is(&cluster, "on").await;

    // Each leader resumes from the automation state written by a leader running the other version.
    exchange(&mut cluster, 0, present_binary()).await;
    for (leader, percent, plug) in [(0, 50, "off"), (1, 70, "on"), (0, 50, "off")] {
        cluster.hand_over(leader).await;
        measure(&cluster.machines[0], percent);
        until_plug_is(&cluster, plug).await;
        check_private_folder(&cluster);
        until_only_the_comparison_is_missing(&cluster).await;
    }

    for binary in [present_binary(), old.to_owned()] {
        delete_files(&cluster.machines[2], "old");
        exchange_all(&mut cluster, binary).await;
        undelete(&cluster.machines[1], "old");
        contents.check(&cluster.machines, &["old"]);
        check_private_folder(&cluster);
    }
    cluster.agree().await;
}

async fn spread_files_and_go_back(old: &Path) {
    let mut cluster = Cluster::on([(); 5].map(|()| machine_with(old.to_owned(), &[])).into()).await;
    let http = cluster.machines[0].http();
    let put = |number| drop(http.put(&format!("/{number}"), &noise(number, 1_000)).ok());
    let chunks =
        |cluster: &Cluster| cluster.machines.iter().map(|it| it.chunks().len()).collect::<Vec<_>>();
    (0..10).for_each(put);
    exchange_all(&mut cluster, present_binary()).await;
    http.until_whole().await;
    assert_eq!(chunks(&cluster), [10, 10, 10, 0, 0]);

    until("all have reported their room", async || {
        cluster.machines[0].user.json(&["members"]).to_string().matches("capsules_free").count()
            >= 5
    })
    .await;
    (10..40).for_each(put);
    http.until_whole().await;
    assert!(!chunks(&cluster).contains(&0));
    exchange(&mut cluster, 4, old.to_owned()).await;
    for leader in [0, 4, 0] {
        cluster.hand_over(leader).await;
        http.until_whole().await;
        http.gc();
        assert_eq!(chunks(&cluster).iter().sum::<usize>(), 3 * 40);
        assert!((0..40).all(|it| http.get(&format!("/{it}")).ok() == noise(it, 1_000)));
    }
}
