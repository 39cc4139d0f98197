//! (x) Key writes while the same nodes transfer chunks.

use super::{
    data::{Data, Kind},
    put, settle, speed,
};
use crate::{
    Bench,
    aims::{self, Bound, Comparison, Rounds, Target},
    cluster::members::Cluster,
    load::{self, Done, Sample, Window},
    node::Node,
    say,
    table::{Limit, Row, time},
};
use althing_client::Client;
use althing_operations::Freshness;
use anyhow::{Context, Result};
use serde_json::json;
use std::{
    fs,
    sync::atomic::{AtomicBool, Ordering},
    thread,
    time::Instant,
};

/// Fraction of key write throughput that should remain during a capsule put.
const RATE: Target = Target::Aim(Bound::AtLeast(0.7));
/// The factor by which a put may increase the p99 of writes.
const P99: Target = Target::Guard(Bound::AtMost(4.0));
/// The factor by which a repair may increase the p99 of writes.
const STRETCH_MAX: f64 = 2.0;

pub(crate) fn beside_put(bench: &mut Bench) -> Result<()> {
    say("x: writes beside a put");
    let data = Data::write(
        bench,
        Kind::Random,
        if bench.is_glimpse() { 2 } else { bench.count(128, 64) },
    )?;
    let cluster = bench.runtime.block_on(Cluster::start(bench, "capsules-cluster", &[]))?;
    let leader = bench.runtime.block_on(cluster.leader())?;
    let policy = bench.place("apart.yaml");
    fs::write(&policy, "dedupe: false")?;
    cluster.founder().althing(&["policy", "set", "/", &policy.to_string_lossy()])?;
    // A single client needs longer to yield a p99, and the window should include the end of a put.
    let window = aims::window(bench);
    let window = Window { measured: 2 * window.measured, ..window };
    let mut busy = Rounds::new("beside a put");
    let mut alone = Rounds::new("alone");
    let mut puts = Vec::new();
    for _ in aims::rounds(bench) {
        let (sample, speeds) = while_putting(leader, &data, || write_keys(bench, leader, window))?;
        busy.push(sample);
        puts.extend(speeds);
        settle(bench, leader)?;
        bench.flush_disk()?;
        alone.push(write_keys(bench, leader, window)?);
    }
    let work = "three nodes, writes of keys, 1 client";
    bench.table.extend([&busy, &alone].into_iter().filter_map(|rounds| rounds.row('x', work)));
    // Report the put's speed too, to reveal whether key writes starve it.
    let put =
        aims::median(puts).map(|put| Row::new('x', "that put, with three copies", speed(put)));
    bench.table.extend(put);
    let work = "three nodes, writes of keys beside a put at full speed";
    bench.table.compare(Comparison::new(work, busy.rates(), alone.rates(), RATE));
    let work = "the p99 of writes of keys beside a put";
    bench.table.compare(Comparison::new(work, busy.p99(), alone.p99(), P99));
    cluster.stop()
}

/// Puts `data` repeatedly until `load` ends. Also returns the speed of each put.
fn while_putting(
    node: &Node,
    data: &Data,
    load: impl FnOnce() -> Result<Sample>,
) -> Result<(Sample, Vec<f64>)> {
    let is_over = AtomicBool::new(false);
    thread::scope(|scope| {
        let puts = scope.spawn(|| {
            let mut speeds = vec![put(node, data, "/file")?];
            while !is_over.load(Ordering::Relaxed) {
                speeds.push(put(node, data, "/file")?);
            }
            anyhow::Ok(speeds)
        });
        let sample = load();
        is_over.store(true, Ordering::Relaxed);
        let speeds = puts.join().ok().context("the thread that puts")??;
        Ok((sample?, speeds))
    })
}

/// Measures one client writing a key in a loop.
pub(super) fn write_keys(bench: &Bench, node: &Node, window: Window) -> Result<Sample> {
    bench
        .runtime
        .block_on(async { load::run(vec![Writer(node.client(None).await?)], window, &[]).await })
}

/// Builds the regression guard for p99 write latency under background load.
pub(super) fn stretch(quiet: &Sample, busy: &Sample) -> Limit {
    let aim = quiet.quantile(0.99).mul_f64(STRETCH_MAX);
    Limit::at_most(
        format!("{STRETCH_MAX} x its p99, {}", time(aim)),
        busy.quantile(0.99).as_secs_f64(),
        aim.as_secs_f64(),
    )
}

struct Writer(Client);

impl load::Client for Writer {
    async fn next(&mut self) -> Result<Done> {
        let begun = Instant::now();
        self.0
            .call("action:kv.put.v1", json!({"key": "/key", "value": "1"}), Freshness::Local)
            .await?;
        Ok(Done { count: 1, took: begun.elapsed() })
    }
}
