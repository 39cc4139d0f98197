//! Defines the lint and quick test steps. Slow test steps are in `groups.rs`.

use super::{
    budget::Optional,
    error_texts, features, groups, layers, lints, packages,
    suite::{self, Part},
    workspace,
};
use crate::{
    Result,
    checkout::debug_althing,
    counts::Tested,
    guests,
    tools::{NEXTEST, NODE, PYTHON, RUST_WASM, Tool},
};

pub(super) struct Step {
    pub(super) name: &'static str,
    pub(super) work: Work,
    /// The steps that must have passed before this one begins.
    pub(super) after: &'static [&'static Step],
    /// The projects or folders of `packages/` that the step builds first.
    pub(super) guests: &'static [&'static str],
    /// Required tools, in addition to the compilers for `guests`.
    pub(super) needs: &'static [Tool],
    /// Optional tools. The step still runs if they are missing.
    pub(super) wants: &'static [Tool],
    /// Present if a run with a time budget may leave the step out.
    pub(super) optional: Option<Optional>,
}

#[derive(Clone, Copy)]
pub(super) enum Work {
    /// A build or install, which may produce no output for a long time.
    Build(fn() -> Result<Tested>),
    Tests(fn() -> Result<Tested>),
    /// Slow tests in Rust.
    Suite(&'static [Part]),
}

impl Step {
    pub(super) const fn new(name: &'static str, work: Work) -> Self {
        Self { name, work, after: &[], guests: &[], needs: &[], wants: &[], optional: None }
    }

    pub(super) const fn after(self, after: &'static [&'static Step]) -> Self {
        Self { after, ..self }
    }

    pub(super) const fn guests(self, guests: &'static [&'static str]) -> Self {
        Self { guests, ..self }
    }

    pub(super) const fn needs(self, needs: &'static [Tool]) -> Self {
        Self { needs, ..self }
    }

    pub(super) const fn wants(self, wants: &'static [Tool]) -> Self {
        Self { wants, ..self }
    }

    pub(super) const fn optional(self, minutes: u64, paths: &'static [&'static str]) -> Self {
        Self { optional: Some(Optional { minutes, paths }), ..self }
    }

    pub(super) fn is_suite(&self) -> bool {
        matches!(self.work, Work::Suite(_))
    }

    /// The step's name, for use in file names.
    pub(super) fn slug(&self) -> String {
        self.name.replace([':', ','], "").replace(' ', "-")
    }

    pub(super) fn required_tools(&self) -> Result<Vec<&'static Tool>> {
        let projects = guests::expand(self.guests)?;
        Ok(projects.iter().map(|project| guests::compiler(project)).chain(self.needs).collect())
    }

    pub(super) fn run(&self) -> Result<Tested> {
        for project in guests::expand(self.guests)? {
            guests::build_one(&debug_althing()?, &project)?;
        }
        match self.work {
            Work::Build(run) | Work::Tests(run) => run(),
            Work::Suite(parts) => suite::run(parts),
        }
    }
}

pub(super) const LINTS: &[&Step] = &[
    &build("format", lints::format),
    &build("lints", lints::workspace).after(&[&BUILD_ALTHING]),
    &build("rustdoc", lints::rustdoc).after(&[&BUILD_ALTHING]),
    // A lint is never skipped: without its tools, this step fails.
    &build("lints of the guests", lints::guests).after(&[&BUILD_ALTHING]).wants(&[PYTHON, NODE]),
];

pub(super) const QUICK: &[&Step] = &[
    &tests("quick tests", workspace::quick).after(&[&BUILD_QUICK, &QUICK_GUESTS]).wants(&[NEXTEST]),
    &tests("documentation tests", workspace::docs).after(&[&BUILD_QUICK]),
    &tests("purity of the machine", lints::purity),
    &tests("layers", layers::check),
    &tests("no decision by the text of an error", error_texts::check),
    &tests("one build for all commands", features::check),
];

/// Steps that run only when requested by name. They prepare a checkout for running slow tests with plain `cargo test`.
const BY_NAME: &[&Step] = &[
    &build("build of the slow tests", workspace::build_slow).after(&[&BUILD_PROGRAMS]),
    &build("all guests", || Ok(Tested::default())).after(&[&BUILD_ALTHING]).guests(guests::ALL),
    &build("servers and models", groups::provide_tools),
];

/// Builds `althing`. Without Node.js, it gets a plain fallback page instead of the web UI.
pub(super) const BUILD_ALTHING: Step =
    build("build of althing", workspace::build_althing).wants(&[NODE]);
pub(super) const BUILD_PROGRAMS: Step =
    build("build of the other programs", workspace::build_other_programs).after(&[&BUILD_ALTHING]);
const BUILD_QUICK: Step =
    build("build of the quick tests", workspace::build_quick).after(&[&BUILD_ALTHING]);
const QUICK_GUESTS: Step = build("guests of the quick tests", packages::build_for_quick_tests)
    .after(&[&BUILD_ALTHING])
    .wants(&[RUST_WASM, PYTHON, NODE]);

pub(super) const fn build(name: &'static str, run: fn() -> Result<Tested>) -> Step {
    Step::new(name, Work::Build(run))
}

pub(super) const fn tests(name: &'static str, run: fn() -> Result<Tested>) -> Step {
    Step::new(name, Work::Tests(run))
}

pub(super) fn all() -> Vec<&'static Step> {
    with_prerequisites(&[LINTS, QUICK, groups::ALL, BY_NAME].concat())
}

/// Returns `steps` and their prerequisites in dependency order, without duplicates.
pub(super) fn with_prerequisites(steps: &[&'static Step]) -> Vec<&'static Step> {
    let mut all = Vec::<&Step>::new();
    for step in steps.iter().flat_map(|step| [with_prerequisites(step.after), vec![step]].concat())
    {
        if !all.iter().any(|known| known.name == step.name) {
            all.push(step);
        }
    }
    all
}
