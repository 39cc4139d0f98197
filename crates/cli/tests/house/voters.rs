//! Three voters with boards, and a hub outside Raft that follows their log.

use althing_harness::{Running, User, until};
use serde_json::Value;

/// Flags that make a node listen for other machines.
const LISTEN_FLAGS: [&str; 6] =
    ["--listen", "0.0.0.0:0", "--peers", "127.0.0.1:0", "--set", "http.names=127.0.0.1"];
const NAMES: [&str; 3] = ["zero-a", "pi4", "zero-b"];

/// Founds a realm, or joins the realm of `founder`, as a voter with a sensor.
fn voter(name: &str, founder: Option<&User>) -> (User, Running) {
    let machine = User::new();
    match founder {
        None => machine.says(&["init"]),
        Some(founder) => {
            let token = founder.json(&["invite"])["token"].as_str().unwrap().to_owned();
            machine.says(&[&["join", &token, "--exit"], &LISTEN_FLAGS[..]].concat())
        }
    };
    machine.give_sensor();
    let config = format!(
        "[cluster]\nrole = \"voter\"\nnode_id = \"{name}\"\n[board]\nkind = \"simulated\"\n\
         [polling]\ninterval_seconds = 1\n[timings]\nhandover_seconds = 1\n"
    );
    machine.write("data/config/host.toml", &config);
    let mut node = machine.start(&[&["up"], &LISTEN_FLAGS[..]].concat());
    node.line();
    (machine, node)
}

/// Returns the timestamp of the hub's latest temperature from machine `name`.
fn measured_us(hub: &User, name: &str) -> Option<u64> {
    let series = format!("{name}/bme280/temperature");
    let ran = hub.run(&["readings", "get", &series, "--read", "local", "--json"]);
    let reading: Value = serde_json::from_str(&ran.out).ok()?;
    reading["time_us"].as_u64().filter(|_| reading["value"].is_number())
}

#[test]
fn hub_shows_all_sensors_and_survives_losing_the_preferred_leader() {
    let (first, _first_node) = voter(NAMES[0], None);
    until("the founder runs its sensor", || measured_us(&first, NAMES[0]));
    let (_pi4, pi4_node) = voter(NAMES[1], Some(&first));
    let _third = voter(NAMES[2], Some(&first));
    let house = |machine: &User| machine.json(&["status"])["house"].clone();
    until("three vote", || (first.json(&["status"])["voters"] == 3).then_some(()));
    first.says(&["promote", "2", "--priority", "200"]);
    until("the Pi 4 leads", || (first.json(&["status"])["leader"] == 2).then_some(()));
    // The founder recorded its duties when the second machine joined.
    assert!(first.says(&["kv", "get", "/.althing/nodes/duties/1"]).contains("sensors/1"));

    let hub = User::new();
    hub.write("hub.toml", "[cluster]\nrole = \"hub\"\nhub_url = \"\"\nnode_id = \"revpi-hub\"\n");
    let token = first.says(&["invite", "--role", "observer"]);
    let config = hub.path("hub.toml");
    let mut hub_node = hub.start(&[
        "observe",
        &token,
        "--listen",
        "127.0.0.1:0",
        "--config",
        config.to_str().unwrap(),
    ]);
    hub_node.line();
    for name in NAMES {
        until(&format!("the hub shows the sensor of {name}"), || measured_us(&hub, name));
    }
    assert_eq!(first.json(&["members"])["members"].as_array().unwrap().len(), 3);
    assert_eq!(house(&hub)["machines"][1]["name"], "pi4");
    until("the sensor counts among the losses", || {
        first.run(&["status", "--without", "2"]).out.contains("its own sensors").then_some(())
    });

    drop(pi4_node);
    until("another voter leads", || {
        first.json(&["status"])["leader"].as_u64().filter(|id| *id != 2)
    });
    let now_us = first.json(&["readings", "list"])["now_us"].as_u64().unwrap();
    for name in [NAMES[0], NAMES[2]] {
        until(&format!("{name} measures on"), || measured_us(&hub, name).filter(|us| *us > now_us));
    }
}
