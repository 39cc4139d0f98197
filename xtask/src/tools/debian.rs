//! Installs Debian packages when running as root.

use crate::{
    Result,
    command::{run, works},
};
use std::{
    env,
    ffi::OsStr,
    process::{Command, Stdio},
};

/// Installs `packages` if missing. `otherwise` is the advice shown when apt cannot be used.
pub(crate) fn provide(packages: &[&str], otherwise: &str) -> Result<()> {
    if packages.iter().all(|package| has(package)) {
        return Ok(());
    }
    if !may_install() {
        return Err(otherwise.to_owned());
    }
    eprintln!("    installing {} with apt-get", packages.join(", "));
    // The apt package index may be missing or stale.
    run(apt_get(["update"]).stdout(Stdio::null()))?;
    let mut install = apt_get(["install", "--yes", "--no-install-recommends"]);
    run(install.args(packages).stdout(Stdio::null()))
}

/// Installs `packages` unless all `programs` are already available.
pub(super) fn provide_programs(programs: &[&str], packages: &[&str]) -> Result<()> {
    let folders: Vec<_> = env::split_paths(&super::path()).chain(["/usr/sbin".into()]).collect();
    let is_missing = |program: &&&str| !folders.iter().any(|dir| dir.join(program).is_file());
    let Some(program) = programs.iter().find(is_missing) else { return Ok(()) };
    let install = format!("apt-get install {}", packages.join(" "));
    provide(packages, &format!("{program} is missing; install it (on Debian: `{install}`)"))
}

fn has(package: &str) -> bool {
    let mut query = Command::new("dpkg-query");
    query.args(["--show", "--showformat", "${db:Status-Status}", package]);
    let output = query.stderr(Stdio::null()).output();
    output.is_ok_and(|output| output.stdout == b"installed")
}

/// Whether this is Debian or a derivative, and the user is root.
fn may_install() -> bool {
    let is_root = || Command::new("id").arg("-u").output().is_ok_and(|id| id.stdout == b"0\n");
    works(Command::new("apt-get").arg("--version")) && is_root()
}

fn apt_get<const N: usize>(args: [impl AsRef<OsStr>; N]) -> Command {
    let mut command = Command::new("apt-get");
    command.arg("--quiet=2").env("DEBIAN_FRONTEND", "noninteractive").args(args);
    command
}
