//! Checks that all commands of cargo share one build: see `crates/tools/one-build`.

use crate::{Result, checkout::cargo, command::output, counts::Tested};
use std::collections::BTreeSet;

/// These members have no dependencies.
const BARE: [&str; 2] = ["althing-testing", "xtask"];

pub(super) fn check() -> Result<Tested> {
    let whole = crates(&["--workspace"])?;
    let members = crates(&["--workspace", "--depth", "0"])?;
    let names = members.iter().filter_map(|member| member.split(' ').next());
    let tests = names.filter(|name| !BARE.contains(name)).map(|name| vec!["--package", name]);
    let builds = [vec!["--workspace"], vec!["--package", "althing-cli"]];
    for selection in tests.chain(builds.map(|it| [it, vec!["--edges", "no-dev"]].concat())) {
        if let Some(other) = crates(&selection)?.difference(&whole).next() {
            let package = String::from_iter(other.split_inclusive(' ').take(2));
            let wanted = Vec::from_iter(whole.iter().filter(|line| line.starts_with(&package)));
            return Err(format!(
                "`cargo tree {}` has {other:?}, and the tests of the workspace have {wanted:?}; ask for these \
                 features in crates/tools/one-build/Cargo.toml, and name that crate among each member's dev-dependencies",
                selection.join(" ")
            ));
        }
    }
    Ok(Tested { passed: 1, failed: 0 })
}

/// Each crate that cargo builds for `selection`, with its features.
fn crates(selection: &[&str]) -> Result<BTreeSet<String>> {
    let mut tree = cargo();
    tree.args(["tree", "--locked", "--prefix", "none", "--format", "{p} {f}"]).args(selection);
    let lines = output(&mut tree)?.replace(" (*)", "");
    Ok(lines.lines().map(|line| line.trim().to_owned()).filter(|line| !line.is_empty()).collect())
}
