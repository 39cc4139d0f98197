//! Runs the commands of a step, and counts their tests.

use super::report;
use crate::{
    Result,
    checkout::cargo,
    command::{self, works},
    counts::{Runner, Tested, nextest_time},
};
use std::{
    io::{BufRead, BufReader, Read},
    process::{Command, Stdio},
    thread,
};

pub(super) fn has(subcommand: &str) -> bool {
    works(cargo().args([subcommand, "--version"]))
}

pub(super) fn untested(command: &mut Command) -> Result<Tested> {
    command::run(command).map(|()| Tested::default())
}

/// Runs a test runner, shows its output, and takes the counts out of it.
pub(super) fn tested(runner: Runner, command: &mut Command) -> Result<Tested> {
    let mut child = command
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .map_err(|error| command::unstarted(command, &error))?;
    let (out, err) = (child.stdout.take(), child.stderr.take());
    let reader = thread::spawn(move || relay(runner, err, |line| eprintln!("{line}")));
    let mut sum = relay(runner, out, |line| println!("{line}"));
    sum += reader.join().unwrap_or_default();
    let status = child.wait().map_err(|error| command::unstarted(command, &error))?;
    if status.success() {
        return Ok(sum);
    }
    eprintln!("{}: {status}", command::line(command));
    Ok(Tested { failed: sum.failed.max(1), ..sum })
}

fn relay(runner: Runner, from: Option<impl Read>, show: impl Fn(&str)) -> Tested {
    let mut sum = Tested::default();
    for line in from.into_iter().flat_map(|from| BufReader::new(from).split(b'\n')).flatten() {
        let line = String::from_utf8_lossy(&line);
        show(&line);
        if let Some((test, time)) = nextest_time(&line) {
            report::test(test, time);
        }
        sum += runner.counts(&line).unwrap_or_default();
    }
    sum
}
