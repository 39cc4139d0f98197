//! `cargo xtask soak`: runs three nodes under load and faults for an hour, then checks their data.
//!
//! The soak is the test in `crates/cli/tests/faults/soak`. The slow tier runs its short version.

use crate::{
    Result,
    checkout::{cargo, debug_althing, root},
    command::run,
    guests,
};
use std::{
    ffi::{OsStr, OsString},
    path::PathBuf,
};

const USAGE: &str = "cargo xtask soak [--minutes N] [--seed N] [--binary FILE]";
const MINUTES_DEFAULT: u64 = 60;
/// Maximum duration, because the nodes' in-memory disks grow throughout the run.
const MINUTES_MAX: u64 = 24 * 60;

#[derive(Debug, Default, PartialEq)]
struct Flags {
    minutes: Option<u64>,
    seed: Option<u64>,
    binary: Option<PathBuf>,
}

/// Builds the binary and the guests, and runs the soak.
pub(crate) fn run_soak(args: &[OsString]) -> Result<()> {
    let flags = Flags::parse(args).map_err(|error| format!("{error}\nUsage: {USAGE}"))?;
    guests::build(&debug_althing()?)?;
    let logs = root().join("target/soak");
    let mut test = cargo();
    test.args([
        "test",
        "--locked",
        "--workspace",
        "--test",
        "faults",
        "--",
        "--nocapture",
        "soak::",
    ])
    .env("ALTHING_SOAK_MINUTES", flags.minutes.unwrap_or(MINUTES_DEFAULT).to_string())
    .env("ALTHING_SOAK_LOGS", &logs)
    .envs(flags.seed.map(|seed| ("ALTHING_FAULT_SEED", seed.to_string())))
    .envs(flags.binary.map(|binary| ("ALTHING_SOAK_BINARY", binary)));
    run(&mut test)
        .map_err(|error| format!("{error}; the logs of the nodes are in {}", logs.display()))
}

impl Flags {
    fn parse(args: &[OsString]) -> Result<Self> {
        let mut flags = Self::default();
        let mut args = args.iter();
        while let Some(flag) = args.next() {
            let flag = flag.to_string_lossy();
            let mut value = || args.next().ok_or_else(|| format!("{flag}: wants a value"));
            match &*flag {
                "--minutes" => flags.minutes = Some(number(&flag, value()?, MINUTES_MAX)?),
                "--seed" => flags.seed = Some(number(&flag, value()?, u64::MAX)?),
                "--binary" => flags.binary = Some(file(&flag, value()?)?),
                _ => return Err(format!("{flag}: is no flag of soak")),
            }
        }
        Ok(flags)
    }
}

fn number(flag: &str, value: &OsStr, max: u64) -> Result<u64> {
    let number = value.to_str().and_then(|text| text.parse().ok()).filter(|number| *number <= max);
    number
        .ok_or_else(|| format!("{flag} {}: wants a whole number from 0 to {max}", value.display()))
}

/// Resolves a file argument to an absolute path, because the test runs in another directory.
fn file(flag: &str, value: &OsStr) -> Result<PathBuf> {
    let path = PathBuf::from(value).canonicalize().ok().filter(|path| path.is_file());
    path.ok_or_else(|| format!("{flag} {}: is no file; name a binary of althing", value.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Result<Flags> {
        Flags::parse(&line.split_whitespace().map(OsString::from).collect::<Vec<_>>())
    }

    #[test]
    fn invalid_flags_are_reported_before_building() {
        let both = Flags { minutes: Some(MINUTES_MAX), seed: Some(7), ..Flags::default() };
        assert_eq!(parse("--seed 7 --minutes 1440"), Ok(both));
        for (line, words) in [
            ("--minutes 1441", "--minutes 1441: wants a whole number from 0 to 1440"),
            ("--minutes 1h", "--minutes 1h: wants a whole number"),
            ("--seed", "--seed: wants a value"),
            ("--binary /", "--binary /: is no file"),
            ("60", "60: is no flag"),
        ] {
            assert!(parse(line).is_err_and(|error| error.starts_with(words)), "{line}");
        }
    }
}
