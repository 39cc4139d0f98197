//! Tests and lints for `packages/plugins/` and the related part of the Python SDK.

mod sdks;
mod templates;

use crate::{Result, checkout::root, command::run, counts::Runner, guests, tools::python};
use std::{fs, path::PathBuf, process::Command};

/// The Python type checker and linter.
const CHECKERS: [&str; 2] = ["mypy==2.5.0", "ruff==0.17.8"];

/// Returns the test command for the Python plugins, which needs no built component.
pub(crate) fn tests() -> (Runner, Command) {
    let plugins = root().join("packages/plugins");
    let mut python = Command::new("python3");
    python.args(["-m", "unittest"]).current_dir(&plugins).env("PYTHONDONTWRITEBYTECODE", "1");
    (Runner::Python, python)
}

/// Lints and type-checks the plugin sources.
pub(crate) fn lint() -> Result<()> {
    let bin = python::environment(&CHECKERS)?;
    let plugins = root().join("packages/plugins");
    let cache = root().join("target/tmp/checks");
    let scripts = scripts()?;
    run(Command::new(bin.join("mypy"))
        .arg("--cache-dir")
        .arg(cache.join("mypy"))
        .args(&scripts)
        .current_dir(&plugins))?;
    let peer = root().join("verify/bench/src/jobs/rq_peer.py");
    run(Command::new(bin.join("mypy"))
        .args(["--strict", "--ignore-missing-imports", "--cache-dir"])
        .args([&cache.join("mypy-bench"), &peer]))?;
    run(Command::new(bin.join("ruff"))
        .args(["check", "--cache-dir"])
        .arg(cache.join("ruff"))
        .args([plugins, peer]))?;
    sdks::lint(&bin, &cache)?;
    templates::lint(&bin, &cache)
}

/// The number of shipped plugins, excluding the interpreter.
pub(crate) fn shipped() -> Result<usize> {
    Ok(scripts()?.len() + guests::projects_in("plugins")?.len() - 1)
}

/// Lists the single-file plugins.
fn scripts() -> Result<Vec<PathBuf>> {
    let dir = root().join("packages/plugins");
    let failed = |error| format!("{}: {error}", dir.display());
    let mut scripts = Vec::new();
    for entry in fs::read_dir(&dir).map_err(failed)? {
        let path = entry.map_err(failed)?.path();
        if path.extension().is_some_and(|ending| ending == "py") {
            scripts.push(path);
        }
    }
    scripts.sort();
    Ok(scripts)
}
