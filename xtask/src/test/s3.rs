//! The clients of S3, unpatched, against real nodes. The tests are in `crates/features/s3/tests`.

use super::{clients::python_tools, tested};
use crate::{
    Result,
    checkout::{debug_althing, root},
    command::{run, works},
    counts::{Runner, Tested},
    debian,
};
use std::{
    path::{Path, PathBuf},
    process::Command,
};

const DEBIAN: [&str; 3] = ["rclone", "restic", "s3cmd"];
const PYTHON: [&str; 2] = ["awscli==1.46.3", "boto3==1.45.8"];

pub(super) fn test() -> Result<Tested> {
    if !DEBIAN.iter().all(|client| works(Command::new(client).arg("--help"))) {
        debian::provide(&DEBIAN, "the tests of S3 need rclone, restic and s3cmd; install them")?;
    }
    let tests = root().join("crates/features/s3/tests");
    lint(&tests)?;
    let mut unittest = Command::new(python_clients(&PYTHON, "awscli, boto3")?.join("python"));
    unittest.args(["-B", "-m", "unittest"]).env("ALTHING_BINARY", debug_althing()?);
    tested(Runner::Python, unittest.current_dir(tests))
}

/// Installs `packages` unless their `modules` can be imported, and gives their folder of programs.
pub(super) fn python_clients(packages: &[&str], modules: &str) -> Result<PathBuf> {
    let dir = root().join("target/tools").join(packages.join("+"));
    let python = || Command::new(dir.join("bin/python"));
    if !works(python().args(["-c", &format!("import {modules}")])) {
        eprintln!("installing {} with pip", packages.join(", "));
        run(Command::new("python3").args(["-m", "venv", "--clear"]).arg(&dir))?;
        run(python().args(["-m", "pip", "install", "--quiet"]).args(packages))?;
    }
    Ok(dir.join("bin"))
}

pub(super) fn lint(tests: &Path) -> Result<()> {
    let bin = python_tools()?;
    for (tool, args) in
        [("mypy", &["."][..]), ("ruff", &["check"]), ("ruff", &["format", "--check"])]
    {
        let cache = root().join(format!("target/tmp/checks/{tool}-s3"));
        run(Command::new(bin.join(tool))
            .args(args)
            .arg("--cache-dir")
            .arg(cache)
            .current_dir(tests))?;
    }
    Ok(())
}
