//! Benchmarks rebuilding a node's lost chunks while a client writes keys.

use super::six::Six;
use crate::{
    Bench,
    capsules::{
        loads::{stretch, write_keys},
        speed,
    },
    say,
    table::{Limit, Row, mebibytes},
    writes::window,
};
use anyhow::{Context, Result};
use serde_json::json;
use std::{fs, time::Instant};

pub(super) fn run(bench: &mut Bench, six: &mut Six) -> Result<()> {
    say("r: repair");
    let quiet = write_keys(bench, six.founder(), window(bench))?;
    let dead = six.kill_holders(bench, "/2-1/file", 1)?;
    let before = six.counted(bench, "repaired_bytes")?;
    for launch in &dead {
        fs::remove_dir_all(launch.data.join("capsules")).context("removing the chunks")?;
        six.revive(bench, launch)?;
    }
    let begun = Instant::now();
    let busy = write_keys(bench, six.founder(), window(bench))?;
    let health = six.ask(bench, "query:capsule.health.v1", json!({}))?;
    six.settle(bench)?;
    let took = begun.elapsed();
    let bytes = six.counted(bench, "repaired_bytes")? - before;

    bench.table.add(Row::load('r', "six nodes: writes of keys, 1 client", &quiet));
    // Discard the results if the repair finished early, since they would not reflect repair load.
    if health["is_settled"] == true {
        say("r: the repair ended before the writes did, so its lines are left out");
        return Ok(());
    }
    let row = Row::load('r', "the same beside a repair", &busy);
    bench.table.add(row.limit(stretch(&quiet, &busy)));
    let rate = bytes as f64 / took.as_secs_f64();
    let most = health["bytes_per_second_max"].as_f64().context("the rate limit")?;
    let limit = Limit::beside(format!("its limit, {}", speed(most)), rate, most);
    let row = Row::new('r', "repair after a lost disk", speed(rate));
    bench.table.add(row.goes(format!("{} of chunks", mebibytes(bytes))).limit(limit));
    Ok(())
}
