//! `cargo xtask sim`: builds the simulation, then runs it.

use crate::{
    Result,
    checkout::{cargo, target_dir},
    command::run,
};
use std::{ffi::OsString, process::Command};

/// Our crates that the simulation runs. This command optimises them, or a seed takes seven times as
/// long. Our assertions stay in.
const OPTIMISED: &[&str] = &["sim", "log", "machine", "state", "protocol"];

/// The consensus engine, without its assertions, as in a release: the simulation shows what the engine
/// does where an assertion would fail. One assertion is also wrong: it refuses a snapshot of an
/// earlier term than the undecided end of a log.
const ENGINE: &[&str] = &["openraft", "validit"];

/// Builds the simulation and runs it with `args`.
pub(crate) fn run_seeds(args: &[OsString]) -> Result<()> {
    let mut build = cargo();
    build.args(["build", "--workspace", "--bin", "althing-sim"]);
    for package in ENGINE {
        build.arg("--config");
        build.arg(format!("profile.dev.package.{package}.debug-assertions=false"));
    }
    for package in OPTIMISED {
        build.arg("--config");
        build.arg(format!("profile.dev.package.althing-{package}.opt-level=2"));
    }
    run(&mut build)?;
    run(Command::new(target_dir().join("debug/althing-sim")).args(args))
}
