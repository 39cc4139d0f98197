//! Many small capsules, and writes of keys while chunks travel between the same nodes.

use super::{
    data::{Data, Kind},
    put, speed,
};
use crate::{
    Bench,
    cluster::members::Cluster,
    load::{self, Done, Sample},
    node::Node,
    say,
    table::{Limit, Row, time},
    writes::window,
};
use althing_client::{Client, Endpoint};
use althing_operations::Freshness;
use anyhow::{Context, Result};
use serde_json::json;
use std::{
    fs,
    sync::atomic::{AtomicBool, Ordering},
    thread,
    time::Instant,
};

const SMALL_BYTES: usize = 4 << 10;
const CLIENTS: u64 = 16;
/// By this factor, copies may stretch the p99 of writes.
const STRETCH_MAX: f64 = 2.0;

pub(super) fn small(bench: &mut Bench, node: &Node) -> Result<()> {
    say("n: small capsules");
    let clients: Vec<_> =
        (0..bench.count(CLIENTS, 2)).map(|_| Putter(node.endpoint().clone())).collect();
    let what = format!("puts of 4 KiB, {} clients", clients.len());
    let sample = bench.runtime.block_on(load::run(clients, window(bench), &[node.process.id()]))?;
    bench.table.add(Row::load('n', what, &sample).goes(sample.cpu()));
    Ok(())
}

struct Putter(Endpoint);

impl load::Client for Putter {
    async fn next(&mut self) -> Result<Done> {
        let (name, bytes): (u64, [u8; SMALL_BYTES]) = rand::random();
        let begun = Instant::now();
        let body = futures::stream::iter([Ok(bytes.to_vec().into())]);
        self.0.put(&format!("/v1/capsules/small/{name}"), body).await?;
        Ok(Done { count: 1, took: begun.elapsed() })
    }
}

pub(super) fn beside_copies(bench: &mut Bench) -> Result<()> {
    say("n: writes beside copies");
    let data = Data::write(bench, Kind::Random, bench.count(256, 2))?;
    let cluster = bench.runtime.block_on(Cluster::start(bench, "capsules-cluster", &[]))?;
    let (leader, policy) = (bench.runtime.block_on(cluster.leader())?, bench.place("apart.yaml"));
    fs::write(&policy, "dedupe: false")?;
    cluster.founder().althing(&["policy", "set", "/", &policy.to_string_lossy()])?;
    let write = || write_keys(bench, leader);
    let (quiet, is_over) = (write()?, AtomicBool::new(false));
    let (busy, copies) = thread::scope(|scope| {
        let copies = scope.spawn(|| {
            let first = put(leader, &data, "/file")?;
            while !is_over.load(Ordering::Relaxed) {
                put(leader, &data, "/file")?;
            }
            anyhow::Ok(first)
        });
        let busy = write();
        is_over.store(true, Ordering::Relaxed);
        (busy, copies.join())
    });
    let (busy, copies) = (busy?, copies.ok().context("the thread that puts")??);
    let limit = stretch(&quiet, &busy);
    bench.table.add(Row::load('n', "three nodes: writes of keys, 1 client", &quiet));
    let row = Row::load('n', "the same beside a put at full speed", &busy);
    bench
        .table
        .add(row.goes(format!("the put, with three copies: {}", speed(copies))).limit(limit));
    cluster.stop()
}

/// One client writes a key, again and again.
pub(super) fn write_keys(bench: &Bench, node: &Node) -> Result<Sample> {
    bench.runtime.block_on(async {
        load::run(vec![Writer(node.client(None).await?)], window(bench), &[]).await
    })
}

/// The aim for writes beside other work.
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
