//! The transforms: `target/transforms/NAME.wasm` is made of `transforms/NAME`.
//!
//! `althing build` knows the ones in Rust. The others are one file each, in C or in WebAssembly's own text,
//! and `althing packages build` compiles them.

use crate::{
    Result,
    checkout::{cargo, root},
    command::run,
    counts::Runner,
    guests, node,
};
use std::{
    fs,
    io::ErrorKind,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

/// Builds all transforms.
pub(crate) fn build(althing: &Path) -> Result<Vec<PathBuf>> {
    let out = root().join("target/transforms");
    fs::create_dir_all(&out).map_err(|error| format!("{}: {error}", out.display()))?;
    share_builds(&out)?;
    let mut modules = Vec::new();
    for project in guests::projects_in("transforms")? {
        modules.push(if project.join("Cargo.toml").is_file() {
            guests::package(althing, &project, &out)?
        } else {
            compile(althing, &project, &out)?
        });
    }
    Ok(modules)
}

/// Lets cargo work for the transforms where it works for the guests. Most of the time would go into the SDK and
/// its macros, and those are there already.
fn share_builds(out: &Path) -> Result<()> {
    let link = out.join("cargo");
    match symlink("../guests/cargo", &link) {
        Err(error) if error.kind() != ErrorKind::AlreadyExists => {
            Err(format!("{}: {error}", link.display()))
        }
        _ => Ok(()),
    }
}

/// Compiles the one source of `project`, which the binary `althing` holds.
fn compile(althing: &Path, project: &Path, out: &Path) -> Result<PathBuf> {
    let mut build = Command::new(althing);
    build
        .args(["packages", "build", "--out"])
        .arg(out)
        .arg(project.file_name().unwrap_or_default());
    run(build.env("ALTHING_TOOLS", root().join("target/tools")).stdout(Stdio::null()))?;
    Ok(guests::component(project, out))
}

/// Tests of the code in Rust, natively, and then of all modules as a host calls them.
pub(crate) fn tests() -> [(Runner, Command); 2] {
    let mut native = in_rust();
    native.args(["test", "--locked", "--workspace"]);
    let mut modules = Command::new("node");
    modules.arg("--test").arg(root().join("transforms/tests/modules.mjs"));
    modules.env("PATH", node::path());
    [(Runner::Cargo, native), (Runner::Node, modules)]
}

/// Cargo for the transforms in Rust. They share their dependencies with the guests, and so what cargo has
/// made of them for this machine.
pub(crate) fn in_rust() -> Command {
    let mut cargo = cargo();
    cargo.current_dir(root().join("transforms"));
    cargo.env("CARGO_TARGET_DIR", root().join("target/guests/native"));
    cargo
}
