//! Runs the program itself. Cargo therefore builds it for the quick tests, whose nodes read papers with it.
#![allow(clippy::unwrap_used, missing_docs)]

use althing_models_wire::{Confinement, GREETING};
use std::{env, process::Command};

#[test]
fn the_program_reports_its_confinement_after_the_greeting() {
    let program = env::var_os("CARGO_BIN_EXE_althing-models").unwrap();
    let ran = Command::new(program).arg("confinement").output();
    let said = String::from_utf8(ran.unwrap().stdout).unwrap();
    let report: Confinement = serde_json::from_str(said.strip_prefix(GREETING).unwrap()).unwrap();
    assert_eq!(report.seccomp, cfg!(target_os = "linux"));
}
