//! `cargo xtask bench`: builds and runs the benchmarks.

use crate::{
    Result,
    checkout::{cargo, root, target_dir},
    command::run,
    foreign, guests,
    test::promises,
    tools::{self, model},
};
use std::{
    ffi::OsString,
    fs,
    process::{Command, Stdio},
};

/// The Extism benchmark is a separate workspace, to isolate its WebAssembly engine from ours.
pub(crate) const EXTISM: &str = "verify/bench/extism/Cargo.toml";
/// Directory with the workerd and Restate test programs, and a `package.json` that pins both versions.
const PEERS: &str = "verify/bench/peers";

/// Builds the binaries and guests, then runs the benchmarks with `args`.
pub(crate) fn run_bench(args: &[OsString]) -> Result<()> {
    if args == ["promises"] {
        return promises::judge();
    }
    eprintln!("building althing and the bench, optimised: minutes, the first time");
    // Build both together to compile the engine only once. The bench enables no extra features, so `althing` matches a
    // normal build.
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
    // Only warn, because most sections need no model and must work offline.
    if let Err(reason) = model::provide() {
        eprintln!("no models for the sections extensions and receipts: {reason}");
    }
    if measures(args, &["aims", "apps", "A"]) {
        foreign::build_for_bench()?;
    }
    if measures(args, &["aims", "programs", "z", "apps", "A"])
        && let Err(reason) = install_peers()
    {
        eprintln!("workerd and Restate could not be installed to compare with: {reason}");
    }
    let mut bench = Command::new(release.join("althing-bench"));
    run(bench.arg("--guests").arg(guests::out()).args(args))
}

/// Installs workerd and Restate for the benchmarks, plus Node.js for Restate's SDK.
fn install_peers() -> Result<()> {
    eprintln!("installing workerd and Restate with npm, to compare with: 600 MiB, the first time");
    let dir = root().join("target/tools/peers");
    fs::create_dir_all(&dir)
        .and_then(|()| fs::copy(root().join(PEERS).join("package.json"), dir.join("package.json")))
        .map_err(|error| format!("{}: {error}", dir.display()))?;
    let mut npm = Command::new("npm");
    // Skip install scripts. They are not needed, and one of Restate's sends telemetry.
    npm.args(["install", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error"]);
    run(npm.arg("--prefix").arg(dir).env("PATH", tools::path()).stdout(Stdio::null()))
}

/// Returns whether `args` select one of the sections in `names`, or all sections.
fn measures(args: &[OsString], names: &[&str]) -> bool {
    args.iter().any(|arg| names.iter().any(|name| arg == name))
        || args.iter().all(|arg| arg == "--" || arg == "--quick")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::output;

    #[test]
    fn bench_does_not_enable_extra_features_in_althing() -> Result<()> {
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
