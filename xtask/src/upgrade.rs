//! `cargo xtask test-upgrade`: the released binary and the present binary in one realm.
//!
//! The tests are in `crates/cli/tests/faults/upgrade.rs`. The slow tier leaves them out,
//! because they need a second build of everything.

use crate::{
    Result,
    checkout::{cargo, debug_althing, root},
    command::{run, works},
    guests,
};
use std::{
    path::{Path, PathBuf},
    process::Command,
};

/// The commit of the release.
const RELEASE: &str = "6f6f575ca02a289ac11febedb3f7ef1ae3d98e50";
/// The digits of the commit that name its worktree.
const NAME_DIGITS: usize = 7;

fn worktree() -> PathBuf {
    root().join("target/released").join(&RELEASE[..NAME_DIGITS])
}

/// The released binary, if an earlier run has built it.
pub(crate) fn built_release() -> Option<PathBuf> {
    Some(worktree().join("target/debug/althing")).filter(|binary| binary.is_file())
}

/// Builds both binaries, and runs the tests.
pub(crate) fn test() -> Result<()> {
    let worktree = worktree();
    if !worktree.join(".git").exists() {
        check_out(&worktree)?;
    }
    check_unchanged(&worktree)?;
    let released = build(&worktree)?;
    guests::build(&debug_althing()?)?;
    run(cargo()
        .args(["test", "--locked", "--workspace", "--test", "faults"])
        .args(["--", "--ignored", "upgrade::"])
        .env("ALTHING_RELEASED", released))
}

fn git(dir: &Path) -> Command {
    let mut git = Command::new("git");
    git.current_dir(dir);
    git
}

fn check_out(worktree: &Path) -> Result<()> {
    if !works(git(&root()).args(["cat-file", "-e", RELEASE])) {
        return Err(format!(
            "released commit {RELEASE}: git does not find it in this checkout; in a shallow clone, \
             run `git fetch --unshallow`; otherwise install git and clone the repository"
        ));
    }
    // If `target` was deleted, git still lists the worktree, and adds it again only by force.
    run(git(&root()).args(["worktree", "add", "--force", "--detach"]).arg(worktree).arg(RELEASE))
}

/// If the worktree has other sources than the release, the tests prove nothing.
fn check_unchanged(worktree: &Path) -> Result<()> {
    if works(git(worktree).args(["diff", "--quiet", RELEASE, "--"])) {
        return Ok(());
    }
    Err(format!(
        "{}: is not an unchanged worktree of the release; delete the directory and try again",
        worktree.display()
    ))
}

/// Builds the released binary in little time and disk space. Gives its path.
fn build(worktree: &Path) -> Result<PathBuf> {
    // With the user's CARGO_TARGET_DIR, the released binary would replace the present one.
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
