//! Tests that readings reach the hub despite failures on either side.

use super::*;
use althing_readings::Recorder;
use std::collections::BTreeMap;

const HOUR_US: u64 = 3_600_000_000;

/// Fills the spoke with `hours` of history ending at `end_us`.
async fn fill(spoke: &Machine, end_us: u64, hours: u64, series: u64) {
    transfer::claim(&spoke.realm, &spoke.secret, "shed").await.unwrap();
    let times_us: Vec<_> = (end_us - hours * HOUR_US..end_us).step_by(5_000_000).collect();
    let values: Vec<_> = times_us.iter().map(|us| (us % 7_919) as f64 / 100.0).collect();
    for n in 0..series {
        let past = json!({
            "series": format!("shed/p/s{n}"), "unit": "°C", "interval_us": 5_000_000,
            "times_us": times_us, "values": values,
        });
        dispatch(FOUNDER, &spoke.realm, Vec::new(), "action:readings.import.v1", past)
            .await
            .unwrap();
    }
}

/// Waits until the hub's readings and history match the spoke's.
async fn until_same(hub: &Arc<Spokes>, spoke: &Arc<Spokes>) {
    let to_us = now_us() + 1;
    let all = async |node| {
        let mut all = call(node, "query:readings.list.v1", json!({})).await["readings"].take();
        all.as_array_mut().unwrap().iter_mut().for_each(|reading| drop(reading["stale"].take()));
        for (hours, points) in [(1, 5_000), (48, 2_000), (48, 20)] {
            let asked = json!({"series": "shed/p/s0", "from_us": to_us - hours * HOUR_US, "to_us": to_us, "points": points});
            let chart = call(node, "query:readings.history.v1", asked).await;
            all.as_array_mut().unwrap().push(chart);
        }
        all
    };
    until("hub and spoke agree", async || all(hub).await == all(spoke).await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn backlog_is_delivered_after_the_grant_without_writes_on_the_spoke() {
    let hub = Machine::new(HUB).await;
    let spoke = Machine::new(SPOKE).await;
    fill(&spoke, now_us(), 24, 2).await;
    let written = spoke.signed_entries().await;
    let at_hub = hub.start(Role::Hub, "hall");
    let at_spoke = spoke.start_spoke(&Line::to(&at_hub).await);
    let command = Some(grant_command(&key(SPOKE).public(), "shed"));
    assert_eq!(until_state(&at_spoke, LinkState::Refused).await.command, command);
    assert_eq!(at_hub.refused()[0].command, command);
    hub.admit(SPOKE, "shed").await;
    until_state(&at_spoke, LinkState::Delivered).await;
    until_same(&at_hub, &at_spoke).await;
    assert_eq!(spoke.signed_entries().await, written);
    let standing = call(&at_hub, "query:spoke.list.v1", json!({})).await;
    assert_eq!(
        (&standing["spokes"][0]["name"], &standing["refused"]),
        (&json!("shed"), &json!([]))
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn delivery_survives_restarts_log_compaction_and_hub_state_loss() {
    let hub = Machine::new(HUB).await;
    let spoke = Machine::new(SPOKE).await;
    hub.admit(SPOKE, "shed").await;
    let at_hub = hub.start(Role::Hub, "hall");
    let begun_us = now_us();
    let line = Line::to(&at_hub).await;
    let at_spoke = spoke.start_spoke(&line);
    fill(&spoke, begun_us - 3 * HOUR_US, 2, 2).await;
    until_same(&at_hub, &at_spoke).await;

    line.plug(None);
    until_state(&at_spoke, LinkState::Away).await;
    tokio::join!(at_hub.node.stop(), at_spoke.node.stop());
    fill(&spoke, begun_us, 3, 2).await;
    let recorder = Recorder::open(Arc::clone(&spoke.realm), key(SPOKE), "shed".into());
    let measured = Measurement {
        plugin: "p".into(),
        name: "s0".into(),
        value: Some(1.0),
        unit: "°C".into(),
        quality: Quality::Good,
        time_us: now_us(),
        interval_us: 5_000_000,
        simulated: false,
    };
    recorder.record(vec![measured]).await.unwrap();
    let recorded = *spoke.realm.applied().borrow();
    for n in 0..24 {
        spoke.submit(sys::put("/large", vec![n; 1_000_000])).await;
    }
    until("the log is cut", async || spoke.realm.first_kept().unwrap() > recorded).await;
    let at_hub = hub.start(Role::Hub, "hall");
    let at_spoke = spoke.start_spoke(&line);
    line.plug(Some(&at_hub));
    until_same(&at_hub, &at_spoke).await;

    let anew = Machine::new(HUB).await;
    anew.admit(SPOKE, "shed").await;
    let at_hub = anew.start(Role::Hub, "hall");
    line.plug(Some(&at_hub));
    until_same(&at_hub, &at_spoke).await;

    // The hub expires old history even while the spoke is offline.
    at_spoke.node.stop().await;
    let raw = async || {
        let view = anew.realm.view(Freshness::Linearizable).await.unwrap();
        let prefix = "/readings-history/shed/p/s0/raw/";
        althing_realm::kv::first(&view, prefix, prefix.as_bytes()).unwrap()
    };
    assert!(raw().await.is_some());
    let restarted = Hub::new(CommandStore { realm: Arc::clone(&anew.realm), secret: key(HUB) });
    restarted.tidy(&mut BTreeMap::new(), now_us() + 9 * 24 * HOUR_US).await.unwrap();
    assert_eq!(raw().await, None);
}

#[tokio::test(flavor = "multi_thread")]
async fn cursor_from_a_diverged_log_is_ignored() {
    let hub = Machine::new(HUB).await;
    let spoke = Machine::new(SPOKE).await;
    hub.admit(SPOKE, "shed").await;
    let at_hub = hub.start(Role::Hub, "hall");
    receive(&at_hub, pushes::sealed(SPOKE, &hub, &pushes::empty("shed"))).await.unwrap();
    fill(&spoke, now_us(), 1, 1).await;
    // Simulate a spoke that was restored from a backup and has reached the same log index again.
    let index = *spoke.realm.applied().borrow();
    let mark = Mark { realm: spoke.realm.id().to_string(), index, time_us: Some(5) };
    receive(&at_hub, pushes::with_parcel(&hub, mark, &[1])).await.unwrap();
    until_same(&at_hub, &spoke.start_spoke(&Line::to(&at_hub).await)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn readings_are_not_sent_to_a_different_hub_at_the_same_address() {
    let hub = Machine::new(HUB).await;
    let spoke = Machine::new(SPOKE).await;
    let other = Machine::new(9).await;
    hub.admit(SPOKE, "shed").await;
    other.admit(SPOKE, "shed").await;
    let line = Line::to(&hub.start(Role::Hub, "hall")).await;
    let at_spoke = spoke.start_spoke(&line);
    until_state(&at_spoke, LinkState::Delivered).await;
    at_spoke.node.stop().await;
    let at_other = other.start(Role::Hub, "hall");
    line.plug(Some(&at_other));
    let link = until_state(&spoke.start_spoke(&line), LinkState::Refused).await;
    assert!(link.reason.unwrap().contains("cluster.hub_key"));
    assert_eq!(call(&at_other, "query:spoke.list.v1", json!({})).await["spokes"], json!([]));
}
