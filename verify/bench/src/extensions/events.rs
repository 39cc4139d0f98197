//! Measures throughput and CPU time of event delivery to 1 and 100 extensions.
//!
//! The guests return immediately, so the results show only host overhead. A run ends when all queues are empty.

use super::House;
use crate::{
    Bench,
    node::Node,
    process::cpu_of,
    table::{Limit, Row, rate, time},
};
use althing_operations::text::encode_base64;
use anyhow::{Context, Result, ensure};
use futures::{StreamExt, TryStreamExt, stream};
use serde_json::{Value, json};
use std::{
    fs,
    time::{Duration, Instant},
};
use tokio::time::sleep;

/// The number of events in flight.
const PUBLISHERS: usize = 32;
/// Maximum cost of 100 extensions relative to one.
const FACTOR_MAX: u32 = 2;
const DRAIN_MAX: Duration = Duration::from_secs(120);

struct Run {
    per_second: f64,
    cpu_each: Duration,
}

pub(super) async fn rows(bench: &Bench) -> Result<Vec<Row>> {
    let probe = bench.guests.with_file_name("extensions").join("probe.wasm");
    let component = fs::read(probe).context("`cargo xtask guests` builds it: probe.wasm")?;
    let settings = ["limits.rate_per_second=10000000".to_owned()];
    let node = Node::start(&bench.althing, &bench.place("events"), &settings).await?;
    let house = House { client: node.client(None).await?, node, component };
    let span = bench.time(Duration::from_secs(10));
    let many = bench.count(100, 3);
    house.add_hearer(0).await?;
    let one = house.publish(span, |_| "all".into()).await?;
    for number in 1..many {
        house.add_hearer(number).await?;
    }
    let all = house.publish(span, |_| "all".into()).await?;
    let apart = house.publish(span, |number| format!("own/{}", number % many)).await?;
    let row = |what: String, run: &Run| {
        let cost = format!("{} of the node's processors for an event", time(run.cpu_each));
        Row::new('o', what, rate(run.per_second)).goes(cost)
    };
    let most = one.cpu_each * FACTOR_MAX;
    let limit = Limit::at_most(time(most), apart.cpu_each.as_secs_f64(), most.as_secs_f64());
    let rows = vec![
        row("events to 1 extension".into(), &one),
        row(format!("events, each to all of {many} extensions"), &all),
        row(format!("events, each to one of {many} extensions"), &apart).limit(limit),
    ];
    house.node.process.stop().map(|()| rows)
}

impl House {
    async fn add_hearer(&self, number: u64) -> Result<()> {
        let name = format!("ear-{number}");
        let bytes = json!({"path": "/.althing/extensions", "upload": name, "data_base64": encode_base64(&self.component)});
        let size = &self.call("action:capsule.append.v1", bytes).await?["offset"];
        let manifest = json!({"name": name, "topics": ["all", format!("own/{number}")], "settings": {"quiet": ""}});
        let package = json!({"manifest": manifest, "upload": {"name": name, "size": size}});
        let staged = &self.call("action:extension.stage.v1", package).await?["staged"];
        let grants: Value =
            items(&staged["requests"]).flat_map(|it| items(&it["grants"])).cloned().collect();
        let answer = json!({"name": name, "accept": staged["id"], "grants": grants});
        let shown = self.call("action:extension.activate.v1", answer).await?;
        ensure!(shown["state"] == "running", "{name} does not run: {shown}");
        Ok(())
    }

    async fn publish(&self, span: Duration, topic: impl Fn(u64) -> String) -> Result<Run> {
        let cpu = || cpu_of(&[self.node.process.id()]);
        let before = cpu()?;
        let begun = Instant::now();
        let calls = stream::iter((0..).take_while(|_| begun.elapsed() < span)).map(|number| {
            let event = json!({"topic": topic(number), "payload": {"number": number}});
            self.call("action:events.publish.v1", event)
        });
        let events =
            calls.buffer_unordered(PUBLISHERS).try_fold(0_u32, async |sum, _| Ok(sum + 1)).await?;
        while !self.has_delivered().await? {
            ensure!(begun.elapsed() < DRAIN_MAX, "the queues do not become empty");
            sleep(Duration::from_millis(100)).await;
        }
        let per_second = f64::from(events) / begun.elapsed().as_secs_f64();
        Ok(Run { per_second, cpu_each: (cpu()? - before) / events.max(1) })
    }

    async fn has_delivered(&self) -> Result<bool> {
        let list = self.call("query:extension.list.v1", json!({})).await?;
        let is_done = |one: &Value| {
            let lag = &one["instances"][0]["lag"];
            one["state"] == "running" && lag["events"] == 0 && lag["entries"] == 0
        };
        Ok(items(&list["extensions"]).all(is_done))
    }
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}
