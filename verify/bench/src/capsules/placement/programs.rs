//! Benchmarks three bundled programs: `placement` decisions, `wc` reads and `zfs` snapshots.

use crate::{
    Bench,
    capsules::{MIB, data::Data, put, speed, start, stop},
    load::timed,
    node::Node,
    say,
    table::{Limit, Row, mebibytes, thousands, time},
};
use althing_client::Client;
use althing_operations::Freshness;
use althing_protocol::Hash;
use althing_sandbox::{Engine, EngineOptions, placement};
use anyhow::{Context, Result};
use serde_json::{Value, json};
use std::{
    fs,
    time::{Duration, Instant},
};

const READ_BYTES: u64 = 4 << 10;
/// Number of file names per `zfs` `put` call.
const NAMES_EACH: u64 = 2_500;
const SNAPSHOTS: u64 = 21;
/// Tolerance for treating two snapshots' fuel as equal. Fuel varies slightly because larger numbers have more digits.
const FUEL_RATIO_MAX: f64 = 1.05;

pub(super) fn run(bench: &mut Bench, data: &Data) -> Result<()> {
    decision(bench)?;
    let node = start(bench, "placement-programs", &[])?;
    reads(bench, &node, data)?;
    snapshots(bench, &node)?;
    stop(node)
}

fn decision(bench: &mut Bench) -> Result<()> {
    say("r: a decision");
    let wasm = fs::read(bench.guest("placement")).context("reading the guest placement")?;
    let image = Engine::new(&EngineOptions::default())?.load(&Hash::of(&wasm), &wasm)?;
    let node = |id| placement::Node { id, labels: vec![], free_bytes: 1 << 40, is_absent: false };
    let capsule = placement::Capsule {
        path: "/films/holiday.mp4".into(),
        size: 1_024 * MIB,
        content_type: "video/mp4".into(),
        labels: vec![],
        reads_a_day: 0,
    };
    let facts = placement::Facts { capsule, nodes: (1..=6).map(node).collect(), args: vec![] };
    let times = timed(bench.count(50_000, 200), || Ok(image.decide(&facts)?.map(drop)?))?;
    let at = |quantile| Duration::from_nanos(times.value_at_quantile(quantile));
    let row = Row::new('r', "a decision for six nodes, in the sandbox", time(at(0.5)));
    bench.table.add(row.times(at(0.5), at(0.99)));
    Ok(())
}

fn reads(bench: &mut Bench, node: &Node, data: &Data) -> Result<()> {
    say("r: reads in apply");
    node.deploy(&bench.guest("wc"))?;
    node.althing(&["grant", "program:wc", "sys/get", "--prefix", "/file"])?;
    put(node, data, "/file")?;
    let client = bench.runtime.block_on(node.client(None))?;
    let input = json!({"program": "wc", "method": "count", "args": {"path": "/file"}, "capsules": ["/file"]});
    let mut steps = Vec::new();
    let mut is_done = false;
    while !is_done {
        let (answer, took) = call(bench, &client, input.clone())?;
        steps.push(took);
        is_done = answer["output"]["done"] == true;
    }
    let seconds = steps.iter().sum::<Duration>().as_secs_f64();
    // Exclude the first step, which includes waiting for the voters to fetch the capsule.
    let longest = steps[1..].iter().max().unwrap_or(&steps[0]);
    let goes = format!(
        "{} reads/s, {} instructions, the longest {}, the node's peak {}",
        thousands(((data.bytes / READ_BYTES) as f64 / seconds) as u64),
        steps.len(),
        time(*longest),
        mebibytes(node.process.memory_bytes("VmHWM:")?)
    );
    let row = Row::new('r', "4 KiB reads in apply: wc", speed(data.bytes as f64 / seconds));
    bench.table.add(row.goes(goes));
    Ok(())
}

fn snapshots(bench: &mut Bench, node: &Node) -> Result<()> {
    say("r: snapshots");
    node.deploy(&bench.guest("zfs"))?;
    node.althing(&["zfs", "list", "--yes"])?;
    let client = bench.runtime.block_on(node.client(None))?;
    let seed = bench.place("seed");
    fs::write(&seed, "one capsule with many names")?;
    node.althing(&["file", "put", &seed.to_string_lossy(), "/zfs/seed/file"])?;
    let get = json!({"program": "zfs", "method": "get", "args": {"path": "/zfs/seed/file"}});
    let seed =
        bench.runtime.block_on(client.call("query:program.query.v1", get, Freshness::Local))?;
    let mut of_few = None;
    for (dataset, files) in [("some", 10), ("many", bench.count(1_000_000, 100))] {
        let zfs = |method, args| {
            call(bench, &client, json!({"program": "zfs", "method": method, "args": args}))
        };
        for first in (0..files).step_by(NAMES_EACH as usize) {
            let names = first..files.min(first + NAMES_EACH);
            let paths: Value = names.map(|name| format!("/zfs/{dataset}/{name:07}")).collect();
            zfs("put", json!({"capsule": seed["output"]["id"], "paths": paths}))?;
        }
        let snapshot =
            |name| zfs("snapshot", json!({"dataset": dataset, "name": format!("s{name}")}));
        let mut all = (0..bench.count(SNAPSHOTS, 1)).map(snapshot).collect::<Result<Vec<_>>>()?;
        all.sort_by_key(|(_, took)| *took);
        let (answer, took) = &all[all.len() / 2];
        let fuel = answer["fuel"].as_u64().context("the fuel of a snapshot")?;
        let limit = of_few.replace(fuel).map(|few| {
            Limit::at_most("the fuel for 10 files", fuel as f64, FUEL_RATIO_MAX * few as f64)
        });
        let row = Row::new('r', format!("zfs snapshot of {} files", thousands(files)), time(*took));
        bench.table.add(row.goes(format!("{} fuel", thousands(fuel))).limit(limit));
    }
    Ok(())
}

fn call(bench: &Bench, client: &Client, input: Value) -> Result<(Value, Duration)> {
    let begun = Instant::now();
    let call = client.call("action:program.call.v1", input, Freshness::Local);
    Ok((bench.runtime.block_on(call)?, begun.elapsed()))
}
