//! Tests unmodified S3 clients against real nodes. The tests are in `crates/features/s3/tests`.

use super::{clients::python_tools, report, tested};
use crate::{
    Result,
    checkout::{debug_althing, root},
    command::run,
    counts::{Runner, Tested},
    tools::{self, conda, python},
};
use std::{
    fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

/// Recent client versions, which by default send headers that Debian's older versions do not.
const CONDA: [&str; 3] = ["awscli=2.36.47", "rclone=1.73.3", "restic=0.18.1"];
const BOTO3: &str = "boto3==1.45.8";

pub(super) fn test() -> Result<Tested> {
    let tests = root().join("crates/features/s3/tests");
    lint(&tests)?;
    let mut unittest = Command::new(python::environment(&[BOTO3])?.join("python"));
    unittest
        .args(["-B", "-m", "unittest"])
        .env("ALTHING_BINARY", debug_althing()?)
        .env("NEWEST_CLIENTS", conda::environment(&CONDA)?)
        .env("NODE_PATH", javascript_sdk(&tests)?)
        .env("PATH", tools::path());
    // Without FUSE, skip the mount test and report it as not run.
    let has_fuse = fs::File::options().read(true).write(true).open("/dev/fuse").is_ok();
    if !has_fuse {
        report::not_run("s3: test_mount", "/dev/fuse cannot be opened");
    }
    let files = fs::read_dir(&tests).map_err(|error| format!("{}: {error}", tests.display()))?;
    let mut modules: Vec<_> = files
        .filter_map(|file| file.ok()?.file_name().into_string().ok())
        .filter(|name| name.starts_with("test_") && (has_fuse || name != "test_mount.py"))
        .collect();
    modules.sort();
    tested(Runner::Python, unittest.args(modules).current_dir(tests))
}

/// Installs the npm packages from the lock file in `tests`, and returns their folder.
fn javascript_sdk(tests: &Path) -> Result<PathBuf> {
    let dir = root().join("target/tools/aws-sdk-js");
    let failed = |error| format!("{}: {error}", dir.display());
    let lock = tests.join("package-lock.json");
    let installed = dir.join("installed.json");
    if !installed.is_file() || fs::read(&installed).ok() != fs::read(&lock).ok() {
        eprintln!("installing the SDK for JavaScript with npm");
        fs::create_dir_all(&dir).map_err(failed)?;
        for name in ["package.json", "package-lock.json"] {
            fs::copy(tests.join(name), dir.join(name)).map_err(failed)?;
        }
        let mut npm = Command::new("npm");
        npm.args(["ci", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error"]);
        run(npm.current_dir(&dir).env("PATH", tools::path()).stdout(Stdio::null()))?;
        fs::copy(lock, installed).map_err(failed)?;
    }
    Ok(dir.join("node_modules"))
}

pub(super) fn lint(tests: &Path) -> Result<()> {
    let bin = python_tools()?;
    for (tool, args) in
        [("mypy", &["."][..]), ("ruff", &["check"]), ("ruff", &["format", "--check"])]
    {
        let folder = tests.strip_prefix(root()).unwrap_or(tests);
        let cache = root().join("target/tmp/checks").join(folder).join(tool);
        run(Command::new(bin.join(tool))
            .args(args)
            .arg("--cache-dir")
            .arg(cache)
            .current_dir(tests))?;
    }
    Ok(())
}
