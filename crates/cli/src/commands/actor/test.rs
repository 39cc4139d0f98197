//! `althing actor test`.

use crate::{
    commands::{
        build::{blocking, build},
        test::played,
    },
    package::Package,
    prelude::*,
};
use althing_packaging::Project;
use althing_scenario::actors::{self, Cast, Scenario};
use std::path::{Path, PathBuf};

/// Run a scenario of actors with a component; needs no node
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Messages are delivered as in a realm. If a result is not as expected, the command shows the line,
both results and the last log lines, and the exit code is 1. Without COMPONENT, the command builds
the project that contains the scenario.

A scenario:
  actors:                              # left out: one, which needs no `to`
    bank/alice: {}                     # begins with init
    bank/bob: {state: {balance: 1}}    # with this state; with from-version it is migrated
  steps:
    - send: {deposit: {amount: 5}}
      to: bank/alice
      state: {balance: 5}              # all of the state; contains: a part of it
    - send: {transfer: {to: bank/bob, amount: 2}}
      to: bank/alice
      sends: [{to: bank/bob, message: {receive: {amount: 2}}}]
      logs: [sent]                     # parts of lines, in this order
    - to: bank/bob                     # sends nothing, only checks
      contains: {balance: 3}
    - send: {withdraw: {amount: 900}}
      to: bank/alice
      violation: not enough            # a part of a contract's reason; fails: of any error
    - send: {transfer: {to: bank/nobody, amount: 1}}
      to: bank/alice
      letters: [{to: bank/nobody}]     # what others do not get; fails: why

Examples:
  althing actor test tests/money.yaml
  althing actor test money.yaml ledger.wasm --json")]
pub(crate) struct Test {
    /// The scenario, a YAML file
    scenario: PathBuf,
    /// The component, a .wasm file with its manifest beside it
    component: Option<PathBuf>,
}

pub(super) async fn run(context: &Context, args: Test) -> Outcome {
    let scenario = Scenario::read(&args.scenario)?;
    let component = match args.component {
        Some(component) => component,
        None => build(&project(&args.scenario)?).await?.component,
    };
    let package = Package::unsigned(&component, None, None)?;
    let report = blocking(move || {
        let cast = Cast::load(&package.program, &package.manifest, &package.image)?;
        actors::run(&scenario, &cast)
    });
    let report = report.await?;
    context.out.show(&report, || played(std::slice::from_ref(&report)).join("\n"))?;
    verdict(report.passed)
}

/// Finds the project in the directory of `scenario`, or in its parent.
fn project(scenario: &Path) -> Result<Project> {
    let path = std::path::absolute(scenario)
        .map_err(|e| Error::invalid(format!("{}: {e}", scenario.display())))?;
    let mut above = path.ancestors().skip(1).take(2);
    let dir = above.find(|dir| dir.join("althing.toml").exists());
    let dir = dir.ok_or_else(|| {
        Error::not_found(format!(
            "{}: is not in a project, so name a component: althing actor test SCENARIO COMPONENT",
            scenario.display()
        ))
    })?;
    Project::open(dir)
}
