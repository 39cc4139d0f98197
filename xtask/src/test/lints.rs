//! Clippy, for the workspace and for the guests.

use super::{GUEST_WORKSPACES, untested};
use crate::{
    Result,
    checkout::{cargo, cargo_at, cargo_program},
    counts::Tested,
    guests, plugins,
};
use std::process::{Command, Stdio};

pub(super) fn check() -> Result<Tested> {
    for workspace in GUEST_WORKSPACES {
        untested(clippy(&mut guests::cargo_in(workspace)))?;
    }
    plugins::lint()?;
    // The workspace comes last, because cargo waits here for a head start that still runs.
    untested(clippy(&mut cargo()))
}

/// Starts clippy of the workspace on one core, at the lowest priority. Cargo keeps the results, and [`check`] judges
/// them. If a step fails before that, clippy goes on alone, and the next run has its results.
pub(super) fn head_start() {
    let mut nice = cargo_at("nice");
    nice.args(["-n", "19"]).arg(cargo_program()).env("CARGO_BUILD_JOBS", "1");
    // Without `nice`, `check` does all the work.
    let _ = clippy(&mut nice).stdout(Stdio::null()).stderr(Stdio::null()).spawn();
}

fn clippy(cargo: &mut Command) -> &mut Command {
    cargo.args(["clippy", "--locked", "--workspace", "--all-targets", "--", "-D", "warnings"])
}
