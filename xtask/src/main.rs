//! Builds, runs and measures Althing: `cargo xtask`.
//!
//! This crate uses only the standard library, so it compiles in seconds. Work that needs dependencies is delegated to
//! `althing`, which `xtask` builds once. For example, `althing packages build` builds the guests.

mod arm;
mod bench;
mod board;
mod browser;
mod checkout;
mod command;
mod counts;
mod cross;
mod dist;
mod foreign;
mod fuzz;
mod guests;
mod plugins;
mod sim;
mod soak;
mod test;
mod tools;
mod up;
mod upgrade;

use std::{env, ffi::OsString, process::ExitCode};

/// Errors are messages that state what failed, why, and how to fix it.
type Result<T, E = String> = std::result::Result<T, E>;

const HELP: &str = "\
Builds, runs and measures Althing.

Usage: cargo xtask COMMAND

  up [ARGS]       builds althing and runs a node with the sample programs, its data in ./data;
                  ARGS are for `althing up`
  lint            checks the format, and lints the crates, the guests and the templates
  test            the quick tier: the tests of each crate, and the main uses once
  test --slow     the slow tier: faults, the manual, the page, real clients, OCR, other languages
  test --slow --minutes N
                  the core of the slow tier, and then the groups that fit into N minutes
  test NAME...    only the steps whose names contain a NAME, and what they need
  test --list     the names of all steps
  guests [PROJECT]...
                  builds althing-models and all sample programs, plugins, transforms, extensions and
                  tasks, or only a PROJECT: guests/counter becomes target/guests/counter.wasm
  dist [x86_64|aarch64] [--profile NAME | --binary FILE]
                  makes binaries, Debian packages, container images, man pages, SBOMs and checksums
                  in target/dist, for both processors or for one, and runs a node with each binary;
                  --binary packs a binary that is built already, with the althing-models beside it
  screenshot      makes docs/pictures/*.png, the pictures of README and the tutorial, anew
  bench [ARGS]    prints the aims, and then all other figures; `bench --help` lists the sections
  bench promises  runs the tests that promise a time, one by one, and judges those times
  sim [ARGS]      runs the cluster in simulation, with faults drawn from seeds; `sim --help`
  fuzz [TARGET]... [--seconds N]
                  runs libFuzzer on the parsers imap, readings, s3, peers and backup, for 600 s each
                  by default; the inputs and the finds stay in target/fuzz
  soak [--minutes N] [--seed N] [--binary FILE]
                  runs three nodes under kills, full disks, clock jumps and restarts, for an hour by
                  default, and then counts everything that was acknowledged
  test-arm [--all]
                  runs the logs of the corpus for aarch64 under an emulator, and compares each entry
                  with this machine; --all includes the guests that take minutes there
  test-board [--package FILE] [--patience SECONDS]
                  as root: boots Debian for arm64 with 512 MB under an emulator, and runs the package
                  of `dist aarch64` there as a spoke and as a voter; a step may take 900 s by default
  test-assistant  installs Home Assistant, which must find the sensors of a node through mosquitto
  test-upgrade    builds the last two releases in target/released, and upgrades their realms to
                  this version: one machine at a time under writes, and all at once";

fn main() -> ExitCode {
    let mut args = env::args_os().skip(1);
    let task = args.next().unwrap_or_default();
    let done = run(&task.to_string_lossy(), args.collect());
    done.unwrap_or_else(|error| {
        eprintln!("error: {error}");
        ExitCode::FAILURE
    })
}

fn run(task: &str, args: Vec<OsString>) -> Result<ExitCode> {
    match task {
        "up" => up::run_node(args)?,
        "test" => {
            let parts: Vec<_> = args.iter().map(|it| it.to_string_lossy().into_owned()).collect();
            return test::run(&parts);
        }
        "lint" => {
            nothing_more(task, &args)?;
            return test::lint();
        }
        "test-arm" => arm::test(&args)?,
        "test-board" => board::test(&args)?,
        "test-upgrade" => {
            nothing_more(task, &args)?;
            upgrade::test()?;
        }
        "test-assistant" => {
            nothing_more(task, &args)?;
            test::neighbours::home_assistant()?;
        }
        "dist" => dist::build(&args)?,
        "bench" => bench::run_bench(&args)?,
        "sim" => sim::run_seeds(&args)?,
        "fuzz" => fuzz::run_targets(&args)?,
        "soak" => soak::run_soak(&args)?,
        "guests" if !args.is_empty() => {
            for project in &args {
                let althing = checkout::debug_althing()?;
                println!("{}", guests::build_one(&althing, &project.to_string_lossy())?.display());
            }
        }
        "guests" => {
            checkout::build_programs()?;
            for component in guests::build(&checkout::debug_althing()?)? {
                println!("{}", component.display());
            }
        }
        "screenshot" => {
            nothing_more(task, &args)?;
            browser::screenshot()?;
        }
        "-h" | "--help" | "help" => println!("{HELP}"),
        "" => return Err(format!("a command is missing\n\n{HELP}")),
        other => return Err(format!("{other:?} is not a command\n\n{HELP}")),
    }
    Ok(ExitCode::SUCCESS)
}

fn nothing_more(task: &str, args: &[OsString]) -> Result<()> {
    match args.first() {
        None => Ok(()),
        Some(more) => Err(format!("{task} takes no argument, and got {more:?}")),
    }
}
