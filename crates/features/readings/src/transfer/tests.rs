//! Tests transfers between two single-node realms.

use super::inbox::HISTORIES_MAX;
use super::parcel::{ITEMS_MAX, Kind, VERSION, put};
use super::*;
use crate::newest::Newest;
use crate::recorder::tests::{World, key, measured};
use crate::run::{self, Head, Point, Run};
use crate::series::{DAY_US, HOUR_US, MINUTE_US, Series};
use crate::{cycle, store, store::now_us};
use althing_operations::Freshness;
use althing_protocol::{sys, v1};
use serde_json::json;
use std::sync::Arc;

const SERIES: &str = "shed/bme680/temperature";

fn inbox(hub: &World) -> Inbox {
    Inbox::new(Arc::clone(&hub.realm), key(200), "shed".into())
}

/// Delivers all keys after the entry `after`. Returns the new cursor and the number of parcels.
async fn deliver(spoke: &World, hub: &World, mut after: u64) -> (u64, usize) {
    let mut outbox = Outbox::new(Arc::clone(&spoke.realm), "shed".into(), after);
    let mut parcels = 0;
    while let Some(Packed { bytes, until }) = outbox.next().await.unwrap() {
        inbox(hub).take(ReadingBatch::decode(&bytes, now_us()).unwrap(), Vec::new()).await.unwrap();
        (after, parcels) = (until, parcels + 1);
    }
    (after, parcels)
}

/// Returns the reading and history keys for `shed`, with their values and revisions.
async fn stored(world: &World) -> Vec<(String, Vec<u8>, u64)> {
    let view = world.realm.view(Freshness::Local).await.unwrap();
    let keys = [world.keys("/readings/shed/").await, world.keys("/readings-history/shed/").await];
    let keys = keys
        .concat()
        .into_iter()
        .filter(|key| !key.ends_with(".machine") && !key.ends_with(".spoke"));
    let pair = |key: String| {
        let stored = store::get(&view, &key).unwrap().unwrap();
        (key, stored.value, stored.modify)
    };
    keys.map(pair).collect()
}

async fn assert_same(spoke: &World, hub: &World) {
    let values = |all: Vec<(String, Vec<u8>, u64)>| {
        all.into_iter().map(|(key, value, _)| (key, value)).collect::<Vec<_>>()
    };
    assert!(values(stored(spoke).await) == values(stored(hub).await));
}

async fn worlds() -> (World, World) {
    (World::new(crate::grants()).await, World::new(crate::grants()).await)
}

fn one(kind: Kind, name: &str, value: &[u8]) -> Vec<u8> {
    let mut bytes = vec![VERSION];
    put(&mut bytes, kind, name, value);
    bytes
}

fn newest(name: &str, value: f64, time_us: u64) -> Vec<u8> {
    let reading = Newest::from(&measured(name, value, time_us));
    one(Kind::Newest, &format!("bme680/{name}"), &reading.to_json())
}

fn points(times_us: impl IntoIterator<Item = u64>) -> Run<Point> {
    let head = Head { unit: "°C".into(), interval_us: 5_000_000, simulated: false };
    Run { head, items: times_us.into_iter().map(|time_us| Point { time_us, value: 1.0 }).collect() }
}

#[tokio::test]
async fn transfer_replicates_all_keys_and_is_idempotent() {
    let (spoke, hub) = worlds().await;
    let begin_us = now_us() - DAY_US;
    // Full-precision floats take nine bytes each, so the day needs several parcels.
    let times_us: Vec<_> = (0..17_280).map(|n| begin_us + n * 5_000_000).collect();
    let values: Vec<_> = (0..17_280).map(|n| f64::from(n).sin()).collect();
    for series in 0..7 {
        let day = json!({
            "series": format!("shed/logger/s{series}"), "interval_us": 5_000_000,
            "times_us": times_us, "values": values,
        });
        spoke.call("action:readings.import.v1", day).await.unwrap();
    }
    let recorder = spoke.recorder("shed");
    recorder.record(vec![measured("temperature", 21.5, now_us())]).await.unwrap();
    recorder.settle().await;
    let (cursor, parcels) = deliver(&spoke, &hub, 0).await;
    assert!(parcels > 1, "{parcels}");
    assert_same(&spoke, &hub).await;
    let before = stored(&hub).await;
    deliver(&spoke, &hub, 0).await;
    assert!(before == stored(&hub).await, "a key was written again");
    assert_eq!(deliver(&spoke, &hub, cursor).await, (cursor, 0));
    recorder.record(vec![measured("temperature", 22.0, now_us())]).await.unwrap();
    assert_eq!(deliver(&spoke, &hub, cursor).await.1, 1);
    assert_same(&spoke, &hub).await;
}

