//! Tests recorders in a single-node realm with simulated time.

use super::*;
use crate::measurement::Quality;
use crate::run::Point;
use crate::series::DAY_US;
use crate::{Feed, operations, run};
use althing_protocol::{Kind, sys, v1};
use althing_test_host::{OWNER, TestHost, TestNode};
use serde_json::{Value, json};

pub(crate) use althing_test_host::key;

const SECOND_US: u64 = 1_000_000;

pub(crate) struct World {
    node: TestNode,
    pub(crate) realm: Arc<Realm>,
}

impl World {
    pub(crate) async fn new(grants: Vec<v1::Grant>) -> Self {
        Self::of(TestHost { node_key: 200, ..TestHost::new(grants) }.node().await)
    }

    fn of(node: TestNode) -> Self {
        node.offer(&node.realm, operations);
        Self { realm: Arc::clone(&node.realm), node }
    }

    async fn reopen(self) -> Self {
        drop(self.realm);
        Self::of(self.node.reopen().await)
    }

    pub(crate) fn recorder(&self, name: &str) -> Recorder {
        Recorder::open(Arc::clone(&self.realm), key(200), name.into())
    }

    pub(crate) async fn call(&self, operation: &str, input: Value) -> Result<Value> {
        self.node.call_as(OWNER, operation, input).await
    }

    /// The keys below `prefix`.
    pub(crate) async fn keys(&self, prefix: &str) -> Vec<String> {
        let view = self.realm.view(Freshness::Local).await.unwrap();
        let mut keys = Vec::new();
        store::each(&view, prefix, None, |key, _| {
            keys.push(String::from_utf8(key).unwrap());
            Ok(std::ops::ControlFlow::Continue(()))
        })
        .unwrap();
        keys
    }
}

pub(crate) fn measured(name: &str, value: f64, time_us: u64) -> Measurement {
    Measurement {
        plugin: "bme680".into(),
        name: name.into(),
        value: Some(value),
        unit: "°C".into(),
        quality: Quality::Good,
        time_us,
        interval_us: 60 * SECOND_US,
        simulated: false,
    }
}

impl Recorder {
    async fn node(&self) -> Option<String> {
        self.state.lock().await.node.clone()
    }

    /// Waits for any running compaction to finish.
    pub(crate) async fn settle(&self) {
        if let Some(closing) = self.state.lock().await.closing.take() {
            closing.await.unwrap().unwrap();
        }
    }
}

#[tokio::test]
async fn recording_updates_the_latest_reading_and_the_history() {
    let world = World::new(crate::grants()).await;
    let recorder = world.recorder("Kitchen Pi");
    let now_us = store::now_us();
    let failed = Measurement {
        value: None,
        quality: Quality::Bad("no device answers".into()),
        ..measured("humidity", 0.0, now_us)
    };
    recorder.record(vec![measured("temperature", 21.43, now_us), failed]).await.unwrap();
    let listed =
        world.call("query:readings.list.v1", json!({"prefix": "kitchen-pi"})).await.unwrap();
    let readings = &listed["readings"];
    assert_eq!(readings[0]["reason"], "no device answers");
    let expected = json!({
        "series": "kitchen-pi/bme680/temperature", "node": "kitchen-pi", "plugin": "bme680",
        "name": "temperature", "value": 21.43, "unit": "°C", "quality": "good", "time_us": now_us,
        "interval_us": 60_000_000, "simulated": false, "stale": false,
    });
    assert_eq!(readings[1], expected);
    for prefix in ["kitchen", "kitchen-pi/bme"] {
        let none = world.call("query:readings.list.v1", json!({"prefix": prefix})).await.unwrap();
        assert_eq!(none["readings"], json!([]));
    }
    let series = json!({"series": "kitchen-pi/bme680/temperature"});
    let chart = world.call("query:readings.history.v1", series).await.unwrap();
    assert_eq!((&chart["times_us"], &chart["mean"]), (&json!([now_us]), &json!([21.43])));
    world.realm.shutdown().await.unwrap();
}

