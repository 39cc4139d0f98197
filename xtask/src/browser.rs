//! Web UI tasks: checks, browser tests and screenshots for the manual.

use crate::{
    Result,
    checkout::{build_programs, debug_althing, root},
    command::{run, works},
    guests,
    tools::{self, debian, node},
};
use std::{
    env,
    ffi::OsString,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

/// Environment variable that overrides the browser. Defaults to `chromium` in `PATH`.
const BROWSER: &str = "CHROMIUM";

/// Installs the tools needed to check and test the web UI.
pub(crate) fn provide() -> Result<()> {
    node::provide()?;
    if works(Command::new(browser()).arg("--version")) {
        return Ok(());
    }
    debian::provide(
        &["chromium"],
        &format!(
            "chromium is missing, in which the page is tested: install it (on Debian: `apt-get \
             install chromium`), or set {BROWSER} to its path"
        ),
    )
}

/// Installs the web UI's npm dependencies from its lock file.
pub(crate) fn install() -> Result<()> {
    let mut npm = npm();
    run(npm.args(["ci", "--no-audit", "--no-fund", "--loglevel=error"]).stdout(Stdio::null()))
}

/// Builds a command that runs one of the web UI's npm scripts against the given `althing` binary.
pub(crate) fn script(name: &str, althing: &Path) -> Command {
    let mut npm = npm();
    npm.args(["run", "--silent", name]).env("ALTHING_BIN", althing);
    npm
}

/// Regenerates the screenshots for the README and the tutorial.
pub(crate) fn screenshot() -> Result<()> {
    provide()?;
    debian::provide(&["fonts-inter"], "the pictures want the font Inter: install it")?;
    install()?;
    build_programs()?;
    let althing = debug_althing()?;
    guests::build(&althing)?;
    let pictures = root().join("docs/pictures");
    run(script("screenshot", &althing).arg("--").arg(&pictures))?;
    println!("{}", pictures.display());
    Ok(())
}

fn npm() -> Command {
    let mut npm = Command::new("npm");
    npm.current_dir(page()).env("PATH", tools::path());
    npm
}

fn page() -> PathBuf {
    root().join("dashboard")
}

fn browser() -> OsString {
    env::var_os(BROWSER).unwrap_or_else(|| "chromium".into())
}
