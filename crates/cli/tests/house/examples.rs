//! Runs the manual's shopping list and thermostat on real nodes.

use crate::{
    alarms::{Webhook, measure},
    devices::House,
    mosquitto::Mosquitto,
    plug::Plug,
};
use althing_harness::{Cluster, User, page::read};
use althing_testing::{checkout, until};
use std::{process::Command, time::UNIX_EPOCH};

/// Time to reinstall the extension and kill the leader before the reminder is due.
const LEAD_SECONDS: u64 = 40;

/// Creates a project from `docs/examples/NAME`, and runs its unit tests.
fn create(user: &User, name: &str) {
    let dir = user.path(name).display().to_string();
    user.says(&["new", "extension", name, "--lang", "js", "--dir", &dir]);
    let example = checkout().join("docs/examples").join(name);
    assert!(
        Command::new("cp").arg("-r").arg(example).arg(user.path("")).status().unwrap().success()
    );
    user.says(&["test", &dir]);
}

fn install(user: &User, name: &str) {
    user.says(&["extension", "install", user.path(name).to_str().unwrap(), "--grant", "all"]);
}

/// Events are handled in order, so all earlier ones are done once salt is back on the list.
async fn run_out_of_salt(user: &User) {
    let is_listed = || user.says(&["kv", "list", "/shopping/"]).contains("/shopping/salt");
    if is_listed() {
        user.says(&["kv", "del", "/shopping/salt"]);
    }
    measure(user, "cellar/softener/salt", 15.0, 3_600_000);
    until("salt is on the list", async || is_listed()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn shopping_list_gains_salt_and_reminds_once_across_leader_failures() {
    let now = || UNIX_EPOCH.elapsed().unwrap().as_secs();
    let mut cluster = Cluster::of(3).await;
    let user = &cluster.running().user;
    let webhook = Webhook::stored_by(user);
    user.run_with(&["credentials", "store", "reminders"], webhook.url.as_bytes());
    create(user, "shopping");
    // The first installation compiles the component, which must not use up the lead time.
    install(user, "shopping");
    run_out_of_salt(user).await;
    let due = now() + LEAD_SECONDS;
    let manifest = read("docs/examples/shopping/althing.toml")
        .replace("0 17", &format!("{} {} {}", due % 60, due / 60 % 60, (due / 3600 + 9) % 24))
        .replace("Europe/Berlin", "Asia/Tokyo"); // Always nine hours ahead of UTC.
    user.write("shopping/build/shopping.toml", &manifest);
    install(user, "shopping/build/shopping.wasm");

    let first = cluster.leader().await;
    cluster.machines[first].kill();
    assert!(now() < due, "the leader must die before the reminder is due");
    let notice = webhook.next().answer("200 OK");
    assert_eq!(notice["text"], "Please buy salt (1 bag)");
    assert_eq!(notice["id"], format!("shopping-reminder-{due}"));

    // With milk on the list, a repeated firing would send a notice even while salt is missing.
    cluster.running().user.says(&["kv", "put", "/shopping/milk", "1 litre"]);
    run_out_of_salt(&cluster.running().user).await;
    cluster.machines[first].start().await;
    cluster.agree().await;
    let second = cluster.leader().await;
    cluster.machines[second].kill();
    cluster.leader().await;
    run_out_of_salt(&cluster.running().user).await;
    assert!(webhook.requests.try_recv().is_err(), "the reminder was sent twice");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn thermostat_heats_only_a_cold_room() {
    let house = House::at(Mosquitto::open().await);
    let witness = house.broker.witness().await;
    let mut heater = Plug::new("heater");
    house.says(&heater.recording());
    house.says("device safe heater off");
    house.says("mqtt add room/temperature room");
    house.until_subscribed().await;
    create(&house.user, "thermostat");
    install(&house.user, "thermostat");

    for (temperature, is_on) in [("12", true), ("25", false)] {
        house.broker.publish("room", &["-m", temperature]).await;
        until("the heater follows", async || {
            heater.follow(&house.broker, &witness).await;
            heater.is_on == is_on
        })
        .await;
    }
}
