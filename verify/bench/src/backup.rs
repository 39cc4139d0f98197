//! (s) Full and incremental backups, compared with `cp` and restic.

pub(crate) mod restore;

use crate::{
    Bench,
    capsules::{
        MIB,
        data::{Data, Kind},
        put, speed, start, stop,
    },
    node::{Node, output},
    say,
    table::{Limit, Row, mebibytes, thousands, time},
};
use anyhow::{Context, Result};
use rand::Rng;
use serde_json::Value;
use std::{
    fs::{self, File},
    os::unix::fs::FileExt,
    path::Path,
    process::Command,
    time::{Duration, Instant},
};

const FULL_MEBIBYTES: u64 = 10_240;
/// The fraction of `cp`'s speed that a backup should reach.
const OF_CP_MIN: f64 = 0.5;
/// The changed 1% is spread over this many places in the file.
const CHANGED_PLACES: u64 = 10;

/// Backup timings for one tool.
struct Times {
    whole: Duration,
    increment: Duration,
}

pub(crate) fn run(bench: &mut Bench) -> Result<()> {
    let data = data(bench, FULL_MEBIBYTES)?;
    say(format_args!("s: {} MiB", thousands(data.bytes / MIB)));
    let cp = cp(bench, &data)?;
    bench.table.add(Row::new('s', "cp, with a flush", speed(cp)));
    let dir = tempfile::tempdir_in(bench.dir.path())?;
    let own = althing(bench, &data, dir.path(), cp)?;
    drop(dir);
    if !has_restic(bench) {
        return Ok(());
    }
    let theirs = restic_times(tempfile::tempdir_in(bench.dir.path())?.path(), &data)?;
    for (what, theirs, ours) in
        [("backup", theirs.whole, own.whole), ("increment", theirs.increment, own.increment)]
    {
        let beside = Limit::beside(
            format!("Althing's {}", time(ours)),
            theirs.as_secs_f64(),
            ours.as_secs_f64(),
        );
        bench.table.add(Row::new('s', format!("restic: {what}"), time(theirs)).limit(beside));
    }
    Ok(())
}

/// Generates the file to back up, of `full` MiB unless overridden on the command line.
fn data(bench: &Bench, full: u64) -> Result<Data> {
    let usual = if bench.is_glimpse() { 2 } else { bench.count(full, 2) };
    Data::write(bench, Kind::Random, bench.backup_mebibytes.unwrap_or(usual))
}

/// Starts a node that stores `data`, and writes its recovery key to the file `words`.
fn realm(bench: &Bench, name: &str, data: &Data, words: &Path) -> Result<Node> {
    let node = start(bench, name, &[])?;
    output(node.command().args(["key", "recovery", "--out"]).arg(words))?;
    put(&node, data, "/large").map(|_| node)
}

fn althing(bench: &mut Bench, data: &Data, dir: &Path, cp: f64) -> Result<Times> {
    let archive = format!("{}/archive/", dir.display());
    let node = realm(bench, "backup", data, &dir.join("words"))?;
    // Restart, so that peak memory reflects the backup rather than the put.
    let Node { process, launch, .. } = node;
    process.stop()?;
    let node = bench.runtime.block_on(launch.start())?;
    let (whole, _) = timed(|| node.althing(&["backup", &archive]))?;
    let measured = data.bytes as f64 / whole.as_secs_f64();
    let aim = OF_CP_MIN * cp;
    let limit = Limit::at_least(format!("{OF_CP_MIN} x cp, {}", speed(aim)), measured, aim);
    let what = format!("backup of {} MiB, encrypted", thousands(data.bytes / MIB));
    bench.table.add(Row::new('s', what, speed(measured)).limit(limit));
    let peak = mebibytes(node.process.memory_bytes("VmHWM:")?);
    bench.table.add(Row::new('s', "most memory of that backup", peak));

    change_a_hundredth(data)?;
    put(&node, data, "/large")?;
    let (increment, taken) = timed(|| output(node.command().args(["backup", &archive, "--json"])))?;
    let added = serde_json::from_slice::<Value>(&taken)?["backup"]["added_bytes"].as_u64();
    let added = format!("adds {}", mebibytes(added.context("the bytes that the increment added")?));
    bench.table.add(Row::new('s', "increment after 1 % changed", time(increment)).goes(added));
    stop(node).map(|()| Times { whole, increment })
}

/// Measures `cp` in bytes per second, including a final flush to match a backup.
fn cp(bench: &Bench, data: &Data) -> Result<f64> {
    let copy = bench.place("backup-copy");
    let speed = data.speed_of(|| {
        output(Command::new("cp").arg("--reflink=never").arg(&data.file).arg(&copy))?;
        Ok(File::open(&copy)?.sync_all()?)
    })?;
    fs::remove_file(&copy).context("removing the copy").map(|()| speed)
}

fn has_restic(bench: &mut Bench) -> bool {
    // restic's key derivation takes seconds, which is too long for a smoke run.
    let is_wanted = !bench.is_glimpse() || bench.backup_mebibytes.is_some();
    is_wanted && bench.has_peer("restic", "apt install restic")
}

/// Runs restic on a repository in `dir`.
fn restic(dir: &Path, args: &[&str]) -> Result<()> {
    let mut restic = Command::new("restic");
    restic.env("RESTIC_PASSWORD", "bench").arg("--no-cache").arg("--repo").arg(dir.join("repo"));
    output(restic.args(args)).map(drop)
}

fn restic_times(dir: &Path, data: &Data) -> Result<Times> {
    let backup = || restic(dir, &["backup", &data.file.to_string_lossy()]);
    restic(dir, &["init"])?;
    let (whole, ()) = timed(backup)?;
    change_a_hundredth(data)?;
    let (increment, ()) = timed(backup)?;
    Ok(Times { whole, increment })
}

fn change_a_hundredth(data: &Data) -> Result<()> {
    let file = File::options().write(true).open(&data.file)?;
    let step = data.bytes / CHANGED_PLACES;
    let mut bytes = vec![0; usize::try_from(step / 100)?];
    for place in 0..CHANGED_PLACES {
        rand::rng().fill_bytes(&mut bytes);
        file.write_all_at(&bytes, place * step)?;
    }
    Ok(file.sync_all()?)
}

fn timed<T>(work: impl FnOnce() -> Result<T>) -> Result<(Duration, T)> {
    let begun = Instant::now();
    work().map(|result| (begun.elapsed(), result))
}
