//! Tests clusters built on separate hosts by running the commands that the CLI prints.

use super::{MAY_FAIL, until_status_says};
use crate::capsules::{HttpClients as _, noise};
use althing_harness::{Cluster, Machine, Network, network::address};
use althing_testing::until;

/// Waits until `witness` lists machine `place` at the address with index `to`.
pub(super) async fn until_moved(witness: &Machine, place: usize, to: usize) {
    let expected = format!("{}:3001", address(to));
    until(&format!("member {} is at {expected}", place + 1), async || {
        witness.user.run(&["members"]).out.contains(&expected)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn invited_owners_stay_connected_across_dhcp_changes_and_loss_of_the_founder() {
    let network = Network::of(3);
    let mut machines = network.plain_machines();
    machines[0].start().await;
    for (place, voters) in [(1, "One machine votes"), (2, "machines agree")] {
        let invitation = machines[0].user.json(&["invite", "--owner"]);
        machines[place].join(invitation["token"].as_str().unwrap()).await;
        until_status_says(&machines[place], voters).await;
        let grants = machines[place].user.says(&["--json", "grants"]);
        assert!(!grants.contains(invitation["invite"].as_str().unwrap()), "{grants}");
    }
    machines[0].http().put("/photo", &noise(1, 100_000)).ok();
    until_status_says(&machines[0], MAY_FAIL).await;

    // Change one node's address while it is running, and another's while it is stopped.
    network.readdress(1, address(11));
    machines[2].terminate();
    network.readdress(2, address(12));
    machines[2].start().await;
    until_moved(&machines[0], 1, 11).await;
    until_moved(&machines[0], 2, 12).await;
    until_status_says(&machines[0], MAY_FAIL).await;

    machines[0].kill();
    let survivor = &machines[2];
    until_status_says(survivor, "is offline").await;
    survivor.user.says(&["kv", "put", "/after", "the first one"]);
    assert!(survivor.http().get("/photo").ok() == noise(1, 100_000));
    let removed = survivor.user.json(&["member", "remove", "1", "--yes"]);
    assert_eq!(removed["keys_rotated"], true, "{removed}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn voters_without_a_peer_port_are_reported_with_a_working_fix() {
    let network = Network::of(3);
    let mut machines = network.plain_machines();
    machines[1..].iter_mut().for_each(|machine| machine.set("peers.listen="));
    let cluster = Cluster::on(machines).await;
    let said = until_status_says(&cluster.machines[0], "cannot reach each other").await;
    assert!(said.contains("nothing can be written") && !said.contains(MAY_FAIL), "{said}");
    let command = ["config", "set", "peers.listen", "0.0.0.0:3001"];
    assert!(said.contains(&command.join(" ")), "{said}");
    cluster.machines[1].user.says(&command);
    until_status_says(&cluster.machines[0], MAY_FAIL).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stale_configured_address_is_reported_with_a_fix() {
    let network = Network::of(1);
    let mut machine = network.machines().remove(0);
    network.readdress(0, address(7));
    let refusal = machine.refuses_to_start().await;
    assert!(refusal.contains("config set peers.listen 0.0.0.0:3001"), "{refusal}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn recovery_words_make_a_surviving_member_an_owner() {
    let mut machines: Vec<_> = (0..3).map(|_| Machine::new(&[])).collect();
    let words = machines[1].user.path("words.txt");
    let backups = machines[0].user.path("backups");
    let words = words.to_str().unwrap();
    machines[0].set(&format!("backup.to={}", backups.display()));
    machines[0].start().await;
    machines[0].user.says(&["key", "recovery", "--out", words]);
    let taken_back =
        machines[0].user.json(&["invite", "--owner"])["invite"].as_str().unwrap().to_owned();
    machines[0].user.says(&["uninvite", &taken_back]);
    assert!(!machines[0].user.says(&["--json", "grants"]).contains(&taken_back));
    for place in [1, 2] {
        let invitation = machines[0].user.json(&["invite"]);
        let token = invitation["token"].as_str().unwrap();
        machines[place].join(token).await;
    }
    until_status_says(&machines[0], MAY_FAIL).await;
    let outlook = machines[0].user.says(&["status", "--without", "1"]);
    assert!(
        outlook.contains("`althing own`") && outlook.contains("no backups are taken"),
        "{outlook}"
    );
    until("the schedule is in the realm", async || {
        machines[0].user.run(&["doctor"]).out.contains("A schedule writes to")
    })
    .await;

    machines[0].kill();
    let survivor = &machines[1];
    survivor.user.write("other.txt", &format!("{}art", "abandon ".repeat(23)));
    let other = survivor.user.path("other.txt");
    until("other words are denied", async || {
        survivor
            .user
            .run(&["own", "--words", other.to_str().unwrap()])
            .err
            .contains("may not grant")
    })
    .await;
    for _ in 0..2 {
        survivor.user.says(&["own", "--words", words]);
    }
    survivor.http().put("/photo", &noise(1, 1_000)).ok();
    until_status_says(survivor, "is offline").await;
    machines[1]
        .http()
        .call("action:policy.set.v1", serde_json::json!({"prefix": "/a", "policy": {}}));
    until("the member is removed, and the keys are rotated", async || {
        survivor
            .user
            .run(&["--json", "member", "remove", "1", "--yes"])
            .out
            .replace(' ', "")
            .contains("\"keys_rotated\":true")
    })
    .await;
    until_status_says(survivor, "No machine takes backups").await;
    assert!(!survivor.user.run(&["doctor"]).out.contains("A schedule writes to"));
}
