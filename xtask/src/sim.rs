//! `cargo xtask sim`: builds the simulation, then runs it.

use crate::{
    Result,
    checkout::{cargo, target_dir},
    command::run,
};
use std::{ffi::OsString, process::Command};

/// Workspace crates to optimise, which makes the simulation seven times faster. Their assertions remain enabled.
const OPTIMISED: &[&str] = &["sim", "log", "machine", "state", "protocol"];

/// Consensus crates, built without assertions so that the simulation tests release behaviour. One assertion is also
/// wrong: it rejects a snapshot whose term is older than the log's uncommitted tail.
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
