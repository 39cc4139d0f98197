//! Checks that all cargo commands resolve the same features, and so share one build. See `crates/tools/one-build`.

use crate::{Result, checkout::cargo, command::output, counts::Tested};
use std::collections::BTreeSet;

/// The crate that has no dependencies.
const BARE: &str = "xtask";
/// Substrings that identify test-only crates and features.
const FOR_TESTS: [&str; 6] = [
    "althing-one-build",
    "althing-fuzz",
    "althing-test",
    "althing-harness",
    "simulation",
    "test-util",
];

pub(super) fn check() -> Result<Tested> {
    let whole = crates(&["--workspace"])?;
    let members = crates(&["--workspace", "--depth", "0"])?;
    let names = members.iter().filter_map(|member| member.split(' ').next());
    let tests = names.filter(|name| *name != BARE).map(|name| vec!["--package", name]);
    for selection in tests.chain([vec!["--workspace", "--edges", "no-dev"]]) {
        if let Some(other) = crates(&selection)?.difference(&whole).next() {
            let package = String::from_iter(other.split_inclusive(' ').take(2));
            let wanted: Vec<_> = whole.iter().filter(|line| line.starts_with(&package)).collect();
            return Err(format!(
                "`cargo tree {}` has {other:?}, and the tests of the workspace have {wanted:?}; ask for these \
                 features in crates/tools/one-build/Cargo.toml, and name that crate among each member's dev-dependencies",
                selection.join(" ")
            ));
        }
    }
    check_installed()?;
    Ok(Tested { passed: 2, failed: 0 })
}

/// Checks that single-package builds, as used by `cargo install` and releases, include no test-only code.
fn check_installed() -> Result<()> {
    for package in ["althing-cli", "althing-models"] {
        let built = crates(&["--package", package, "--edges", "no-dev"])?;
        let is_for_tests = |line: &&String| FOR_TESTS.iter().any(|name| line.contains(name));
        if let Some(line) = built.iter().find(is_for_tests) {
            return Err(format!("{package} is built with {line:?}, which only tests need"));
        }
    }
    Ok(())
}

/// Each crate that cargo builds for `selection`, with its features.
fn crates(selection: &[&str]) -> Result<BTreeSet<String>> {
    let mut tree = cargo();
    tree.args(["tree", "--locked", "--prefix", "none", "--format", "{p} {f}"]).args(selection);
    let lines = output(&mut tree)?.replace(" (*)", "");
    Ok(lines.lines().map(|line| line.trim().to_owned()).filter(|line| !line.is_empty()).collect())
}
