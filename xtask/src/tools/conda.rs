//! Installs programs from conda-forge, without needing root.

use super::{command, install_once, link, python};
use crate::{
    Result,
    command::{quietly, works},
};
use std::{path::PathBuf, process::Command};

/// The conda project's Python library, installed with pip to bootstrap micromamba from conda-forge.
const LIBRARY: &str = "py-rattler==0.30.0";
const FETCH_MICROMAMBA: &str = "\
import asyncio, sys, rattler
machine = rattler.VirtualPackage.detect()
found = asyncio.run(rattler.solve(['conda-forge'], ['micromamba 2.*'], virtual_packages=machine))
asyncio.run(rattler.install(found, sys.argv[1], show_progress=False))
";

/// Installs micromamba if missing.
pub(super) fn provide() -> Result<()> {
    if works(command("micromamba").arg("--version")) {
        return Ok(());
    }
    if !python::is_usable() {
        return Err(
            "micromamba is missing; install it, or Python 3.11 with venv to fetch it".into()
        );
    }
    let installed = install_once("micromamba", |dir| {
        let python = python::environment(&[LIBRARY])?.join("python");
        eprintln!("    installing micromamba from conda-forge");
        quietly(Command::new(python).args(["-c", FETCH_MICROMAMBA]).arg(dir))
    });
    let dir = installed.map_err(|error| format!("micromamba is missing ({error}); install it"))?;
    link(&dir.join("bin"), &["micromamba"])
}

/// Installs `packages` (`NAME=VERSION`) if missing, and returns their `bin` folder.
pub(crate) fn environment(packages: &[&str]) -> Result<PathBuf> {
    // Avoid `=` in the path, which `env` would parse as a variable assignment.
    let dir = install_once(&packages.join("+").replace('=', "-"), |dir| {
        provide()?;
        eprintln!("    installing {} from conda-forge", packages.join(", "));
        let mut create = command("micromamba");
        create.args([
            "create",
            "--yes",
            "--quiet",
            "--override-channels",
            "--channel",
            "conda-forge",
        ]);
        quietly(create.arg("--prefix").arg(dir).args(packages))
    })?;
    Ok(dir.join("bin"))
}

/// Installs `package`, and puts its `programs` on the path.
pub(super) fn install(package: &str, programs: &[&str]) -> Result<()> {
    link(&environment(&[package])?, programs)
}
