//! `cargo xtask test-board`: tests the arm64 Debian package on an emulated board with 512 MB of RAM.
//!
//! This file gathers the files for the board. The steps are in `dist/board/run.sh`.

use crate::{
    Result, arm,
    checkout::{debug_althing, root, target_dir},
    command::{run, step},
    cross::AARCH64,
    dist, plugins,
    tools::debian,
};
use std::{
    ffi::OsString,
    fs,
    path::{Path, PathBuf},
    process::Command,
};

const USAGE: &str = "usage: cargo xtask test-board [--package FILE] [--patience SECONDS]";
const TOOLS: [&str; 4] = ["qemu-system-arm", "debootstrap", "e2fsprogs", "iproute2"];
/// How long one step may take under the emulator.
const PATIENCE_SECONDS: &str = "900";

pub(crate) fn test(args: &[OsString]) -> Result<()> {
    let mut package = None;
    let mut patience = OsString::from(PATIENCE_SECONDS);
    for pair in args.chunks(2) {
        match pair {
            [flag, file] if flag == "--package" => package = Some(PathBuf::from(file)),
            [flag, seconds] if flag == "--patience" => patience = seconds.clone(),
            _ => return Err(format!("test-board does not take {pair:?}; {USAGE}")),
        }
    }
    debian::provide(&TOOLS, &format!("install {}, and run this as root", TOOLS.join(", ")))?;
    let scripts = root().join("dist/board");
    let work = target_dir().join("board");
    let package = package.map_or_else(made_package, Ok)?;
    step("gathering the files for the board", || gather(&package, &work.join("trial")))?;
    if !work.join("root.img").exists() {
        let mut make = Command::new(scripts.join("make-root.sh"));
        step("installing Debian for arm64", || run(make.current_dir(&work)))?;
    }
    let mut steps = Command::new("unshare");
    steps.arg("--net").arg(scripts.join("run.sh")).current_dir(&work);
    steps.env("ALTHING", debug_althing()?).env("PATIENCE", patience);
    run(steps.env("PLUGINS", plugins::shipped()?.to_string()))
}

fn made_package() -> Result<PathBuf> {
    dist::build(&[AARCH64.name.into()])?;
    let dir = target_dir().join("dist");
    let files = fs::read_dir(&dir).map_err(|error| format!("{}: {error}", dir.display()))?;
    let mut files = files.flatten().map(|file| file.path());
    let package = files.find(|file| file.extension().is_some_and(|ending| ending == "deb"));
    package.ok_or_else(|| format!("{}: has no package", dir.display()))
}

/// Copies the package, the corpus, and the corpus's output on this machine into `trial`.
fn gather(package: &Path, trial: &Path) -> Result<()> {
    let failed = |error| format!("{}: {error}", trial.display());
    fs::remove_dir_all(trial).ok();
    fs::create_dir_all(trial).map_err(failed)?;
    run(Command::new("cp").arg(package).arg(trial.join("althing.deb")))?;
    arm::record(&trial.join("lines.txt"), &arm::without_slow_guests())?;
    // Match the CLI's features, so that the corpus build reuses the crates compiled by `dist`.
    let dir = target_dir().join("cross");
    let mut build = AARCH64.cargo_build(&dir)?;
    build.args(["--release", "--no-default-features", "--bin", "althing-corpus"]);
    run(build.args(["--package", "althing-corpus", "--package", "althing-cli"]))?;
    let corpus = dir.join(AARCH64.target()).join("release/althing-corpus");
    run(Command::new("cp").arg(corpus).arg(trial))?;
    let copy =
        r#"cp -R --parents verify/corpus/logs verify/corpus/guests wit target/guests/*.wasm "$0""#;
    run(Command::new("sh").args(["-c", copy]).arg(trial).current_dir(root()))
}
