//! Benchmarks (w) a get with three replicas, and (r) replication and erasure coding on six nodes, repair, and the
//! bundled capsule programs.

mod programs;
mod repair;
mod seaweed;
mod six;

use super::{
    MIB,
    data::{Data, Kind},
    download, get, put, speed,
};
use crate::{
    Bench,
    aims::{self, Bound, Comparison, Figures, Target},
    say,
    table::{Limit, Row, thousands},
};
use anyhow::Result;
use seaweed::Filer;
use six::Six;

/// Erasure schemes to test, each with the number of node failures that it tolerates.
const SHARDS: [(&str, usize); 2] = [("2+1", 1), ("4+2", 2)];
const COPIES: &str = "3 copies";
const TIMES_SEAWEED: Target = Target::Aim(Bound::AtLeast(1.2));

pub(crate) fn run(bench: &mut Bench) -> Result<()> {
    say(format_args!("w: {COPIES}"));
    let data = Data::write(bench, Kind::Random, bench.count(1_024, 2))?;
    let mut six = Six::start(bench)?;
    let path = six.prepare(bench, "3")?;
    let put_copies = store(bench, &six, &data, (COPIES, &path), None)?;
    let whole = beside_seaweed(bench, &six, &data, &path)?;
    if !bench.runs('r') {
        return six.stop();
    }
    degraded(bench, &mut six, &data, (COPIES, &path), 2, whole)?;
    for (scheme, spare) in SHARDS {
        say(format_args!("r: {scheme}"));
        let path = six.prepare(bench, scheme)?;
        store(bench, &six, &data, (scheme, &path), Some(put_copies))?;
        let (whole, goes) = fetch(bench, &six, &data, &path)?;
        bench.table.add(Row::new('r', format!("{scheme}: get"), speed(whole)).goes(goes));
        degraded(bench, &mut six, &data, (scheme, &path), spare, whole)?;
    }
    repair::run(bench, &mut six)?;
    six.stop()?;
    programs::run(bench, &data)
}

/// Compares get throughput with SeaweedFS as a regression guard. Returns our throughput.
fn beside_seaweed(bench: &mut Bench, six: &Six, data: &Data, path: &str) -> Result<f64> {
    let filer = Filer::with(bench, data)?;
    bench.flush_disk()?;
    let mut ours = Vec::new();
    let mut theirs = Vec::new();
    for _ in aims::rounds(bench) {
        let (own, goes) = fetch(bench, six, data, path)?;
        // Report each round, to reveal any that benefited from better chunk locality.
        bench.table.add(Row::new('r', format!("{COPIES}: get"), speed(own)).goes(goes));
        ours.push(own);
        if let Some(filer) = &filer {
            theirs.push(download(bench, &filer.endpoint, seaweed::FILE, data.bytes)?.speed);
        }
    }
    let whole = aims::median(ours.clone()).unwrap_or_default();
    let work =
        format!("a get of {} MiB from three copies on six nodes", thousands(data.bytes / MIB));
    let ours = Figures::new("Althing", ours, speed);
    let theirs = Figures::new("SeaweedFS", theirs, speed);
    bench.table.compare(Comparison::new(work, ours, theirs, TIMES_SEAWEED));
    Ok(whole)
}

/// Puts `data` and adds a table row. Returns the speed.
fn store(
    bench: &mut Bench,
    six: &Six,
    data: &Data,
    (name, path): (&str, &str),
    put_copies: Option<f64>,
) -> Result<f64> {
    let times = |bytes: u64| format!("{:.2} x", bytes as f64 / data.bytes as f64);
    let disk = six.disk_bytes()?;
    let sent = six.sent_bytes(bench)?;
    let put = put(six.founder(), data, path)?;
    six.settle(bench)?;
    let disk = six.disk_bytes()? - disk;
    let sent = six.sent_bytes(bench)? - sent;
    let limit =
        put_copies.map(|copies| Limit::beside(format!("{COPIES}, {}", speed(copies)), put, copies));
    let row = Row::new('r', format!("{name}: put {} MiB", thousands(data.bytes / MIB)), speed(put));
    let goes = format!("on disks {}, between nodes {}", times(disk), times(sent));
    bench.table.add(row.goes(goes).limit(limit));
    Ok(put)
}

/// Measures get throughput, and describes the network traffic that it caused.
fn fetch(bench: &Bench, six: &Six, data: &Data, path: &str) -> Result<(f64, String)> {
    let sent = six.sent_bytes(bench)?;
    let got = get(bench, six.reader(bench, path)?, path, data.bytes)?.speed;
    let sent = (six.sent_bytes(bench)? - sent) as f64 / data.bytes as f64;
    Ok((got, format!("between nodes {sent:.2} x")))
}

/// Measures reads with `spare` nodes down. Kills the first nodes in the layout, which store the data shards.
fn degraded(
    bench: &mut Bench,
    six: &mut Six,
    data: &Data,
    (name, path): (&str, &str),
    spare: usize,
    whole: f64,
) -> Result<()> {
    let dead = six.kill_holders(bench, path, spare)?;
    let (got, goes) = fetch(bench, six, data, path)?;
    let limit = Limit::beside(format!("whole, {}", speed(whole)), got, whole);
    let row = Row::new('r', format!("{name}: get without {spare} of its nodes"), speed(got));
    bench.table.add(row.goes(goes).limit(limit));
    dead.iter().try_for_each(|launch| six.revive(bench, launch))?;
    six.settle(bench)
}
