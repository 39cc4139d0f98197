//! `cargo xtask bench`: builds, then measures.

use crate::{
    Result,
    checkout::{cargo, target_dir},
    command::run,
    guests, model,
    test::promises,
};
use std::{ffi::OsString, process::Command};

/// Extism has a workspace of its own, so that its engine stays apart from ours.
pub(crate) const EXTISM: &str = "verify/bench/extism/Cargo.toml";

/// Builds the programs, the guests and the bench, and runs the bench, which gets `args`.
pub(crate) fn run_bench(args: &[OsString]) -> Result<()> {
    if args == ["promises"] {
        return promises::judge();
    }
    eprintln!("building althing and the bench, optimised: minutes, the first time");
    // The bench adds no feature to a crate of `althing`. So one build gives the binary that users build, and
    // compiles the engine once.
    let beside_althing =
        ["build", "--locked", "--release", "--package", "althing-cli", "--package"];
    run(cargo().args(beside_althing).arg("althing-bench"))?;
    run(cargo().args(beside_althing).args(["althing-models", "--bin", "althing-models"]))?;
    if measures_extensions(args) {
        eprintln!("building Extism, to compare with");
        let extism = ["--manifest-path", EXTISM, "--target-dir", "target/extism"];
        run(cargo().args(["build", "--locked", "--release"]).args(extism))?;
    }
    eprintln!("building the guests");
    let release = target_dir().join("release");
    guests::build(&release.join("althing"))?;
    // Most sections need no model, and must run without a network.
    if let Err(reason) = model::provide() {
        eprintln!("no models for the sections extensions and receipts: {reason}");
    }
    let mut bench = Command::new(release.join("althing-bench"));
    run(bench.arg("--guests").arg(guests::out()).args(args))
}

/// Whether `args` name the section `extensions`, or no section. Extism takes minutes to compile.
fn measures_extensions(args: &[OsString]) -> bool {
    args.iter().any(|arg| arg == "extensions" || arg == "o")
        || args.iter().all(|arg| arg == "--" || arg == "--quick")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::output;

    #[test]
    fn the_bench_adds_no_feature_to_the_binary_that_it_measures() -> Result<()> {
        let crates = |more: &[&str]| {
            let mut tree = cargo();
            tree.args(["tree", "--locked", "--edges", "normal,no-proc-macro", "--prefix", "none"]);
            tree.args(["--format", "{p} {f}", "--package", "althing-cli"]).args(more);
            output(&mut tree).map(|text| text.replace(" (*)", ""))
        };
        let (alone, both) = (crates(&[])?, crates(&["--package", "althing-bench"])?);
        assert!(alone.contains("wasmtime "), "{alone}");
        for line in alone.lines() {
            assert!(
                both.lines().any(|other| other.trim() == line.trim()),
                "the bench changes {line}"
            );
        }
        Ok(())
    }
}
