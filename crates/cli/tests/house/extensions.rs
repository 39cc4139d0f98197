//! Tests extensions that run on schedules, hear readings and contracts, and send notices, messages and demands.
//!
//! The guest is `packages/extensions/probe`. It logs each event, and runs the steps in the setting named after the
//! event's topic, or in the setting `""` for readings and firings.

use crate::{
    alarms::{Webhook, measure},
    control::Home,
    mosquitto::Mosquitto,
};
use althing_extensions::Logs;
use althing_harness::{Cluster, Ran, User};
use althing_testing::{built, until, until_some};
use serde_json::{Value, json};
use std::time::UNIX_EPOCH;

const DEMAND: &str = "action:switch.demand.v1";
const NOTIFY: &str = "action:alarm.notify.v1";
const PUBLISH: &str = "action:mqtt.publish.v1";
const ROOM: &str = "mqtt-in/room/value";
const HEATING: &str = "It is on, because the extension probe wants it on";

/// Installs the probe, and answers each question with yes.
fn try_install(user: &User, mut manifest: Value) -> Ran {
    manifest["name"] = "probe".into();
    let settings = manifest.get_mut("settings").and_then(Value::as_object_mut);
    settings.into_iter().flatten().for_each(|(_, steps)| *steps = steps.to_string().into());
    user.write("probe.toml", &toml::to_string(&manifest).unwrap());
    let paths = [built("extensions/probe"), user.path("probe.toml")];
    let [component, manifest] = paths.each_ref().map(|path| path.to_str().unwrap());
    user.run_with(&["extension", "install", component, "--manifest", manifest], &b"y\n".repeat(9))
}

/// Like [`try_install`], but asserts success and returns the questions.
fn install(user: &User, manifest: Value) -> String {
    let ran = try_install(user, manifest);
    assert_eq!(ran.code, 0, "{ran:?}");
    ran.err
}

fn request(operation: &str, key: &str, target: &str) -> Value {
    json!({"operations": [operation], key: [target], "reason": "To test."})
}

/// The step that calls an operation and logs the answer.
fn ask(operation: &str, input: Value) -> Value {
    json!({"ask": [operation, null, input.to_string(), 1]})
}

fn demand(state: &str, seconds: u64) -> Value {
    ask(DEMAND, json!({"name": "plug/power", "state": state, "for_seconds": seconds}))
}

/// A manifest that may switch the plug. Publishing `do/NAME` runs the setting of that name.
fn thermostat(readings: &[&str], settings: Value) -> Value {
    let grants = [request(DEMAND, "devices", "plug/power")];
    json!({"readings": readings, "topics": ["do"], "grants": grants, "settings": settings})
}

