//! `cargo xtask test-arm`: checks that the corpus gives the same results on aarch64.
//!
//! The corpus first runs natively and its output is saved. An aarch64 build then reruns it under an emulator, comparing
//! each entry's outcomes, fuel and digests.

use crate::{
    Result,
    checkout::{cargo, debug_althing, root, target_dir},
    command::{run, step},
    cross::AARCH64,
    guests,
};
use std::{
    env,
    ffi::OsString,
    fs::{self, File},
    path::{Path, PathBuf},
    process::Command,
};

const PROFILE: &str = "arm";
/// Guests whose compilation takes minutes under an emulator.
const SLOW_GUESTS: [&str; 1] = ["counter-python"];

/// The text of `cargo xtask test-arm --help`.
const HELP: &str = "\
Runs the corpus for aarch64 under an emulator, and compares every entry with this machine.

Usage: cargo xtask test-arm [--all]

  --all   also runs the guests that take minutes to compile under the emulator

On a real board: build here with this command, which prints where the binary is. Copy the binary with
`verify/corpus`, `wit` and `target/guests` of the checkout, and with the lines of this machine:

  scp target/arm/aarch64-unknown-linux-gnu/arm/althing-corpus target/arm/lines.txt board:
  tar c verify/corpus wit target/guests/*.wasm | ssh board tar x
  ssh board ./althing-corpus run --without counter-python --against lines.txt

The comparison stops at the first difference and names the entry. `althing-corpus run` without
`--against` prints the lines, for `diff` with those of any other machine. Leave out `--without
counter-python` if both machines ran it (`--all` here).";

/// Runs the corpus here and on aarch64, and fails at the first difference.
pub(crate) fn test(args: &[OsString]) -> Result<()> {
    let options = match args {
        [] => without_slow_guests(),
        [all] if all == "--all" => Vec::new(),
        [help] if help == "--help" || help == "-h" => {
            println!("{HELP}");
            return Ok(());
        }
        _ => return Err(format!("test-arm does not take {args:?}\n\n{HELP}")),
    };
    guests::build(&debug_althing()?)?;
    let here = env::consts::ARCH;
    let dir = root().join("target/arm");
    fs::create_dir_all(&dir).map_err(|error| format!("{}: {error}", dir.display()))?;
    let lines = dir.join("lines.txt");
    step(&format!("running the corpus on {here}"), || record(&lines, &options))?;
    let (mut there, how) = if here == "aarch64" {
        // Nothing to emulate, so compare with the portable interpreter instead.
        let mut command = corpus();
        command.args(["run", "--backend", "portable"]);
        (command, "with the portable interpreter".to_owned())
    } else {
        let binary = step("building it for aarch64", || build(&dir))?;
        println!("the binary, for a board: {}", binary.display());
        let mut command = AARCH64.command(&binary);
        command.arg("--root").arg(root()).arg("run");
        (command, format!("on aarch64, under {}", AARCH64.emulator()))
    };
    there.args(&options).arg("--against").arg(&lines);
    step(&format!("running it {how}"), || run(&mut there))
}

pub(crate) fn without_slow_guests() -> Vec<&'static str> {
    SLOW_GUESTS.iter().flat_map(|guest| ["--without", guest]).collect()
}

/// Returns a command for the native debug build of the corpus runner.
fn corpus() -> Command {
    let mut command = Command::new(target_dir().join("debug/althing-corpus"));
    command.arg("--root").arg(root());
    command
}

/// Runs the corpus natively, and writes its output to `lines`.
pub(crate) fn record(lines: &Path, options: &[&str]) -> Result<()> {
    run(cargo().args(["build", "--locked", "--workspace", "--bin", "althing-corpus"]))?;
    let file = File::create(lines).map_err(|error| format!("{}: {error}", lines.display()))?;
    run(corpus().arg("run").args(options).stdout(file))
}

/// Builds the corpus for aarch64, and returns the binary.
fn build(dir: &Path) -> Result<PathBuf> {
    let mut cargo = AARCH64.cargo_build(dir)?;
    run(cargo.args(["--package", "althing-corpus", "--profile", PROFILE]))?;
    Ok(dir.join(AARCH64.target()).join(PROFILE).join("althing-corpus"))
}
