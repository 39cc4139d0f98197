//! An observer replaying a long log, compared with the write rate of three nodes.

use crate::{
    Bench,
    cluster::members::Cluster,
    node::Node,
    restart::write,
    say,
    table::{Limit, Row, rate, thousands, time},
};
use anyhow::Result;
use std::time::{Duration, Instant};

const ENTRIES: u64 = 1_000_000;
/// The number of entries that the cluster writes.
const WRITTEN: u64 = 100_000;
/// The minimum ratio of the observer's read rate to the cluster's write rate.
const TIMES_MIN: f64 = 2.0;

pub(super) fn run(bench: &mut Bench, node: &Node) -> Result<()> {
    let count = bench.count(WRITTEN, 100);
    say(format_args!("m: three nodes write {} entries", thousands(count)));
    let written = bench.runtime.block_on(async {
        let cluster = Cluster::start(bench, "written", &[]).await?;
        let begun = Instant::now();
        write(cluster.leader().await?, count).await?;
        let took = begun.elapsed();
        cluster.stop()?;
        anyhow::Ok(count as f64 / took.as_secs_f64())
    })?;
    let what = format!("three nodes write {} entries", thousands(count));
    bench.table.add(Row::new('m', what, rate(written)));

    let entries = bench.count(ENTRIES, 500);
    say(format_args!("m: {} entries for an observer", thousands(entries)));
    let (last, took) = bench.runtime.block_on(async {
        write(node, entries).await?;
        let last = node.number("index").await?;
        let begun = Instant::now();
        let observer = node.observe(&bench.place("observer")).await?;
        while observer.number("index").await? < last {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        let took = begun.elapsed();
        observer.process.stop()?;
        anyhow::Ok((last, took))
    })?;
    let ours = last as f64 / took.as_secs_f64();
    let aim = TIMES_MIN * written;
    let limit = format!("{TIMES_MIN} x the line above, {}", rate(aim));
    let what = format!("an observer reads and runs {} entries", thousands(last));
    let row = Row::new('m', what, rate(ours)).goes(format!("{} in all", time(took)));
    bench.table.add(row.limit(Limit::at_least(limit, ours, aim)));
    Ok(())
}
