//! Test steps for the guests and SDKs.

use super::{not_run::MissingGuests, tested, untested};
use crate::{
    Result,
    checkout::{debug_althing, root},
    counts::{Runner, Tested},
    guests, plugins,
};
use std::{fs, process::Command};

/// The guests that the quick tests run. A test builds a missing guest itself, but does not rebuild an outdated one.
const QUICK_TEST_GUESTS: [&str; 15] = [
    "guests/counter",
    "guests/counter-js",
    "guests/counter-python",
    "guests/ledger",
    "guests/placement",
    "guests/tagger",
    "guests/token",
    "guests/wc",
    "guests/zfs",
    "plugins/bme280",
    "plugins/python",
    "transforms/redact",
    "extensions/probe",
    "extensions/vault",
    "tasks/task-probe",
];

pub(super) fn build_for_quick_tests() -> Result<Tested> {
    let althing = debug_althing()?;
    let missing = MissingGuests::from_environment();
    for project in QUICK_TEST_GUESTS.iter().filter(|project| !missing.contains(project)) {
        guests::build_one(&althing, project)?;
    }
    Ok(Tested::default())
}

/// Runs the guests' unit tests natively without a node, then runs the actor scenarios against the built components.
pub(super) fn test() -> Result<Tested> {
    let althing = debug_althing()?;
    let mut sum =
        tested(Runner::Cargo, guests::native_cargo().args(["test", "--locked", "--workspace"]))?;
    let mut transforms = Command::new("node");
    transforms.arg("--test").arg(root().join("packages/transforms/tests/modules.mjs"));
    let others = [plugins::tests(), (Runner::Node, transforms)];
    for (runner, mut command) in guests::other_tests(&althing)?.into_iter().chain(others) {
        sum += tested(runner, &mut command)?;
    }
    for (scenario, component) in guests::scenarios()? {
        let mut play = guests::tool(&althing);
        untested(play.args(["actor", "test"]).arg(scenario).arg(component))?;
        sum.passed += 1;
    }
    Ok(sum)
}

/// Tests the Python and JavaScript SDKs with the tools that built the sample counters. The Rust SDK is tested with the
/// workspace.
pub(super) fn test_sdks() -> Result<Tested> {
    let sdk = root().join("sdk");
    let mut python = Command::new("python3");
    python.args(["-m", "unittest"]).env("PYTHONDONTWRITEBYTECODE", "1");
    let mut sum = tested(Runner::Python, python.current_dir(sdk.join("python")))?;
    let mut node = Command::new("node");
    // List the files explicitly, because test discovery differs between Node.js versions.
    node.arg("--test");
    let tests = sdk.join("js/tests");
    for entry in fs::read_dir(&tests).map_err(|error| format!("{}: {error}", tests.display()))? {
        node.arg(entry.map_err(|error| format!("{}: {error}", tests.display()))?.path());
    }
    sum += tested(Runner::Node, node.current_dir(sdk.join("js")))?;
    Ok(sum)
}
