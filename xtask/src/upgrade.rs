//! `cargo xtask test-upgrade`: upgrades realms of released binaries to the current one.
//!
//! The tests are in `crates/cli/tests/faults/upgrade/`. The slow tier skips them, because they need a full build of
//! each release.

use crate::{
    Result,
    checkout::{at, cargo, debug_althing, git, lock, root},
    command::{run, works},
    guests,
};
use std::{
    fs::{self, File},
    path::{Path, PathBuf},
};

/// The commit of each release that the tests run, and the environment variable that passes its binary to them. Only the
/// previous release may share a cluster with this version.
const RELEASES: [(&str, &str); 2] = [
    ("14e018d78c76223343413fdec02bbc43840894d1", "ALTHING_PREVIOUS_RELEASE"),
    ("5662a800f3eb12ec97ef63c731487054a44925ce", "ALTHING_OLDER_RELEASE"),
];
/// Length of the abbreviated commit hash that names a binary's folder.
const NAME_DIGITS: usize = 7;

fn folder() -> PathBuf {
    root().join("target/released")
}

fn binary(commit: &str) -> PathBuf {
    folder().join(&commit[..NAME_DIGITS]).join("althing")
}

/// Builds all binaries, and runs the tests.
pub(crate) fn test() -> Result<()> {
    for (commit, _) in RELEASES {
        if !binary(commit).is_file() {
            build(commit)?;
        }
    }
    guests::build(&debug_althing()?)?;
    run(cargo()
        .args(["test", "--locked", "--workspace", "--test", "faults"])
        .args(["--", "--ignored", "upgrade::"])
        .envs(RELEASES.map(|(commit, variable)| (variable, binary(commit)))))
}

/// The sources of a release, until this is dropped.
///
/// All releases take turns in one worktree. Cargo judges a source by its time, so with a worktree each, they could
/// not share a build folder.
pub(crate) struct Sources {
    pub(crate) path: PathBuf,
    _turn: File,
}

impl Sources {
    pub(crate) fn of(commit: &str) -> Result<Self> {
        if !works(git().args(["cat-file", "-e", commit])) {
            return Err(format!(
                "released commit {commit}: git does not find it in this checkout; in a shallow clone, \
                 run `git fetch --unshallow`; otherwise install git and clone the repository"
            ));
        }
        let turn = lock(&folder().join("sources.lock"))?;
        let path = folder().join("sources");
        if path.join(".git").exists() {
            run(git().current_dir(&path).args(["checkout", "--force", "--detach", commit]))?;
        } else {
            // `--force` is needed if `target` was deleted, because git still has the worktree registered.
            run(git().args(["worktree", "add", "--force", "--detach"]).arg(&path).arg(commit))?;
        }
        Ok(Self { path, _turn: turn })
    }
}

/// Builds the release `commit`, and moves its binary out of the shared build folder.
fn build(commit: &str) -> Result<()> {
    let sources = Sources::of(commit)?;
    // Override `CARGO_TARGET_DIR`, so that the released binary cannot overwrite the current one.
    let target = folder().join("build");
    run(cargo()
        .current_dir(&sources.path)
        .args(["build", "--locked", "--package", "althing-cli"])
        .arg("--target-dir")
        .arg(&target)
        .env("CARGO_INCREMENTAL", "0"))?;
    move_file(&target.join("debug/althing"), &binary(commit))
}

fn move_file(from: &Path, to: &Path) -> Result<()> {
    to.parent().map_or(Ok(()), fs::create_dir_all).map_err(at(to))?;
    fs::rename(from, to).map_err(at(to))
}
