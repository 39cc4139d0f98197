//! Benchmarks sending a day of readings for 30 series to a three-node cluster, and from a spoke to its hub.

use super::TIMEOUT;
use crate::{
    Bench,
    cluster::members::Cluster,
    node::Node,
    table::{Row, rate, thousands, time},
};
use althing_operations::Freshness;
use anyhow::{Context, Result, ensure};
use futures::{StreamExt, TryStreamExt, stream};
use serde_json::{Value, json};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

const SERIES: u64 = 30;
const CYCLES: u64 = 17_280;
const INTERVAL_US: u64 = 5_000_000;
/// Number of series sent concurrently.
const AT_ONCE: usize = 4;

/// A day of readings for the machine `shed`, ending at the current time.
struct Day {
    times_us: Vec<u64>,
}

impl Day {
    fn new(bench: &Bench) -> Result<Self> {
        let now_us = u64::try_from(SystemTime::now().duration_since(UNIX_EPOCH)?.as_micros())?;
        let cycles = 1..=bench.count(CYCLES, 12);
        Ok(Self { times_us: cycles.rev().map(|cycle| now_us - cycle * INTERVAL_US).collect() })
    }

    fn readings(&self) -> u64 {
        SERIES * self.times_us.len() as u64
    }

    /// Imports the day at `node`. Returns the number of new readings.
    async fn import(&self, node: &Node) -> Result<u64> {
        let client = node.client(None).await?;
        let import = async |series: u64| {
            let value = |cycle: u64| (2_000 + series * 10 + cycle * cycle % 89) as f64 / 100.0;
            let input = json!({
                "series": format!("shed/sensors/value-{series}"), "unit": "°C", "interval_us": INTERVAL_US,
                "times_us": self.times_us, "values": (0..self.times_us.len() as u64).map(value).collect::<Vec<_>>(),
            });
            let imported =
                client.call("action:readings.import.v1", input, Freshness::default()).await?;
            imported["added"].as_u64().context("the number of new readings")
        };
        let added = stream::iter(0..SERIES).map(import).buffer_unordered(AT_ONCE);
        added.try_fold(0, async |sum, added| Ok(sum + added)).await
    }
}

pub(super) async fn into_three_nodes(bench: &Bench) -> Result<Row> {
    let cluster = Cluster::start(bench, "readings", &[]).await?;
    let day = Day::new(bench)?;
    let begun = Instant::now();
    let added = day.import(cluster.leader().await?).await?;
    let per_second = added as f64 / begun.elapsed().as_secs_f64();
    ensure!(added == day.readings(), "{added} of {} readings were taken", day.readings());
    cluster.stop()?;
    Ok(Row::new('l', "readings imported into three nodes", rate(per_second)))
}

/// Times a spoke's upload to its hub, including process startup.
pub(super) async fn from_a_spoke(bench: &Bench) -> Result<Row> {
    let start = async |name: &str, setting: &str| {
        Node::start(&bench.althing, &bench.place(name), &[setting.to_owned()]).await
    };
    let hub = start("hub", "cluster.role=hub").await?;
    let alone = start("spoke", "cluster.node_id=shed").await?;
    let day = Day::new(bench)?;
    day.import(&alone).await?;
    let key =
        format!("key:{}", standing(&alone).await?["key"].as_str().context("the spoke's key")?);
    hub.althing(&["grant", &key, "sys/put", "--prefix", "/readings/shed"])?;
    let mut launch = alone.launch.clone();
    alone.process.stop()?;

    let hub_url = format!("cluster.hub_url={}/push", hub.endpoint().url);
    launch.settings.extend(["cluster.role=spoke".to_owned(), hub_url]);
    let begun = Instant::now();
    let spoke = launch.start().await?;
    while standing(&spoke).await?["hub"]["state"] != "delivered" {
        ensure!(
            begun.elapsed() < TIMEOUT,
            "the spoke does not deliver: {}",
            standing(&spoke).await?
        );
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    let took = begun.elapsed();
    let missing = day.import(&hub).await?;
    ensure!(missing == 0, "the hub lacks {missing} readings");
    [spoke, hub].into_iter().try_for_each(|node| node.process.stop())?;
    Ok(Row::new(
        'l',
        format!("a spoke delivers {} readings", thousands(day.readings())),
        time(took),
    ))
}

async fn standing(node: &Node) -> Result<Value> {
    Ok(node.client(None).await?.call("query:spoke.list.v1", json!({}), Freshness::Local).await?)
}