#[tokio::test]
async fn transfer_survives_spoke_compaction_and_hub_compacts_and_expires() {
    let (spoke, hub) = worlds().await;
    let recorder = spoke.recorder("shed");
    let mut cursor = 0;
    for value in [1.0, 2.0, 3.0] {
        recorder.record(vec![measured("temperature", value, now_us())]).await.unwrap();
        recorder.settle().await;
        if value == 1.0 {
            cursor = deliver(&spoke, &hub, 0).await.0;
        }
    }
    let later_us = now_us() + HOUR_US;
    crate::close::run(Arc::clone(&spoke.realm), key(200), "shed".into(), later_us, later_us)
        .await
        .unwrap();
    deliver(&spoke, &hub, cursor).await;
    let asked = json!({"series": SERIES, "from_us": now_us() - 10 * MINUTE_US, "points": 5_000});
    let chart = hub.call("query:readings.history.v1", asked).await.unwrap();
    assert_eq!(chart["max"].as_array().unwrap().last().unwrap(), 3.0);
    inbox(&hub).tidy(later_us).await.unwrap();
    assert_same(&spoke, &hub).await;
    inbox(&hub).tidy(later_us + 8 * DAY_US).await.unwrap();
    assert_eq!(hub.keys(&format!("/readings-history/{SERIES}/raw")).await.len(), 0);
    assert!(!hub.keys(&format!("/readings-history/{SERIES}/minute")).await.is_empty());
}

#[tokio::test]
async fn an_old_reading_never_replaces_a_newer_one() {
    let hub = World::new(crate::grants()).await;
    // The spoke's clock is a little ahead.
    let time_us = now_us() + 30_000_000;
    for bytes in [newest("temperature", 2.0, time_us), newest("temperature", 1.0, time_us - 1)] {
        inbox(&hub)
            .take(ReadingBatch::decode(&bytes, now_us()).unwrap(), Vec::new())
            .await
            .unwrap();
    }
    let listed = hub.call("query:readings.list.v1", json!({})).await.unwrap();
    assert_eq!(listed["readings"][0]["value"], 2.0);
}

#[tokio::test]
async fn invalid_key_does_not_block_other_keys() {
    let (spoke, hub) = worlds().await;
    let future = Newest::from(&measured("x", 1.0, now_us() + DAY_US)).to_json();
    let rubbish = vec![
        sys::put("/readings/shed/bme680/future", future),
        sys::put("/readings/shed/rubbish", "x"),
        sys::put("/readings-history/shed/a/b/raw/1", "x"),
        sys::put("/readings/shed-2/bme680/other", Newest::from(&measured("x", 1.0, 5)).to_json()),
    ];
    spoke.realm.submit_as(&key(1), rubbish).await.unwrap();
    spoke.recorder("shed").record(vec![measured("temperature", 1.0, now_us())]).await.unwrap();
    for after in [0, 1] {
        deliver(&spoke, &hub, after).await;
        assert_eq!(hub.keys("/readings/").await, [format!("/readings/{SERIES}")]);
    }
}

