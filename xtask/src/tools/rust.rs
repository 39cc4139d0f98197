//! Additions to the user's Rust toolchain.

use super::{conda, install_once};
use crate::{
    Result,
    checkout::cargo,
    command::{output, quietly, run, works},
};
use std::{fs, path::PathBuf, process::Command};

const NEXTEST: &str = "cargo-nextest=0.9.132";

pub(crate) fn provide_target(target: &str) -> Result<()> {
    if has_target(target) {
        return Ok(());
    }
    eprintln!("    adding the target {target} with rustup");
    if let Err(error) = quietly(Command::new("rustup").args(["target", "add", target])) {
        eprintln!("    {error}");
    }
    if has_target(target) {
        return Ok(());
    }
    Err(format!(
        "Rust's target {target} is missing; run `rustup target add {target}`, or install it from your distribution"
    ))
}

fn has_target(target: &str) -> bool {
    let folder =
        output(Command::new("rustc").args(["--print", "target-libdir", "--target", target]));
    let mut files = fs::read_dir(folder.unwrap_or_default().trim()).into_iter().flatten().flatten();
    files.any(|file| file.file_name().to_string_lossy().starts_with("libstd-"))
}

pub(crate) fn cargo_has(subcommand: &str) -> bool {
    works(cargo().args([subcommand, "--version"]))
}

pub(super) fn provide_nextest() -> Result<()> {
    if cargo_has("nextest") {
        return Ok(());
    }
    conda::install(NEXTEST, &["cargo-nextest"]).map_err(|error| {
        eprintln!("    {error}");
        "nextest is missing, so the tests take longer; run `cargo install --locked cargo-nextest`"
            .into()
    })
}

/// Builds `package` (`NAME@VERSION`) if missing, and returns its `bin` folder. Uses a debug build, since these tools
/// run only briefly.
pub(crate) fn install(package: &str) -> Result<PathBuf> {
    let dir = install_once(package, |dir| {
        let mut install = cargo();
        install.args(["install", "--locked", "--debug", package, "--root"]).arg(dir);
        run(install.env("CARGO_PROFILE_DEV_DEBUG", "false"))
    })?;
    Ok(dir.join("bin"))
}
