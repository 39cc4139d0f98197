//! The checks that run no test.

use super::{
    report,
    runner::{has, untested},
};
use crate::{
    Result,
    bench::EXTISM,
    checkout::{cargo, root},
    command::{output, works},
    counts::Tested,
    guests, plugins,
};
use std::process::Command;

/// The cargo workspaces beside the main one.
const GUEST_WORKSPACES: [&str; 4] = ["guests", "transforms", "extensions", "tasks"];

/// What the deterministic core must not reach, whatever brings it along.
const IMPURE: &[(&str, &str)] = &[
    ("tokio", "an async runtime"),
    ("mio", "an async runtime"),
    ("async-std", "an async runtime"),
    ("smol", "an async runtime"),
    ("rand", "chance comes from the log"),
    ("openraft", "the log drives the machine"),
    ("raft-log", "the log drives the machine"),
    ("hyper", "the network"),
    ("tonic", "the network"),
    ("axum", "the network"),
    ("socket2", "the network"),
    ("chrono", "time comes from the log"),
    ("time", "time comes from the log"),
];

pub(super) fn format() -> Result<Tested> {
    untested(cargo().args(["fmt", "--all", "--check"]))?;
    for workspace in GUEST_WORKSPACES {
        untested(guests::cargo_in(workspace).args(["fmt", "--all", "--check"]))?;
    }
    untested(cargo().args(["fmt", "--check", "--manifest-path", EXTISM]))?;
    untested(plugins::in_rust().args(["fmt", "--check"]))
}

/// Clippy on the main workspace. `--all-targets` leaves out the tests of the slow tier, even beside `--test`.
pub(super) fn workspace() -> Result<Tested> {
    for targets in ["--all-targets", "--test=*"] {
        untested(cargo().args(["clippy", "--locked", "--workspace", targets, "--", "-Dwarnings"]))?;
    }
    Ok(Tested::default())
}

pub(super) fn guests() -> Result<Tested> {
    let clippy = ["clippy", "--locked", "--workspace", "--all-targets", "--", "-D", "warnings"];
    for workspace in GUEST_WORKSPACES {
        untested(guests::cargo_in(workspace).args(clippy))?;
    }
    plugins::lint().map(|()| Tested::default())
}

pub(super) fn deny() -> Result<Tested> {
    let deny = cargo_deny()?;
    untested(deny().args(["--locked", "check", "bans", "licenses", "sources"]))?;
    if !works(deny().args(["fetch", "db"])) {
        report::not_run("advisories", "this machine does not reach their database");
        return Ok(Tested::default());
    }
    untested(deny().args(["--locked", "check", "advisories"]))
}

/// The user's cargo-deny, else one in the checkout. The build of conda-forge spares minutes of compiling.
fn cargo_deny() -> Result<impl Fn() -> Command> {
    let (is_users, prefix) = (has("deny"), root().join("target/tools/cargo-deny"));
    let own = prefix.join("bin/cargo-deny");
    if !is_users && !own.is_file() {
        let mut conda = Command::new("micromamba");
        conda.args([
            "create",
            "--yes",
            "--channel",
            "conda-forge",
            "cargo-deny=0.19.0",
            "--prefix",
        ]);
        if !works(conda.arg(&prefix)) {
            untested(
                cargo().args(["install", "--locked", "cargo-deny@0.19.0", "--root"]).arg(&prefix),
            )?;
        }
    }
    Ok(move || {
        let mut deny = Command::new(if is_users { "cargo-deny".as_ref() } else { own.as_path() });
        deny.current_dir(root());
        deny
    })
}

/// Patch releases of the engine mend what guests could use against a node. That one is missing fails no
/// run: it may have come out today.
pub(super) fn patches() -> Result<Tested> {
    let asked = cargo().args(["update", "--dry-run", "--package", "wasmtime"]).output();
    let said = asked.map(|asked| String::from_utf8_lossy(&asked.stderr).into_owned());
    match said.unwrap_or_default().lines().find(|line| line.contains("Updating wasmtime v")) {
        Some(line) => eprintln!("WARNING: {}; run `cargo update`, then test again", line.trim()),
        None => eprintln!("no newer one is known"),
    }
    Ok(Tested::default())
}

/// The tree of the machine's dependencies holds nothing impure. `crates/core/machine/clippy.toml` does
/// the same for the standard library. Dependencies of tests, like chrono, do not count.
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
