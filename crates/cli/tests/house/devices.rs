//! CLI tests for MQTT devices against a real broker: failing sensors, buttons, switches and names.

use crate::{automations::settles, mosquitto::Mosquitto};
use althing_harness::{Ran, Running, User};
use althing_testing::until;
use serde_json::{Value, json};

pub(crate) struct House {
    pub(crate) user: User,
    pub(crate) broker: Mosquitto,
    node: Option<Running>,
}

impl House {
    pub(crate) async fn new() -> Self {
        Self::at(Mosquitto::open().await)
    }

    pub(crate) fn at(broker: Mosquitto) -> Self {
        let user = User::new();
        let node = Some(user.up());
        user.says(&["mqtt", "set", &broker.address()]);
        Self { user, broker, node }
    }

    pub(crate) fn stop(&mut self) {
        self.node.take().unwrap().interrupt();
    }

    pub(crate) fn start(&mut self) {
        self.node = Some(self.user.up());
    }

    /// Runs a command line in the user's home, as a shell would split it.
    pub(crate) fn run(&self, line: &str) -> Ran {
        let mut command = self.user.command(&[]);
        command.args(shlex::split(line).unwrap()).current_dir(self.user.path(""));
        Ran::from(command.output().unwrap())
    }

    /// Runs a command, asserts success, and returns stderr followed by stdout.
    pub(crate) fn says(&self, line: &str) -> String {
        let ran = self.run(line);
        assert_eq!(ran.code, 0, "{line}: {ran:?}");
        ran.err + &ran.out
    }

    pub(crate) async fn comes_to_say(&self, line: &str, words: &str) {
        until(words, async || self.says(line).contains(words)).await;
    }

    pub(crate) async fn keep(&self, topic: &str, payload: &str) {
        self.broker.publish(topic, &["-r", "-m", payload]).await;
    }

    pub(crate) async fn announce(&self, path: &str, config: Value) {
        self.keep(&format!("homeassistant/{path}/config"), &config.to_string()).await;
    }

    /// Waits until the node has subscribed to new inputs. This can only be detected with a retained message.
    pub(crate) async fn until_subscribed(&self) {
        self.keep("ready/z", "1").await;
        self.says("mqtt add ready/z ready/z");
        self.comes_to_say("readings list", "mqtt-in/ready/z").await;
    }