#[tokio::test]
async fn spoke_keeps_its_name_until_its_grant_is_revoked() {
    let hub = World::new(crate::grants()).await;
    let first = key(7).public();
    let second = key(8).public();
    let grant = v1::Grant { subject: format!("key:{first}"), ..crate::grant_at("/readings/shed") };
    hub.realm.submit_as(&key(1), vec![sys::grant(&grant)]).await.unwrap();
    inbox(&hub).open(first, b"note".to_vec()).await.unwrap();
    let taken = inbox(&hub).open(second, Vec::new()).await.unwrap_err();
    assert!(taken.message.contains(&first.to_string()), "{taken}");
    assert_eq!(claim(&hub.realm, &key(200), "shed").await.unwrap(), "shed-2");
    let of_member = Inbox::new(Arc::clone(&hub.realm), key(200), "shed-2".into());
    let taken = of_member.open(second, Vec::new()).await.unwrap_err();
    assert!(taken.message.contains("belongs to a member"), "{taken}");

    let view = hub.realm.view(Freshness::Local).await.unwrap();
    let (id, _) = hub.realm.grant_list(&view).unwrap().pop().unwrap();
    hub.realm.submit_as(&key(1), vec![sys::revoke(id)]).await.unwrap();
    inbox(&hub).open(second, Vec::new()).await.unwrap();
}

#[tokio::test]
async fn series_per_spoke_are_limited() {
    let hub = World::new(crate::grants()).await;
    let readings = (0..65).flat_map(|n| newest(&format!("s{n}"), 1.0, now_us()).split_off(1));
    let many: Vec<_> = (0..=HISTORIES_MAX).map(|n| (format!("p/s{n}"), points([5]))).collect();
    for (bytes, reason) in [
        ([VERSION].into_iter().chain(readings).collect(), "64 series"),
        (one(Kind::Cycle, "5", &cycle::encode(&many)), "4096 series"),
    ] {
        let parcel = ReadingBatch::decode(&bytes, now_us()).unwrap();
        let error = inbox(&hub).take(parcel, Vec::new()).await.unwrap_err();
        assert!(error.message.contains(reason), "{error}");
    }
    assert!(hub.keys("/readings").await.is_empty());
}

#[test]
fn invalid_parcel_is_rejected_with_a_reason() {
    let now_us = 1_790_000_000_000_000;
    let hour = |name: &str, run| one(Kind::Hour, name, &run::encode(&[run]));
    let cycle = |number: u64, time_us| {
        one(Kind::Cycle, &number.to_string(), &cycle::encode(&[("a/b".into(), points([time_us]))]))
    };
    let many = [vec![VERSION], newest("a", 1.0, now_us)[1..].repeat(ITEMS_MAX + 1)].concat();
    for (bytes, reason) in [
        (newest("a", 1.0, now_us + HOUR_US), "future"),
        (hour("a/b", points([now_us + HOUR_US])), "future"),
        (cycle(now_us + HOUR_US, now_us), "future"),
        (cycle(now_us, now_us + HOUR_US), "future"),
        (cycle(now_us, now_us - DAY_US), "outside"),
        (hour("a/b", points([now_us - DAY_US, now_us])), "outside"),
        (hour("../../kitchen/a/b", points([now_us])), "names must have"),
        (hour("a", points([now_us])), "names must have"),
        (hour("a/b", points(1..300_000)), "bytes"),
        (hour("a/b", points(1..1_000_000)), "damaged"),
        (one(Kind::Newest, "a/b", b"{}"), "damaged"),
        (many, "4096 keys"),
        (vec![2], "newer version"),
    ] {
        let error = ReadingBatch::decode(&bytes, now_us).unwrap_err();
        assert!(error.message.contains(reason), "{reason}: {error}");
    }
}

#[test]
fn corrupt_parcels_never_panic() {
    let now_us = 1_790_000_000_000_000;
    let mut whole = newest("a", 1.0, now_us);
    put(&mut whole, Kind::Hour, "a/b", &run::encode(&[points([now_us, now_us + 5])]));
    put(
        &mut whole,
        Kind::Cycle,
        &now_us.to_string(),
        &cycle::encode(&[("a/b".into(), points([now_us]))]),
    );
    ReadingBatch::decode(&whole, now_us).unwrap();
    let mut seed = 19_u64;
    let mut draw = |below: usize| {
        seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (seed >> 33) as usize % below
    };
    for _ in 0..10_000 {
        let mut bytes = whole[..1 + draw(whole.len())].to_vec();
        let at = draw(bytes.len());
        bytes[at] = draw(256) as u8;
        if let Ok(parcel) = ReadingBatch::decode(&bytes, now_us) {
            assert!(
                parcel.measured.iter().all(|name| format!("n/{name}").parse::<Series>().is_ok())
            );
        }
    }
}
