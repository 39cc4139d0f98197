//! Tests devices with a safe state against a real broker. `mayhem` combines these scenarios with machine failures.

use crate::{
    devices::House,
    mosquitto::{Mosquitto, Witness},
    plug::Plug,
};
use althing_testing::until;
use serde_json::{Value, json};
use std::{fs, time::Duration};

pub(crate) const LEAK: &str = "--above 0.5 --on 'switch plug off' --off 'switch plug on'";
pub(crate) const HEAT: &str =
    "--series room/value --below 19 --release 21 --on 'switch plug on' --off 'switch plug off'";

/// Fixture with one smart plug, representing a heater or valve, whose safe state is off.
pub(crate) struct Home {
    pub(crate) house: House,
    pub(crate) witness: Witness,
    pub(crate) plug: Plug,
}

impl Home {
    /// Creates the fixture. Each sensor records topic `NAME` as series `NAME/value`, and has its last will on
    /// `NAME/status`.
    pub(crate) async fn with(sensors: &[&str]) -> Self {
        Self::at(Mosquitto::open().await, sensors).await
    }

    async fn at(broker: Mosquitto, sensors: &[&str]) -> Self {
        let witness = broker.witness().await;
        let house = House::at(broker);
        let plug = Plug::new("plug");
        house.says(&plug.recording());
        house.says("device safe plug off");
        for name in sensors {
            house.says(&format!("mqtt add {name}/value {name} --availability {name}/status"));
        }
        house.until_subscribed().await;
        Self { house, witness, plug }
    }

    pub(crate) async fn send(&self, topic: &str, payload: &str) {
        self.house.broker.publish(topic, &["-m", payload]).await;
    }

    /// Runs the simulated plug until the output of `althing device show` contains `words`.
    pub(crate) async fn shows(&mut self, words: &str) {
        let says_so = async || {
            self.plug.follow(&self.house.broker, &self.witness).await;
            let shown = self.house.says("device show plug");
            shown.contains(words)
                && shown.contains(if self.plug.is_on { "It is on" } else { "It is off" })
        };
        until(words, says_so).await;
    }

    pub(crate) async fn reports(&self, words: &str) {
        until(words, async || self.house.problems().contains(words)).await;
    }

