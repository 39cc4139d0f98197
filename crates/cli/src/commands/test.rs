//! `althing test`.

use super::{
    build::{blocking, build, driver::script, here, out, tools},
    deploy::{State, deploy_package},
    extension::install::{self, Choices},
};
use crate::{package::Package, prelude::*};
use althing_client::Endpoint;
use althing_extensions::Manifest;
use althing_packaging::{Built, Patience, Project, read_manifest};
use althing_scenario::{Deployment, Report, Scenario, Subject, actors};
use std::path::{Path, PathBuf};

/// Run a project's unit tests, and its scenarios in a temporary realm
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Runs the unit tests of the project's language, builds the package, and runs each scenario, a file
tests/*.toml, against a node in a temporary directory. For a step that fails, it shows what was
expected, what happened, and what the program logged. The exit code is 1 when a test fails.
Scenarios of actors are tests/*.yaml: see althing actor test --help. An extension, a task and a
driver have only unit tests. An application's scenario can also send requests, stub outside HTTP
and advance the clock: see docs/guides/programs/applications.md.

A scenario:
  signers = [\"ada\"]                     # names of keys; {ada} in any text is the public key

  [[step]]
  call = \"sign\"                         # or query = METHOD, or upgrade = true
  as = \"ada\"                            # who calls or asks
  args = { text = \"hello\" }
  expect = 1                            # all of the answer; contains = for a part of it
  events = [{ topic = \"guestbook.signed\" }]

  [[step]]
  call = \"remove\"
  args = { number = 1 }
  fails = \"was written by key:{ada}\"    # a part of the error
  times = 2                             # repeats the step

  [[step]]
  put = \"/books/edda.txt\"               # or remove = PATH; a call names it in capsules = [PATH]
  text = \"Hear me\"

Examples:
  althing test
  althing test guestbook --unit")]
pub(crate) struct Args {
    /// The project
    #[arg(default_value = ".")]
    dir: PathBuf,
    /// Only the unit tests
    #[arg(long)]
    unit: bool,
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    let project = Project::open(&args.dir)?;
    // Report errors in the scenarios before a slow build.
    let (scenarios, of_actors) = match args.unit {
        true => (Vec::new(), Vec::new()),
        false => (Scenario::read_all(project.dir())?, actors::Scenario::read_all(project.dir())?),
    };
    let unit = unit(&project).await?;
    let mut reports = Vec::new();
    if unit.is_none() && !args.unit && project.manifest().is_application {
        reports = play_application(context.out, &project, &scenarios).await?;
    } else if unit.is_none() && !args.unit {
        let built = match project.is_script() {
            true => script(&project, out(&project)).await.map(|_| None)?,
            false => Some(build(&project).await?),
        };
        match program(built) {
            Ok(component) => {
                let package = Package::unsigned(&component, None, None)?;
                for scenario in &scenarios {
                    eprintln!("playing {}", here(&scenario.path));
                    let deploy = async |node: &Endpoint, wanted: Deployment<'_>| {
                        deploy(context.out, node, &package, wanted).await
                    };
                    let subject = Subject::Contract(&package.program);
                    reports.push(
                        althing_scenario::run(scenario, subject, &out(&project), deploy).await?,
                    );
                }
                reports.extend(play(package, of_actors).await?);
            }
            Err(refusal) if scenarios.len() + of_actors.len() > 0 => return Err(refusal.into()),
            Err(_) => {}
        }
    }
    let passed = unit.is_none() && reports.iter().all(|report| report.passed);
    let document = json!({
        "program": project.name(), "passed": passed,
        "unit": { "passed": unit.is_none(), "error": unit },
        "scenarios": reports,
    });
    context.out.show(&document, || shown(&project, unit.as_deref(), &reports))?;
    verdict(passed)
}

async fn play_application(
    output: Output,
    project: &Project,
    scenarios: &[Scenario],
) -> Result<Vec<Report>> {
    let built = build(project).await?;
    let Manifest { jobs, .. } = read_manifest(&built.manifest)?;
    let subject = Subject::Application { name: &project.manifest().name, jobs: &jobs };
    let deploy = async |node: &Endpoint, wanted: Deployment<'_>| {
        let file = if let Deployment::Earlier(file) = wanted { file } else { &built.component };
        install::file(&Remote::patient(node, output).await?, file, &Choices::allowing_all())
            .await
            .map(drop)
    };
    let mut reports = Vec::new();
    for scenario in scenarios {
        eprintln!("playing {}", here(&scenario.path));
        reports.push(althing_scenario::run(scenario, subject, &out(project), deploy).await?);
    }
    Ok(reports)
}

async fn deploy(
    out: Output,
    node: &Endpoint,
    built: &Package,
    wanted: Deployment<'_>,
) -> Result<()> {
    let remote = Remote::patient(node, out).await?;
    if let Deployment::Earlier(file) = wanted {
        let earlier = Package::read(file, None, Some(built.program.as_str()), None)?;
        return deploy_package(&remote, &earlier).await.map(drop);
    }
    let done = deploy_package(&remote, built).await?;
    // An upgrade needs an image that differs from the active one.
    if matches!(wanted, Deployment::Upgrade) && done.state == State::Unchanged {
        deploy_package(&remote, &built.with_new_hash()).await?;
    }
    Ok(())
}

/// Returns the component to run scenarios against, or an error if its kind does not support them. `built` is `None` for
/// Python plugins.
fn program(built: Option<Built>) -> Result<PathBuf> {
    let (kind, mock) = match built {
        Some(built) if built.is_task => ("a task", "MockJob"),
        Some(built) if built.is_extension => ("an extension", "MockHost"),
        Some(built) if !built.is_driver => return Ok(built.component),
        _ => ("a plugin", "FakeBoard"),
    };
    Err(Error::invalid(format!(
        "tests: has scenarios, which {kind} cannot play; write unit tests with {mock}"
    )))
}

/// Runs actor scenarios.
async fn play(package: Package, scenarios: Vec<actors::Scenario>) -> Result<Vec<Report>> {
    if scenarios.is_empty() {
        return Ok(Vec::new());
    }
    blocking(move || {
        let compiling = Patience::with("compiling");
        let cast = actors::Cast::load(&package.program, &package.manifest, &package.image)?;
        drop(compiling);
        scenarios.iter().map(|scenario| actors::run(scenario, &cast)).collect()
    })
    .await
}

/// Runs the unit tests, with their output on stderr. Returns the reason if they failed.
async fn unit(project: &Project) -> Result<Option<String>> {
    let project = project.clone();
    match blocking(move || project.test_unit(&tools()?, &out(&project))).await {
        Ok(()) => Ok(None),
        Err(Error { kind: Kind::Invalid, message, .. }) => Ok(Some(message)),
        Err(error) => Err(error),
    }
}

fn shown(project: &Project, unit: Option<&str>, reports: &[Report]) -> String {
    let mut lines = vec![match unit {
        None => format!("{}: unit tests passed", project.name()),
        Some(error) => format!("{}: unit tests FAILED: {error}", project.name()),
    }];
    lines.extend(played(reports));
    lines.join("\n")
}

/// Formats the scenario results.
pub(super) fn played(reports: &[Report]) -> Vec<String> {
    let mut lines = Vec::new();
    for report in reports {
        let passed = report.steps.iter().filter(|step| step.passed).count();
        let verdict = if report.passed { "passed" } else { "FAILED" };
        let count = format!("{passed} of {} steps", report.steps_in_all);
        lines.push(format!("{}: {verdict}, {count}", here(Path::new(&report.scenario))));
        for step in report.steps.iter().filter(|step| !step.passed) {
            lines.push(format!("  line {}, {}", step.line, step.does));
            let indented = |line: &String| format!("    {}", printable(line));
            lines.extend(step.differences.iter().map(indented));
            if !step.log.is_empty() {
                lines.push("  its log:".to_owned());
                lines.extend(step.log.iter().map(indented));
            }
        }
    }
    lines
}
