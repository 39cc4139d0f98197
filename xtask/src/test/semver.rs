//! Compares the public crates with the last release, using cargo-semver-checks.

use crate::{
    Result,
    checkout::{at, cargo, root, target_dir},
    command::run,
    counts::Tested,
    tools::rust,
    upgrade::{LAST_RELEASE, Sources},
};
use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

const CHECKER: &str = "cargo-semver-checks@0.51.0";
pub(super) const PUBLIC_CRATES: [&str; 5] =
    ["althing-protocol", "althing-operations", "althing-rpc", "althing-client", "althing-sdk"];
/// Includes private fields, so that the checker can tell whether a struct can be built with a literal.
const RUSTDOC_FLAGS: &str = "-Zunstable-options --output-format=json --document-private-items --document-hidden-items --cap-lints=allow";

pub(super) fn check() -> Result<Tested> {
    let released = describe(&Sources::of(LAST_RELEASE)?.path, "released")?;
    let current = describe(&root(), "current")?;
    let checker = rust::install(CHECKER)?.join("cargo-semver-checks");
    let mut sum = Tested::default();
    for package in PUBLIC_CRATES {
        let file = format!("{}.json", package.replace('-', "_"));
        let mut compare = Command::new(&checker);
        // A version bump must not excuse a breaking change.
        compare.args(["semver-checks", "--release-type", "minor"]);
        compare.arg("--baseline-rustdoc").arg(released.join(&file));
        match run(compare.arg("--current-rustdoc").arg(current.join(&file))) {
            Ok(()) => sum.passed += 1,
            Err(error) => {
                eprintln!(
                    "{error}\n{package} must keep its released API; put a new item beside the old one"
                );
                sum.failed += 1;
            }
        }
    }
    Ok(sum)
}

/// Generates rustdoc JSON for `checkout` in the folder `name`, and returns its path. cargo-semver-checks would ignore
/// the lock file and recompile dependencies for each crate and version.
fn describe(checkout: &Path, name: &str) -> Result<PathBuf> {
    let target = target_dir().join("semver");
    let mut doc = cargo();
    doc.current_dir(checkout).args(["doc", "--locked", "--no-deps", "--all-features"]);
    doc.args(PUBLIC_CRATES.map(|package| format!("--package={package}")));
    doc.env("RUSTC_BOOTSTRAP", "1").env("RUSTDOCFLAGS", RUSTDOC_FLAGS);
    run(doc.arg("--target-dir").arg(&target))?;
    let folder = target.join(name);
    if folder.exists() {
        fs::remove_dir_all(&folder).map_err(at(&folder))?;
    }
    fs::rename(target.join("doc"), &folder).map_err(at(&folder))?;
    Ok(folder)
}
