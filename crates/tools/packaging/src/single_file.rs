//! Transforms whose whole source is one file, in C or in WebAssembly text.

use crate::{Tools, command::run, install::require};
use althing_protocol::{Result, file_error};
use std::{fs, path::Path, process::Command};

/// Options of clang for a module without a C library or an entry point.
const C_OPTIONS: [&str; 8] = [
    "--target=wasm32",
    "-std=c11",
    "-O2",
    "-nostdlib",
    "-Wall",
    "-Wextra",
    "-Werror",
    "-Wl,--no-entry,--strip-all",
];

/// Compiles `NAME.c` or `NAME.wat` in `dir`, where `NAME` is the directory's name. Returns the module, or `None` if
/// neither file exists.
///
/// # Errors
/// `invalid` when the source does not compile, `unavailable` when the compiler cannot be installed.
pub fn compile_single_file(tools: &Tools, dir: &Path) -> Result<Option<Vec<u8>>> {
    let stem = dir.join(dir.file_name().unwrap_or_default());
    let c = stem.with_extension("c");
    let text = stem.with_extension("wat");
    let (compiler, options, source) = if c.is_file() {
        provide(tools, &["clang", "wasm-ld"], &["clang", "lld"])?;
        ("clang", C_OPTIONS.as_slice(), c)
    } else if text.is_file() {
        provide(tools, &["wat2wasm"], &["wabt"])?;
        ("wat2wasm", [].as_slice(), text)
    } else {
        return Ok(None);
    };
    let out = tempfile::tempdir_in(dir).map_err(|e| file_error(dir, &e))?;
    let module = out.path().join("module.wasm");
    let mut compiler = Command::new(compiler);
    compiler.args(options).arg("-o").arg(&module).arg(source);
    run(&mut compiler, "fix the compiler errors above")?;
    fs::read(&module).map(Some).map_err(|e| file_error(&module, &e))
}

/// Installs the Debian `packages` if any of `programs` is missing.
fn provide(tools: &Tools, programs: &[&str], packages: &[&str]) -> Result<()> {
    let advice = format!(
        "this transform needs {} (on Debian: `apt-get install {}`)",
        programs.join(" and "),
        packages.join(" ")
    );
    require(tools, programs, packages, &advice)
}
