//! Workload that polls each board's latest temperature. Every observed reading must remain in the history.

use super::Work;
use crate::{load::items, lots::Lots, soak::house::NODES};
use althing_client::Client;
use althing_operations::Freshness;
use althing_protocol::Result;
use althing_testing::until;
use futures::future::BoxFuture;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The time span and number of steps of one history query. Each step is shorter than a sensor's interval.
const WINDOW_US: u64 = 1_000_000_000;
const POINTS: u64 = 5_000;

/// Observed readings (time to value), keyed by series and time window.
pub(super) struct Readings(BTreeMap<(String, u64), BTreeMap<u64, f64>>);

/// Extracts the series, time and value of each good-quality temperature reading.
fn temperatures(items: &[Value]) -> impl Iterator<Item = (&str, u64, f64)> {
    items.iter().filter_map(|item| {
        let series = item["key"].as_str()?.strip_prefix("/readings/")?;
        let reading: Value = serde_json::from_str(item["value"].as_str()?).ok()?;
        let time_us = reading["time_us"].as_u64()?;
        let value = reading["value"].as_f64()?;
        series.ends_with("/bme280/temperature").then_some((series, time_us, value))
    })
}

impl Readings {
    /// Creates the workload once every board is producing readings.
    pub(super) async fn new(node: &Client) -> Self {
        let measuring = async || temperatures(&items(node, "/readings/").await).count();
        until("each board measures", async || measuring().await == NODES).await;
        Self(BTreeMap::new())
    }
}

/// Whether a row of `chart` covers this reading. After a backward clock jump, a row may merge two readings.
fn has(chart: &Value, time_us: u64, value: f64) -> bool {
    let step_us = chart["step_us"].as_u64().unwrap();
    let times = chart["times_us"].as_array().unwrap().iter().map(|time| time.as_u64().unwrap());
    times.enumerate().filter(|(_, row_us)| row_us.abs_diff(time_us) <= step_us).any(|(row, _)| {
        let bounds = chart["min"][row].as_f64().zip(chart["max"][row].as_f64());
        bounds.is_some_and(|(min, max)| (min - 1e-6..=max + 1e-6).contains(&value))
    })
}

impl Work for Readings {
    fn name(&self) -> &'static str {
        "readings"
    }

    fn step<'a>(&'a mut self, node: &'a Client, _: &'a mut Lots) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let input = json!({"prefix": "/readings/", "limit": 1000});
            let page = node.call("query:kv.list.v1", input, Freshness::Linearizable).await?;
            for (series, time_us, value) in temperatures(page["items"].as_array().unwrap()) {
                let window = (series.to_owned(), time_us / WINDOW_US);
                self.0.entry(window).or_default().insert(time_us, value);
            }
            Ok(())
        })
    }

    fn acknowledged(&self) -> usize {
        self.0.values().map(BTreeMap::len).sum()
    }

    fn differences<'a>(&'a self, node: &'a Client) -> BoxFuture<'a, Vec<String>> {
        Box::pin(async move {
            let mut lines = Vec::new();
            for ((series, window), shown) in &self.0 {
                let from_us = window * WINDOW_US;
                let to_us = (window + 1) * WINDOW_US;
                let input =
                    json!({"series": series, "from_us": from_us, "to_us": to_us, "points": POINTS});
                let chart = node.call("query:readings.history.v1", input, Freshness::Local);
                let chart = chart.await.unwrap();
                let lost = shown.iter().filter(|(time_us, value)| !has(&chart, **time_us, **value));
                lines.extend(lost.map(|(us, value)| format!("{series}: lacks {value} at {us} us")));
            }
            lines
        })
    }
}
