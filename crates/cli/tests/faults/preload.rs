//! Libraries that a node loads before those of the system.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

/// Compiles C for `LD_PRELOAD`, with one macro like `NAME=1`. None without glibc or a compiler.
pub(crate) fn library(dir: &Path, code: &str, definition: &str) -> Option<PathBuf> {
    let (source, library) = (dir.join("preload.c"), dir.join("preload.so"));
    fs::write(&source, code).unwrap();
    let mut compile = Command::new("cc");
    compile.args(["-shared", "-fPIC", "-D", definition, "-o"]).arg(&library).arg(&source);
    let is_made = cfg!(all(target_os = "linux", target_env = "gnu"))
        && compile.status().is_ok_and(|status| status.success());
    is_made.then_some(library)
}
