//! The checkout and its build artifacts.

use crate::{Result, command::run, tools};
use std::{
    env,
    fs::{self, File},
    io,
    path::{Path, PathBuf},
    process::Command,
    sync::OnceLock,
};

/// Environment variable that makes a test step skip building `althing`, which would block on another step's cargo.
pub(crate) const ALTHING_IS_BUILT: &str = "XTASK_ALTHING_IS_BUILT";

/// The checkout that `xtask` was built from.
pub(crate) fn root() -> PathBuf {
    let xtask = Path::new(env!("CARGO_MANIFEST_DIR"));
    xtask.parent().unwrap_or(xtask).to_owned()
}

/// Resolves a path under `packages/`, such as `guests/counter`.
pub(crate) fn package_source(path: &str) -> PathBuf {
    root().join("packages").join(path)
}

/// The directory in which cargo builds the workspace.
pub(crate) fn target_dir() -> PathBuf {
    let dir = env::var_os("CARGO_TARGET_DIR").map_or_else(|| "target".into(), PathBuf::from);
    root().join(dir)
}

/// Returns a cargo command for the checkout, with Node.js in `PATH` for the web UI's build script.
pub(crate) fn cargo() -> Command {
    let mut cargo = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    cargo.current_dir(root()).env("PATH", tools::path());
    // Clear variables inherited from cargo. ring's build script tracks them, so alternating between `cargo xtask` and
    // plain `cargo` would rebuild ring and its dependents.
    for (name, _) in env::vars_os() {
        if ["CARGO_PKG_", "CARGO_MANIFEST_", "OUT_DIR"]
            .iter()
            .any(|own| name.to_string_lossy().starts_with(own))
        {
            cargo.env_remove(name);
        }
    }
    cargo
}

/// Builds the optimised `althing` for this machine, and returns its path.
pub(crate) fn release_althing() -> Result<PathBuf> {
    run(cargo().args(["build", "--locked", "--release", "--package", "althing-cli"]))?;
    Ok(target_dir().join("release/althing"))
}

/// Builds all workspace binaries for use by tests.
pub(crate) fn build_programs() -> Result<()> {
    run(cargo().args(["build", "--locked", "--workspace", "--bins"]))
}

/// Builds `althing` for the tests, once per run of `xtask`, and returns its path. With `--workspace`, the dependencies
/// get the features of `crates/tools/one-build`, so the tests reuse them.
pub(crate) fn debug_althing() -> Result<PathBuf> {
    static BUILT: OnceLock<Result<()>> = OnceLock::new();
    let build = || match env::var_os(ALTHING_IS_BUILT) {
        Some(_) => Ok(()),
        None => run(cargo().args(["build", "--locked", "--workspace", "--bin", "althing"])),
    };
    BUILT.get_or_init(build).clone().map(|()| target_dir().join("debug/althing"))
}

/// Returns a git command that runs in the checkout.
pub(crate) fn git() -> Command {
    let mut git = Command::new("git");
    git.current_dir(root());
    git
}

/// Waits for the lock `file`, and holds it until the result is dropped.
pub(crate) fn lock(file: &Path) -> Result<File> {
    file.parent().map_or(Ok(()), fs::create_dir_all).map_err(at(file))?;
    let held = File::create(file).map_err(at(file))?;
    held.lock().map_err(at(file))?;
    Ok(held)
}

/// Prefixes an I/O error with `path`.
pub(crate) fn at(path: &Path) -> impl Fn(io::Error) -> String {
    move |error| format!("{}: {error}", path.display())
}
