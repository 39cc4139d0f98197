//! Measures memory card wear from recording, and the cost of a chart. Runs only on request: `cargo test -p
//! althing-readings --lib -- --ignored --nocapture wear`.

use super::tests::{World, key, measured};
use super::*;
use crate::run::{self, Head, Row, Run};
use crate::series::Level;
use crate::store::Write;
use crate::submit::submit;
use serde_json::json;
use std::{collections::BTreeMap, fs};

const SERIES: u64 = 30;
const CYCLE_US: u64 = 5_000_000;
const CYCLES: u64 = 36;

/// The bytes that this process has written to disk.
fn written() -> u64 {
    let io = fs::read_to_string("/proc/self/io").unwrap();
    let line = io.lines().find_map(|line| line.strip_prefix("write_bytes: "));
    line.unwrap().parse().unwrap()
}

fn cycle(n: u64, time_us: u64) -> Vec<Measurement> {
    let series = (0..SERIES).map(|series| Measurement {
        plugin: format!("plugin{}", series / 4),
        interval_us: CYCLE_US,
        ..measured(
            &format!("name{series}"),
            ((n * 7 + series * 31) % 1_000) as f64 / 100.0,
            time_us,
        )
    });
    series.collect()
}

#[tokio::test]
#[ignore = "takes three minutes"]
async fn thirty_series_write_less_than_a_gigabyte_a_day() {
    let world = World::new(crate::grants()).await;
    let recorder = world.recorder("kitchen");
    recorder.record(cycle(0, store::now_us())).await.unwrap();
    recorder.settle().await;
    let idle = written();
    let mut ticks = tokio::time::interval(Duration::from_micros(CYCLE_US));
    ticks.tick().await;
    for n in 0..CYCLES {
        ticks.tick().await;
        recorder.record(cycle(n, store::now_us())).await.unwrap();
    }
    let cycles = (written() - idle) * 17_280 / CYCLES;

    // Measure the cost of compacting a synthetic hour.
    let hour_us = (store::now_us() / HOUR_US + 1) * HOUR_US;
    for n in 0..720 {
        let time_us = hour_us + n * CYCLE_US;
        recorder.record_at(cycle(n, time_us), time_us).await.unwrap();
        recorder.settle().await;
    }
    tokio::time::sleep(Duration::from_secs(8)).await;
    let before = written();
    let time_us = hour_us + HOUR_US;
    recorder.record_at(cycle(0, time_us), time_us).await.unwrap();
    recorder.settle().await;
    world.realm.shutdown().await.unwrap();
    let hours = (written() - before) * 24;
    let megabytes = |bytes: u64| bytes / 1_000_000;
    println!("cycles: {} MB a day, hours: {} MB a day", megabytes(cycles), megabytes(hours));
    assert!(cycles + hours < 1_000_000_000);
}

/// Number of hours spanned by 100 million readings at five-second intervals.
const HOURS: u64 = 100_000_000 / 720;

#[tokio::test]
#[ignore = "its time says something only if nothing else runs"]
async fn a_chart_of_a_hundred_million_readings_is_quick() {
    let world = World::new(crate::grants()).await;
    let series: Series = "kitchen/bme680/temperature".parse().unwrap();
    let end_us = store::now_us() / HOUR_US * HOUR_US;
    let begin_us = end_us - HOURS * HOUR_US;
    let mut keys: BTreeMap<String, Vec<Run<Row>>> = BTreeMap::new();
    for hour in 0..HOURS {
        let time_us = begin_us + hour * HOUR_US;
        let mean = (hour * 7_919 % 3_000) as f64 / 100.0 + 0.0037;
        let row = Row { time_us, mean, min: mean.floor(), max: mean.ceil(), count: 720 };
        let head = Head { unit: "°C".into(), interval_us: CYCLE_US, simulated: false };
        run::push(keys.entry(Level::Hour.key(&series, time_us)).or_default(), &head, row);
    }
    let writes = keys.into_iter().map(|(key, rows)| Write::put(key, run::encode(&rows)));
    submit(&world.realm, &key(1), writes.collect()).await.unwrap();
    let input = json!({"series": series.to_string(), "from_us": begin_us, "to_us": end_us});
    let begun = Instant::now();
    let chart = world.call("query:readings.history.v1", input).await.unwrap();
    let took = begun.elapsed();
    println!("{} values in {took:?}", chart["mean"].as_array().unwrap().len());
    let most = if cfg!(debug_assertions) { 2_000 } else { 100 };
    assert!(took < Duration::from_millis(most), "{took:?}");
    world.realm.shutdown().await.unwrap();
}
