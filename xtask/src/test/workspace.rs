//! The steps for the main workspace and the page.

use super::{
    ignored, mail, neighbours, privileges,
    runner::{has, tested, untested},
    wasi,
};
use crate::{
    Result, browser,
    checkout::{build_programs, cargo, debug_althing, target_dir},
    command::works,
    counts::{Runner, Tested},
    debian, guests, model,
};
use std::{process::Command, thread};

/// The targets that plain `cargo test` runs.
const QUICK: [&str; 1] = ["--tests"];
/// The targets with `test = false`.
const SLOW: [&str; 10] = [
    "broker", "capsules", "commands", "faults", "house", "jobs", "manual", "modules", "ocr", "sdk",
];

/// Programs that the slow tests run, each with an argument that does nothing, and with its package of Debian.
const PROGRAMS: [(&str, &str, &str); 4] = [
    ("curl", "--version", "curl"),
    ("pgrep", "--version", "procps"),
    ("prometheus", "--version", "prometheus"),
    ("script", "--version", "bsdutils"),
];

fn slow_targets() -> Vec<&'static str> {
    SLOW.into_iter().flat_map(|target| ["--test", target]).collect()
}

pub(super) fn build_althing() -> Result<Tested> {
    debug_althing().map(|_| Tested::default())
}

pub(super) fn build_quick() -> Result<Tested> {
    build(&QUICK)
}

pub(super) fn build_slow() -> Result<Tested> {
    build_programs()?;
    build(&slow_targets())
}

fn build(targets: &[&str]) -> Result<Tested> {
    untested(cargo().args(["test", "--no-run", "--locked", "--workspace"]).args(targets))
}

pub(super) fn provide_tools() -> Result<Tested> {
    for (program, argument, package) in PROGRAMS {
        if !works(Command::new(program).arg(argument)) {
            debian::provide(&[package], &format!("the slow tests need {program}; install it"))?;
        }
    }
    // Without `ip`, the run lists the tests of networks as not run.
    if !works(Command::new("ip").arg("-Version")) {
        debian::provide(&["iproute2"], "").ok();
    }
    neighbours::provide_broker()?;
    neighbours::provide_phone()?;
    mail::provide_server()?;
    wasi::provide()?;
    model::provide()?;
    browser::provide()?;
    browser::install().map(|()| Tested::default())
}

pub(super) fn quick() -> Result<Tested> {
    run(&QUICK, &[])
}

pub(super) fn slow() -> Result<Tested> {
    ignored::report()?;
    run(&slow_targets(), &privileges::excused()?)
}

fn run(targets: &[&str], left_out: &[&str]) -> Result<Tested> {
    let (mut cargo, runner) =
        (cargo(), if has("nextest") { Runner::Nextest } else { Runner::Cargo });
    if runner == Runner::Nextest {
        // Many tests wait for elections and leases. Two tests more than there are cores fill these gaps.
        let threads = thread::available_parallelism().map_or(1, usize::from) + 2;
        cargo.args(["nextest", "run", "--test-threads", &threads.to_string()]);
    } else {
        cargo.arg("test");
    }
    cargo.args(["--no-fail-fast", "--locked", "--workspace"]).args(targets).arg("--");
    tested(runner, cargo.args(left_out.iter().flat_map(|test| ["--skip", test])))
}

pub(super) fn docs() -> Result<Tested> {
    tested(Runner::Cargo, cargo().args(["test", "--locked", "--package", "althing-sdk", "--doc"]))
}

/// Types and lints of the page, then its tests in a browser, against real nodes.
pub(super) fn page() -> Result<Tested> {
    let althing = debug_althing()?;
    untested(&mut browser::script("check", &althing))?;
    tested(Runner::Node, &mut browser::script("test", &althing))
}

/// Runs every line of the bench once, as small as can be. The step shows that the bench measures, and
/// judges no figure.
pub(super) fn bench() -> Result<Tested> {
    build_programs()?;
    model::provide()?;
    let mut bench = Command::new(target_dir().join("debug/althing-bench"));
    // Other tests run beside it, and would starve the nodes' compiler and OCR.
    bench.env("ALTHING_NODE_BACKGROUND_NICENESS", "0").env("ALTHING_AI_OCR_NICENESS", "0");
    // They also delay the voters. This is the timeout that `doctor` recommends on such a machine.
    bench.env("ALTHING_TIMINGS_ELECTION_MS", "1000");
    untested(bench.arg("--guests").arg(guests::out()).args(["--scale", "0.002"]))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::output;

    #[test]
    fn each_target_of_tests_belongs_to_a_tier() -> Result<()> {
        let metadata = output(cargo().args(["metadata", "--no-deps", "--format-version", "1"]))?;
        let targets =
            metadata.split(r#"{"kind":["test"]"#).skip(1).filter_map(|it| it.split('}').next());
        let left_out = targets.filter(|target| target.contains(r#""test":false"#));
        let mut names = Vec::from_iter(
            left_out.filter_map(|it| it.split(r#""name":""#).nth(1)?.split('"').next()),
        );
        names.sort_unstable();
        assert_eq!(names, SLOW);
        Ok(())
    }
}
