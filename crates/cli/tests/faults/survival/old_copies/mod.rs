//! Tests machines started from an old disk image. They must either catch up or report a split, without losing data.

mod exposed;
mod last_writes;
mod waiting;

use super::{
    MAY_FAIL, SPLIT, WENT_BACK, copy, cut_power, proceed, put_image_back, says, take_cold_image,
    take_image, until_status_says,
};
use crate::{
    capsules::{HttpClients as _, noise},
    jobs::clocks::Clock,
};
use althing_harness::{Cluster, Machine, SHORT_LOG};
use althing_testing::until;
use serde_json::json;
use std::{array, fs};

async fn voter_and_learner(settings: &[&str]) -> Cluster {
    let mut cluster = Cluster::with(1, settings).await;
    cluster.add_as("learner", Machine::new(settings)).await;
    cluster
}

async fn owners([founder, second, third]: [Machine; 3]) -> Cluster {
    let mut cluster = Cluster::on(vec![founder]).await;
    cluster.add_owner(second).await;
    cluster.add_owner(third).await;
    cluster.agree().await;
    cluster
}

/// Makes each running machine compare histories with its peers, which also records them.
async fn compare(cluster: &Cluster) {
    let running = || cluster.machines.iter().filter(|machine| machine.runs());
    for machine in running() {
        until("the histories are the same", async || {
            let same = &machine.user.json(&["log", "verify"])["same_as"];
            same.as_array().map_or(0, Vec::len) == running().count() - 1
        })
        .await;
    }
}

/// Follows the steps of `althing salvage --help` for the machine at `place`. Returns the output of the last one.
async fn salvage(cluster: &mut Cluster, place: usize) -> String {
    // Wait until every machine has detected the split. Until its next poll, a rolled-back one is still waiting for the
    // other side.
    for machine in &cluster.machines {
        until("it has found the split", async || machine.user.run(&["log", "verify"]).code == 1)
            .await;
    }
    let mut old = cluster.machines.remove(place);
    let id = old.number("member").await;
    old.terminate();
    assert!(old.user.run(&["doctor"]).out.contains(SPLIT));
    assert!(old.user.fails(&["repair", "--yes"]).2.contains("would discard"));
    says(cluster.running(), &format!("member remove {id} --yes"));
    let new = cluster.add_owner(Machine::new(&[])).await;
    let new = &cluster.machines[new];
    let line = format!("salvage {}", old.data().display());
    assert!(says(new, &format!("{line} --dry-run")).starts_with("Would copy"));
    assert!(says(new, &format!("{line} --after 1000000")).starts_with("Copied 0 paths"));
    let reminder = "only in the old data directory";
    assert!(!until_status_says(new, reminder).await.contains("nothing is lost"));
    assert!(new.user.run(&["file", "gc"]).out.contains("the other side of a split"));
    let said = says(new, &line);
    assert!(says(new, &line).starts_with("Copied 0 paths"));
    let status = says(new, "status");
    assert!(!status.contains(SPLIT) && !status.contains(reminder), "{said}\n{status}");
    said
}

