//! Runs the job workloads against rq on one Redis server, which flushes each write before responding.

use super::{Figures, Plan};
use crate::{
    Bench,
    load::histogram,
    node::output,
    process::{Process, free_addresses},
    say,
    writes::window,
};
use anyhow::{Context, Result};
use std::{fs, process::Command};

const SCRIPT: &str = include_str!("rq_peer.py");

/// Returns a display name with the rq and Redis versions. Prints a note and returns `None` if either is missing.
pub(super) fn name(bench: &Bench) -> Option<String> {
    let printed = |command: &mut Command| String::from_utf8(output(command).ok()?).ok();
    let rq = printed(Command::new(&bench.python).args(["-c", "import rq; print(rq.VERSION)"]));
    let Some((rq, redis)) = rq.zip(printed(Command::new(&bench.redis).arg("--version"))) else {
        let redis = bench.redis.display();
        let python = bench.python.display();
        say(format_args!("q: without rq, which needs {redis} and the module rq in {python}"));
        return None;
    };
    let redis = redis.split_whitespace().find_map(|word| word.strip_prefix("v="));
    Some(format!("rq {}, Redis {}", rq.trim(), redis.unwrap_or("of an unknown version")))
}

pub(super) fn measure(bench: &Bench, plan: &Plan) -> Result<Vec<Figures>> {
    say("q: jobs through rq");
    let dir = bench.place("rq");
    fs::create_dir(&dir).context("making a directory")?;
    fs::write(dir.join("rq_peer.py"), SCRIPT).context("writing the script for rq")?;
    let port = free_addresses::<1>()?[0].port().to_string();
    let mut server = Command::new(&bench.redis);
    server.args(["--bind", "127.0.0.1", "--port", &port, "--dir"]).arg(&dir);
    server.args(["--save", "", "--appendonly", "yes", "--appendfsync", "always"]);
    // Disable AOF rewrites, which would slow Redis down mid-measurement.
    server.args(["--auto-aof-rewrite-percentage", "0"]);
    // Require a password, because any local user who can enqueue a job could run arbitrary code.
    let password = format!("{:032x}", rand::random::<u128>());
    althing_client::write_secret(&dir.join("secret.conf"), &format!("requirepass {password}\n"))?;
    server.arg("--include").arg(dir.join("secret.conf"));
    let script = |mode: &str, numbers: &[f64]| {
        let mut command = Command::new(&bench.python);
        command.env("REDIS_URL", format!("redis://:{password}@127.0.0.1:{port}"));
        command.arg(dir.join("rq_peer.py")).arg(mode).args(numbers.iter().map(f64::to_string));
        command
    };
    let mut processes = vec![Process::start(&mut server, &dir.join("redis.output"))?];
    let mut measured = Vec::new();
    for workers in plan.workers {
        for number in processes.len()..=workers {
            let said = dir.join(format!("worker-{number}.output"));
            processes.push(Process::start(&mut script("work", &[]), &said)?);
        }
        let figures = loads(bench, plan, workers, script);
        processes.iter_mut().try_for_each(Process::check)?;
        measured.push(figures?);
    }
    Ok(measured)
}

fn loads(
    bench: &Bench,
    plan: &Plan,
    workers: usize,
    script: impl Fn(&str, &[f64]) -> Command,
) -> Result<Figures> {
    let window = window(bench);
    let warm_up = window.warm_up.as_secs_f64();
    let measured = window.measured.as_secs_f64();
    let full = [workers as f64, plan.batch as f64, plan.open as f64, warm_up, measured];
    let per_second = serde_json::from_slice(&output(&mut script("full", &full))?)?;
    let pace = plan.pace(per_second);
    let paced = output(&mut script("paced", &[pace.per_second, pace.jobs as f64]))?;
    let mut claims = histogram()?;
    for seconds in serde_json::from_slice::<Vec<f64>>(&paced)? {
        claims.saturating_record((seconds * 1e9) as u64);
    }
    Ok(Figures { workers, per_second, pace, claims })
}
