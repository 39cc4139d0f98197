//! (s) Backups: a whole backup, an increment, a restore and the first start, beside `cp` and restic.

use crate::{
    Bench,
    capsules::{
        MEMORY_BYTES_MAX, MIB,
        data::{Data, Kind},
        put, speed, start, stop,
    },
    node::{self, Node, output},
    process::Process,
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
/// The part of the speed of `cp` that a backup and a restore are to reach.
const OF_CP_MIN: f64 = 0.5;
/// The changed hundredth lies at so many places of the file.
const CHANGED_PLACES: u64 = 10;

/// The times of one tool.
struct Times {
    whole: Duration,
    increment: Duration,
    restore: Duration,
}

pub(crate) fn run(bench: &mut Bench) -> Result<()> {
    let usual = if bench.is_glimpse() { 2 } else { bench.count(FULL_MEBIBYTES, 2) };
    let data = Data::write(bench, Kind::Random, bench.backup_mebibytes.unwrap_or(usual))?;
    say(format_args!("s: {} MiB", thousands(data.bytes / MIB)));
    let cp = cp(bench, &data)?;
    bench.table.add(Row::new('s', "cp, with a flush", speed(cp)));
    let dir = tempfile::tempdir_in(bench.dir.path())?;
    let own = althing(bench, &data, dir.path(), cp)?;
    drop(dir);
    // restic derives its key for seconds, which a glimpse does not have.
    let is_wanted = !bench.is_glimpse() || bench.backup_mebibytes.is_some();
    if !is_wanted || Command::new("restic").arg("version").output().is_err() {
        say("s: the lines of restic are left out");
        return Ok(());
    }
    let theirs = restic(tempfile::tempdir_in(bench.dir.path())?.path(), &data)?;
    for (what, theirs, ours) in [
        ("backup", theirs.whole, own.whole),
        ("increment", theirs.increment, own.increment),
        ("restore", theirs.restore, own.restore),
    ] {
        let beside = Limit::beside(
            format!("Althing's {}", time(ours)),
            theirs.as_secs_f64(),
            ours.as_secs_f64(),
        );
        bench.table.add(Row::new('s', format!("restic: {what}"), time(theirs)).limit(beside));
    }
    Ok(())
}

fn althing(bench: &mut Bench, data: &Data, dir: &Path, cp: f64) -> Result<Times> {
    let (archive, words) = (format!("{}/archive/", dir.display()), dir.join("words"));
    let node = start(bench, "backup", &[])?;
    output(node.command().args(["key", "recovery", "--out"]).arg(&words))?;
    put(&node, data, "/large")?;
    // The peak of a new process is that of the backup, and not that of the put.
    let Node { process, launch, .. } = node;
    process.stop()?;
    let node = bench.runtime.block_on(launch.start())?;
    let (whole, _) = timed(|| node.althing(&["backup", &archive]))?;
    add_rows(bench, "backup", data.bytes, whole, node.process.memory_bytes("VmHWM:")?, cp);

    change_a_hundredth(data)?;
    put(&node, data, "/large")?;
    let (increment, taken) = timed(|| output(node.command().args(["backup", &archive, "--json"])))?;
    let added = serde_json::from_slice::<Value>(&taken)?["backup"]["added_bytes"].as_u64();
    let added = format!("adds {}", mebibytes(added.context("the bytes that the increment added")?));
    bench.table.add(Row::new('s', "increment after 1 % changed", time(increment)).goes(added));
    stop(node)?;

    let restored = bench.place("backup-restored");
    let mut command = node::command(&bench.althing, &restored);
    command.args(["restore", &archive, "--words"]).arg(&words);
    let (restore, peak) =
        timed(|| Process::start(&mut command, &dir.join("output"))?.peak_bytes())?;
    add_rows(bench, "restore", data.bytes, restore, peak, cp);
    let node = start(bench, "backup-restored", &[])?;
    let row =
        Row::new('s', "from a backup to a node that answers", time(restore + node.started_in));
    bench.table.add(row.goes(format!(
        "restore {}, start {}",
        time(restore),
        time(node.started_in)
    )));
    stop(node).map(|()| Times { whole, increment, restore })
}

fn add_rows(bench: &mut Bench, verb: &str, bytes: u64, took: Duration, peak: u64, cp: f64) {
    let (measured, aim) = (bytes as f64 / took.as_secs_f64(), OF_CP_MIN * cp);
    let limit = Limit::at_least(format!("{OF_CP_MIN} x cp, {}", speed(aim)), measured, aim);
    let what = format!("{verb} of {} MiB, encrypted", thousands(bytes / MIB));
    bench.table.add(Row::new('s', what, speed(measured)).limit(limit));
    let limit = Limit::at_most(mebibytes(MEMORY_BYTES_MAX), peak as f64, MEMORY_BYTES_MAX as f64);
    bench
        .table
        .add(Row::new('s', format!("most memory of that {verb}"), mebibytes(peak)).limit(limit));
}

/// Bytes per second. A backup ends with a flush, so the copy does too.
fn cp(bench: &Bench, data: &Data) -> Result<f64> {
    let copy = bench.place("backup-copy");
    let speed = data.speed_of(|| {
        output(Command::new("cp").arg("--reflink=never").arg(&data.file).arg(&copy))?;
        Ok(File::open(&copy)?.sync_all()?)
    })?;
    fs::remove_file(&copy).context("removing the copy").map(|()| speed)
}

fn restic(dir: &Path, data: &Data) -> Result<Times> {
    let restic = |args: &[&str]| {
        let mut restic = Command::new("restic");
        restic
            .env("RESTIC_PASSWORD", "bench")
            .arg("--no-cache")
            .arg("--repo")
            .arg(dir.join("repo"));
        output(restic.args(args)).map(drop)
    };
    let (file, target) = (data.file.to_string_lossy(), format!("{}/restored", dir.display()));
    restic(&["init"])?;
    let (whole, ()) = timed(|| restic(&["backup", &file]))?;
    change_a_hundredth(data)?;
    let (increment, ()) = timed(|| restic(&["backup", &file]))?;
    let (restore, ()) = timed(|| {
        restic(&["restore", "latest", "--target", &target])?;
        Ok(rustix::fs::syncfs(File::open(dir)?)?)
    })?;
    Ok(Times { whole, increment, restore })
}

fn change_a_hundredth(data: &Data) -> Result<()> {
    let (file, step) = (File::options().write(true).open(&data.file)?, data.bytes / CHANGED_PLACES);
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
