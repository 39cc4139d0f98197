//! Reads through an identity transform, compared with plain reads.

use super::{
    data::{Data, Kind},
    get, put, speed, start, stop,
};
use crate::{
    Bench,
    node::Node,
    say,
    table::{Limit, Row, time},
};
use althing_operations::Freshness;
use althing_transforms::identity;
use anyhow::{Result, ensure};
use serde_json::json;
use std::{
    fs,
    time::{Duration, Instant},
};

const MEASURE_TIMEOUT: Duration = Duration::from_secs(300);

pub(super) fn run(bench: &mut Bench) -> Result<()> {
    say("n: transforms");
    let data = Data::write(bench, Kind::Random, bench.count(1_024, 2))?;
    for (what, module, cache_bytes) in [
        ("get through an identity of ABI v0", identity::V0, 0),
        ("get through an identity of ABI v1", identity::V1, 0),
        ("get of a cached result", identity::V0, 4 * data.bytes),
    ] {
        let node =
            start(bench, "capsules-transforms", &[format!("capsules.cache_bytes={cache_bytes}")])?;
        put(&node, &data, "/file")?;
        set_policy(bench, &node, module)?;
        bench.runtime.block_on(until_measured(&node))?;
        let raw = get(bench, &node, "/file?raw=true", data.bytes)?.speed;
        let got = get(bench, &node, "/file", data.bytes)?;
        let limit = Limit::beside(format!("no transform, {}", speed(raw)), got.speed, raw);
        let goes = format!("first byte after {}", time(got.first_byte));
        bench.table.add(Row::new('n', what, speed(got.speed)).goes(goes).limit(limit));
        stop(node)?;
    }
    Ok(())
}

fn set_policy(bench: &Bench, node: &Node, module: &str) -> Result<()> {
    let policy = bench.place("identity.yaml");
    fs::write(bench.place("identity.wasm"), wat::parse_str(module)?)?;
    fs::write(&policy, "transform: [{name: identity, image: 'file://identity.wasm'}]")?;
    node.althing(&["policy", "set", "/", &policy.to_string_lossy()])
}

/// Waits for the background transform run that follows a policy change, so that it does not compete for CPU.
async fn until_measured(node: &Node) -> Result<()> {
    let client = node.client(None).await?;
    let begun = Instant::now();
    let stat = || client.call("query:capsule.stat.v1", json!({"path": "/file"}), Freshness::Local);
    while stat().await?["capsule"]["result"].is_null() {
        ensure!(begun.elapsed() < MEASURE_TIMEOUT, "the node does not measure the result");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    Ok(())
}
