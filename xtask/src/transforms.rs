//! The transforms: `target/transforms/NAME.wasm` is made of `packages/transforms/NAME`.
//!
//! `althing build` knows the ones in Rust. The others are one file each, in C or in WebAssembly's own text,
//! and `althing packages build` compiles them.

use crate::{Result, checkout::root, command::run, counts::Runner, guests, node};
use std::{
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

/// Builds all transforms.
pub(crate) fn build(althing: &Path) -> Result<Vec<PathBuf>> {
    guests::projects_in("transforms")?.iter().map(|project| build_one(althing, project)).collect()
}

pub(crate) fn build_one(althing: &Path, project: &Path) -> Result<PathBuf> {
    let out = guests::out_beside("transforms")?;
    match project.join("Cargo.toml").is_file() {
        true => guests::package(althing, project, &out),
        false => compile(althing, project, &out),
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
    let mut native = guests::cargo_in("transforms");
    native.args(["test", "--locked", "--workspace"]);
    let mut modules = Command::new("node");
    modules.arg("--test").arg(root().join("packages/transforms/tests/modules.mjs"));
    modules.env("PATH", node::path());
    [(Runner::Cargo, native), (Runner::Node, modules)]
}
