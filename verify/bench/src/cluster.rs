//! (j) Three nodes on loopback, each with its own log on the same disk: streams and calls to the leader, puts to a
//! follower, local reads, failover and catch-up.
//!
//! The same clients also run against three etcd members, which flush before acknowledging as our nodes do, and NATS
//! JetStream, which does not. Servers and clients share one machine's CPUs, so each row also reports throughput per
//! core.

mod catch_up;
mod failover;
pub(crate) mod members;
mod nats;
mod reads;

use crate::{
    Bench,
    etcd::{self, Etcd},
    load::Sample,
    say,
    table::{Limit, Row, rate},
    writes::{BATCH, Load, Pool, Work, beside, increment, people, put, streams, window},
};
use anyhow::{Result, ensure};
use members::{Cluster, MEMBERS};

/// Minimum streaming throughput at the middle client count, as a multiple of etcd's with the same number of clients.
const STREAMED_TIMES_ETCD: f64 = 2.5;

pub(crate) fn run(bench: &mut Bench) -> Result<()> {
    let etcd = to_follower_of_etcd(bench)?;
    beside_nats(bench)?;
    let streamed = puts(bench, etcd.as_ref())?;
    calls(bench, &streamed)?;
    let row = bench.runtime.block_on(catch_up::run(bench))?;
    bench.table.add(row);
    Ok(())
}

fn to_follower_of_etcd(bench: &mut Bench) -> Result<Option<Sample>> {
    let Some(etcd) = Etcd::start::<MEMBERS>(bench, "etcd-follower")? else { return Ok(None) };
    let follower = (bench.runtime.block_on(etcd.leader())? + 1) % MEMBERS;
    let clients = bench.clients[1];
    let sample = bench.runtime.block_on(etcd.load(follower, clients, window(bench)))?;
    let what = format!("{} x 3: puts to a follower, {}", etcd.name, people(clients));
    bench.table.add(Row::load('j', what, &sample).goes(cost(&sample)));
    Ok(Some(sample))
}

fn beside_nats(bench: &mut Bench) -> Result<()> {
    let Some(name) = nats::name(bench) else { return Ok(()) };
    say(format_args!("j: puts to {name}"));
    for (clients, sample) in bench.clients.into_iter().zip(nats::measure(bench)?) {
        let what = format!("{name}: not flushed when acknowledged, {}", people(clients));
        bench.table.add(Row::load('j', what, &sample).goes(cost(&sample)));
    }
    Ok(())
}

/// Benchmarks puts, local reads and leader failover.
fn puts(bench: &mut Bench, etcd: Option<&Sample>) -> Result<Vec<Sample>> {
    say("j: puts to three nodes");
    let (streamed, follower, reads, failover) = bench.runtime.block_on(async {
        let mut cluster = Cluster::start(bench, "cluster", &[]).await?;
        let streamed =
            to_leader(bench, &cluster, put, async |pool| pool.streams(&bench.clients).await)
                .await?;
        let follower = to_follower(bench, &cluster).await?;
        let reads = reads::run(bench, &cluster).await?;
        let failover = failover::run(bench, &mut cluster).await?;
        cluster.stop()?;
        anyhow::Ok((streamed, follower, reads, failover))
    })?;
    let limit = etcd.map(|etcd| beside("etcd", &follower, etcd));
    let what = format!("3 nodes: puts to a follower, {}", people(bench.clients[1]));
    add(bench, &what, &follower, 1, limit);
    for (clients, sample) in bench.clients.into_iter().zip(&streamed) {
        let etcd =
            bench.loads.get(&(Load::ClusterEtcd, clients)).filter(|_| clients == bench.clients[1]);
        let limit = etcd.map(|etcd| etcd::times(STREAMED_TIMES_ETCD, sample, etcd));
        let what = format!("3 nodes: puts, signed by 64, {}", streams(clients));
        add(bench, &what, sample, BATCH, limit);
    }
    bench.table.add(reads);
    bench.table.add(failover);
    Ok(streamed)
}

/// Benchmarks contract calls.
fn calls(bench: &mut Bench, puts_streamed: &[Sample]) -> Result<()> {
    say("j: calls to three nodes");
    let (single, streamed) = bench.runtime.block_on(async {
        let cluster = Cluster::start(bench, "cluster-calls", &[]).await?;
        cluster.leader().await?.deploy(&bench.guest("counter"))?;
        let samples =
            to_leader(bench, &cluster, increment, async |pool| pool.both(&bench.clients).await)
                .await?;
        cluster.stop()?;
        anyhow::Ok(samples)
    })?;
    for (clients, sample) in bench.clients.into_iter().zip(&single) {
        let puts = bench.loads.get(&(Load::ClusterPuts, clients));
        let limit = puts.map(|puts| beside("puts", sample, puts));
        add(
            bench,
            &format!("3 nodes: calls, a signature each, {}", people(clients)),
            sample,
            1,
            limit,
        );
    }
    for (at, sample) in streamed.iter().enumerate() {
        let what = format!("3 nodes: calls, signed by 64, {}", streams(bench.clients[at]));
        add(bench, &what, sample, BATCH, Some(beside("puts", sample, &puts_streamed[at])));
    }
    Ok(())
}

/// Runs `loads` against the leader.
async fn to_leader<T>(
    bench: &Bench,
    cluster: &Cluster,
    work: Work,
    loads: impl AsyncFnOnce(&Pool) -> Result<T>,
) -> Result<T> {
    let leader = cluster.leader().await?;
    let pool = Pool::connect(bench, leader, work, cluster.processes()).await?;
    let samples = loads(&pool).await?;
    let leads_still = cluster.leader().await?.process.id() == leader.process.id();
    ensure!(leads_still, "the leadership moved while it was measured");
    Ok(samples)
}

/// Individually signed puts to a follower.
async fn to_follower(bench: &Bench, cluster: &Cluster) -> Result<Sample> {
    let follower = cluster.followers().await?.remove(0);
    let pool = Pool::connect(bench, follower, put, cluster.processes()).await?;
    pool.single(bench.clients[1], window(bench)).await
}

fn add(bench: &mut Bench, what: &str, sample: &Sample, per_signature: u64, limit: Option<Limit>) {
    let crypto = 100.0 * bench.crypto.share(sample, per_signature);
    let goes = format!("crypto {crypto:.0} %, {}", cost(sample));
    bench.table.add(Row::load('j', what, sample).goes(goes).limit(limit));
}

/// Formats the CPU cost and the throughput per core.
fn cost(sample: &Sample) -> String {
    format!("{}, {} a core of servers", sample.cpu(), rate(sample.per_core()))
}
