//! Builds `LD_PRELOAD` shims for injecting faults into a node.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

/// Compiles C code into an `LD_PRELOAD` library, with one macro `definition` such as `NAME=1`.
pub(crate) fn library(dir: &Path, code: &str, definition: &str) -> PathBuf {
    let source = dir.join("preload.c");
    let library = dir.join("preload.so");
    fs::write(&source, code).unwrap();
    let mut compile = Command::new("cc");
    compile.args(["-shared", "-fPIC", "-D", definition, "-o"]).arg(&library).arg(&source);
    assert!(compile.status().expect("the test needs a C compiler").success());
    library
}