#[tokio::test]
async fn completed_hours_are_compacted_and_expired_values_deleted() {
    let world = World::new(crate::grants()).await;
    let recorder = world.recorder("kitchen");
    // Start in the future, so that the log's clock is not ahead of the simulated one.
    let begin_us = (store::now_us() / DAY_US + 1) * DAY_US;
    let minute = |n: u64| begin_us + n * 60 * SECOND_US;
    for n in 0..150 {
        let cycle = vec![measured("temperature", n as f64 / 10.0, minute(n))];
        recorder.record_at(cycle, minute(n)).await.unwrap();
        recorder.settle().await;
    }
    let prefix = "/readings-history/kitchen/";
    assert_eq!(world.keys(&format!("{prefix}.open/")).await.len(), 30);
    assert_eq!(world.keys(&format!("{prefix}bme680/temperature/raw/")).await.len(), 2);
    let history = |from_us: u64, to_us: u64, points: u64| {
        let series = "kitchen/bme680/temperature";
        let input = json!({"series": series, "from_us": from_us, "to_us": to_us, "points": points});
        let world = &world;
        async move { world.call("query:readings.history.v1", input).await.unwrap() }
    };
    // Each value is counted exactly once, both at full resolution and in ten-minute steps.
    let all = history(minute(0), minute(150), 5_000).await;
    let expected: Vec<f64> = (0..150).map(|n| f64::from(n) / 10.0).collect();
    assert_eq!(all["mean"], json!(expected));
    let few = history(minute(0), minute(150), 16).await;
    assert_eq!(few["step_us"], 600 * SECOND_US);
    assert_eq!((&few["min"][14], &few["max"][14]), (&json!(14.0), &json!(14.9)));
    assert_eq!(few["times_us"].as_array().unwrap().len(), 15);

    world.call("action:readings.keep.v1", json!({"raw_days": 1})).await.unwrap();
    let kept = world.call("query:readings.keep.v1", json!({})).await.unwrap();
    let days = ["raw_days", "minute_days", "hour_days"].map(|name| kept[name].as_u64());
    assert_eq!(days, [Some(1), Some(90), None]);
    let close_at = |us| close::run(Arc::clone(&world.realm), key(200), "kitchen".into(), us, us);

    // An unreadable setting must not fall back to the defaults.
    let of_newer_version = sys::put("/readings-history/.keep", r#"{"raw_years": 9}"#);
    world.realm.submit_as(&key(1), vec![of_newer_version]).await.unwrap();
    let refused = close_at(minute(0) + 30 * DAY_US).await.unwrap_err();
    assert!(refused.message.contains("no history is deleted"), "{refused}");
    assert!(!world.keys(&format!("{prefix}bme680/temperature/raw/")).await.is_empty());

    let anew = json!({"raw_days": 1, "minute_days": 90, "replace": true});
    world.call("action:readings.keep.v1", anew).await.unwrap();
    close_at(minute(0) + 3 * DAY_US).await.unwrap();
    assert_eq!(world.keys(&format!("{prefix}bme680/temperature/raw/")).await.len(), 0);
    // Only the per-minute values remain.
    let all = history(minute(0), minute(150), 5_000).await;
    assert_eq!(all["mean"], json!(expected));
    world.realm.shutdown().await.unwrap();
}

#[tokio::test]
async fn clock_ahead_of_the_log_compacts_hours_but_does_not_expire_history() {
    let world = World::new(crate::grants()).await;
    let recorder = world.recorder("kitchen");
    let now_us = store::now_us();
    let series: Series = "kitchen/bme680/temperature".parse().unwrap();
    let raw = |time_us| crate::series::Level::Raw.key(&series, time_us);
    let old = raw(now_us - 10 * DAY_US);
    let young = raw(now_us - 2 * DAY_US);
    let puts = [&old, &young].map(|key| sys::put(key.as_str(), run::encode::<Point>(&[])));
    world.realm.submit_as(&key(1), puts.into()).await.unwrap();
    for time_us in [now_us + 365 * DAY_US, now_us, now_us + HOUR_US] {
        recorder.record_at(vec![measured("temperature", 1.0, time_us)], time_us).await.unwrap();
        recorder.settle().await;
    }
    let kept = world.keys("/readings-history/kitchen/bme680/temperature/raw/").await;
    assert_eq!(kept, [young, raw(now_us)]);
    world.realm.shutdown().await.unwrap();
}

#[tokio::test]
async fn restart_resumes_the_current_hour_under_the_same_name() {
    let world = World::new(crate::grants()).await;
    let now_us = store::now_us();
    let at = |n: u64| now_us + n * SECOND_US;
    let recorder = world.recorder("kitchen");
    recorder.record_at(vec![measured("temperature", 1.0, at(0))], at(0)).await.unwrap();
    recorder.settle().await;
    drop(recorder);
    let world = world.reopen().await;
    let recorder = world.recorder("attic");
    recorder.record_at(vec![measured("temperature", 2.0, at(5))], at(5)).await.unwrap();
    // A late measurement is added to the history but does not become the latest reading.
    recorder.record_at(vec![measured("temperature", 1.5, at(2))], at(6)).await.unwrap();
    assert_eq!(recorder.node().await.as_deref(), Some("kitchen"));
    let input = json!({"series": "kitchen/bme680/temperature", "from_us": at(0), "to_us": at(9)});
    let chart = world.call("query:readings.history.v1", input).await.unwrap();
    assert_eq!(chart["mean"], json!([1.0, 1.5, 2.0]));
    let listed = world.call("query:readings.list.v1", json!({})).await.unwrap();
    assert_eq!(listed["readings"][0]["value"], 2.0);
    // A second machine gets a different name while the first is still a member.
    let other = Recorder::open(Arc::clone(&world.realm), key(1), "kitchen".into());
    other.record(vec![measured("temperature", 2.0, now_us)]).await.unwrap();
    assert_eq!(other.node().await.as_deref(), Some("kitchen-2"));
    world.realm.shutdown().await.unwrap();
}

#[tokio::test]
async fn missing_grant_buffers_readings() {
    let world = World::new(Vec::new()).await;
    let recorder = world.recorder("kitchen");
    let now_us = store::now_us();
    for n in 0..3 {
        let time_us = now_us + n * SECOND_US;
        let cycle = vec![measured("temperature", n as f64, time_us)];
        let error = recorder.record_at(cycle, time_us).await.unwrap_err();
        assert_eq!(error.kind, Kind::Denied, "{error}");
        assert!(error.message.ends_with("wait in memory"), "{error}");
    }
    let grants = crate::grants().iter().map(sys::grant).collect();
    world.realm.submit_as(&key(1), grants).await.unwrap();
    recorder.record_at(Vec::new(), now_us + 3 * SECOND_US).await.unwrap();
    assert_eq!(world.keys("/readings-history/kitchen/.open/").await.len(), 3);
    world.realm.shutdown().await.unwrap();
}

#[tokio::test]
async fn added_cycles_are_written_with_the_next_recorded_one() {
    let world = World::new(crate::grants()).await;
    let recorder = world.recorder("kitchen");
    let now_us = store::now_us();
    for n in 0..2 {
        recorder.add(vec![measured("temperature", 20.0, now_us + n)]).await.unwrap();
    }
    assert_eq!(world.keys("/readings").await, Vec::<String>::new());
    recorder.record(Vec::new()).await.unwrap();
    assert_eq!(world.keys("/readings-history/kitchen/.open/").await.len(), 2);
    world.realm.shutdown().await.unwrap();
}

#[tokio::test]
async fn plugin_with_too_many_series_does_not_affect_others() {
    let world = World::new(crate::grants()).await;
    let recorder = world.recorder("kitchen");
    let now_us = store::now_us();
    let mut cycle: Vec<_> = (0..100_000).map(|n| measured(&format!("x{n}"), 1.0, now_us)).collect();
    cycle.push(Measurement { plugin: "good".into(), ..measured("temperature", 21.0, now_us) });
    cycle.push(Measurement { plugin: "good".into(), ..measured("temperature", 22.0, now_us) });
    recorder.record(Vec::new()).await.unwrap();
    let error = recorder.record(cycle).await.unwrap_err();
    assert!(
        error.message.contains("64 series") && error.message.contains("more were rejected"),
        "{error}"
    );
    let keys = world.keys("/readings/kitchen/").await;
    assert_eq!((keys.len(), keys[64].as_str()), (65, "/readings/kitchen/good/temperature"));
    world.realm.shutdown().await.unwrap();
}

#[tokio::test]
async fn a_feed_reports_changed_and_stale_readings() {
    let world = World::new(crate::grants()).await;
    let recorder = world.recorder("kitchen");
    let now_us = store::now_us();
    let names = |readings: &crate::NewReadings| {
        let named =
            readings.readings.iter().map(|reading| format!("{} {}", reading.name, reading.stale));
        named.collect::<Vec<_>>().join(", ")
    };
    recorder.record(vec![measured("a", 1.0, now_us), measured("b", 1.0, now_us)]).await.unwrap();
    let mut feed = Feed::new(Arc::clone(&world.realm));
    assert_eq!(names(&feed.next().await.unwrap()), "a false, b false");
    assert_eq!(names(&feed.next().await.unwrap()), "");
    // This reading is immediately stale, because three of its intervals have passed.
    let old = Measurement { interval_us: 100_000, ..measured("b", 2.0, now_us + 1) };
    recorder.record(vec![old]).await.unwrap();
    let told = loop {
        let told = names(&feed.next().await.unwrap());
        if told.ends_with("true") {
            break told;
        }
        tokio::task::yield_now().await;
    };
    assert_eq!(told, "b true");
    world.realm.shutdown().await.unwrap();
}

#[tokio::test]
async fn corrupt_history_error_includes_the_key() {
    let world = World::new(crate::grants()).await;
    let second = store::now_us() / HOUR_US * 3_600;
    let key = format!("/readings-history/a/b/c/minute/{:010}", second / 86_400 * 86_400);
    world.realm.submit_as(&self::key(1), vec![sys::put(key.as_str(), "nonsense")]).await.unwrap();
    let error =
        world.call("query:readings.history.v1", json!({"series": "a/b/c"})).await.unwrap_err();
    assert!(error.message.contains(&key), "{error}");
    assert_eq!(run::decode::<Point>(b"nonsense"), Err(crate::varint::Damaged));
    world.realm.shutdown().await.unwrap();
}
