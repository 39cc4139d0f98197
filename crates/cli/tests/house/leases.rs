//! Tests against a real broker that nothing is left outside its safe state, and that people can still use it.

use crate::control::{HEAT, Home};
use althing_testing::until;
use serde_json::json;

async fn heating() -> Home {
    let mut home = Home::with(&["room"]).await;
    home.house.says(&format!("automation set heat {HEAT}"));
    home.send("room", "17").await;
    home.shows("It is on").await;
    home
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_heater_goes_off_when_nothing_holds_it() {
    let mut home = heating().await;
    home.house.says("automation pause heat");
    home.shows("It is off, because nothing keeps it on any longer").await;
    home.house.says("automation resume heat");
    home.shows("It is on").await;
    home.house.says("automation rm heat");
    home.shows("It is off").await;

    home.house.says("device safe plug off --by-hand 5s");
    home.house.says("mqtt publish plug/set ON");
    home.shows("It is on").await;
    home.shows("It is off").await;
    assert!(!home.house.problems().contains("The device"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_broker_switches_a_heater_off_when_the_node_stops() {
    let mut home = heating().await;
    home.house.stop();
    until("the will", async || home.witness.all("plug/set").last().unwrap() == "OFF").await;
    home.plug.follow(&home.house.broker, &home.witness).await;
    let latecomer = home.house.broker.witness().await;
    home.house.start();
    home.send("room", "16").await;
    home.shows("It is on, because the automation heat").await;
    assert_eq!(latecomer.all("plug/set")[0], "ON", "the will is not retained");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_valve_that_is_open_for_ever_outlasts_the_node_but_not_a_later_leak_sensor() {
    let mut home = Home::with(&[]).await;
    home.house.says("device safe plug none");
    home.plug.switch(&home.house.broker, true).await;
    home.house.comes_to_say("--json device show plug", r#""reported": "on""#).await;
    home.house.says("device safe plug off --keep");
    home.house.says("mqtt add cellar/leak celar --kind state");
    home.house.says("automation set leak --series '*/leak' --is on --on 'switch plug off'");
    home.house.comes_to_say("automation show leak", "cellar/leak has never sent a message").await;
    home.reports("The automation leak may not hear its sensor").await;
    home.house.says("mqtt add cellar/leak cellar");
    home.house.keep("cellar", "OFF").await;
    until("no problem", async || !home.house.problems().contains("The automation")).await;

    home.house.stop();
    home.house.start();
    home.shows("until you say otherwise").await;
    assert_eq!(home.witness.count("plug/set"), 0);

    home.house.says("mqtt add kitchen/leak kitchen --kind state");
    home.house.keep("kitchen", "ON").await;
    home.shows("It is off, because the automation leak wants it off: mqtt-in/kitchen/leak is on")
        .await;
    home.house.says("mqtt remove kitchen/leak");
    until("the rule has let it go", async || {
        !home.house.says("automation show leak").lines().nth(1).unwrap().contains("kitchen")
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_household_overrules_a_resting_thermostat_once_an_owner_allows_it() {
    let mut home = heating().await;
    home.send("room", "22").await;
    home.shows("It is off").await;
    home.house.says("token new ben --role household --out ben");
    let turn = |more: &str| {
        format!(
            r#"--token-file ben ops call action:switch.turn.v1 '{{"name": "plug/power", "state": "on"{more}}}'"#
        )
    };
    assert_eq!(home.house.run(&turn("")).code, 4);

    home.house.says("device safe plug off --household");
    let refused = home.house.run(&turn(r#", "for_ever": true"#));
    assert!(refused.err.contains("for a limited time"), "{refused:?}");
    home.house.says(&turn(r#", "for_seconds": 3600"#));
    home.shows("It is on, because ben switched it").await;
    home.send("room/status", "offline").await;
    home.shows("room/value is silent").await;
    assert!(!home.plug.is_on);

    home.house.says("device safe plug off --household false");
    assert_eq!(home.house.user.json(&["device", "show", "plug"])["household"], json!(false));
}
