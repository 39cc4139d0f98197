//! Clippy, for the workspace and for the guests.

use super::{GUEST_WORKSPACES, untested};
use crate::{
    Result,
    checkout::{cargo, cargo_at, cargo_program},
    counts::Tested,
    guests, plugins,
};
use std::process::{Child, Command, Stdio};

pub(super) fn check() -> Result<Tested> {
    for workspace in GUEST_WORKSPACES {
        untested(clippy(&mut guests::cargo_in(workspace)))?;
    }
    plugins::lint()?;
    // The workspace comes last, because cargo waits here for a head start that still runs.
    untested(clippy(&mut cargo()))
}

/// Clippy of the workspace, on a core that other steps leave idle. Cargo keeps the results, and [`check`] judges them.
pub(super) struct HeadStart(Child);

impl HeadStart {
    /// Without `nice`, there is no head start, and [`check`] does all the work.
    pub(super) fn begin() -> Option<Self> {
        let mut nice = cargo_at("nice");
        nice.args(["-n", "19"]).arg(cargo_program()).env("CARGO_BUILD_JOBS", "1");
        clippy(&mut nice).stdout(Stdio::null()).stderr(Stdio::null()).spawn().ok().map(Self)
    }
}

impl Drop for HeadStart {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn clippy(cargo: &mut Command) -> &mut Command {
    cargo.args(["clippy", "--locked", "--workspace", "--all-targets", "--", "-D", "warnings"])
}
