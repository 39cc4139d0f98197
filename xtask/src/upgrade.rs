//! `cargo xtask test-upgrade`: tests each released binary in a realm with the current one.
//!
//! The tests are in `crates/cli/tests/faults/upgrade.rs` and its submodules. The slow tier skips them, because they
//! need a full build of each release.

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

const FIRST_RELEASE: &str = "6f6f575ca02a289ac11febedb3f7ef1ae3d98e50";
pub(crate) const LAST_RELEASE: &str = "5662a800f3eb12ec97ef63c731487054a44925ce";
/// Each release's commit, and the environment variable that passes its binary to the tests.
const RELEASES: [(&str, &str); 4] = [
    (FIRST_RELEASE, "ALTHING_RELEASED"),
    ("34baeae3cf3f62c1ff35c548bd3743539e8fd51e", "ALTHING_RELEASED_34BAEAE"),
    ("5919ea28f86e4729cff78ab361ea39b88a92486f", "ALTHING_RELEASED_5919EA28"),
    (LAST_RELEASE, "ALTHING_RELEASED_5662A800"),
];
/// Length of the abbreviated commit hash that names a binary's folder.
const NAME_DIGITS: usize = 7;
/// The settings of the newest release, for all of them. Releases share a compiled dependency only if these are equal.
const PROFILE: [&str; 6] = [
    "profile.dev.debug=false",
    "profile.dev.incremental=false",
    "profile.dev.lto=false",
    r#"profile.dev.package."*".opt-level=1"#,
    r#"profile.dev.package."*".debug-assertions=false"#,
    r#"profile.dev.package."*".overflow-checks=false"#,
];

fn folder() -> PathBuf {
    root().join("target/released")
}

fn binary(commit: &str) -> PathBuf {
    folder().join(&commit[..NAME_DIGITS]).join("althing")
}

/// The binary of the first release, if an earlier run has built it.
pub(crate) fn built_release() -> Option<PathBuf> {
    Some(binary(FIRST_RELEASE)).filter(|binary| binary.is_file())
}

/// Builds all binaries, and runs the tests.
pub(crate) fn test() -> Result<()> {
    for (commit, _) in RELEASES.into_iter().rev() {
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
        .args(PROFILE.into_iter().flat_map(|setting| ["--config", setting]))
        .arg("--target-dir")
        .arg(&target)
        .env("RUSTFLAGS", "-Clto=off")
        .env("CARGO_INCREMENTAL", "0"))?;
    move_file(&target.join("debug/althing"), &binary(commit))
}

fn move_file(from: &Path, to: &Path) -> Result<()> {
    to.parent().map_or(Ok(()), fs::create_dir_all).map_err(at(to))?;
    fs::rename(from, to).map_err(at(to))
}
