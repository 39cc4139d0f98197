//! Lints and other static checks.

use super::{report, runner::untested, workspace};
use crate::{
    Result,
    bench::EXTISM,
    checkout::{cargo, root},
    command::{output, works},
    counts::Tested,
    foreign, guests, plugins,
    tools::{conda, rust},
};
use std::{env, path::PathBuf, process::Command};

/// The crates that programs outside this repository use.
const PUBLIC_CRATES: [&str; 5] =
    ["althing-protocol", "althing-operations", "althing-rpc", "althing-client", "althing-sdk"];

/// Crates that the deterministic core must not depend on, even transitively.
const IMPURE: &[(&str, &str)] = &[
    ("tokio", "an async runtime"),
    ("mio", "an async runtime"),
    ("async-std", "an async runtime"),
    ("smol", "an async runtime"),
    ("rand", "chance comes from the log"),
    ("openraft", "the log drives the machine"),
    ("hyper", "the network"),
    ("tonic", "the network"),
    ("axum", "the network"),
    ("socket2", "the network"),
    ("chrono", "time comes from the log"),
    ("time", "time comes from the log"),
];

pub(super) fn format() -> Result<Tested> {
    untested(cargo().args(["fmt", "--all", "--check"]))?;
    untested(guests::native_cargo().args(["fmt", "--check"]))?;
    let axum_app = root().join(foreign::SOURCES).join("axum");
    untested(cargo().args(["fmt", "--check"]).current_dir(axum_app))?;
    untested(cargo().args(["fmt", "--check", "--manifest-path", EXTISM]))
}

/// Runs clippy on the main workspace. CI uses clippy as the compiler wrapper, so building the test targets is enough
/// there.
pub(super) fn workspace() -> Result<Tested> {
    if env::var_os("RUSTC_WORKSPACE_WRAPPER").is_some_and(|it| it == root().join(".ci/clippy")) {
        untested(cargo().args(["build", "--locked", "--workspace"]))?;
        workspace::build_quick()?;
        return workspace::build_slow();
    }
    // Run twice, because `--all-targets` omits the slow tests even when combined with `--test`.
    for targets in ["--all-targets", "--test=*"] {
        untested(cargo().args(["clippy", "--locked", "--workspace", targets, "--", "-Dwarnings"]))?;
    }
    Ok(Tested::default())
}

/// Builds the public crates' documentation, so that a broken link fails here and not in a user's build.
pub(super) fn rustdoc() -> Result<Tested> {
    let mut doc = cargo();
    doc.args(["doc", "--locked", "--no-deps"]).env("RUSTDOCFLAGS", "-Dwarnings");
    untested(doc.args(PUBLIC_CRATES.map(|package| format!("--package={package}"))))
}

pub(super) fn guests() -> Result<Tested> {
    let clippy = ["clippy", "--locked", "--workspace", "--all-targets", "--", "-D", "warnings"];
    untested(guests::native_cargo().args(clippy))?;
    plugins::lint().map(|()| Tested::default())
}

pub(super) fn deny() -> Result<Tested> {
    let program = cargo_deny()?;
    let deny = || {
        let mut deny = Command::new(&program);
        deny.current_dir(root());
        deny
    };
    untested(deny().args(["--locked", "check", "bans", "licenses", "sources"]))?;
    if !works(deny().args(["fetch", "db"])) {
        report::not_run("advisories", "this machine does not reach their database");
        return Ok(Tested::default());
    }
    untested(deny().args(["--locked", "check", "advisories"]))
}

/// Finds cargo-deny, or installs it into the checkout. Prefers conda-forge's build, which saves minutes of compiling.
fn cargo_deny() -> Result<PathBuf> {
    if rust::cargo_has("deny") {
        return Ok("cargo-deny".into());
    }
    let bin = conda::environment(&["cargo-deny=0.19.0"])
        .or_else(|_| rust::install("cargo-deny@0.19.0"))?;
    Ok(bin.join("cargo-deny"))
}

/// Engine patch releases fix bugs that guests could exploit. A missing patch does not fail the run, since it may have
/// been released today.
pub(super) fn patches() -> Result<Tested> {
    let asked = cargo().args(["update", "--dry-run", "--package", "wasmtime"]).output();
    let said = asked.map(|asked| String::from_utf8_lossy(&asked.stderr).into_owned());
    match said.unwrap_or_default().lines().find(|line| line.contains("Updating wasmtime v")) {
        Some(line) => eprintln!("WARNING: {}; run `cargo update`, then test again", line.trim()),
        None => eprintln!("no newer one is known"),
    }
    Ok(Tested::default())
}

/// Checks that the state machine has no non-deterministic dependencies, ignoring dev-dependencies like chrono.
/// `crates/core/machine/clippy.toml` covers the standard library.
pub(super) fn purity() -> Result<Tested> {
    let tree = |args: &[&str]| {
        let mut cargo = cargo();
        cargo.args(["tree", "--locked", "--package", "althing-machine", "--edges", "normal"]);
        output(cargo.args(args))
    };
    let packages = tree(&["--prefix", "none", "--format", "{p}"])?;
    let names = || packages.lines().filter_map(|line| line.split(' ').next());
    if !names().any(|name| name == "althing-state") {
        return Err("cargo tree shows no dependencies of the machine".into());
    }
    for (name, why) in IMPURE {
        if names().any(|found| found == *name) {
            let path = tree(&["--invert", name])?;
            return Err(format!("the machine depends on {name} ({why}), by this way:\n{path}"));
        }
    }
    Ok(Tested { passed: 1, failed: 0 })
}
