//! Benchmarks many watchers on one prefix, with matching and non-matching writes.

use super::{
    watchers::{PREFIX, QUIET, Watchers},
    writers::{PUTS, Written, load},
};
use crate::{
    Bench,
    node::Node,
    say,
    table::{Limit, Row, rate, thousands},
};
use anyhow::Result;

const WATCHERS: u64 = 1_000;
const PUTS_PER_SECOND: u64 = 5_000;
/// An effectively unlimited rate, so each writer sends again as soon as it gets a response.
const FULL_SPEED: u64 = 1_000_000_000;
/// The minimum fraction of their rate that writers keep with watchers connected.
const RATIO_MIN: f64 = 0.9;

pub(super) fn run(bench: &mut Bench, node: &Node) -> Result<()> {
    busy(bench, node)?;
    idle(bench, node)
}

fn busy(bench: &mut Bench, node: &Node) -> Result<()> {
    let count = bench.count(WATCHERS, 8);
    let per_second = bench.count(PUTS_PER_SECOND, 100);
    let puts = format!("{} puts a second, signed by {PUTS}", thousands(per_second));
    say(format_args!("m: {puts}, nobody watches"));
    let alone = bench.runtime.block_on(load(bench, node, per_second))?;
    let memory = node.process.resident_bytes()?;

    say(format_args!("m: the same beside {} watchers", thousands(count)));
    let watchers = Watchers::start(node, count, PREFIX)?;
    let beside = bench.runtime.block_on(load(bench, node, per_second))?;
    let more = node.process.resident_bytes()?.saturating_sub(memory);
    let heard = watchers.stop(beside.written)?;

    let watched = format!("{} watchers", thousands(count));
    let ours = beside.sample.per_second();
    let aim = RATIO_MIN * alone.sample.per_second();
    let limit = Limit::at_least(format!("{RATIO_MIN} x the line above, {}", rate(aim)), ours, aim);
    compare(bench, &format!("{puts}, nobody watches"), &watched, &alone, &beside, limit);
    let told = rate(beside.sample.per_second() * count as f64);
    let row = Row::new('m', "changes told, from the put to the watcher", told)
        .times(heard.lag(0.5), heard.lag(0.99))
        .goes(format!("{} KiB of memory a watcher", more / count / 1024));
    bench.table.add(row);
    Ok(())
}

/// Writers run at full speed, and no write matches the watchers.
fn idle(bench: &mut Bench, node: &Node) -> Result<()> {
    let count = bench.count(WATCHERS, 8);
    say(format_args!("m: puts at full speed, alone and beside {} idle watchers", thousands(count)));
    let alone = bench.runtime.block_on(load(bench, node, FULL_SPEED))?;
    let watchers = Watchers::start(node, count, QUIET)?;
    let beside = bench.runtime.block_on(load(bench, node, FULL_SPEED))?;
    watchers.stop(0)?;
    let puts = format!("puts at full speed, signed by {PUTS}, nobody watches");
    let watched = format!("{} idle watchers", thousands(count));
    let limit =
        Limit::beside("the line above", beside.sample.per_second(), alone.sample.per_second());
    compare(bench, &puts, &watched, &alone, &beside, limit);
    Ok(())
}

fn compare(
    bench: &mut Bench,
    puts: &str,
    watchers: &str,
    alone: &Written,
    beside: &Written,
    limit: Limit,
) {
    let what = format!("the same beside {watchers}");
    bench.table.add(Row::load('m', puts, &alone.sample).goes(alone.sample.cpu()));
    bench.table.add(Row::load('m', what, &beside.sample).goes(beside.sample.cpu()).limit(limit));
}
