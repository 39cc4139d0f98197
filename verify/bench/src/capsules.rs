//! (n) Benchmarks capsule puts, gets and transforms, per stage and end to end, against restic and rclone.

mod beside;
pub(crate) mod data;
pub(crate) mod loads;
pub(crate) mod placement;
mod stages;
mod transforms;

use crate::{
    Bench,
    node::Node,
    say,
    table::{Limit, Row, mebibytes, thousands, time},
};
use althing_client::Endpoint;
use althing_operations::Freshness;
use anyhow::{Context, Result, ensure};
use data::{Data, Kind};
use serde_json::json;
use std::{
    fs, thread,
    time::{Duration, Instant},
};

pub(crate) const MIB: u64 = 1 << 20;
const SETTLE_TIMEOUT: Duration = Duration::from_secs(30 * 60);
const POLL: Duration = Duration::from_millis(200);

pub(crate) fn run(bench: &mut Bench) -> Result<()> {
    let node = start(bench, "capsules", &[])?;
    for kind in [Kind::Random, Kind::Text] {
        let data = Data::write(bench, kind, bench.count(1_024, 2))?;
        whole(bench, &node, &data)?;
    }
    stop(node)?;
    transforms::run(bench)?;
    memory(bench)
}

fn whole(bench: &mut Bench, node: &Node, data: &Data) -> Result<()> {
    let name = format!("{} MiB {}", thousands(data.bytes / MIB), data.kind.name());
    say(format_args!("n: {name}"));
    let (of_put, of_get) = stages::measure(bench, data)?;
    let put_speed = put(node, data, "/first")?;
    let got = get(bench, node, "/first", data.bytes)?;
    for (verb, measured, stages) in [("put", put_speed, of_put), ("get", got.speed, of_get)] {
        let slowest = stages.slowest();
        let limit = Limit::beside(format!("slowest stage, {}", speed(slowest)), measured, slowest);
        bench.table.add(
            Row::new('n', format!("{verb} {name}"), speed(measured))
                .goes(stages.shown())
                .limit(limit),
        );
    }
    bench.table.add(Row::new('n', "first byte of that get", time(got.first_byte)));
    let again = put(node, data, "/second")?;
    bench.table.add(Row::new('n', "put of the same bytes again", speed(again)));
    beside::run(bench, data, put_speed, got.speed)
}

/// Measures a fresh node's peak memory during a put and get of ten times the usual size.
fn memory(bench: &mut Bench) -> Result<()> {
    say("n: memory");
    let node = start(bench, "capsules-memory", &[])?;
    let data = Data::write(bench, Kind::Random, bench.count(10_240, 2))?;
    let put = put(&node, &data, "/large")?;
    let got = get(bench, &node, "/large", data.bytes)?;
    let peak = node.process.memory_bytes("VmHWM:")?;
    let what = format!("most memory of a node for {} MiB", thousands(data.bytes / MIB));
    let goes = format!("put {}, get {}", speed(put), speed(got.speed));
    bench.table.add(Row::new('n', what, mebibytes(peak)).goes(goes));
    stop(node)
}

pub(crate) fn start(bench: &Bench, name: &str, settings: &[String]) -> Result<Node> {
    bench.runtime.block_on(Node::start(&bench.althing, &bench.place(name), settings))
}

pub(crate) fn stop(node: Node) -> Result<()> {
    node.process.stop()?;
    fs::remove_dir_all(&node.launch.data).context("removing a directory")
}

/// Runs `althing file put` and returns its throughput in bytes per second.
pub(crate) fn put(node: &Node, data: &Data, path: &str) -> Result<f64> {
    data.speed_of(|| node.althing(&["file", "put", &data.file.to_string_lossy(), path]))
}

/// Waits until all capsules are fully replicated and no background work is pending.
fn settle(bench: &Bench, node: &Node) -> Result<()> {
    let begun = Instant::now();
    let client = bench.runtime.block_on(node.client(None))?;
    loop {
        let health = client.call("query:capsule.health.v1", json!({}), Freshness::Linearizable);
        let health = bench.runtime.block_on(health)?;
        if health["is_settled"] == true {
            return Ok(());
        }
        ensure!(begun.elapsed() < SETTLE_TIMEOUT, "the capsules do not come to rest: {health}");
        thread::sleep(POLL);
    }
}

/// Measurements from one HTTP download.
struct Download {
    speed: f64,
    first_byte: Duration,
}

fn get(bench: &Bench, node: &Node, path: &str, expected: u64) -> Result<Download> {
    download(bench, node.endpoint(), &format!("/v1/capsules{path}"), expected)
}

fn download(bench: &Bench, server: &Endpoint, path: &str, expected: u64) -> Result<Download> {
    bench.runtime.block_on(async {
        let begun = Instant::now();
        let mut body = server.get(path).await?;
        let mut bytes = 0;
        let mut first_byte = None;
        while let Some(piece) = body.next().await? {
            first_byte.get_or_insert_with(|| begun.elapsed());
            bytes += piece.len() as u64;
        }
        ensure!(bytes == expected, "{path}: gave {bytes} bytes, not {expected}");
        Ok(Download {
            speed: bytes as f64 / begun.elapsed().as_secs_f64(),
            first_byte: first_byte.unwrap_or_default(),
        })
    })
}

/// Formats a throughput, like `1,234 MB/s`.
pub(crate) fn speed(bytes_per_second: f64) -> String {
    format!("{} MB/s", thousands((bytes_per_second / 1e6) as u64))
}
