//! `cargo xtask test-upgrade`: tests each released binary in a realm with the current one.
//!
//! The tests are in `crates/cli/tests/faults/upgrade.rs` and its submodules. The slow tier skips them, because they
//! need a full build of each release.

use crate::{
    Result,
    checkout::{cargo, debug_althing, git, root},
    command::{run, works},
    guests,
};
use std::path::{Path, PathBuf};

const FIRST_RELEASE: &str = "6f6f575ca02a289ac11febedb3f7ef1ae3d98e50";
pub(crate) const LAST_RELEASE: &str = "5662a800f3eb12ec97ef63c731487054a44925ce";
/// Each release's commit, and the environment variable that passes its binary to the tests.
const RELEASES: [(&str, &str); 4] = [
    (FIRST_RELEASE, "ALTHING_RELEASED"),
    ("34baeae3cf3f62c1ff35c548bd3743539e8fd51e", "ALTHING_RELEASED_34BAEAE"),
    ("5919ea28f86e4729cff78ab361ea39b88a92486f", "ALTHING_RELEASED_5919EA28"),
    (LAST_RELEASE, "ALTHING_RELEASED_5662A800"),
];
/// Length of the abbreviated commit hash in worktree names.
const NAME_DIGITS: usize = 7;

fn worktree(commit: &str) -> PathBuf {
    root().join("target/released").join(&commit[..NAME_DIGITS])
}

/// The binary of the first release, if an earlier run has built it.
pub(crate) fn built_release() -> Option<PathBuf> {
    Some(worktree(FIRST_RELEASE).join("target/debug/althing")).filter(|binary| binary.is_file())
}

/// Builds all binaries, and runs the tests.
pub(crate) fn test() -> Result<()> {
    let mut binaries = Vec::new();
    for (commit, variable) in RELEASES {
        binaries.push((variable, build(&sources(commit)?)?));
    }
    guests::build(&debug_althing()?)?;
    run(cargo()
        .args(["test", "--locked", "--workspace", "--test", "faults"])
        .args(["--", "--ignored", "upgrade::"])
        .envs(binaries))
}

/// A worktree of the release `commit`.
pub(crate) fn sources(commit: &str) -> Result<PathBuf> {
    let worktree = worktree(commit);
    if !worktree.join(".git").exists() {
        check_out(commit, &worktree)?;
    }
    check_unchanged(commit, &worktree)?;
    Ok(worktree)
}

fn check_out(commit: &str, worktree: &Path) -> Result<()> {
    if !works(git().args(["cat-file", "-e", commit])) {
        return Err(format!(
            "released commit {commit}: git does not find it in this checkout; in a shallow clone, \
             run `git fetch --unshallow`; otherwise install git and clone the repository"
        ));
    }
    // `--force` is needed if `target` was deleted, because git still has the worktree registered.
    run(git().args(["worktree", "add", "--force", "--detach"]).arg(worktree).arg(commit))
}

/// Checks that the worktree matches the release commit, since the tests would otherwise be meaningless.
fn check_unchanged(commit: &str, worktree: &Path) -> Result<()> {
    if works(git().current_dir(worktree).args(["diff", "--quiet", commit, "--"])) {
        return Ok(());
    }
    Err(format!(
        "{}: is not an unchanged worktree of the release; delete the directory and try again",
        worktree.display()
    ))
}

/// Builds the released binary, minimizing time and disk space. Returns its path.
fn build(worktree: &Path) -> Result<PathBuf> {
    // Override `CARGO_TARGET_DIR`, so that the released binary cannot overwrite the current one.
    let target = worktree.join("target");
    run(cargo()
        .current_dir(worktree)
        .args(["build", "--locked", "--package", "althing-cli"])
        .args(["--config", r#"profile.dev.package."*".opt-level=1"#])
        .arg("--target-dir")
        .arg(&target)
        .env("CARGO_PROFILE_DEV_DEBUG", "false")
        .env("CARGO_INCREMENTAL", "0"))?;
    Ok(target.join("debug/althing"))
}
