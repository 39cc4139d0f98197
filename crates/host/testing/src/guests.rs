//! Builds test guests on demand, so that plain `cargo test` works in a fresh clone.

use crate::checkout;
use std::{
    env, fs, io,
    path::{Path, PathBuf},
    process::Command,
    thread,
};

/// Returns the path of `project`'s package, e.g. for `guests/counter`, building it if missing. Stale packages are
/// rebuilt by `cargo xtask test` or `cargo xtask guests`.
///
/// # Panics
/// If the build fails.
pub fn built(project: &str) -> PathBuf {
    fail_without_compiler(project);
    let checkout = checkout();
    let package = checkout.join("target").join(project).with_extension("wasm");
    if !package.exists()
        && let Err(error) = build(&checkout, project)
    {
        panic!("{project}: {error}; run `cargo xtask guests {project}`");
    }
    package
}

/// Reads the package that [`built`] returns.
///
/// # Panics
/// As [`built`].
pub fn component(project: &str) -> Vec<u8> {
    fs::read(built(project)).unwrap_or_else(|error| panic!("{project}: {error}"))
}

/// Returns the compilation cache shared by all test runs. The Python interpreter alone takes minutes to compile.
///
/// # Panics
/// If the folder cannot be made.
pub fn compiled() -> PathBuf {
    let folder = checkout().join("target/compiled");
    fs::create_dir_all(&folder).unwrap_or_else(|error| panic!("{}: {error}", folder.display()));
    folder
}

/// Fails if `cargo xtask test` marked `project` as unbuildable on this machine. It then reports the test as not run.
fn fail_without_compiler(project: &str) {
    let missing = env::var("XTASK_MISSING_GUESTS").unwrap_or_default();
    if let Some(remedy) =
        missing.lines().find_map(|it| it.strip_prefix(project)?.strip_prefix(": "))
    {
        panic!("NOT RUN {}: {remedy}", thread::current().name().unwrap_or_default());
    }
}

fn build(checkout: &Path, project: &str) -> io::Result<()> {
    let mut cargo = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    let built = cargo.args(["xtask", "guests", project]).current_dir(checkout).output()?;
    match built.status.success() {
        true => Ok(()),
        false => Err(io::Error::other(String::from_utf8_lossy(&built.stderr))),
    }
}
