//! Test steps for the main workspace and the web UI.

use super::runner::{tested, untested};
use crate::{
    Result, browser,
    checkout::{build_programs, cargo, debug_althing, target_dir},
    counts::{Runner, Tested},
    foreign, guests,
    tools::rust,
};
use std::{process::Command, thread};

/// The targets that plain `cargo test` runs.
const QUICK: [&str; 1] = ["--tests"];

pub(super) fn build_althing() -> Result<Tested> {
    debug_althing().map(|_| Tested::default())
}

pub(super) fn build_other_programs() -> Result<Tested> {
    build_programs().map(|()| Tested::default())
}

pub(super) fn build_quick() -> Result<Tested> {
    build(&QUICK)
}

pub(super) fn build_slow() -> Result<Tested> {
    build(&["--test=*"])
}

fn build(targets: &[&str]) -> Result<Tested> {
    untested(cargo().args(["test", "--no-run", "--locked", "--workspace"]).args(targets))
}

pub(super) fn quick() -> Result<Tested> {
    run(&QUICK, &[])
}

/// Runs the tests of `targets`: all of them if `names` is empty.
pub(super) fn run(targets: &[&str], names: &[String]) -> Result<Tested> {
    let mut cargo = cargo();
    let runner = if rust::cargo_has("nextest") { Runner::Nextest } else { Runner::Cargo };
    if runner == Runner::Nextest {
        // Oversubscribe by two threads, because many tests sit idle waiting for elections and leases.
        let threads = thread::available_parallelism().map_or(1, usize::from) + 2;
        cargo.args(["nextest", "run", "--test-threads", &threads.to_string()]);
    } else {
        cargo.arg("test");
    }
    cargo.args(["--no-fail-fast", "--locked", "--workspace"]).args(targets).arg("--");
    tested(runner, cargo.args((!names.is_empty()).then_some("--exact")).args(names))
}

pub(super) fn docs() -> Result<Tested> {
    tested(Runner::Cargo, cargo().args(["test", "--locked", "--package", "althing-sdk", "--doc"]))
}

/// Type-checks and lints the web UI, then runs its browser tests against real nodes.
pub(super) fn page() -> Result<Tested> {
    let althing = debug_althing()?;
    browser::install()?;
    untested(&mut browser::script("check", &althing))?;
    tested(Runner::Node, &mut browser::script("test", &althing))
}

/// Runs every benchmark once at minimal scale. This checks that they work, not their results.
pub(super) fn bench() -> Result<Tested> {
    foreign::build_for_bench()?;
    let mut bench = Command::new(target_dir().join("debug/althing-bench"));
    // Use normal priority, so that concurrent tests do not starve the nodes' compiler and OCR.
    bench.env("ALTHING_NODE_BACKGROUND_NICENESS", "0").env("ALTHING_AI_OCR_NICENESS", "0");
    // Concurrent tests also delay voters, so use the election timeout that `doctor` recommends for a busy machine.
    bench.env("ALTHING_TIMINGS_ELECTION_MS", "1000");
    untested(bench.arg("--guests").arg(guests::out()).args(["--scale", "0.002"]))
}
