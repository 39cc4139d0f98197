//! Runs the commands of a step, and counts their tests.

use super::{not_run, report};
use crate::{
    Result, command,
    counts::{Runner, Tested, nextest_time},
};
use std::{
    io::{BufRead, BufReader, Read},
    process::{Command, Stdio},
    thread,
};

pub(super) fn untested(command: &mut Command) -> Result<Tested> {
    command::run(command).map(|()| Tested::default())
}

/// Runs a test runner, forwarding its output and parsing the pass and fail counts.
pub(super) fn tested(runner: Runner, command: &mut Command) -> Result<Tested> {
    let mut child = command
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .map_err(|error| command::unstarted(command, &error))?;
    let out = child.stdout.take();
    let err = child.stderr.take();
    let reader = thread::spawn(move || relay(err, |line| eprintln!("{line}")));
    let output = relay(out, |line| println!("{line}")) + &reader.join().unwrap_or_default();
    let status = child.wait().map_err(|error| command::unstarted(command, &error))?;
    let mut sum = Tested::default();
    for line in output.lines() {
        sum += runner.counts(line).unwrap_or_default();
    }
    if status.success() {
        return Ok(sum);
    }
    eprintln!("{}: {status}", command.get_program().display());
    let not_run = not_run::among_failures(&output);
    not_run.iter().for_each(|it| report::not_run(it.test, it.remedy));
    if !not_run.is_empty() {
        eprintln!("{} of these failures only lack a compiler, and count as not run", not_run.len());
    }
    // Plain cargo reports no counts for a test binary that crashes.
    let has_crashed = output.contains("process didn't exit successfully");
    let failed_min = i64::from(not_run.is_empty() || has_crashed);
    Ok(Tested { failed: failed_min.max(sum.failed - not_run.len() as i64), ..sum })
}

/// Forwards each line to `show` as it arrives, and returns the full output.
fn relay(from: Option<impl Read>, show: impl Fn(&str)) -> String {
    let mut output = String::new();
    for line in from.into_iter().flat_map(|from| BufReader::new(from).split(b'\n')).flatten() {
        let line = String::from_utf8_lossy(&line);
        show(&line);
        if let Some((test, time)) = nextest_time(&line) {
            report::test(test, time);
        }
        output.extend([&line, "\n"]);
    }
    output
}