/// Waits for `count` log lines: events at the level `debug`, and answers at `info`.
async fn logged(user: &User, level: &str, count: usize) -> Vec<Value> {
    until_some("the probe logs", async || {
        let ran = user.run(&["ops", "call", "query:extension.logs.v1", r#"{"name": "probe"}"#]);
        let logs: Logs = serde_json::from_str(&ran.out).ok()?;
        let lines = logs.lines.iter().filter(|line| line.level == level);
        let lines: Vec<_> = lines.map(|line| serde_json::from_str(&line.text).unwrap()).collect();
        (lines.len() >= count).then_some(lines)
    })
    .await
}

#[track_caller]
fn assert_has(text: impl ToString, words: &str) {
    assert!(text.to_string().contains(words), "{words:?} is not in {}", text.to_string());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_takeover_loses_no_firing_and_repeats_only_the_unfinished_one() {
    let mut cluster = Cluster::of(3).await;
    let webhook = Webhook::stored_by(&cluster.running().user);
    let manifest = json!({
        "schedules": [{"name": "tick", "cron": "* * * * * *", "zone": "Europe/Berlin"}],
        "grants": [request(NOTIFY, "credentials", "phone")],
        "settings": {"": [ask(NOTIFY, json!({"text": "Buy salt", "webhook": "phone"}))]},
    });
    let questions = install(&cluster.running().user, manifest);
    assert_has(&questions, "It runs on the schedule tick at \"* * * * * *\" in Europe/Berlin.");
    for _ in 0..3 {
        assert_eq!(webhook.next().answer("200 OK")["text"], "Buy salt");
    }
    // An unanswered notice keeps the leader inside its fourth firing.
    let _unanswered = webhook.next();
    let leader = cluster.leader().await;
    let before = logged(&cluster.running().user, "debug", 4).await;
    cluster.machines[leader].kill();
    drop(webhook);
    cluster.leader().await;

    let second = |event: &Value| event["due_us"].as_u64().unwrap() / 1_000_000;
    let unfinished = before.last().unwrap();
    let missed = UNIX_EPOCH.elapsed().unwrap().as_secs() - second(unfinished);
    let after = logged(&cluster.running().user, "debug", missed as usize + 3).await;
    assert_eq!(after[0], *unfinished);
    let seconds: Vec<_> = before.iter().chain(&after[1..]).map(second).collect();
    assert!(seconds.is_sorted_by(|a, b| a + 1 == *b), "{seconds:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_next_leader_keeps_a_demand_until_its_reading_is_stale() {
    let broker = Mosquitto::open().await;
    let witness = broker.witness().await;
    let mut cluster = Cluster::of(3).await;
    let user = &cluster.running().user;
    user.says(&["mqtt", "set", &broker.address()]);
    user.says(&["mqtt", "add", "plug/power", "plug/state", "--command", "plug/set"]);
    user.says(&["device", "safe", "plug", "off"]);
    install(user, thermostat(&["a/b/c"], json!({"": [demand("on", 900)]})));
    measure(user, "a/b/c", 17.0, 3_600_000);
    witness.sees("plug/set", "ON").await;

    let leader = cluster.leader().await;
    cluster.machines[leader].kill();
    cluster.leader().await;
    let offs = || witness.all("plug/set").iter().filter(|command| *command == "OFF").count();
    until("the will, and then the next leader's command", async || {
        offs() > 0 && witness.all("plug/set").last().is_some_and(|command| command == "ON")
    })
    .await;
    let before = offs();
    measure(&cluster.running().user, "a/b/c", 17.0, 500);
    until("the heater is off", async || offs() > before).await;
    assert_has(cluster.running().user.says(&["device"]), "has no fresh value");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_heater_goes_off_however_its_extension_stops() {
    let mut home = Home::with(&["room"]).await;
    let settings = json!({
        "": [demand("on", 900)],
        "do/expire": [demand("on", 1)],
        "do/withdraw": [ask(DEMAND, json!({"name": "plug/power", "state": null}))],
        "do/trap": ["trap"],
        // Each retry renews the demand, although later readings wait.
        "do/fail": [demand("on", 900), {"must": ["action:kv.put.v1", {"key": "/a", "value": ""}]}],
    });
    let questions = install(&home.house.user, thermostat(&[ROOM], settings));
    assert_has(&questions, "It may switch the device plug/power on and off");
    assert_has(&questions, "It may see the readings of mqtt-in/room/value.");
    let ended = "the demand of the extension probe has ended";
    let ends = [
        ("events publish do/expire", "was not renewed in time", None),
        ("events publish do/withdraw", ended, None),
        ("events publish do/trap", "or skipped an event", None),
        ("extension reload probe", "since it was reloaded", None),
        ("events publish do/fail", "it is failing", Some("extension grant probe sys/put")),
        (
            "mqtt publish room/status offline",
            "has no fresh value",
            Some("mqtt publish room/status online"),
        ),
        ("extension disable probe", ended, Some("extension enable probe")),
        ("extension revoke probe node/switch_demand", ended, None),
    ];
    for (command, reason, repair) in ends {
        home.send("room", "17").await;
        home.shows(HEATING).await;
        home.house.says(command);
        home.shows(reason).await;
        home.shows("It is off").await;
        if let Some(repair) = repair {
            home.house.says(repair);
        }
    }
    let reading = &logged(&home.house.user, "debug", 1).await[0];
    assert!(reading["series"] == ROOM && reading["value"] == 17.0, "{reading}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_demand_needs_renewal_after_a_sensor_fails_and_the_grant_to_read_it() {
    let mut home = Home::with(&["room"]).await;
    install(&home.house.user, thermostat(&[ROOM], json!({"do": [demand("on", 900)]})));
    home.house.says("events publish do");
    home.shows("wants it off: one of its sensors has no fresh value").await;
    home.send("room", "35").await;
    home.shows("no demand since its sensor came back").await;
    assert_eq!(home.openings(), 0);
    home.house.says("events publish do");
    home.shows(HEATING).await;
    home.house.says("extension revoke probe sys/list");
    home.shows("wants it off: one of its sensors has no fresh value that it may read").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reload_does_not_lock_people_out_of_a_device_without_sensors() {
    let mut home = Home::with(&[]).await;
    install(&home.house.user, thermostat(&[], json!({"do": [demand("off", 900)]})));
    home.house.says("events publish do");
    home.shows("It is off, because the extension probe").await;
    home.house.says("extension reload probe");
    home.shows("since it was reloaded").await;
    home.house.says("mqtt publish plug/set ON");
    home.shows("switched it on by hand").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cut_out_beats_an_extension_and_an_extension_beats_a_person() {
    let mut home = Home::with(&["room"]).await;
    let settings = json!({"": [demand("on", 900)], "do/off": [demand("off", 900)]});
    install(&home.house.user, thermostat(&[ROOM], settings));
    home.send("room", "17").await;
    home.shows(HEATING).await;
    home.house.says("automation set hot --series room/value --above 30 --on 'switch plug off'");
    home.send("room", "35").await;
    home.shows("It is off, because the automation hot").await;
    home.send("room", "17").await;
    home.shows(HEATING).await;
    home.house.says("events publish do/off");
    home.shows("It is off, because the extension probe").await;
    assert_has(home.house.run("device switch plug on").err, "the extension probe keeps it off");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn grants_reach_only_their_targets_and_never_bypass_a_safe_state() {
    let home = Home::with(&[]).await;
    let publish = |topic| ask(PUBLISH, json!({"topic": topic, "payload": "ON"}));
    let calls = [
        (publish("plug/display"), "{}"),
        (publish("plug/led"), "the node controls"),
        (ask(PUBLISH, json!({"topic": "plug/led", "payload": "red"})), "{}"),
        (publish("other"), "lacks a grant"),
        (publish("cmnd/tasmotas/POWER"), "could be a group that includes the device boiler/power"),
        (publish("cmnd/strip/Fade"), "{}"),
        (publish("plug/set"), "the node controls"),
        (publish("plug/set/state"), "the node controls"),
        (
            ask("action:switch.turn.v1", json!({"name": "plug/power", "state": "on"})),
            "only a person",
        ),
        (demand("on", 900), "lacks a grant"),
        (
            ask(DEMAND, json!({"name": "lamp/power", "state": "on"})),
            "althing device safe lamp/power",
        ),
        (ask(NOTIFY, json!({"text": "a", "webhook": "pager"})), "lacks a grant"),
        (ask(NOTIFY, json!({"text": "a", "webhook": "phone", "mqtt": true})), "no grant can allow"),
    ];
    let grants = [
        request(PUBLISH, "topics", "plug"),
        request(PUBLISH, "topics", "cmnd"),
        request(NOTIFY, "credentials", "phone"),
        request(DEMAND, "devices", "lamp/power"),
        json!({"operations": ["query:switch.list.v1"], "reason": "To test."}),
    ];
    home.house.says("mqtt add led/power led/state --command plug/led");
    home.house.says("device safe led none");
    for (name, safe) in [("boiler", "off"), ("strip", "none")] {
        home.house.says(&format!("mqtt add {name}/power stat/{name} --command cmnd/{name}/POWER"));
        home.house.says(&format!("device safe {name} {safe}"));
    }
    home.house.says("mqtt add lamp/power lamp/state --command lamp/set");
    let steps: Vec<_> = calls.iter().map(|(step, _)| step).collect();
    install(&home.house.user, json!({"grants": grants, "settings": {"init": steps}}));
    let answers = logged(&home.house.user, "info", calls.len()).await;
    for (answer, (_, expected)) in answers.iter().zip(calls) {
        assert_has(answer, expected);
    }
    home.witness.sees("plug/display", "ON").await;
    assert_eq!(home.openings(), 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_flood_of_notices_is_cut_off_and_names_the_extension() {
    let user = User::new();
    let _node = user.up();
    let webhook = Webhook::stored_by(&user);
    let steps = vec![ask(NOTIFY, json!({"text": "a", "webhook": "phone"})); 31];
    let grants = [request(NOTIFY, "credentials", "phone")];
    let questions =
        install(&user, json!({"topics": ["do"], "grants": grants, "settings": {"do": steps}}));
    assert_has(&questions, "It may send notices to the webhook phone.");
    user.says(&["events", "publish", "do"]);
    for _ in 0..30 {
        webhook.next().answer("200 OK");
    }
    assert_has(&logged(&user, "info", 31).await[30], "at most 30 notices an hour");
    let is_reported = || user.run(&["status"]).out.contains("The extension probe sends too much");
    until("the problem appears", async || is_reported()).await;
    user.says(&["extension", "reload", "probe"]);
    until("the problem ends", async || !is_reported()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_flood_of_demands_rests_the_device_but_the_safe_state_is_never_refused() {
    let mut home = Home::with(&[]).await;
    let steps: Vec<_> = ["on", "off"].repeat(11).iter().map(|state| demand(state, 900)).collect();
    let mut manifest = thermostat(&[], json!({"do": steps}));
    manifest["limits"] = json!({"calls_per_minute": 5});
    install(&home.house.user, manifest);
    home.house.says("events publish do");
    let answers = logged(&home.house.user, "info", 22).await;
    assert_has(&answers[20], "was switched too often");
    assert_eq!(answers[21], json!({}));
    home.shows("It is off").await;
    home.reports("The device plug/power is switched too often").await;
    assert_has(home.house.user.json(&["status"]), "Its extensions: probe.");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn contract_events_reach_extensions_and_subscribers_with_the_contracts_grant() {
    let user = User::new();
    let _node = user.up();
    user.deploy("token");
    let questions = install(&user, json!({"topics": ["program:token/token.pause"]}));
    assert_has(questions, "It may hear all events of the program token.");
    let token = |name: &str| user.path(name).to_str().unwrap().to_owned();
    for (name, grant) in [("contract", "token/events"), ("topics", "node/events_subscribe")] {
        user.says(&["token", "new", name, "--grant", grant, "--out", &token(name)]);
    }
    user.says(&[
        "call",
        "token",
        "init",
        r#"{"name": "A", "symbol": "A", "decimals": 0, "supply": "1"}"#,
    ]);
    user.says(&["call", "token", "pause", r#"{"paused": true}"#]);
    let event = &logged(&user, "debug", 1).await[0];
    assert_eq!(event["topic"], "program:token/token.pause");
    assert!(event["publisher"] == "program:token" && event["payload"]["paused"] == true, "{event}");

    let subscribe = |name: &str, topic: &[&str]| {
        let args =
            ["--token-file", &token(name), "events", "subscribe", "--after", "0", "--no-wait"];
        user.run(&[&args, topic].concat())
    };
    assert_eq!(subscribe("contract", &["program:token"]).out.lines().count(), 2);
    assert_has(subscribe("topics", &["program:token"]).err, "token/events");
    let all = subscribe("topics", &[]);
    assert!(all.code == 0 && all.out.is_empty(), "{all:?}");
    assert_has(user.run(&["events", "publish", "program:token/token.pause"]).err, "is malformed");
}

#[test]
fn bad_manifests_are_refused_with_a_remedy() {
    let user = User::new();
    let _node = user.up();
    let schedule = |cron, zone| json!({"name": "a", "cron": cron, "zone": zone});
    let daily = schedule("0 17 * * *", "UTC");
    let bare = |operation| json!({"grants": [{"operations": [operation], "reason": "To test."}]});
    let cases = [
        (json!({"schedules": [schedule("0 25 * * *", "UTC")]}), "cron expression"),
        (json!({"schedules": [schedule("0 17 * * *", "Europe/Nowhere")]}), "set `zone`"),
        (json!({"schedules": vec![&daily; 2]}), "appears twice"),
        (json!({"schedules": vec![&daily; 17]}), "more than 16 schedules"),
        (json!({"readings": ["room"]}), "expected NODE/PLUGIN/NAME"),
        (bare(NOTIFY), "a line like credentials"),
        (bare(PUBLISH), "a line like topics"),
        (bare(DEMAND), "a line like devices"),
        (json!({"grants": [request(PUBLISH, "topics", "#")]}), "has a wildcard"),
        (json!({"grants": [request(DEMAND, "devices", "plug")]}), "expected DEVICE/NAME"),
        (json!({"grants": [request("action:*", "devices", "plug/power")]}), "lists no operation"),
    ];
    for (manifest, expected) in cases {
        assert_has(try_install(&user, manifest).err, expected);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn mistyped_names_are_reported_at_installation_and_in_the_status() {
    let cluster = Cluster::of(1).await;
    let user = &cluster.running().user;
    let grants =
        [request(NOTIFY, "credentials", "fone"), request(DEMAND, "devices", "heatr/power")];
    let installed = try_install(user, json!({"readings": ["pi/softner/salt"], "grants": grants}));
    for thing in ["series pi/softner/salt", "device heatr/power", "webhook fone"] {
        assert_has(&installed.out, thing);
        assert_has(user.says(&["extension", "list", "probe"]), thing);
    }
    let status = || user.run(&["status"]).out;
    until("the status reports it", async || status().contains("probe needs something")).await;
}
