//! `cargo xtask test` and `cargo xtask lint`. `steps.rs` and `groups.rs` list their work, and `queue.rs` runs it.

mod budget;
mod clients;
mod error_texts;
mod features;
mod groups;
mod ignored;
mod layers;
mod lints;
mod mcp;
pub(crate) mod neighbours;
mod not_run;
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
mod suite;
mod workspace;

use crate::{
    Result,
    counts::Tested,
    tools::{self, Missing},
};
use budget::Budget;
use not_run::MissingGuests;
use runner::{tested, untested};
use std::{env, process::ExitCode, time::Instant};
use steps::Step;

/// Runs a tier, or the steps whose names contain one of `args`.
pub(crate) fn run(args: &[String]) -> Result<ExitCode> {
    match args.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        [] => reported("quick", || run_steps(steps::QUICK, None)),
        ["--slow"] => run_slow(groups::ALL, None),
        ["--slow", "--minutes", minutes] => {
            let minutes =
                minutes.parse().map_err(|error| format!("--minutes {minutes}: {error}"))?;
            run_slow(&budget::by_urgency(groups::ALL), Some(Budget::from_now(minutes)))
        }
        ["--list"] => {
            steps::all().iter().for_each(|step| println!("{}", step.name));
            Ok(ExitCode::SUCCESS)
        }
        [process::FLAG, name] => {
            let step = steps::all().into_iter().find(|step| step.name == name);
            Ok(conclude(run_step(step.ok_or_else(|| format!("{name:?} is no step"))?)))
        }
        _ => {
            let steps = chosen(args)?;
            reported("these steps", || run_steps(&steps, None))
        }
    }
}

/// Checks the format, and lints all sources.
pub(crate) fn lint() -> Result<ExitCode> {
    reported("lints", || run_steps(steps::LINTS, None))
}

fn is_ci() -> bool {
    env::var_os("CI").is_some()
}

fn run_slow(groups: &[&'static Step], budget: Option<Budget>) -> Result<ExitCode> {
    reported("slow", || {
        ignored::report()?;
        run_steps(groups, budget)
    })
}

/// Runs `steps` and their prerequisites, skipping any whose tools are missing.
fn run_steps(steps: &[&'static Step], budget: Option<Budget>) -> Result<Tested> {
    let missing = provide_tools(steps, budget)?;
    if is_ci() && !missing.is_empty() {
        return Err("CI may skip no test; install the missing tools above".into());
    }
    let mut runnable = Vec::new();
    for step in steps {
        match step.required_tools()?.iter().find_map(|tool| missing.remedy(tool)) {
            Some(remedy) => report::not_run(step.name, remedy),
            None => runnable.push(*step),
        }
    }
    if runnable.is_empty() {
        return Err("nothing can run; install the missing tools above".into());
    }
    queue::run(&steps::with_prerequisites(&runnable), budget, &MissingGuests::without(&missing)?)
}

fn provide_tools(steps: &[&'static Step], budget: Option<Budget>) -> Result<Missing> {
    let mut wanted = Vec::new();
    for step in steps::with_prerequisites(steps) {
        if budget.is_none_or(|budget| budget.admits(step)) {
            wanted.extend(step.required_tools()?);
            wanted.extend(step.wants);
        }
    }
    if !wanted.is_empty() {
        eprintln!("== tools");
    }
    Ok(tools::provide(wanted))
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
    let parts: Vec<_> = args.iter().filter(|arg| *arg != "--slow").collect();
    if let Some(part) = parts.iter().find(|part| !all.iter().any(|it| it.name.contains(**part))) {
        let names: Vec<_> = all.iter().map(|step| step.name).collect();
        return Err(format!(
            "no step has {part:?} in its name; there are:\n  {}",
            names.join("\n  ")
        ));
    }
    all.retain(|step| parts.iter().any(|part| step.name.contains(*part)));
    Ok(all)
}

fn run_step(step: &Step) -> Tested {
    eprintln!("\n== {}", step.name);
    step.run().unwrap_or_else(|error| {
        eprintln!("{error}");
        // Count an error outside any test as one failure.
        Tested { passed: 0, failed: 1 }
    })
}