    pub(crate) fn openings(&self) -> usize {
        self.witness.all("plug/set").iter().filter(|command| *command == "ON").count()
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn valve_cannot_be_opened_by_another_rule_or_api_during_a_leak() {
    let mut home = Home::with(&["cellar", "kitchen"]).await;
    home.house.says(&format!("automation set one --series cellar/value {LEAK}"));
    let second = home.house.says(&format!("automation set two --series kitchen/value {LEAK}"));
    assert!(second.contains("also switched by one"), "{second}");
    for (floor, state) in [("cellar", "ON"), ("kitchen", "ON"), ("kitchen", "OFF")] {
        home.send(floor, state).await;
    }
    home.shows("kitchen/value is not above").await;
    home.shows("It is off, because the automation one wants it off: mqtt-in/cellar/value is above")
        .await;

    let by_api = r#"ops call action:switch.turn.v1 '{"name": "plug/power", "state": "on"}'"#;
    for line in
        ["mqtt switch plug on", "mqtt publish plug/set on", "mqtt publish plug/set TOGGLE", by_api]
    {
        let refused = home.house.run(line);
        assert!(refused.code != 0 && refused.err.contains("one keeps it off"), "{refused:?}");
    }
    assert_eq!(home.openings(), 0);
    home.send("cellar", "OFF").await;
    home.shows("It is on").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn heater_is_corrected_on_rule_start_device_restart_and_override_expiry() {
    let mut home = Home::with(&["room"]).await;
    home.plug.switch(&home.house.broker, true).await;
    home.send("room", "25").await;
    home.house.says(&format!("automation set heat {HEAT}"));
    home.shows("It is off").await;
    home.plug.restart(&home.house.broker, true).await;
    home.shows("It is off").await;

    home.send("room", "17").await;
    home.shows("It is on").await;
    let input = r#"{"name": "plug/power", "state": "off", "for_seconds": 5}"#;
    let switched = home.house.user.json(&["ops", "call", "action:switch.turn.v1", input]);
    assert!(switched["afterwards"].as_str().unwrap().contains("they want it on"));
    until("the second command", async || home.witness.all("plug/set").last().unwrap() == "OFF")
        .await;
    home.shows("It is on, because the automation heat").await;

    // From here on, the plug ignores commands.
    home.send("room", "35").await;
    home.reports("The device plug/power does not follow its command").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn silent_sensor_forces_the_safe_state_for_every_form_of_rule() {
    let mut home = Home::with(&["room", "lux"]).await;
    let rules = [
        (
            "room",
            "--above 21 --release 19 --on 'switch plug off' --off 'switch plug on' --silent keep",
        ),
        ("room", "--above 21 --on 'mqtt plug/set OFF' --off 'mqtt plug/set ON' --gap 1h"),
        (
            "lux",
            "--above 21 --if 'lux/value below 20' --on 'switch plug off' --off 'switch plug on'",
        ),
    ];
    for (sensor, rule) in rules {
        let set =
            home.house.says(&format!("automation set heat --replace --series room/value {rule}"));
        assert!(set.contains("If a sensor is silent, switch mqtt-in/plug/power off"), "{set}");
        for name in ["room", "lux"] {
            home.send(&format!("{name}/status"), "true").await;
            home.send(name, "17").await;
        }
        home.shows("It is on").await;
        // Shelly devices use this payload.
        home.send(&format!("{sensor}/status"), "false").await;
        home.shows(&format!(
            "It is off, because the automation heat wants it off: mqtt-in/{sensor}/value is silent"
        ))
        .await;
        home.reports("The automation heat gets no readings").await;
    }
    home.send("lux/status", "true").await;
    home.send("lux", "17").await;
    home.send("room/status", "unplugged").await;
    home.reports("The automation heat may not hear its sensor").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_old_retained_value_shuts_the_valve_but_never_opens_it() {
    let mut home = Home::with(&["floor"]).await;
    home.house.says(&format!("automation set leak --series floor/value {LEAK}"));
    home.house.keep("floor", "OFF").await;
    home.shows("It is on").await;
    home.send("floor", "ON").await;
    home.shows("It is off").await;
    let openings = home.openings();
    home.house.stop();
    home.house.start();
    home.reports("The automation leak is waiting for a fresh reading").await;
    home.shows("has only a value of unknown age").await;
    assert_eq!(home.openings(), openings);

    home.send("floor", "OFF").await;
    home.shows("It is on").await;
    home.house.stop();
    home.house.broker.publish("floor", &["-q", "0", "-r", "-m", "ON"]).await;
    home.house.start();
    home.shows("It is off").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn button_presses_queued_during_a_long_outage_are_recorded_but_not_acted_on() {
    let mut house = House::new().await;
    let door = house.broker.witness().await;
    house.says("mqtt add garage/button button --kind button --map old=1 --map new=2");
    house.says("automation set old --series garage/button --below 1.5 --on 'mqtt door OLD'");
    house.says("automation set new --series garage/button --above 1.5 --on 'mqtt door NEW'");
    house.until_subscribed().await;
    house.stop();
    house.broker.publish("button", &["-m", "old", "--repeat", "3"]).await;
    // Simulate a long outage.
    tokio::time::sleep(Duration::from_micros(althing_mqtt::PRESS_AGE_US_MAX)).await;
    house.start();
    house.comes_to_say("--json readings list mqtt-in/garage", "undated").await;
    let is_heard = async || {
        house.broker.publish("button", &["-m", "new"]).await;
        door.all("door").len() >= 2
    };
    until("new presses", is_heard).await;
    assert!(!door.all("door").contains(&"OLD".to_owned()));
}

fn zigbee(name: &str, id: &str) -> Value {
    json!({
        "name": "Water", "unique_id": id, "device": {"identifiers": [id], "name": name},
        "state_topic": format!("z/{name}"), "command_topic": format!("z/{name}/set"),
        "availability": [{"topic": format!("z/{name}/availability")}],
    })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rule_tracks_renamed_devices_and_reports_removed_ones() {
    let house = House::new().await;
    let witness = house.broker.witness().await;
    for (path, name) in [("binary_sensor/1", "floor"), ("valve/2", "main")] {
        house.announce(path, zigbee(name, path)).await;
        house.says(&format!("mqtt add {name}"));
        house.comes_to_say("kv list /.althing/nodes/mqtt/links/", name).await;
    }
    let rule = "automation set leak --series floor/water --is on --on 'switch main close'";
    let refused = house.run(rule);
    assert!(
        refused.code == 5 && refused.err.contains("althing device safe main/water"),
        "{refused:?}"
    );
    assert!(house.says("device safe main close").contains("off (CLOSE)"));
    house.says(rule);

    house.broker.publish("z/floor/availability", &["-r", "-n"]).await;
    house.announce("binary_sensor/1", zigbee("cellar", "binary_sensor/1")).await;
    house.announce("valve/2", zigbee("mains", "valve/2")).await;
    house.keep("z/cellar/availability", "online").await;
    house.keep("z/cellar", "ON").await;
    witness.sees("z/mains/set", "CLOSE").await;
    house.keep("z/mains", "closed").await;
    house.comes_to_say("device show main", "It is off, because the automation leak").await;
    assert!(!house.says("automation show leak").contains("removed or renamed"));

    house.broker.publish("homeassistant/binary_sensor/1/config", &["-r", "-n"]).await;
    house.comes_to_say("automation show leak", "was removed or renamed").await;
    assert!(house.problems().contains("The automation leak"));
}

/// Lets a meter fill the broker's queue while the node is off, and then reports a leak.
async fn leak_behind(settings: &str, qos: &str, count: &str) -> Home {
    let mut broker = Mosquitto::configured("mqtt", &format!("allow_anonymous true\n{settings}"));
    broker.start().await;
    let mut home = Home::at(broker, &["floor", "meter"]).await;
    home.house.says(&format!("automation set leak --series floor/value {LEAK}"));
    home.send("floor", "OFF").await;
    home.shows("It is on").await;
    home.house.stop();
    home.house.broker.publish("meter", &["-q", qos, "-m", "5", "--repeat", count]).await;
    home.send("floor", "ON").await;
    home.house.start();
    home
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stuck_broker_queue_does_not_keep_the_valve_open() {
    let mut home = leak_behind("queue_qos0_messages true", "0", "30").await;
    home.shows("It is off").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn broker_queue_overflow_is_reported_with_the_affected_rule() {
    let home = leak_behind("", "1", "1100").await;
    home.reports("its usual limit").await;
    home.reports("The automation leak may not hear its sensor").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn broker_acl_dropping_all_messages_is_reported_with_the_affected_rule() {
    let mut broker = Mosquitto::configured("mqtt", "allow_anonymous true\nacl_file DIR/acl");
    fs::write(broker.path("acl"), "topic write #\n").unwrap();
    broker.start().await;
    let house = House::at(broker);
    house.says("mqtt add floor/leak floor --kind state");
    house.says("automation set leak --series floor/leak --above 0.5 --on 'mqtt valve OFF'");
    house.comes_to_say("mqtt", "own test messages").await;
    until("the problem", async || house.problems().contains("The automation leak may not hear"))
        .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_rule_watches_many_sensors_and_runs_several_actions() {
    let mut home = Home::with(&["floor-a", "floor-b"]).await;
    for floor in ["floor-a", "floor-b"] {
        home.send(floor, "OFF").await;
    }
    home.house.says(&format!(
        "automation set leak --series 'floor-*/value' {LEAK} --on 'notice mqtt Water!'"
    ));
    home.shows("It is on").await;
    for floor in ["floor-b", "floor-a"] {
        home.send(floor, "ON").await;
        let is_told = async || {
            home.witness.last("alarms/notice").values().any(|notice| notice.contains(floor))
        };
        until("the notice", is_told).await;
    }
    home.send("floor-a", "OFF").await;
    home.shows(
        "It is off, because the automation leak wants it off: mqtt-in/floor-b/value is above",
    )
    .await;
    assert_eq!(home.witness.count("alarms/notice"), 2);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn motion_sensor_without_an_off_message_switches_a_lamp_on_and_off() {
    let mut home = Home::with(&[]).await;
    home.house.says("device safe plug none");
    home.house.says("mqtt add hall/motion motion --off-delay 1s");
    home.house.says("automation set hall --series hall/motion --above 0.5 --stay 1s --on 'switch plug on' --off 'switch plug off'");
    let is_lit = async || {
        home.send("motion", "ON").await;
        home.openings() > 0
    };
    until("the light", is_lit).await;
    home.shows("It is off, because the automation hall wants it off").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn device_does_not_reveal_private_series() {
    let mut home = Home::with(&["room"]).await;
    home.house.says(&format!("automation set heat {HEAT}"));
    home.shows("room/value is silent").await;
    let house = &home.house;
    house.says("token new ben --role household --out ben");
    house.says("private add /readings/mqtt-in/room local");
    let shown = house.says("--token-file ben device show plug");
    assert!(shown.contains("its reason is private") && !shown.contains("room"), "{shown}");
    assert_ne!(house.run("--token-file ben device safe plug none").code, 0);
    house.says("private add /readings/mqtt-in/plug local");
    assert!(!house.says("--token-file ben device").contains("plug"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn possibly_lost_leak_message_is_reported_until_the_sensor_publishes_again() {
    let mut home = Home::with(&["floor"]).await;
    home.house.says("mqtt add floor/value floor --kind state --replace");
    home.house.says(&format!("automation set leak --series floor/value {LEAK}"));
    home.house.broker.publish("floor", &["-q", "0", "-m", "OFF"]).await;
    home.shows("It is on").await;
    home.house.stop();
    home.house.start();
    home.reports("The automation leak may not hear").await;
    home.send("floor", "OFF").await;
    until("no problem", async || !home.house.problems().contains("The automation")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pending_rule_keeps_a_closed_valve_closed() {
    let mut home = Home::with(&["cellar", "kitchen"]).await;
    home.house.says(&format!("automation set slow --series kitchen/value --for 1h {LEAK}"));
    home.house.says(&format!("automation set quick --series cellar/value {LEAK}"));
    for (floor, state) in [("cellar", "ON"), ("kitchen", "ON"), ("cellar", "OFF")] {
        home.send(floor, state).await;
    }
    home.shows("cellar/value is not above").await;
    home.shows("It is off, because the automation slow").await;
    assert_eq!(home.openings(), 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dead_sensor_does_not_switch_a_device_without_a_safe_state() {
    let mut home = Home::with(&["room"]).await;
    home.house.says("device safe plug none");
    assert!(
        home.house.says(&format!("automation set lock {HEAT}")).contains("silent, change nothing")
    );
    home.send("room", "17").await;
    home.shows("It is on").await;
    home.send("room/status", "offline").await;
    home.house.comes_to_say("device show plug", "Nothing asks for a state").await;
    assert_eq!(home.witness.all("plug/set").last().unwrap(), "ON");
}
