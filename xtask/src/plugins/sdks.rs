//! Checks the SDKs for Python and JavaScript.

use super::templates::page_tool;
use crate::{
    Result,
    checkout::root,
    command::{output, run},
    foreign,
};
use std::{path::Path, process::Command};

const UNCHECKED: &str = include_str!("unchecked.txt");
/// A file produced by the client generator.
const GENERATED: &str = "types/operations.d.ts";

/// Lints the SDK sources and tests, and type-checks the Python sources. `checkers` contains mypy and ruff.
pub(super) fn lint(checkers: &Path, scratch: &Path) -> Result<()> {
    let sdk = root().join("sdk/python");
    let python = files("python", &["*.py"])?;
    let mut mypy = Command::new(checkers.join("mypy"));
    mypy.arg("--follow-imports=silent").arg("--cache-dir").arg(scratch.join("mypy-sdk"));
    run(mypy.args(python.iter().filter(|file| !file.starts_with("tests/"))).current_dir(&sdk))?;
    let mut ruff = Command::new(checkers.join("ruff"));
    run(ruff.args(["check", "--no-cache"]).args(python).current_dir(sdk))?;

    let mut biome = page_tool("biome", &root().join("sdk/js"))?;
    run(biome.args(["lint", "--error-on-warnings"]).args(files("js", &["*.js", "*.ts"])?))?;
    lint_probes(checkers)?;
    lint_foreign_apps(checkers)?;
    lint_applications(checkers, scratch)?;
    let bench = root().join("verify/bench");
    run(page_tool("biome", &bench)?.args(["lint", "--error-on-warnings", "peers", "contracts"]))
}

/// Checks the manual's booking system, the other applications, and the script that their screens import.
fn lint_applications(checkers: &Path, scratch: &Path) -> Result<()> {
    for dir in ["docs/examples/booking-rules", "crates/cli/templates/app/python/contract"] {
        let dir = root().join(dir);
        let mut mypy = Command::new(checkers.join("mypy"));
        mypy.args(["--strict", "--follow-imports=silent", "app.py", "--cache-dir"]);
        mypy.arg(scratch.join("mypy-booking")).env("MYPYPATH", root().join("sdk/python"));
        run(mypy.current_dir(&dir))?;
        run(Command::new(checkers.join("ruff")).args(["check", "--no-cache"]).current_dir(&dir))?;
    }
    for dir in [
        "docs/examples/booking",
        "crates/cli/templates/app",
        "crates/cli/tests/sdk/application",
        "crates/cli/tests/sdk/booking",
        "crates/features/apps/src",
    ] {
        let dir = root().join(dir);
        run(page_tool("biome", &dir)?.args(["lint", "--error-on-warnings", "."]))?;
    }
    Ok(())
}

/// Lints the probe programs used by the SDK behaviour tests.
fn lint_probes(checkers: &Path) -> Result<()> {
    let dir = root().join("crates/cli/tests/sdk/behaviour/programs");
    run(Command::new(checkers.join("ruff"))
        .args(["check", "--no-cache"])
        .current_dir(dir.join("python")))?;
    run(page_tool("biome", &dir)?.args(["lint", "--error-on-warnings", "js"]))
}

/// Lints the test apps of other toolchains. Their bindings exist only during a build, so types are not checked.
fn lint_foreign_apps(checkers: &Path) -> Result<()> {
    let dir = root().join(foreign::SOURCES);
    let mut ruff = Command::new(checkers.join("ruff"));
    run(ruff.args(["check", "--no-cache", "--line-length=120", "python"]).current_dir(&dir))?;
    run(page_tool("biome", &dir)?.args(["lint", "--error-on-warnings", "hono/app.js"]))
}

/// The files to check, relative to the SDK for `language`.
fn files(language: &str, patterns: &[&str]) -> Result<Vec<String>> {
    let mut git = Command::new("git");
    git.args(["ls-files", "--cached", "--others", "--exclude-standard"]).args(patterns);
    let listed = output(git.current_dir(root().join("sdk").join(language)))?;
    let is_old = |file: &str| UNCHECKED.lines().any(|line| line == format!("{language}/{file}"));
    Ok(listed.lines().filter(|file| *file != GENERATED && !is_old(file)).map(Into::into).collect())
}
