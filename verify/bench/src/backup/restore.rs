//! (y) Restoring a realm, compared with restic restoring the same file. Both end with a flush.

use super::{data, has_restic, realm, restic, timed};
use crate::{
    Bench,
    aims::{self, Bound, Comparison, Figures, Target},
    capsules::{MIB, speed, start, stop},
    node,
    process::Process,
    say,
    table::{Row, mebibytes, thousands, time},
};
use anyhow::Result;
use std::{fs, time::Duration};

const FULL_MEBIBYTES: u64 = 2_048;
const TIMES_RESTIC: Target = Target::Guard(Bound::AtLeast(1.3));
const RESTORED: &str = "restored";

pub(crate) fn run(bench: &mut Bench) -> Result<()> {
    say("y: a restore");
    let data = data(bench, FULL_MEBIBYTES)?;
    let dir = tempfile::tempdir_in(bench.dir.path())?;
    let bytes = data.bytes;
    let dir = dir.path();
    let archive = format!("{}/archive/", dir.display());
    let words = dir.join("words");
    let node = realm(bench, "restore", &data, &words)?;
    node.althing(&["backup", &archive])?;
    stop(node)?;
    let has_restic = has_restic(bench);
    if has_restic {
        restic(dir, &["init"])?;
        restic(dir, &["backup", &data.file.to_string_lossy()])?;
        bench.table.note(
            "restic does not flush a restore, so its time includes a flush of the disk. It also includes the derivation of its key, which weighs more in a small realm.",
        );
    }
    drop(data);

    let restored = bench.place(RESTORED);
    let per_second = |took: Duration| bytes as f64 / took.as_secs_f64();
    let mut ours = Vec::new();
    let mut theirs = Vec::new();
    let mut peak = 0;
    let mut first_start = Duration::ZERO;
    for _ in aims::rounds(bench) {
        let mut restore = node::command(&bench.althing, &restored);
        restore.args(["restore", &archive, "--words"]).arg(&words);
        bench.flush_disk()?;
        let (took, memory) = timed(|| {
            let memory = Process::start(&mut restore, &dir.join("output"))?.peak_bytes()?;
            bench.flush_disk().map(|()| memory)
        })?;
        ours.push(per_second(took));
        let node = start(bench, RESTORED, &[])?;
        (peak, first_start) = (peak.max(memory), first_start.max(node.started_in));
        stop(node)?;
        if has_restic {
            bench.flush_disk()?;
            let (took, ()) = timed(|| {
                restic(dir, &["restore", "latest", "--target", &restored.to_string_lossy()])?;
                bench.flush_disk()
            })?;
            theirs.push(per_second(took));
            fs::remove_dir_all(&restored)?;
        }
    }
    bench.table.add(Row::new('y', "most memory of a restore", mebibytes(peak)));
    bench.table.add(Row::new('y', "the first start after a restore, at most", time(first_start)));
    let work = format!("a restore of {} MiB, encrypted", thousands(bytes / MIB));
    let ours = Figures::new("Althing", ours, speed);
    let theirs = Figures::new("restic", theirs, speed);
    bench.table.compare(Comparison::new(work, ours, theirs, TIMES_RESTIC));
    Ok(())
}
