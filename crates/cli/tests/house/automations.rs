//! Tests automations against a real broker while nodes are killed.

use crate::{alarms::measure, mosquitto::Mosquitto};
use althing_harness::{Cluster, User};
use althing_testing::{promise, until, until_some};
use std::time::{Duration, Instant};

const SERIES: &str = "cellar/dht22/humidity";
const PLUG: &str = "cmnd/plug/POWER";
const TAKEOVER_MAX: Duration = Duration::from_secs(10);

/// Waits until the automation is in this state, and has recorded its action.
pub(crate) async fn settles(user: &User, name: &str, state: &str) {
    let has_settled = async || {
        let shown = user.json(&["automation", "show", name]);
        shown["state"] == state && shown["owes"] == false
    };
    until(state, has_settled).await;
}

/// Returns the index of the machine that holds the MQTT lease.
pub(crate) async fn holder_of_the_lease(cluster: &mut Cluster) -> usize {
    let place = async || {
        let holder = cluster.running().user.json(&["mqtt"])["member"].as_u64()?;
        let statuses = cluster.statuses().await;
        statuses.iter().position(|it| it.as_ref().is_some_and(|it| it["member"] == holder))
    };
    until_some("a running member has the lease", place).await
}

/// Waits until the MQTT lease is short. Another member can only connect after it expires, so it determines the takeover
/// time.
pub(crate) async fn until_the_lease_is_short(user: &User) {
    let is_short = async || {
        let lease =
            user.json(&["ops", "call", "query:leases.get.v1", r#"{"name": "althing/mqtt"}"#]);
        lease["lease"]["ttl_us"] == 5_000_000 && user.json(&["mqtt"])["state"] == "connected"
    };
    until("the short lease", is_short).await;
}

#[test]
fn signing_key_is_named_after_its_automation() {
    let user = User::new();
    let _node = user.up();
    user.says(&["automation", "set", "lamp", "--need", "--on", "command led one 3 ff8000"]);
    let listed = user.json(&["ops", "call", "query:name.list.v1", "{}"]);
    let mut names = listed["names"].as_array().unwrap().iter();
    let named = names.find(|named| named["is"] == "automation").unwrap();
    assert_eq!(named["name"], "automation lamp");
    let grants = user.json(&["ops", "call", "query:grant.list.v1", "{}"]).to_string();
    assert!(grants.contains(named["key"].as_str().unwrap()), "{grants}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_threshold_crossing_sends_one_message_across_leader_failover() {
    let broker = Mosquitto::open().await;
    let mut cluster = Cluster::of(3).await;
    let plug = broker.witness().await;
    let user = &cluster.running().user;
    // If switching had to wait for the dead node's lease, it would take an hour.
    user.says(&["mqtt", "set", &broker.address(), "--lease", "1h"]);
    measure(user, SERIES, 60.0, 3_600_000);
    let [on, off] = ["ON", "OFF"].map(|payload| format!("mqtt {PLUG} {payload}"));
    let limits = format!("automation set dry --series {SERIES} --above 65 --release 55");
    user.says(
        &limits.split(' ').chain(["--on", on.as_str(), "--off", off.as_str()]).collect::<Vec<_>>(),
    );
    let put = r#"op kv.put {"key": "/away", "value": "yes"}"#;
    user.says(&["automation", "set", "away", "--need", "--on", put]);
    measure(user, SERIES, 70.0, 3_600_000);
    plug.sees(PLUG, "ON").await;
    settles(user, "dry", "on").await;

    let leader = holder_of_the_lease(&mut cluster).await;
    cluster.hand_over(leader).await;
    cluster.machines[leader].kill();
    let killed = Instant::now();
    cluster.leader().await;
    let user = &cluster.running().user;
    measure(user, SERIES, 50.0, 3_600_000);
    plug.sees(PLUG, "OFF").await;
    promise("a switching after the leader's death", killed.elapsed(), TAKEOVER_MAX);
    settles(user, "dry", "off").await;

    // The dead machine raises a problem, and the new leader signs with the automation's key.
    settles(user, "away", "on").await;
    assert!(user.says(&["kv", "get", "/away"]).contains("yes"));
    assert_eq!(plug.count(PLUG), 2);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn single_leak_message_shuts_the_valve_in_each_of_twenty_takeovers() {
    let broker = Mosquitto::open().await;
    let mut cluster = Cluster::of(3).await;
    let valve = broker.witness().await;
    let user = &cluster.running().user;
    user.says(&["mqtt", "set", &broker.address()]);
    user.says(&["mqtt", "add", "cellar/leak", "cellar/leak", "--kind", "state"]);
    let rule = ["--series", "mqtt-in/cellar/leak", "--above", "0.5", "--on", "mqtt valve/set SHUT"];
    user.says(&[&["automation", "set", "leak"], &rule[..]].concat());
    until_the_lease_is_short(user).await;

    for takeover in 1..=20 {
        let place = holder_of_the_lease(&mut cluster).await;
        if takeover % 4 < 2 {
            cluster.hand_over(place).await;
        }
        if takeover % 2 == 0 {
            cluster.machines[place].kill();
        } else {
            cluster.machines[place].terminate();
        }
        let gone = Instant::now();
        broker.publish("cellar/leak", &["-m", "ON"]).await;
        until("the valve is shut", async || valve.count("valve/set") >= takeover).await;
        promise("a switching after the end of the broker's client", gone.elapsed(), TAKEOVER_MAX);

        cluster.machines[place].start().await;
        broker.publish("cellar/leak", &["-m", "OFF"]).await;
        cluster.agree_on_leader().await;
        settles(&cluster.running().user, "leak", "off").await;
    }
    let shown = cluster.running().user.json(&["automation", "show", "leak"]);
    let switchings =
        shown["history"].as_array().unwrap().iter().filter(|event| event["kind"] == "on");
    assert_eq!(switchings.count(), 20);
}
