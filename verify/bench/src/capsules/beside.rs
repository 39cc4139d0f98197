//! Benchmarks restic and rclone crypt, if installed, with the same file and disk as Althing.

use super::{data::Data, speed};
use crate::{
    Bench, say,
    table::{Limit, Row},
};
use anyhow::{Result, ensure};
use std::{
    fs::File,
    path::Path,
    process::{Command, Stdio},
};

/// Returns the put and get speeds.
type Tool = fn(&Path, &Data) -> Result<(f64, f64)>;

pub(super) fn run(bench: &mut Bench, data: &Data, own_put: f64, own_get: f64) -> Result<()> {
    for (program, name, tool) in
        [("restic", "restic", restic as Tool), ("rclone", "rclone crypt", rclone)]
    {
        if Command::new(program).arg("version").output().is_err() {
            say(format_args!("n: {program} is not installed, so its lines are left out"));
            continue;
        }
        let (put, get) = tool(tempfile::tempdir_in(bench.dir.path())?.path(), data)?;
        for (verb, theirs, ours) in [("put", put, own_put), ("get", get, own_get)] {
            let row = Row::new('n', format!("{name}: {verb} {}", data.kind.name()), speed(theirs));
            bench.table.add(row.limit(Limit::beside(
                format!("Althing's {}", speed(ours)),
                theirs,
                ours,
            )));
        }
    }
    Ok(())
}

fn restic(dir: &Path, data: &Data) -> Result<(f64, f64)> {
    let restic = |args: &[&str]| {
        quietly(
            Command::new("restic")
                .env("RESTIC_PASSWORD", "bench")
                .arg("--no-cache")
                .arg("--repo")
                .arg(dir)
                .args(args),
        )
    };
    let file = data.file.to_string_lossy();
    restic(&["init"])?;
    Ok((
        data.speed_of(|| restic(&["backup", &file]))?,
        data.speed_of(|| restic(&["dump", "latest", &file]))?,
    ))
}

fn rclone(dir: &Path, data: &Data) -> Result<(f64, f64)> {
    let password =
        String::from_utf8(Command::new("rclone").args(["obscure", "bench"]).output()?.stdout)?;
    let rclone = |args: &[&str]| {
        quietly(
            Command::new("rclone")
                .env("RCLONE_CRYPT_REMOTE", dir)
                .env("RCLONE_CRYPT_PASSWORD", password.trim())
                .args(args),
        )
    };
    let put = data.speed_of(|| {
        rclone(&["copyto", &data.file.to_string_lossy(), ":crypt:file"])?;
        // Flush explicitly, because unlike the other tools, rclone does not.
        Ok(rustix::fs::syncfs(File::open(dir)?)?)
    })?;
    Ok((put, data.speed_of(|| rclone(&["cat", ":crypt:file"]))?))
}

fn quietly(command: &mut Command) -> Result<()> {
    let ended = command.stdout(Stdio::null()).output()?;
    ensure!(ended.status.success(), "{command:?}: {}", String::from_utf8_lossy(&ended.stderr));
    Ok(())
}
