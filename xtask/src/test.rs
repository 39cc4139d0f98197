//! `cargo xtask test` and `cargo xtask lint`. `steps.rs` lists their work, and `queue.rs` runs it.

mod clients;
mod error_texts;
mod features;
mod ignored;
mod layers;
mod lints;
pub(crate) mod mail;
mod mcp;
pub(crate) mod neighbours;
mod packages;
mod privileges;
mod process;
pub(crate) mod promises;
mod queue;
mod report;
mod runner;
mod s3;
mod sources;
mod steps;
mod wasi;
mod workspace;

use crate::{Result, counts::Tested};
use runner::{tested, untested};
use std::{process::ExitCode, time::Instant};
use steps::{Step, Tier};

/// Runs a tier, or the steps whose names contain one of `args`.
pub(crate) fn run(args: &[String]) -> Result<ExitCode> {
    match args {
        [] => run_tier(&steps::QUICK),
        [flag] if flag == "--slow" => run_tier(&steps::SLOW),
        [flag, name] if flag == process::FLAG => {
            let step = steps::all().into_iter().find(|step| step.name == name);
            Ok(conclude(run_step(step.ok_or_else(|| format!("{name:?} is no step"))?)))
        }
        parts => {
            let steps = chosen(parts)?;
            reported("these steps", || Ok(run_in_turn(&steps)))
        }
    }
}

/// Checks the format, and lints all sources.
pub(crate) fn lint() -> Result<ExitCode> {
    run_tier(&steps::LINTS)
}

fn run_tier(tier: &Tier) -> Result<ExitCode> {
    reported(tier.name, || queue::run(tier.steps))
}

fn reported(name: &str, work: impl FnOnce() -> Result<Tested>) -> Result<ExitCode> {
    let begun = Instant::now();
    report::begin()?;
    let sum = work()?;
    report::print();
    eprintln!("\n{name}: {} in all", report::shown(begun.elapsed()));
    Ok(conclude(sum))
}

fn conclude(sum: Tested) -> ExitCode {
    println!("{} passed, {} failed", sum.passed, sum.failed);
    if sum.failed == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

fn chosen(args: &[String]) -> Result<Vec<&'static Step>> {
    let mut all = steps::all();
    let parts = Vec::from_iter(args.iter().filter(|arg| *arg != "--slow"));
    if let Some(part) = parts.iter().find(|part| !all.iter().any(|it| it.name.contains(**part))) {
        let names = Vec::from_iter(all.iter().map(|step| step.name));
        return Err(format!("no step has {part:?} in its name; there are: {}", names.join("; ")));
    }
    all.retain(|step| parts.iter().any(|part| step.name.contains(*part)));
    Ok(all)
}

/// Runs `steps` in this process, without their prerequisites. A step that fails ends the run.
fn run_in_turn(steps: &[&Step]) -> Tested {
    let mut sum = Tested::default();
    for step in steps {
        let begun = Instant::now();
        let tested = run_step(step);
        report::step(step.name, tested, begun.elapsed());
        sum += tested;
        if sum.failed > 0 {
            break;
        }
    }
    sum
}

fn run_step(step: &Step) -> Tested {
    eprintln!("\n== {}", step.name);
    (step.run)().unwrap_or_else(|error| {
        eprintln!("{error}");
        // A step that fails without a test to blame is one failure.
        Tested { passed: 0, failed: 1 }
    })
}
