//! The clients of S3, unpatched, against real nodes. The tests are in `crates/features/s3/tests`.

use super::{clients::python_tools, report, tested};
use crate::{
    Result,
    checkout::{debug_althing, root},
    command::{run, works},
    counts::{Runner, Tested},
    debian, node,
};
use std::{
    fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

/// Many users have these versions of rclone and restic, which are years old.
const DEBIAN: [&str; 5] = ["curl", "fuse3", "rclone", "restic", "s3cmd"];
const PROGRAMS: [&str; 5] = ["curl", "fusermount3", "rclone", "restic", "s3cmd"];
/// The newest versions. Their defaults send headers that Debian's versions do not know.
const CONDA: [&str; 3] = ["awscli=2.36.47", "rclone=1.73.3", "restic=0.18.1"];
const BOTO3: &str = "boto3==1.45.8";

pub(super) fn test() -> Result<Tested> {
    if !PROGRAMS.iter().all(|program| Command::new(program).arg("--help").output().is_ok()) {
        let otherwise = format!("the tests of S3 need {}; install them", DEBIAN.join(", "));
        debian::provide(&DEBIAN, &otherwise)?;
    }
    let tests = root().join("crates/features/s3/tests");
    lint(&tests)?;
    let mut unittest = Command::new(python_clients(&[BOTO3], "boto3")?.join("python"));
    unittest
        .args(["-B", "-m", "unittest"])
        .env("ALTHING_BINARY", debug_althing()?)
        .env("NEWEST_CLIENTS", newest_clients()?)
        .env("NODE_PATH", javascript_sdk(&tests)?)
        .env("PATH", node::path());
    // The test of a mount fails without FUSE. So a run leaves it out by name, and reports that.
    let has_fuse = fs::File::options().read(true).write(true).open("/dev/fuse").is_ok();
    if !has_fuse {
        report::not_run("s3: test_mount", "/dev/fuse cannot be opened");
    }
    let files = fs::read_dir(&tests).map_err(|error| format!("{}: {error}", tests.display()))?;
    let mut modules = Vec::from_iter(
        files
            .filter_map(|file| file.ok()?.file_name().into_string().ok())
            .filter(|name| name.starts_with("test_") && (has_fuse || name != "test_mount.py")),
    );
    modules.sort();
    tested(Runner::Python, unittest.args(modules).current_dir(tests))
}

/// Installs the builds of conda-forge, and gives their folder of programs.
fn newest_clients() -> Result<PathBuf> {
    let dir = root().join("target/tools").join(CONDA.join("+"));
    let bin = dir.join("bin");
    if !["aws", "rclone", "restic"].iter().all(|program| bin.join(program).is_file()) {
        eprintln!("installing {} with micromamba", CONDA.join(", "));
        let mut conda = Command::new("micromamba");
        conda.args(["create", "--yes", "--quiet", "--channel", "conda-forge", "--prefix"]);
        run(conda.arg(&dir).args(CONDA))
            .map_err(|error| format!("{error}; the tests of S3 need micromamba and conda-forge"))?;
    }
    Ok(bin)
}

/// Installs the packages of the lock file in `tests`, and gives their folder.
fn javascript_sdk(tests: &Path) -> Result<PathBuf> {
    node::provide()?;
    let dir = root().join("target/tools/aws-sdk-js");
    let failed = |error| format!("{}: {error}", dir.display());
    let (lock, installed) = (tests.join("package-lock.json"), dir.join("installed.json"));
    if !installed.is_file() || fs::read(&installed).ok() != fs::read(&lock).ok() {
        eprintln!("installing the SDK for JavaScript with npm");
        fs::create_dir_all(&dir).map_err(failed)?;
        for name in ["package.json", "package-lock.json"] {
            fs::copy(tests.join(name), dir.join(name)).map_err(failed)?;
        }
        let mut npm = Command::new("npm");
        npm.args(["ci", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error"]);
        run(npm.current_dir(&dir).env("PATH", node::path()).stdout(Stdio::null()))?;
        fs::copy(lock, installed).map_err(failed)?;
    }
    Ok(dir.join("node_modules"))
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
