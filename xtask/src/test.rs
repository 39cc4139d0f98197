//! `cargo xtask test`: the two tiers of tests, and the order of their steps.

mod beside;
mod clients;
mod features;
mod ignored;
mod layers;
mod lints;
pub(crate) mod mail;
mod mcp;
pub(crate) mod neighbours;
mod packages;
mod privileges;
mod report;
mod runner;
mod s3;
mod workspace;

use crate::{Result, counts::Tested};
use beside::{Beside, Priority};
use runner::{tested, untested};
use std::{
    process::ExitCode,
    time::{Duration, Instant},
};

/// A name, and work that says how many tests it ran.
type Step = (&'static str, fn() -> Result<Tested>);

/// Steps that run in their order. Meanwhile a second process runs the steps `beside`, so that no core idles.
struct Phase {
    steps: &'static [Step],
    beside: &'static [Step],
    priority: Priority,
}

struct Tier {
    name: &'static str,
    /// The time on 2 cores after `cargo xtask up` that the tier should keep. A longer run does not fail.
    aim: Duration,
    phases: &'static [Phase],
}

const fn alone(steps: &'static [Step]) -> Phase {
    Phase { steps, beside: &[], priority: Priority::Equal }
}

const QUICK: Tier = Tier {
    name: "quick",
    aim: Duration::from_secs(12 * 60),
    phases: &[
        Phase {
            steps: &[("format", lints::format), ("lints", lints::workspace)],
            beside: &[
                ("purity of the machine", lints::purity),
                ("layers", layers::check),
                ("one build for all commands", features::check),
            ],
            priority: Priority::Equal,
        },
        alone(&[("build of althing", workspace::build_althing)]),
        Phase {
            steps: &[("build of the quick tests", workspace::build_quick)],
            beside: &[("guests of the quick tests", packages::build_for_quick_tests)],
            priority: Priority::Equal,
        },
        alone(&[("quick tests", workspace::quick), ("documentation tests", workspace::docs)]),
    ],
};

const SLOW: Tier = Tier {
    name: "slow",
    aim: Duration::from_secs(25 * 60),
    phases: &[
        alone(&[("build of althing", workspace::build_althing)]),
        Phase {
            steps: &[("build of the slow tests", workspace::build_slow)],
            beside: &[
                ("servers and models", workspace::provide_tools),
                ("all guests", packages::build),
            ],
            priority: Priority::Equal,
        },
        // The slow tests wait for timers much of the time. Compilers fill these gaps.
        Phase {
            steps: &[("slow tests", workspace::slow)],
            beside: &[
                ("lints of the guests", lints::guests),
                ("tests of the guests", packages::test),
                ("tests of the SDKs", packages::test_sdks),
                ("licences and advisories", lints::deny),
                ("patches of the engine", lints::patches),
            ],
            priority: Priority::Lowest,
        },
        Phase {
            steps: &[("page", workspace::page)],
            beside: &[("clients", clients::test), ("s3", s3::test), ("mcp", mcp::test)],
            priority: Priority::Equal,
        },
        // The bench loads all cores, and would starve a browser beside it.
        alone(&[("bench, a glimpse", workspace::bench)]),
    ],
};

/// Runs a tier, or the steps whose names contain one of `args`. A step that fails ends the run.
pub(crate) fn run(args: &[String]) -> Result<ExitCode> {
    let begun = Instant::now();
    let (tier, sum) = match args {
        [flag, names @ ..] if flag == beside::FLAG => {
            return Ok(conclude(run_steps(&Vec::from_iter(
                names.iter().filter_map(|it| named(it)),
            ))));
        }
        [] => (Some(QUICK), run_tier(&QUICK)?),
        [flag] if flag == "--slow" => (Some(SLOW), run_tier(&SLOW)?),
        parts => {
            let steps = chosen(parts)?;
            report::begin()?;
            (None, run_steps(&steps))
        }
    };
    report::print();
    let aim =
        tier.map(|tier| format!("; the {} tier aims at {}", tier.name, report::shown(tier.aim)));
    eprintln!("\n{} in all{}", report::shown(begun.elapsed()), aim.unwrap_or_default());
    Ok(conclude(sum))
}

fn conclude(sum: Tested) -> ExitCode {
    println!("{} passed, {} failed", sum.passed, sum.failed);
    if sum.failed == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// The steps of both tiers, each once.
fn all_steps() -> Vec<Step> {
    let mut all = Vec::<Step>::new();
    for phase in QUICK.phases.iter().chain(SLOW.phases) {
        for step in phase.steps.iter().chain(phase.beside) {
            if !all.iter().any(|(name, _)| *name == step.0) {
                all.push(*step);
            }
        }
    }
    all
}

fn named(wanted: &str) -> Option<Step> {
    all_steps().into_iter().find(|(name, _)| *name == wanted)
}

fn chosen(args: &[String]) -> Result<Vec<Step>> {
    let (mut all, parts) =
        (all_steps(), Vec::from_iter(args.iter().filter(|arg| *arg != "--slow")));
    if let Some(part) = parts.iter().find(|part| !all.iter().any(|(name, _)| name.contains(**part)))
    {
        let names = Vec::from_iter(all.iter().map(|(name, _)| *name));
        return Err(format!("no step has {part:?} in its name; there are: {}", names.join("; ")));
    }
    all.retain(|(name, _)| parts.iter().any(|part| name.contains(*part)));
    Ok(all)
}

fn run_tier(tier: &Tier) -> Result<Tested> {
    report::begin()?;
    let mut sum = Tested::default();
    for phase in tier.phases {
        let names = Vec::from_iter(phase.beside.iter().map(|(name, _)| *name));
        let beside =
            (!names.is_empty()).then(|| Beside::start(&names, phase.priority)).transpose()?;
        sum += run_steps(phase.steps);
        if let Some(beside) = beside {
            sum += beside.finish()?;
        }
        if sum.failed > 0 {
            break;
        }
    }
    Ok(sum)
}

fn run_steps(steps: &[Step]) -> Tested {
    let mut sum = Tested::default();
    for (name, step) in steps {
        eprintln!("\n== {name}");
        let begun = Instant::now();
        sum += step().unwrap_or_else(|error| {
            eprintln!("{error}");
            // A step that fails without a test to blame is one failure.
            Tested { passed: 0, failed: 1 }
        });
        let verdict = if sum.failed > 0 { "FAILED" } else { "fine" };
        eprintln!("== {name}: {verdict}, {}", report::shown(begun.elapsed()));
        report::step(&format!("{name}: {verdict}"), begun.elapsed());
        if sum.failed > 0 {
            break;
        }
    }
    sum
}
