//! `cargo xtask bench`: builds, then measures.

use crate::{
    Result,
    checkout::{cargo, root, target_dir},
    command::run,
    guests,
    test::promises,
    tools::{self, model},
};
use std::{
    ffi::OsString,
    fs,
    process::{Command, Stdio},
};

/// Extism has a workspace of its own, so that its engine stays apart from ours.
pub(crate) const EXTISM: &str = "verify/bench/extism/Cargo.toml";
/// The programs of workerd and Restate, and a `package.json` with the versions of both.
const PEERS: &str = "verify/bench/peers";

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
    // Extism takes minutes to compile.
    if measures(args, &["extensions", "o"]) {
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
    if measures(args, &["aims", "programs", "z"])
        && let Err(reason) = install_peers()
    {
        eprintln!("workerd and Restate could not be installed for the section programs: {reason}");
    }
    let mut bench = Command::new(release.join("althing-bench"));
    run(bench.arg("--guests").arg(guests::out()).args(args))
}

/// Installs workerd and Restate where the bench looks for them, with a Node.js for Restate's SDK.
fn install_peers() -> Result<()> {
    eprintln!("installing workerd and Restate with npm, to compare with: 600 MiB, the first time");
    let dir = root().join("target/tools/peers");
    fs::create_dir_all(&dir)
        .and_then(|()| fs::copy(root().join(PEERS).join("package.json"), dir.join("package.json")))
        .map_err(|error| format!("{}: {error}", dir.display()))?;
    let mut npm = Command::new("npm");
    // The binaries need no script, and one of Restate's would report the installation.
    npm.args(["install", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error"]);
    run(npm.arg("--prefix").arg(dir).env("PATH", tools::path()).stdout(Stdio::null()))
}

/// Whether `args` have one of the `names` of a section, or ask for all sections.
fn measures(args: &[OsString], names: &[&str]) -> bool {
    args.iter().any(|arg| names.iter().any(|name| arg == name))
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
        let alone = crates(&[])?;
        let both = crates(&["--package", "althing-bench"])?;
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
