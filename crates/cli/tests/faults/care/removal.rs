//! Tests what the second machine and a removed one mean for the house.

use crate::capsules::HttpClients as _;
use althing_harness::{Cluster, Machine};
use althing_testing::until;
use serde_json::json;

fn says(machine: &Machine, line: &str) -> String {
    machine.user.says(&althing_harness::words(line))
}

async fn invited(first: &Machine) -> Machine {
    let mut machine = Machine::new(&[]);
    machine.join(first.user.json(&["invite", "--owner"])["token"].as_str().unwrap()).await;
    until("it is an owner", async || machine.user.run(&["grants"]).code == 0).await;
    machine
}

fn local_key(machine: &Machine) -> String {
    let tokens = machine.http().call("query:token.list.v1", json!({}));
    let mut tokens = tokens["tokens"].as_array().unwrap().iter();
    tokens.find(|it| it["name"] == "local").unwrap()["key"].as_str().unwrap().to_owned()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_second_machine_votes_only_while_there_is_a_third() {
    let mut first = Machine::new(&[]);
    first.start().await;
    let mut second = invited(&first).await;
    second.terminate();
    says(&first, "kv put /alone yes");

    second.start().await;
    let _third = invited(&first).await;
    until("three voters", async || first.number("voters").await == 3).await;
    let removed = first.user.run(&["member", "remove", "3", "--yes"]);
    assert!(removed.code == 0 && removed.err.contains("--standby"), "{removed:?}");
    says(&first, "demote 2 --standby");
    until("one voter", async || first.number("voters").await == 1).await;
    second.terminate();
    says(&first, "kv put /alone again");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_that_joins_again_by_mistake_leaves_the_invitation_whole() {
    let mut first = Machine::new(&[]);
    first.start().await;
    let mut second = invited(&first).await;
    let invitation = first.user.json(&["invite", "--owner"]);
    let token = invitation["token"].as_str().unwrap();
    second.terminate();
    second.user.says(&["join", token, "--exit"]);
    assert!(says(&first, "grants --json").contains(invitation["invite"].as_str().unwrap()));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_remover_takes_over_and_the_removed_leader_stops() {
    let mut cluster = Cluster::of(1).await;
    for _ in 0..2 {
        cluster.add_owner(Machine::new(&[])).await;
    }
    cluster.hand_over(0).await;
    let [removed, heir, _] = &mut cluster.machines[..] else { panic!("three machines") };
    let key = local_key(removed);
    says(removed, "private add /diary local");
    says(removed, "kv put /diary/monday rain");
    removed.http().put("/docs/a", b"shared").ok();
    let link = heir.user.path("link").display().to_string();
    says(removed, &format!("share new /docs --out {link}"));
    says(removed, "job schedule set noon @daily backup");
    let rule = json!({"name": "night", "when": {"kind": "time", "at": "23:00"},
        "on": {"operation": "action:kv.put.v1", "input": {"key": "/night", "value": "yes"}}});
    removed.http().call("action:automation.set.v1", rule);

    let told = says(heir, "member remove 1 --yes");
    for what in
        ["private folder /diary", "schedule noon", "automation night", "the link", "have ended"]
    {
        assert!(told.contains(what), "{what}: {told}");
    }
    assert!(!says(heir, "grants --json").contains(&key));
    assert_eq!(says(heir, "kv get /diary/monday"), "rain");
    assert_eq!(says(heir, &format!("--token-file {link} file get /docs/a")), "shared");
    until("the removed node ends", async || removed.has_ended().is_some()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_owners_machine_ends_the_grants_of_one_that_left_unless_they_are_kept() {
    let mut first = Machine::new(&[]);
    first.start().await;
    let (mut kept, leaving) = (invited(&first).await, invited(&first).await);
    let [kept_key, leaving_key] = [&kept, &leaving].map(local_key);
    until("three voters", async || first.number("voters").await == 3).await;
    kept.terminate();
    says(&first, "member remove 2 --yes --keep-grants");
    // It was off, so only the refusals can tell it.
    if kept.tries_to_start().await {
        until("the removed node ends", async || kept.has_ended().is_some()).await;
    }

    says(&leaving, "leave --yes");
    until("its grants end", async || !says(&first, "grants --json").contains(&leaving_key)).await;
    assert!(says(&first, "grants --json").contains(&kept_key));
}
