//! Workload that moves a series back and forth across an automation's threshold. Each crossing must trigger exactly one
//! switching, and the target key must reflect the last one.
//!
//! The threshold is 0, and crossing N has the value N if odd and -N if even, so each history event identifies its
//! crossing.

use super::{Work, value_at};
use crate::lots::Lots;
use althing_client::Client;
use althing_operations::Freshness::Linearizable;
use althing_protocol::{Error, Result};
use althing_testing::until;
use futures::future::BoxFuture;
use serde_json::{Value, json};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};
use tokio::time::sleep;

const NAME: &str = "dry";
const SERIES: &str = "cellar/dht22/humidity";
/// The key that simulates the switched device.
const PLUG: &str = "/plug";
/// Reading interval of ten years, so that clock skew never makes the reading stale.
const INTERVAL_US: u64 = 10 * 365 * 86_400 * 1_000_000;
/// How long one step waits for a switching. The next step keeps waiting, perhaps at another node.
const WAIT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

fn reading_key() -> String {
    format!("/readings/{SERIES}")
}

/// Returns the expected device state after `crossing`.
fn state(crossing: u64) -> &'static str {
    if crossing.is_multiple_of(2) { "off" } else { "on" }
}

/// Writes a crossing with compare-and-swap, so that a delayed request cannot revert the series.
async fn cross(node: &Client, crossing: u64, expected: Value) -> Result<()> {
    let value = if state(crossing) == "on" { crossing as i64 } else { -(crossing as i64) };
    let time_us = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_micros() as u64;
    let reading = json!({
        "value": value, "unit": "%", "quality": "good", "time_us": time_us, "interval_us": INTERVAL_US,
    });
    let input = json!({"key": reading_key(), "value": reading.to_string(), "expected": expected});
    node.call("action:kv.cas.v1", input, Linearizable).await.map(drop)
}

/// One node's view of the series, the automation and the device.
#[derive(Debug)]
struct Sight {
    crossing: u64,
    /// Log index at which the crossing was written.
    revision: u64,
    /// The crossings in the automation's bounded history.
    switched: Vec<u64>,
    owes: bool,
    plug: Option<String>,
}

impl Sight {
    async fn at(node: &Client) -> Result<Self> {
        let (reading, revision) = value_at(node, &reading_key()).await?.unwrap();
        let reading: Value = serde_json::from_str(&reading).unwrap();
        let crossing = reading["value"].as_i64().unwrap().unsigned_abs();
        let shown = node.call("query:automation.show.v1", json!({"name": NAME}), Linearizable);
        let shown = shown.await?;
        let switched = shown["history"].as_array().unwrap().iter().filter_map(switched).collect();
        let plug = value_at(node, PLUG).await?.map(|(value, _)| value);
        Ok(Self { crossing, revision, switched, owes: shown["owes"] == true, plug })
    }

    fn is_recorded(&self) -> bool {
        self.switched.last() == Some(&self.crossing)
    }

    fn has_reached_device(&self) -> bool {
        self.is_recorded() && !self.owes && self.plug.as_deref() == Some(state(self.crossing))
    }

    /// Returns an error message if the history skips or repeats a crossing.
    fn disorder(&self) -> Option<String> {
        let pair = self.switched.windows(2).find(|pair| pair[1] != pair[0] + 1)?;
        Some(format!("the history has crossing {} after {}", pair[1], pair[0]))
    }
}

/// Returns the crossing that triggered a switching event, or 0 if the event has no value.
fn switched(event: &Value) -> Option<u64> {
    let value = event["text"].as_str()?.split_once("(now ").map(|(_, rest)| rest);
    let value = value.and_then(|rest| rest.split(' ').next()?.parse::<i64>().ok());
    (event["kind"] == "on" || event["kind"] == "off").then(|| value.map_or(0, i64::unsigned_abs))
}

pub(super) struct Automation {
    /// The last crossing that was acknowledged.
    crossing: u64,
    acknowledged: usize,
    /// Ordering errors seen during the run, which will have dropped out of the history by the final check.
    disorders: Vec<String>,
}

impl Automation {
    /// Writes the first crossing, and sets the automation. The caller of `node` must be able to grant.
    pub(super) async fn new(node: &Client) -> Self {
        until("the series has a reading", async || {
            cross(node, 1, json!({"absent": true})).await.is_ok()
                || matches!(value_at(node, &reading_key()).await, Ok(Some(_)))
        })
        .await;
        let switch = |value| json!({"operation": "action:kv.put.v1", "input": {"key": PLUG, "value": value}});
        let when = json!({"kind": "limit", "series": SERIES, "above": 0});
        let rule = json!({"name": NAME, "when": when, "on": switch("on"), "off": switch("off")});
        until("the automation is set", async || {
            node.call("action:automation.set.v1", rule.clone(), Linearizable).await.is_ok()
        })
        .await;
        Self { crossing: 1, acknowledged: 1, disorders: Vec::new() }
    }

    /// Waits for the last crossing to be handled, then crosses again. With `is_hasty`, does not wait for the device, so
    /// a switching may be superseded in flight.
    async fn request(&mut self, node: &Client, is_hasty: bool) -> Result<()> {
        let begun = Instant::now();
        let mut sight = Sight::at(node).await?;
        while !(sight.has_reached_device() || is_hasty && sight.is_recorded()) {
            if begun.elapsed() > WAIT {
                return Err(Error::unavailable("the last crossing is not switched yet"));
            }
            sleep(POLL_INTERVAL).await;
            sight = Sight::at(node).await?;
        }
        if let Some(line) = sight.disorder().filter(|line| !self.disorders.contains(line)) {
            self.disorders.push(line);
        }
        cross(node, sight.crossing + 1, json!({"modify": sight.revision})).await?;
        self.crossing = sight.crossing + 1;
        self.acknowledged += 1;
        Ok(())
    }
}

impl Work for Automation {
    fn name(&self) -> &'static str {
        "crossings for the automation"
    }

    fn step<'a>(&'a mut self, node: &'a Client, lots: &'a mut Lots) -> BoxFuture<'a, Result<()>> {
        Box::pin(self.request(node, lots.once_in(3)))
    }

    fn acknowledged(&self) -> usize {
        self.acknowledged
    }

    fn open<'a>(&'a self, node: &'a Client) -> BoxFuture<'a, usize> {
        Box::pin(async move {
            usize::from(!Sight::at(node).await.is_ok_and(|sight| sight.has_reached_device()))
        })
    }

    fn differences<'a>(&'a self, node: &'a Client) -> BoxFuture<'a, Vec<String>> {
        Box::pin(async move {
            let sight = Sight::at(node).await.unwrap();
            let last = self.crossing;
            let is_done = sight.crossing >= last && sight.has_reached_device();
            let undone = (!is_done).then(|| format!("after crossing {last}: {sight:?}"));
            undone.into_iter().chain(sight.disorder()).collect()
        })
    }

    fn conclude<'a>(&'a self, _: &'a [Client]) -> BoxFuture<'a, Vec<String>> {
        Box::pin(async move { self.disorders.clone() })
    }
}
