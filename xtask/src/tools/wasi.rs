//! The toolchains for the WASI command tests, and one third-party command.

use super::{conda, debian, folder, rust};
use crate::{Result, checkout::cargo, command::run};

/// Go from conda-forge, because Debian's is too old to support `wasip1`.
const GO: &str = "go-nocgo=1.26.3";
const MARKDOWN: &str = "pulldown-cmark@0.13.0";

pub(super) fn provide() -> Result<()> {
    let for_c = ["clang", "lld", "wasi-libc", "libclang-rt-dev-wasm32"];
    let remedy =
        format!("clang with wasi-libc is missing; run `apt-get install {}`", for_c.join(" "));
    debian::provide(&for_c, &remedy)?;
    rust::provide_target("wasm32-wasip1")?;
    rust::provide_target("wasm32-wasip2")?;
    conda::install(GO, &["go"])?;

    let dir = folder().join("wasi");
    if !dir.join("bin/pulldown-cmark.wasm").exists() {
        eprintln!("    building {MARKDOWN} for WASI");
        let install = ["install", "--quiet", "--locked", MARKDOWN, "--target", "wasm32-wasip2"];
        run(cargo().args(install).arg("--root").arg(dir))?;
    }
    Ok(())
}
