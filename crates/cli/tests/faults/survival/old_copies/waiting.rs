//! Tests that an old image does not go on with machines that were off, and that ordinary restarts still do.

use super::{compare, proceed, voter_and_learner};
use crate::{
    jobs::clocks::Clock,
    survival::{
        MAY_FAIL, cut_power, put_image_back, says, take_cold_image, take_image, until_status_says,
    },
};
use althing_harness::{Cluster, Machine};
use althing_testing::until;
use std::{
    array, fs,
    time::{Duration, SystemTime},
};

const PROCEED: &str = "althing proceed";
const PROCEEDED: &str = "has proceeded without";
const DAY_S: i64 = 86_400;

async fn three_with_clocks() -> (Cluster, Vec<Clock>) {
    let mut machines = array::from_fn::<_, 3, _>(|_| Machine::new(&[]));
    let clocks = Vec::from_iter(machines.iter_mut().map(Clock::of));
    (Cluster::on(machines.into()).await, clocks)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_old_image_and_a_machine_that_was_off_do_not_undo_a_revocation() {
    let mut cluster = Cluster::of(3).await;
    let token = cluster.machines[0].user.path("ben").display().to_string();
    says(&cluster.machines[0], &format!("token new ben --role household --out {token}"));
    says(&cluster.machines[0], "kv put /key secret");
    cluster.agree().await;
    cluster.machines[2].terminate();
    take_cold_image(&mut cluster.machines[1]).await;
    says(&cluster.machines[0], "token revoke ben");
    cut_power(&mut cluster.machines);
    put_image_back(&cluster.machines[1]);
    // A second start must not clear the doubt.
    cluster.machines[1].start().await;
    assert!(cluster.machines[1].user.fails(&["proceed", "--yes"]).2.contains("1 of its 3 voters"));
    cluster.machines[1].terminate();
    for place in [1, 2] {
        cluster.machines[place].start().await;
    }

    let as_ben = |read| ["--token-file", &token, "--read", read, "kv", "get", "/key"];
    for machine in &cluster.machines[1..] {
        let said = until_status_says(machine, PROCEED).await;
        assert!(said.contains("its data directory was copied"), "{said}");
        assert!(!said.contains("recover") && !said.contains("agree"), "{said}");
        let refusal = machine.user.fails(&as_ben("local")).2;
        assert!(refusal.contains("who still has access"), "{refusal}");
    }

    cluster.machines[0].start().await;
    until_status_says(&cluster.machines[1], &format!("3 machines agree. {MAY_FAIL}")).await;
    for machine in &cluster.machines {
        assert_eq!(says(machine, "kv get /key"), "secret");
        assert_eq!(machine.user.fails(&as_ben("linearizable")).1, "denied");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_image_of_the_leader_that_nobody_recognises_does_not_lead_again() {
    let mut cluster = Cluster::of(3).await;
    cluster.hand_over(1).await;
    cluster.agree().await;
    compare(&cluster).await;
    cluster.machines[2].terminate();
    cluster.machines[1].pause();
    take_image(&cluster.machines[1]);
    // The first machine has not saved its memory of the later writes.
    let memory = cluster.machines[0].data().join("realm/log/history");
    let before = fs::read(&memory).unwrap();
    cluster.machines[1].resume();
    for value in ["early", "acknowledged"] {
        says(&cluster.machines[0], &format!("kv put /key {value}"));
    }
    cut_power(&mut cluster.machines);
    fs::write(memory, before).unwrap();
    put_image_back(&cluster.machines[1]);
    for place in [1, 2] {
        cluster.machines[place].start().await;
    }
    until_status_says(&cluster.machines[1], PROCEED).await;

    // This gives the other two every chance to elect a leader first.
    cluster.machines[0].set("timings.election_ms=2000");
    cluster.machines[0].start().await;
    says(&cluster.machines[1], "kv put /other later");
    until_status_says(&cluster.machines[1], &format!("3 machines agree. {MAY_FAIL}")).await;
    for machine in &cluster.machines {
        assert_eq!(says(machine, "kv get /key"), "acknowledged");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_machine_that_starts_beside_a_known_old_image_serves_only_its_owner() {
    let mut cluster = Cluster::of(3).await;
    let token = cluster.machines[0].user.path("ben").display().to_string();
    says(&cluster.machines[0], &format!("token new ben --role household --out {token}"));
    says(&cluster.machines[0], "kv put /key secret");
    cluster.agree().await;
    take_cold_image(&mut cluster.machines[1]).await;
    compare(&cluster).await;
    cluster.machines[2].terminate();
    says(&cluster.machines[0], "token revoke ben");
    cut_power(&mut cluster.machines);
    put_image_back(&cluster.machines[1]);
    for place in [1, 2] {
        cluster.machines[place].start().await;
    }
    let third = &cluster.machines[2];
    until_status_says(third, "was started from an old copy").await;
    let refusal =
        third.user.fails(&["--token-file", &token, "--read", "local", "kv", "get", "/key"]);
    assert!(refusal.2.contains("who still has access"), "{refusal:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_image_of_the_sole_voter_waits_for_its_learner_and_loses_nothing() {
    let mut cluster = voter_and_learner(&[]).await;
    compare(&cluster).await;
    cluster.machines[0].pause();
    take_image(&cluster.machines[0]);
    cluster.machines[0].resume();
    // The learner has not yet saved its memory of this write.
    let memory = cluster.machines[1].data().join("realm/log/history");
    let before = fs::read(&memory).unwrap();
    says(&cluster.machines[0], "kv put /key acknowledged");
    cluster.agree().await;
    cut_power(&mut cluster.machines);
    fs::write(memory, before).unwrap();
    put_image_back(&cluster.machines[0]);
    cluster.machines[0].start().await;
    until_status_says(&cluster.machines[0], PROCEED).await;
    let refusal = cluster.machines[0].user.fails(&["kv", "put", "/other", "side"]).2;
    assert!(refusal.contains("waits for the members that are off"), "{refusal}");

    cluster.machines[1].start().await;
    let voter = &cluster.machines[0].user;
    until("the write is back", async || voter.run(&["kv", "get", "/key"]).out == "acknowledged")
        .await;
    compare(&cluster).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_machines_go_on_after_a_power_cut_but_wait_for_a_person_after_days() {
    let (mut cluster, clocks) = three_with_clocks().await;
    let token = cluster.machines[0].user.path("ben").display().to_string();
    says(&cluster.machines[0], &format!("token new ben --role household --out {token}"));
    cluster.agree().await;
    let mut restart_two_at = async |seconds| {
        cut_power(&mut cluster.machines);
        clocks.iter().for_each(|clock| clock.shift(seconds));
        for machine in &mut cluster.machines[..2] {
            machine.start().await;
        }
        until("the two have met", async || {
            let same_as = &cluster.machines[0].user.json(&["members"])["members"][1];
            same_as["live"]["history"].is_string()
        })
        .await;
        cluster.machines[0].user.run(&["kv", "put", "/key", &seconds.to_string()]).code == 0
    };
    assert!(restart_two_at(DAY_S / 2).await);
    assert!(!restart_two_at(3 * DAY_S).await);

    let said = until_status_says(&cluster.machines[0], PROCEED).await;
    assert!(said.contains("more than a day old"), "{said}");
    let by_ben = ["--token-file", &token, "proceed", "--yes"];
    assert_ne!(cluster.machines[0].user.run(&by_ben).code, 0);
    proceed(&cluster.machines[1]).await;
    says(&cluster.machines[0], "kv put /key proceeded");
    for machine in &cluster.machines[..2] {
        until_status_says(machine, PROCEEDED).await;
        let outlook = says(machine, "status --without 3");
        assert!(outlook.contains("Keep its disk"), "{outlook}");
        let removal = says(machine, "member remove 3 --dry-run");
        assert!(removal.contains("proceeded without may be lost"), "{removal}");
        assert!(!outlook.contains("member remove"), "{outlook}");
    }
    assert!(says(&cluster.machines[0], "proceed --yes").starts_with("Nothing has changed"));
    says(&cluster.machines[0], "grant any node/proceed");
    assert!(cluster.machines[0].user.fails(&by_ben).2.contains("only the caller local"));

    // The warning outlasts the machine on which the command ran.
    cut_power(&mut cluster.machines);
    cluster.machines[0].start().await;
    until_status_says(&cluster.machines[0], PROCEEDED).await;
    for machine in &mut cluster.machines[1..] {
        machine.start().await;
    }
    until_status_says(&cluster.machines[2], &format!("3 machines agree. {MAY_FAIL}")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_old_image_without_a_history_file_waits_too() {
    let mut cluster = voter_and_learner(&[]).await;
    compare(&cluster).await;
    cluster.machines[0].terminate();
    take_image(&cluster.machines[0]);
    cluster.machines[0].start().await;
    says(&cluster.machines[0], "kv put /key acknowledged");
    cluster.agree().await;
    cut_power(&mut cluster.machines);
    put_image_back(&cluster.machines[0]);
    // This is how an older release left its log last month.
    let log = cluster.machines[0].data().join("realm/log");
    fs::remove_file(log.join("history")).unwrap();
    let last_month = SystemTime::now() - Duration::from_hours(30 * 24);
    fs::File::open(log.join("durable")).unwrap().set_modified(last_month).unwrap();
    cluster.machines[0].start().await;
    let said = until_status_says(&cluster.machines[0], PROCEED).await;
    assert!(said.contains("more than a day old"), "{said}");

    cluster.machines[1].start().await;
    let voter = &cluster.machines[0].user;
    until("the write is back", async || voter.run(&["kv", "get", "/key"]).out == "acknowledged")
        .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_old_image_without_a_history_file_waits_although_its_files_are_new() {
    let (mut cluster, clocks) = three_with_clocks().await;
    cluster.agree().await;
    cluster.machines[2].terminate();
    take_cold_image(&mut cluster.machines[1]).await;
    says(&cluster.machines[0], "kv put /key acknowledged");
    cut_power(&mut cluster.machines);

    // A month later, `cp -r` puts back what an older release left.
    clocks.iter().for_each(|clock| clock.shift(30 * DAY_S));
    put_image_back(&cluster.machines[1]);
    let next_month = SystemTime::now() + Duration::from_hours(30 * 24);
    for machine in &mut cluster.machines[1..] {
        let log = machine.data().join("realm/log");
        fs::remove_file(log.join("history")).unwrap();
        fs::File::open(log.join("durable")).unwrap().set_modified(next_month).unwrap();
        machine.start().await;
    }
    let said = until_status_says(&cluster.machines[1], PROCEED).await;
    assert!(said.contains("more than a day old"), "{said}");

    cluster.machines[0].start().await;
    let copy = &cluster.machines[1].user;
    until("the write is back", async || copy.run(&["kv", "get", "/key"]).out == "acknowledged")
        .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_copy_waits_beside_a_member_that_was_cut_off() {
    let mut cluster = Cluster::of(3).await;
    cluster.hand_over(0).await;
    let token = cluster.machines[0].user.path("ben").display().to_string();
    says(&cluster.machines[0], &format!("token new ben --role household --out {token}"));
    says(&cluster.machines[0], "kv put /secret yes");
    cluster.agree().await;
    let as_ben = ["--token-file", &token, "--read", "local", "kv", "get", "/secret"];
    assert_eq!(cluster.machines[2].user.says(&as_ben), "yes");
    cluster.machines[2].pause();
    take_cold_image(&mut cluster.machines[1]).await;
    says(&cluster.machines[0], "kv put /key acknowledged");
    cut_power(&mut cluster.machines[..2]);
    put_image_back(&cluster.machines[1]);
    cluster.machines[2].resume();
    cluster.machines[1].start().await;
    until_status_says(&cluster.machines[2], PROCEED).await;
    let refuses = || cluster.machines[2].user.run(&as_ben).err.contains("who still has access");
    until("the member that was cut off trusts no token", async || refuses()).await;

    cluster.machines[0].start().await;
    until_status_says(&cluster.machines[1], &format!("3 machines agree. {MAY_FAIL}")).await;
    assert_eq!(says(&cluster.machines[1], "kv get /key"), "acknowledged");
    assert_eq!(cluster.machines[2].user.says(&as_ben), "yes");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_machine_that_kept_running_vouches_for_one_that_was_off_for_days() {
    let (mut cluster, clocks) = three_with_clocks().await;
    cluster.hand_over(0).await;
    // Its last start leaves a stamp that is three days old.
    cluster.machines[1].terminate();
    clocks[1].shift(-3 * DAY_S);
    cluster.machines[1].start().await;
    cluster.machines[1].terminate();
    clocks[1].shift(0);
    says(&cluster.machines[0], "kv put /key before");
    cluster.machines[2].terminate();
    cluster.machines[1].start().await;
    says(&cluster.machines[1], "kv put /key after");
    assert_eq!(says(&cluster.machines[0], "kv get /key"), "after");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_resumed_snapshot_of_a_virtual_machine_vouches_for_nobody() {
    for resumed_at in [0, 3 * DAY_S] {
        let (mut cluster, clocks) = three_with_clocks().await;
        cluster.hand_over(0).await;
        until_status_says(&cluster.machines[0], &format!("3 machines agree. {MAY_FAIL}")).await;
        cluster.machines[0].pause();
        cut_power(&mut cluster.machines[1..]);
        clocks[0].shift(resumed_at);
        clocks[1].shift(3 * DAY_S);
        cluster.machines[0].resume();
        cluster.machines[1].start().await;
        until_status_says(&cluster.machines[0], PROCEED).await;
        let refusal = cluster.machines[1].user.fails(&["kv", "put", "/key", "side"]).2;
        assert!(refusal.contains("waits for the members that are off"), "{refusal}");
    }
}
