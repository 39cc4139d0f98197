//! The steps of `cargo xtask lint` and of the two tiers of tests.

use super::{clients, error_texts, features, layers, lints, mcp, packages, s3, workspace};
use crate::{Result, counts::Tested};

pub(super) struct Step {
    pub(super) name: &'static str,
    pub(super) kind: Kind,
    /// The steps that must have passed before this one begins.
    pub(super) after: &'static [&'static Step],
    /// Does the work, and says how many tests it ran.
    pub(super) run: fn() -> Result<Tested>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// Compiles or installs, and may be silent for long.
    Build,
    Tests,
    /// Has no deadline, and takes only the time that other steps leave.
    Background,
}

pub(super) struct Tier {
    pub(super) name: &'static str,
    /// Of the steps that are ready, the first one begins. So the longest stand first.
    pub(super) steps: &'static [&'static Step],
}

pub(super) const TIERS: [Tier; 3] = [LINTS, QUICK, SLOW];

pub(super) const LINTS: Tier = Tier {
    name: "lints",
    steps: &[
        &build("format", &[], lints::format),
        &BUILD_ALTHING,
        &build("lints", &[], lints::workspace),
        &build("lints of the guests", &[&BUILD_ALTHING], lints::guests),
    ],
};

pub(super) const QUICK: Tier = Tier {
    name: "quick",
    steps: &[
        &BUILD_ALTHING,
        &BUILD_QUICK,
        &QUICK_GUESTS,
        &tests("quick tests", &[&BUILD_QUICK, &QUICK_GUESTS], workspace::quick),
        &tests("documentation tests", &[&BUILD_QUICK], workspace::docs),
        &tests("purity of the machine", &[], lints::purity),
        &tests("layers", &[], layers::check),
        &tests("no decision by the text of an error", &[], error_texts::check),
        &tests("one build for all commands", &[], features::check),
    ],
};

pub(super) const SLOW: Tier = Tier {
    name: "slow",
    steps: &[
        &BUILD_ALTHING,
        &BUILD_SLOW,
        &GUESTS,
        &TOOLS,
        &tests("slow tests", BUILT, workspace::slow),
        &tests("page", BUILT, workspace::page),
        &tests("s3", BUILT, s3::test),
        &tests("bench, a glimpse", BUILT, workspace::bench),
        &tests("clients", BUILT, clients::test),
        &tests("mcp", BUILT, mcp::test),
        &background("tests of the guests", BUILT, packages::test),
        &background("tests of the SDKs", BUILT, packages::test_sdks),
        &background("licences and advisories", &[], lints::deny),
        &background("patches of the engine", &[], lints::patches),
    ],
};

pub(super) const BUILD_ALTHING: Step = build("build of althing", &[], workspace::build_althing);
const BUILD_QUICK: Step =
    build("build of the quick tests", &[&BUILD_ALTHING], workspace::build_quick);
const QUICK_GUESTS: Step =
    build("guests of the quick tests", &[&BUILD_ALTHING], packages::build_for_quick_tests);
const BUILD_SLOW: Step = build("build of the slow tests", &[&BUILD_ALTHING], workspace::build_slow);
const GUESTS: Step = build("all guests", &[&BUILD_ALTHING], packages::build);
/// The guests may install packages of Debian too, and only one `apt-get` can run.
const TOOLS: Step = build("servers and models", &[&GUESTS], workspace::provide_tools);
/// All that the slow tests need.
const BUILT: &[&Step] = &[&BUILD_SLOW, &GUESTS, &TOOLS];

type After = &'static [&'static Step];

const fn build(name: &'static str, after: After, run: fn() -> Result<Tested>) -> Step {
    Step { name, kind: Kind::Build, after, run }
}

const fn tests(name: &'static str, after: After, run: fn() -> Result<Tested>) -> Step {
    Step { name, kind: Kind::Tests, after, run }
}

const fn background(name: &'static str, after: After, run: fn() -> Result<Tested>) -> Step {
    Step { name, kind: Kind::Background, after, run }
}

/// The steps of all tiers, each once.
pub(super) fn all() -> Vec<&'static Step> {
    let mut all = Vec::<&Step>::new();
    for step in TIERS.iter().flat_map(|tier| tier.steps) {
        if !all.iter().any(|known| known.name == step.name) {
            all.push(step);
        }
    }
    all
}
