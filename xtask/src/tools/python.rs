//! Python, and packages from PyPI.

use super::{command, conda, debian, install_once};
use crate::{
    Result,
    command::{quietly, works},
};
use std::{path::PathBuf, process::Command};

const REMEDY: &str = "Python 3.11 or newer with venv is missing; install it (on Debian: `apt-get install python3-venv`)";

pub(super) fn provide() -> Result<()> {
    if is_usable() {
        return Ok(());
    }
    if let Err(error) = conda::install("python=3.11", &["python3"]) {
        eprintln!("    {error}");
        debian::provide(&["python3", "python3-venv"], REMEDY)?;
    }
    if is_usable() { Ok(()) } else { Err(REMEDY.into()) }
}

/// Checks for Python 3.11 or later with `ensurepip`, which `venv` needs but Debian's base package omits.
pub(super) fn is_usable() -> bool {
    let check = "import ensurepip, sys; sys.exit(sys.version_info < (3, 11))";
    works(command("python3").args(["-c", check]))
}

/// Installs `packages` (`NAME==VERSION`) into a virtual environment if missing, and returns its `bin` folder.
pub(crate) fn environment(packages: &[&str]) -> Result<PathBuf> {
    let dir = install_once(&packages.join("+"), |dir| {
        eprintln!("    installing {} with pip", packages.join(", "));
        quietly(command("python3").args(["-m", "venv"]).arg(dir))?;
        let mut pip = Command::new(dir.join("bin/python"));
        quietly(pip.args(["-m", "pip", "install", "--quiet"]).args(packages))
    })?;
    Ok(dir.join("bin"))
}
