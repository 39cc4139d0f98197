//! Tests a forward clock jump when there is no majority to determine the correct time.

use super::{cut_power, proceed, says, until_status_says};
use crate::{
    capsules::{HttpClients as _, noise},
    jobs::clocks::Clock,
};
use althing_harness::{Cluster, Machine};
use althing_testing::until;
use serde_json::json;

const FORTY_DAYS: i64 = 40 * 86_400;

fn is_in_trash(machine: &Machine) -> bool {
    machine.user.says(&["file", "list", "--deleted"]).contains("/photo")
}

async fn delete_a_photo(machine: &Machine) {
    machine.http().put("/photo", &noise(1, 100_000)).ok();
    machine.user.says(&["file", "rm", "/photo"]);
    until("the trash has the photo", async || is_in_trash(machine)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn clock_jump_on_one_voter_does_not_advance_log_time() {
    let mut machines: Vec<_> = (0..3).map(|_| Machine::new(&[])).collect();
    let clock = Clock::of(&mut machines[0]);
    let mut cluster = Cluster::on(machines).await;
    cluster.hand_over(0).await;
    delete_a_photo(&cluster.machines[0]).await;
    cluster.machines[2].terminate();

    clock.shift(FORTY_DAYS);
    let leader = &cluster.machines[0];
    leader.user.says(&["kv", "put", "/during", "the leap"]);
    // GC expires trash first, then fails because a member is offline.
    leader.user.run(&["file", "gc"]);
    until_status_says(&cluster.machines[1], "the realm cannot tell which one is right").await;
    assert_eq!(cluster.machines[1].number("clock_ahead_us").await, 0);
    clock.shift(0);
    assert!(is_in_trash(&cluster.machines[1]));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn single_node_keeps_its_trash_until_the_clock_jump_is_accepted() {
    let mut machine = Machine::new(&[]);
    let clock = Clock::of(&mut machine);
    machine.start().await;
    delete_a_photo(&machine).await;
    let freed_bytes = |machine: &Machine| {
        machine.user.says(&["kv", "put", "/after", "the leap"]);
        machine.http().sum("action:capsule.gc.v1", "freed_bytes")
    };
    clock.shift(FORTY_DAYS);
    assert!(freed_bytes(&machine) == 0 && is_in_trash(&machine));
    machine.kill();
    machine.start().await;
    assert!(freed_bytes(&machine) == 0 && is_in_trash(&machine), "a restart confirms nothing");

    machine.user.says(&["doctor", "--accept-clock"]);
    assert!(freed_bytes(&machine) > 0 && !is_in_trash(&machine));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_deletion_dated_by_a_slow_clock_gets_its_full_retention() {
    let mut machines: Vec<_> = (0..3).map(|_| Machine::new(&[])).collect();
    let clocks = Vec::from_iter(machines.iter_mut().map(Clock::of));
    let mut cluster = Cluster::on(machines).await;
    cut_power(&mut cluster.machines);
    clocks[0].shift(FORTY_DAYS);
    for machine in &mut cluster.machines[..2] {
        machine.start().await;
    }
    // By the first machine's clock, its data is old.
    proceed(&cluster.machines[0]).await;
    cluster.agree_on_leader().await;
    delete_a_photo(&cluster.machines[0]).await;

    clocks.iter().for_each(|clock| clock.shift(FORTY_DAYS));
    cluster.machines[2].start().await;
    let first = &cluster.machines[0];
    until_status_says(first, "3 machines agree").await;
    first.user.says(&["kv", "put", "/after", "the correction"]);
    let mut newcomer = Machine::new(&[]);
    let its_clock = Clock::of(&mut newcomer);
    its_clock.shift(FORTY_DAYS);
    cluster.add_as("learner", newcomer).await;
    says(&cluster.machines[3], "doctor --accept-clock");
    let first = &cluster.machines[0];
    first.http().until_whole().await;
    first.user.says(&["file", "gc"]);
    first.user.says(&["file", "undelete", "/photo"]);
    assert!(first.http().get("/photo").ok() == noise(1, 100_000));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn clock_jump_does_not_delay_expiry_of_later_deletions() {
    let mut machine = Machine::new(&[]);
    let clock = Clock::of(&mut machine);
    machine.start().await;
    machine.http().call("action:policy.set.v1", json!({"prefix": "/", "policy": {"trash": "2s"}}));
    machine.terminate();
    clock.shift(FORTY_DAYS / 2);
    machine.start().await;
    machine.http().put("/photo", &noise(1, 100_000)).ok();
    machine.user.says(&["file", "rm", "/photo"]);
    until("its time is up", async || machine.http().sum("action:capsule.gc.v1", "freed_bytes") > 0)
        .await;
}