async fn sole_voter_goes_back(is_log_cut: bool) {
    let mut cluster = voter_and_learner(SHORT_LOG).await;
    let photo = noise(1, 300_000);
    says(&cluster.machines[0], "kv put /key old");
    take_cold_image(&mut cluster.machines[0]).await;
    says(&cluster.machines[0], "kv put /key new");
    cluster.machines[0].http().put("/photo", &photo).ok();
    if is_log_cut {
        cluster.cut_logs().await;
    }
    cluster.agree().await;
    cluster.machines[0].kill();
    put_image_back(&cluster.machines[0]);
    cluster.machines[0].start().await;
    says(&cluster.machines[0], "kv put /after 1");
    for machine in &cluster.machines {
        assert_eq!(says(machine, "kv get /key"), "new");
        assert!(machine.http().get("/photo").ok() == photo);
    }
    compare(&cluster).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_sole_voter_fetches_its_lost_writes_from_the_learner() {
    sole_voter_goes_back(false).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sole_voter_fetches_a_snapshot_if_the_learner_log_is_truncated() {
    sole_voter_goes_back(true).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rolled_back_voter_does_not_vote_until_the_up_to_date_node_returns() {
    let mut cluster = Cluster::of(3).await;
    let token = cluster.machines[0].user.path("ben").display().to_string();
    says(&cluster.machines[0], &format!("token new ben --role household --out {token}"));
    says(&cluster.machines[0], "kv put /key old");
    cluster.agree().await;
    let read_as_ben = ["--token-file", &token, "--read", "local", "kv", "get", "/key"];
    take_cold_image(&mut cluster.machines[1]).await;
    compare(&cluster).await;
    cluster.machines[2].kill();
    says(&cluster.machines[0], "kv put /key acknowledged");
    cut_power(&mut cluster.machines);
    put_image_back(&cluster.machines[1]);
    for place in [1, 2] {
        cluster.machines[place].start().await;
    }
    let said =
        until_status_says(&cluster.machines[2], &format!("{WENT_BACK}. It has forgotten")).await;
    assert!(!said.contains("agree"), "{said}");
    assert!(says(&cluster.machines[2], "members").contains("went back"));
    for machine in &cluster.machines[1..] {
        machine.http().try_call("query:kv.get.v1", json!({"key": "/key"})).refused(503, "");
    }
    until_status_says(&cluster.machines[1], WENT_BACK).await;
    until("the outdated node refuses the token", async || {
        let said = cluster.machines[1].user.run(&read_as_ben).err;
        said.contains("who still has access")
    })
    .await;

    cluster.machines[0].start().await;
    until_status_says(&cluster.machines[1], &format!("3 machines agree. {MAY_FAIL}")).await;
    cluster.machines[0].kill();
    assert_eq!(says(&cluster.machines[1], "kv get /key"), "acknowledged");
    assert_eq!(cluster.machines[1].user.says(&read_as_ben), "acknowledged");
}

async fn lose_the_last_write(cluster: &mut Cluster) {
    // After the power cut, the first machine does not know that this write was committed.
    says(&cluster.machines[0], "kv put /key acknowledged");
    cut_power(&mut cluster.machines);
    put_image_back(&cluster.machines[1]);
    for place in [1, 2] {
        cluster.machines[place].start().await;
    }
    proceed(&cluster.machines[1]).await;
    says(&cluster.machines[1], "kv put /other side");
}

/// Creates a fork: only the stopped first machine has `/key`, while the rolled-back second has continued with the
/// third.
async fn fork_over_the_last_write() -> Cluster {
    let mut cluster = owners(array::from_fn(|_| Machine::new(&[]))).await;
    cluster.machines[2].terminate();
    take_cold_image(&mut cluster.machines[1]).await;
    compare(&cluster).await;
    lose_the_last_write(&mut cluster).await;
    // Make the third machine lead, since the first has no reason to distrust it.
    cluster.hand_over(2).await;
    cluster
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn last_write_survives_even_if_the_rolled_back_machine_is_offline() {
    let mut cluster = fork_over_the_last_write().await;
    cluster.machines[1].kill();
    cluster.machines[0].start().await;
    until_status_says(&cluster.machines[0], SPLIT).await;
    cluster.machines[1].start().await;
    until_status_says(&cluster.machines[1], "side accepts writes").await;
    salvage(&mut cluster, 0).await;
    assert_eq!(says(cluster.running(), "kv get /key"), "acknowledged");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn last_write_survives_a_fork_that_was_undetectable_at_the_time() {
    let mut cluster = fork_over_the_last_write().await;
    cluster.machines[0].start().await;
    for machine in &cluster.machines {
        let said = until_status_says(machine, SPLIT).await;
        assert!(!said.contains("agree") && !said.contains("recover --alone"), "{said}");
    }
    salvage(&mut cluster, 0).await;
    assert_eq!(says(cluster.running(), "kv get /key"), "acknowledged");
    assert_eq!(says(cluster.running(), "kv get /other"), "side");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn fork_is_reported_everywhere_after_log_truncation_and_both_sides_are_kept() {
    let mut cluster = voter_and_learner(SHORT_LOG).await;
    let [film, ours, theirs] = [5 << 20, 1_000, 2_000].map(|size| noise(size as u64, size));
    says(&cluster.machines[0], "kv put /changed old");
    take_cold_image(&mut cluster.machines[0]).await;
    let http = cluster.machines[0].http();
    says(&cluster.machines[0], "kv put /changed new");
    says(&cluster.machines[0], "kv put /both theirs");
    for (path, bytes) in [("/film", &film), ("/both.txt", &theirs), ("/empty", &Vec::new())] {
        http.put(path, bytes).ok();
    }
    http.settle().await;
    cluster.machines.iter_mut().for_each(Machine::terminate);

    put_image_back(&cluster.machines[0]);
    cluster.machines[0].start().await;
    proceed(&cluster.machines[0]).await;
    says(&cluster.machines[0], "kv put /both ours");
    until("a put", async || http.put("/both.txt", &ours).success().is_some()).await;
    cluster.cut_logs().await;
    cluster.machines[1].start().await;
    for machine in &cluster.machines {
        assert!(until_status_says(machine, SPLIT).await.contains("has its own entries"));
        for (command, words) in [(&["doctor"][..], SPLIT), (&["log", "verify"], SPLIT)] {
            let ran = machine.user.run(command);
            assert!(ran.code == 1 && ran.out.contains(words), "{ran:?}");
        }
        assert!(says(machine, "members").contains("DIFFERS after entry"));
    }
    let learner = &cluster.machines[1];
    learner.http().try_call("query:kv.get.v1", json!({"key": "/both"})).refused(503, SPLIT);
    assert_eq!(says(learner, "kv get /both --read local"), "theirs");

    // After this restart, the file on disk is the only record of the fork.
    cut_power(&mut cluster.machines);
    cluster.machines[0].start().await;
    until_status_says(&cluster.machines[0], SPLIT).await;
    cluster.machines[1].start().await;

    let said = salvage(&mut cluster, 1).await;
    for (key, value) in [("/changed", "new"), ("/both", "ours"), ("/both.salvaged", "theirs")] {
        assert_eq!(says(cluster.running(), &format!("kv get {key}")), value, "{said}");
    }
    let files = [
        ("/film", film),
        ("/both.txt", ours),
        ("/both.salvaged.txt", theirs),
        ("/empty", Vec::new()),
    ];
    for (path, bytes) in files {
        assert!(http.get(path).ok() == bytes, "{path}: {said}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn clone_of_the_sole_voter_refuses_to_start_while_the_original_runs() {
    let mut cluster = voter_and_learner(&[]).await;
    take_cold_image(&mut cluster.machines[0]).await;
    compare(&cluster).await;
    let mut clone = Machine::new(&[]);
    copy(&cluster.machines[0].user.path("image"), &clone.data());
    assert!(clone.refuses_to_start().await.contains("was a data directory copied?"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cluster_restored_from_images_of_different_ages_resumes_from_the_newest() {
    let mut cluster = Cluster::of(3).await;
    for place in 0..3 {
        says(&cluster.machines[place], &format!("kv put /key {place}"));
        cluster.agree().await;
        compare(&cluster).await;
        take_cold_image(&mut cluster.machines[place]).await;
    }
    cut_power(&mut cluster.machines);
    for machine in &mut cluster.machines {
        put_image_back(machine);
        machine.start().await;
    }
    until_status_says(&cluster.machines[0], "3 machines agree.").await;
    assert_eq!(says(&cluster.machines[0], "kv get /key"), "2");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restart_power_cut_snapshot_and_repair_are_not_mistaken_for_rollback() {
    let mut cluster = Cluster::with(3, SHORT_LOG).await;
    cluster.machines[2].kill();
    cluster.cut_logs().await;
    cluster.machines[2].start().await;
    cluster.agree().await;
    cluster.machines[1].terminate();
    says(&cluster.machines[1], "repair --yes");
    // Simulate moving to a new disk.
    take_image(&cluster.machines[1]);
    put_image_back(&cluster.machines[1]);
    cluster.machines[1].start().await;
    cluster.overfill_logs().await;
    cut_power(&mut cluster.machines);
    for machine in &mut cluster.machines {
        machine.start().await;
    }
    compare(&cluster).await;
    for machine in &cluster.machines {
        assert!(!fs::read_to_string(machine.log_path()).unwrap().contains(WENT_BACK));
    }
}

/// Restarts the first machine from an image taken before the second joined, while the second is offline.
async fn image_from_before_the_join() -> Cluster {
    let mut cluster = Cluster::of(1).await;
    take_cold_image(&mut cluster.machines[0]).await;
    cluster.add_as("learner", Machine::new(&[])).await;
    says(&cluster.machines[0], "kv put /key acknowledged");
    cluster.agree().await;
    compare(&cluster).await;
    cut_power(&mut cluster.machines);
    put_image_back(&cluster.machines[0]);
    cluster.machines[0].start().await;
    cluster
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn founder_on_a_pre_join_image_catches_up_when_a_member_connects() {
    let mut cluster = image_from_before_the_join().await;
    cluster.machines[1].start().await;
    let founder = &cluster.machines[0].user;
    until("the write is back", async || founder.run(&["kv", "get", "/key"]).out == "acknowledged")
        .await;
    compare(&cluster).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn founder_on_a_pre_join_image_reports_a_split_after_writing_alone() {
    let mut cluster = image_from_before_the_join().await;
    says(&cluster.machines[0], "kv put /other side");
    cluster.machines[1].start().await;
    for machine in &cluster.machines {
        until_status_says(machine, SPLIT).await;
    }
    // The rolled-back founder has no record of the other member and cannot remove it, so recover from the other side.
    cluster.machines.iter_mut().for_each(Machine::terminate);
    says(&cluster.machines[1], "recover --alone --yes");
    cluster.machines[1].start().await;
    says(&cluster.machines[1], &format!("salvage {}", cluster.machines[0].data().display()));
    assert_eq!(says(&cluster.machines[1], "kv get /key"), "acknowledged");
    assert_eq!(says(&cluster.machines[1], "kv get /other"), "side");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn founder_without_a_peer_port_detects_the_split_after_the_suggested_fix() {
    let mut founder = Machine::new(&[]);
    let address = founder.set_peers(None).unwrap();
    founder.start().await;
    founder.terminate();
    take_image(&founder);
    founder.set_peers(Some(address));
    let mut cluster = owners([founder, Machine::new(&[]), Machine::new(&[])]).await;
    says(&cluster.machines[0], "kv put /key acknowledged");
    compare(&cluster).await;
    cluster.machines[0].kill();
    put_image_back(&cluster.machines[0]);
    cluster.machines[0].set_peers(None);
    cluster.machines[0].start().await;

    until_status_says(&cluster.machines[1], "althing config set peers.listen").await;
    let founder = &mut cluster.machines[0];
    says(founder, "kv put /other side");
    // The test machines share a host, so bind only this machine's address. That requires a restart.
    says(founder, &format!("config set peers.listen {address}"));
    founder.terminate();
    founder.start().await;
    salvage(&mut cluster, 0).await;
    assert_eq!(says(cluster.running(), "kv get /key"), "acknowledged");
    assert_eq!(says(cluster.running(), "kv get /other"), "side");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn single_write_after_a_live_image_survives_a_power_cut() {
    let mut machines = array::from_fn(|_| Machine::new(&[]));
    let clocks = Vec::from_iter(machines.iter_mut().map(Clock::of));
    let mut cluster = owners(machines).await;
    cluster.machines[2].terminate();
    cluster.machines[1].pause();
    take_image(&cluster.machines[1]);
    cluster.machines[1].resume();
    let memory = || fs::read(cluster.machines[1].data().join("realm/log/history")).unwrap();
    // Repeat, since the file's first change may not come from the hourly save.
    for hours in 1..=3 {
        let before = memory();
        clocks.iter().for_each(|clock| clock.shift(hours * 3_600));
        until("the hour is counted", async || memory() != before).await;
    }
    compare(&cluster).await;
    lose_the_last_write(&mut cluster).await;

    cluster.machines[0].start().await;
    salvage(&mut cluster, 0).await;
    assert_eq!(says(cluster.running(), "kv get /key"), "acknowledged");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_running_clone_is_reported_by_the_members_and_not_told_to_recover() {
    let mut cluster = Cluster::of(3).await;
    take_cold_image(&mut cluster.machines[2]).await;
    compare(&cluster).await;
    let mut clone = Machine::new(&[]);
    copy(&cluster.machines[2].user.path("image"), &clone.data());
    clone.start().await;
    until_status_says(&cluster.machines[0], "Two machines have its key").await;
    assert!(!until_status_says(&clone, "refuse this one").await.contains("recover"));
}
