//! Tests devices after a restore and during a split, against a real broker.

use crate::{control::Home, mosquitto::Mosquitto, plug::Plug};
use althing_harness::{Cluster, Machine, User};
use althing_testing::until;
use serde_json::json;

/// Switches the plug by hand, without waiting for it to follow.
fn turn(user: &User, state: &str) {
    let input = json!({"name": "plug/power", "state": state}).to_string();
    user.json(&["ops", "call", "action:switch.turn.v1", &input]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn heater_held_on_in_a_snapshot_stays_off_after_the_restore() {
    let mut home = Home::with(&[]).await;
    turn(&home.house.user, "on");
    // The plug has not answered yet, so the snapshot still owes it the command.
    home.house.user.says(&["snapshot", "save", "heating"]);
    home.shows("It is on").await;
    turn(&home.house.user, "off");
    home.shows("It is off").await;
    home.house.stop();
    home.house.user.says(&["snapshot", "restore", "heating", "--yes"]);

    let openings = home.openings();
    let commands = home.witness.all("plug/set").len();
    home.house.start();
    home.house.user.says(&["open", "--yes"]);
    until("a new command", async || home.witness.all("plug/set").len() > commands).await;
    home.shows("dates from before a recovery").await;
    assert_eq!(home.openings(), openings);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn heater_held_on_is_switched_off_when_another_history_appears() {
    let broker = Mosquitto::open().await;
    let witness = broker.witness().await;
    let mut cluster = Cluster::of(1).await;
    cluster.add_as("learner", Machine::new(&[])).await;
    let [restored, former] = &mut cluster.machines[..] else { panic!("two machines") };
    restored.user.says(&["snapshot", "save", "before"]);
    former.terminate();
    restored.terminate();
    restored.user.says(&["snapshot", "restore", "before", "--yes"]);
    restored.start().await;

    let user = &restored.user;
    user.says(&["open", "--yes"]);
    let mut plug = Plug::new("plug");
    user.says(&["mqtt", "set", &broker.address()]);
    user.says(&Vec::from_iter(plug.recording().split(' ')));
    user.says(&["device", "safe", "plug", "off"]);
    turn(user, "on");
    until("the heater is on", async || plug.follow(&broker, &witness).await).await;

    former.start().await;
    witness.sees("plug/set", "OFF").await;
    let shown = user.says(&["device", "show", "plug"]);
    assert!(shown.contains("the realm split into two histories"), "{shown}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_drill_never_reaches_the_broker() {
    let home = Home::with(&[]).await;
    turn(&home.house.user, "on");
    let backup = home.house.user.path("one.backup").display().to_string();
    home.house.user.says(&["backup", &backup, "--unencrypted"]);

    let drill = User::new();
    drill.says(&["restore", &backup, "--drill"]);
    let _node = drill.up();
    assert!(drill.fails(&["open", "--yes"]).2.contains("never opens"));
    let publish = json!({"topic": "plug/set", "payload": "ON"}).to_string();
    assert_ne!(drill.run(&["ops", "call", "action:mqtt.publish.v1", &publish]).code, 0);
    let said = drill.run(&["doctor", "--json"]).out;
    assert!(said.contains("This is a drill"), "{said}");
}
