//! The toolchains for the tests of WASI commands, and one command that a stranger wrote.

use crate::{
    Result,
    checkout::{cargo, root},
    command::run,
    debian,
};
use std::process::Command;

/// Debian's Go is older than the target `wasip1`.
const GO: &str = "go-nocgo=1.26.3";
const MARKDOWN: &str = "pulldown-cmark@0.13.0";

pub(super) fn provide() -> Result<()> {
    let for_c = ["clang", "lld", "wasi-libc", "libclang-rt-dev-wasm32"];
    debian::provide(&for_c, "the tests of WASI commands need clang with wasi-libc; install them")?;
    run(Command::new("rustup").args([
        "--quiet",
        "target",
        "add",
        "wasm32-wasip1",
        "wasm32-wasip2",
    ]))?;

    let dir = root().join("target/tools/wasi");
    if !dir.join("go/bin/go").exists() {
        eprintln!("installing {GO} with micromamba");
        let mut conda = Command::new("micromamba");
        conda.args(["create", "--yes", "--quiet", "--channel", "conda-forge", GO, "--prefix"]);
        run(conda.arg(dir.join("go")))?;
    }
    if !dir.join("bin/pulldown-cmark.wasm").exists() {
        eprintln!("building {MARKDOWN} for WASI");
        let install = ["install", "--quiet", "--locked", MARKDOWN, "--target", "wasm32-wasip2"];
        run(cargo().args(install).arg("--root").arg(dir))?;
    }
    Ok(())
}
