//! Running other programs.

use crate::Result;
use std::{
    process::{Command, Stdio},
    time::Instant,
};

/// Runs `work`, printing the heading `what` before and the elapsed time after.
pub(crate) fn step<T>(what: &str, work: impl FnOnce() -> Result<T>) -> Result<T> {
    eprintln!("== {what}");
    let begun = Instant::now();
    let done = work().map_err(|error| format!("{what}: {error}"))?;
    eprintln!("== {:.1} s", begun.elapsed().as_secs_f64());
    Ok(done)
}

/// Runs `command` to completion, with inherited output.
pub(crate) fn run(command: &mut Command) -> Result<()> {
    let status = command.status().map_err(|error| unstarted(command, &error))?;
    if status.success() { Ok(()) } else { Err(format!("{}: {status}", line(command))) }
}

/// Runs `command` silently. On failure, the error includes its last message.
pub(crate) fn quietly(command: &mut Command) -> Result<()> {
    let output = command.output().map_err(|error| unstarted(command, &error))?;
    if output.status.success() {
        return Ok(());
    }
    let messages = String::from_utf8_lossy(&output.stderr);
    let last = messages.trim().lines().last().unwrap_or_default();
    Err(format!("{}: {}: {last}", command.get_program().display(), output.status))
}

/// Whether `command` can be run and succeeds. Its output is not shown.
pub(crate) fn works(command: &mut Command) -> bool {
    let command = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    command.status().is_ok_and(|status| status.success())
}

/// Runs `command` and returns its stdout.
pub(crate) fn output(command: &mut Command) -> Result<String> {
    let output =
        command.stderr(Stdio::inherit()).output().map_err(|error| unstarted(command, &error))?;
    if !output.status.success() {
        return Err(format!("{}: {}", line(command), output.status));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

pub(crate) fn unstarted(command: &Command, error: &std::io::Error) -> String {
    format!("{}: cannot be started: {error}", line(command))
}

/// Formats `command` as a shell command line.
pub(crate) fn line(command: &Command) -> String {
    let words = std::iter::once(command.get_program()).chain(command.get_args());
    let quoted = words.map(|word| {
        let word = word.to_string_lossy();
        if word.contains(char::is_whitespace) { format!("'{word}'") } else { word.into_owned() }
    });
    quoted.collect::<Vec<_>>().join(" ")
}
