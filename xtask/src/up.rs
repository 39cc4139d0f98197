//! `cargo xtask up`: builds and starts a node with its web UI from a fresh clone.

use crate::{
    Result,
    checkout::{debug_althing, release_althing, root, target_dir},
    tools,
};
use std::{
    env,
    ffi::{OsStr, OsString},
    fs, io,
    os::unix::{fs::symlink, process::CommandExt as _},
    path::{Path, PathBuf},
    process::Command,
};

const STEPS: &str = "\
Althing, from its sources, in three steps:
  1. tools for the page and the samples
  2. althing: a long build the first time (docs/install.md has its time), seconds from then on
  3. the node, which prints the address of its page, and then builds the samples and althing-models
";

/// Builds `althing`, and execs `althing up` with `args`.
pub(crate) fn run_node(mut args: Vec<OsString>) -> Result<()> {
    if args.first().is_some_and(|first| first == "--") {
        args.remove(0);
    }
    eprintln!("{STEPS}");
    eprintln!("1/3 checking the tools");
    let missing = tools::provide(&[tools::RUST_WASM, tools::PYTHON, tools::NODE]);
    if !missing.is_empty() {
        eprintln!("    The node runs without them, and skips the samples that need them.");
    }
    eprintln!("2/3 building althing");
    let binary = build()?;
    eprintln!("3/3 starting the node");
    if let Some(remedy) = missing.remedy(&tools::NODE) {
        eprintln!("    It serves only a plain page, because {remedy}");
    }
    let bin = target_dir().join("release");
    eprintln!("    in other terminals, first: export PATH=\"{}:$PATH\"\n", bin.display());

    let mut althing = Command::new(&binary);
    althing.arg("up").arg("--samples").env("PATH", tools::path());
    args.retain(|arg| arg != "--samples");
    // Store guest toolchains and compiled guests in the checkout, to share them with the tests.
    for (variable, folder) in [("ALTHING_TOOLS", "target/tools"), ("ALTHING_CACHE", "target")] {
        if env::var_os(variable).is_none() {
            althing.env(variable, root().join(folder));
        }
    }
    // Show sensors even without hardware. The user's flags and environment take precedence.
    if env::var_os("ALTHING_BOARD_KIND").is_none() {
        althing.env("ALTHING_BOARD_KIND", "simulated");
    }
    if env::var_os("ALTHING_DATA").is_none() && !names_data(&args) {
        althing.arg("--data").arg(root().join("data"));
    }
    // Use `exec`, so that the node handles signals and sets the exit code directly.
    let error = althing.args(args).exec();
    Err(format!("{}: cannot be started: {error}", binary.display()))
}

/// Keeps an existing optimised binary up to date. Otherwise uses the quickest build.
fn build() -> Result<PathBuf> {
    let binary = target_dir().join("release/althing");
    if is_optimised(&binary) {
        eprintln!("    optimised, as before; for a quicker build, remove {}", binary.display());
        return release_althing();
    }
    eprintln!("    mostly unoptimised, so that the build ends soon; for a faster node, run once:");
    eprintln!("    cargo build --release --package althing-cli");
    debug_althing()?;
    link_to_debug(&binary).map_err(|error| format!("{}: {error}", binary.display()))?;
    Ok(binary)
}

fn is_optimised(binary: &Path) -> bool {
    binary.symlink_metadata().is_ok_and(|it| it.is_file())
}

/// Symlinks the debug binary into `target/release`, where user scripts expect it. A release build replaces the link.
fn link_to_debug(binary: &Path) -> io::Result<()> {
    if binary.is_symlink() {
        return Ok(());
    }
    binary.parent().map_or(Ok(()), fs::create_dir_all)?;
    symlink("../debug/althing", binary)
}

fn names_data(args: &[OsString]) -> bool {
    let is_data = |arg: &OsStr| arg == "--data" || arg.to_string_lossy().starts_with("--data=");
    args.iter().any(|arg| is_data(arg))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checkout::cargo;

    #[test]
    fn debug_symlink_is_not_mistaken_for_a_release_build() -> io::Result<()> {
        let project = target_dir().join("tmp/link-of-up");
        let _ = fs::remove_dir_all(&project);
        fs::create_dir_all(project.join("src"))?;
        let manifest = "[workspace]\n[package]\nname = 'althing'\nedition = '2024'";
        fs::write(project.join("Cargo.toml"), manifest)?;
        let main = r#"fn main() { print!("{}", cfg!(debug_assertions)) }"#;
        fs::write(project.join("src/main.rs"), main)?;
        let build = |profile: &str| {
            let mut cargo = cargo();
            cargo.current_dir(&project).args(["build", "--target-dir", "target", "--profile"]);
            assert!(cargo.arg(profile).status().is_ok_and(|status| status.success()));
        };
        let is_debug = |path: &Path| Command::new(path).output().map(|it| it.stdout == b"true");
        let binary = project.join("target/release/althing");

        build("dev");
        link_to_debug(&binary)?;
        link_to_debug(&binary)?;
        assert!(!is_optimised(&binary) && is_debug(&binary)?);

        build("release");
        assert!(is_optimised(&binary) && !is_debug(&binary)?);
        assert!(is_debug(&project.join("target/debug/althing"))?);
        Ok(())
    }
}