    pub(crate) fn problems(&self) -> String {
        self.user.run(&["status"]).out
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn offline_sensor_turns_its_heater_off_and_notifies_the_owner() {
    let house = House::new().await;
    let heater = house.broker.witness().await;
    let device = json!({"ids": "aabb", "name": "Küche"});
    let config = json!({"name": "Temp", "exp_aft": 120, "stat_t": "k/temp", "avty_t": "k/status", "dev": device});
    house.announce("sensor/k/temp", config).await;
    house.keep("k/temp", "55").await;
    house.says("mqtt add Küche");
    house.says(
        r#"automation set 'Heizung Küche' --series mqtt-in/k-che/temp --below 60
           --on 'mqtt "z/Living room plug/set" ON' --off 'mqtt "z/Living room plug/set" OFF'"#,
    );
    heater.sees("z/Living room plug/set", "ON").await;
    let listed = house.says("automation list");
    assert!(listed.contains("Heizung Küche (heizung-kuche)"), "{listed}");
    assert!(listed.contains("When Küche: Temp is below 60"), "{listed}");

    house.keep("k/status", "offline").await;
    heater.sees("z/Living room plug/set", "OFF").await;
    assert!(house.problems().contains("The automation Heizung Küche gets no readings"));
    assert!(house.says("readings list").contains("the device is offline"));

    house.says("readings rename mqtt-in/k-che Кухня");
    house.says("mqtt add k-che");
    house.says("automation rename 'heizung küche' '<b>Ofen</b>'");
    assert!(house.says("automation show '<b>Ofen</b>'").contains("When Кухня: Temp is below 60"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_press_of_a_button_runs_the_action() {
    let house = House::new().await;
    let lamp = house.broker.witness().await;
    house.says(
        "mqtt add bell/action bell --field action --map single=1 --map double=2 --kind button",
    );
    house.says("automation set any --series mqtt-in/bell/action --on 'mqtt lamp/any TOGGLE'");
    house.says(
        "automation set two --series mqtt-in/bell/action --above 1.5 --on 'mqtt lamp/two TOGGLE'",
    );
    house.until_subscribed().await;
    house.broker.publish("bell", &["-m", r#"{"action":"single"}"#, "--repeat", "3"]).await;
    house.broker.publish("bell", &["-m", r#"{"action":"double"}"#, "--repeat", "2"]).await;
    let counts = || [lamp.count("lamp/any"), lamp.count("lamp/two")];
    until("all presses", async || counts().iter().sum::<usize>() >= 7).await;
    settles(&house.user, "two", "off").await;
    assert_eq!(counts(), [5, 2]);
    assert!(house.says("automation show any").contains("When mqtt-in/bell/action is pressed"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn switching_completes_only_when_the_device_reports_its_state() {
    let house = House::new().await;
    let plug = house.broker.witness().await;
    let settings = json!({"dn": "Shed", "t": "shed", "ft": "%prefix%/%topic%/", "tp": ["cmnd", "stat", "tele"], "rl": [1]});
    house.keep("tasmota/discovery/A4CF12000001/config", &settings.to_string()).await;
    house.says("mqtt add shed");
    house.until_subscribed().await;
    // With Tasmota's SetOption26 and SetOption90, this is the only state message that the device sends.
    let report = async |state: &str| {
        house
            .broker
            .publish("stat/shed/RESULT", &["-m", &json!({"POWER1": state}).to_string()])
            .await;
    };

    let mut by_hand = house.user.start_for_people(&["mqtt", "switch", "Shed", "on"]);
    plug.sees("cmnd/shed/POWER", "ON").await;
    report("ON").await;
    assert_eq!(by_hand.text().trim_end(), "switch shed/power: is on");
    assert!(house.says("readings list mqtt-in/shed").contains("  on  "));

    // A rule may be older than its switch, which then has no safe state.
    house.says("mqtt remove shed/power");
    house.says("automation set stop --series ready/z --above 5 --on 'mqtt cmnd/shed/POWER OFF'");
    house.says("mqtt add shed");
    assert!(house.problems().contains("has no safe state yet"));
    house.keep("ready/z", "6").await;
    assert!(house.says("automation show stop").contains("switch Shed: power off"));
    house.comes_to_say("automation show stop", "has not reported that it is off").await;
    assert!(plug.count("cmnd/shed/POWER") >= 3, "the command is repeated");
    assert!(house.problems().contains("The automation stop cannot run its action"));
    report("OFF").await;
    settles(&house.user, "stop", "on").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn revoking_a_token_lists_its_automations_and_offers_to_take_them_over() {
    let house = House::new().await;
    let heater = house.broker.witness().await;
    house.keep("temp", "17").await;
    house.says("mqtt add room/temp temp");
    for (person, name) in [("Бабушка", "heater"), ("phone", "lamp")] {
        house.says(&format!("token new {person} --role operator --out {name}.token"));
        house.says(&format!(
            "--token-file {name}.token automation set {name} --series mqtt-in/room/temp --below 19 \
             --on 'mqtt {name} ON' --off 'mqtt {name} OFF' --silent off"
        ));
        heater.sees(name, "ON").await;
    }
    assert!(house.says("token list").contains("Бабушка (babushka)"));

    assert!(house.says("token revoke phone --adopt").contains("the automation lamp goes on"));
    let revoked = house.says("token revoke Бабушка");
    assert!(revoked.contains("althing automation adopt heater"), "{revoked}");
    let problems = house.problems();
    assert!(
        problems.contains("The automation heater can no longer switch")
            && !problems.contains("lamp")
    );
    house.keep("temp", "28").await;
    heater.sees("lamp", "OFF").await;
    house.says("automation adopt heater");
    heater.sees("heater", "OFF").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn revoking_a_grant_lists_dependent_automations() {
    let house = House::new().await;
    let token = house.user.json(&["token", "new", "pi"]);
    house.user.write("pi.token", token["token"].as_str().unwrap());
    let key = format!("key:{}", token["key"].as_str().unwrap());
    let grant = house.user.json(&["grant", &key, "*/*"]);
    house.says("mqtt add cellar/leak leak");
    house.says("--token-file pi.token automation set leak --series mqtt-in/cellar/leak --above 0.5 --on 'mqtt valve OFF'");
    let said = house.says(&format!("revoke {}", grant["id"]));
    assert!(said.contains("althing automation adopt leak"), "{said}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn household_role_cannot_read_a_private_series_or_its_title() {
    let house = House::new().await;
    crate::alarms::measure(&house.user, "bath/scales/weight", 71.5, 3_600_000);
    house.says("readings rename bath/scales/weight Gewicht");
    house.says("automation set scales --series bath/scales/weight --above 70 --on 'mqtt a b'");
    house.says("token new ben --role household --out ben");
    assert!(house.says("--token-file ben ops call query:title.list.v1 {}").contains("Gewicht"));
    let set_room = r#"ops call action:title.set_room.v1 '{"id":"bath/scales","room":"Sauna"}'"#;
    house.says(set_room);
    assert!(house.says("--token-file ben ops call query:title.list.v1 {}").contains("Sauna"));
    house.says("private add /readings/bath/scales local");

    assert!(!house.says("--token-file ben ops call query:title.list.v1 {}").contains("Sauna"));
    assert_ne!(house.run(&format!("--token-file ben {set_room}")).code, 0);
    assert!(!house.says("--token-file ben ops call query:title.list.v1 {}").contains("Gewicht"));
    let key = "/.althing/nodes/automations/scales";
    let refused = house.run(&format!("--token-file ben kv get {key}"));
    assert!(refused.out.is_empty() && refused.err.contains("record of the nodes"), "{refused:?}");
    assert!(house.says(&format!("kv get {key}")).contains("bath/scales/weight"));
}
