//! Installs build tools, either as system packages or into a dedicated directory.

use crate::command::{run, works};
use althing_protocol::{Error, Result, file_error};
use etcetera::BaseStrategy as _;
use std::{
    env, fs,
    path::{Path, PathBuf},
    process::Command,
};

/// Environment variable that overrides the tools directory.
const VARIABLE: &str = "ALTHING_TOOLS";

/// Finds and installs build tools, and reports progress to the user.
pub struct Tools {
    dir: PathBuf,
    /// Whether lock files must not change.
    pub(crate) is_locked: bool,
    notify: Box<dyn Fn(&str) + Send + Sync>,
}

impl Tools {
    /// Uses `dir` as the tools directory, creating it on first install. `notify` is called with a message before each
    /// slow step.
    pub fn at(dir: PathBuf, notify: impl Fn(&str) + Send + Sync + 'static) -> Self {
        Self { dir, is_locked: false, notify: Box::new(notify) }
    }

    /// The user's tools: in `$ALTHING_TOOLS`, else in `preferred`, else in the user's cache directory.
    ///
    /// # Errors
    /// `invalid` when the user has no home.
    pub fn of_user(
        preferred: Option<PathBuf>,
        notify: impl Fn(&str) + Send + Sync + 'static,
    ) -> Result<Self> {
        if let Some(dir) = env::var_os(VARIABLE).map(PathBuf::from).or(preferred) {
            return Ok(Self::at(dir, notify));
        }
        let home = etcetera::choose_base_strategy().map_err(|e| {
            Error::invalid(format!(
                "tools: this user has no home directory ({e}); set {VARIABLE} to a directory"
            ))
        })?;
        Ok(Self::at(home.cache_dir().join("althing/tools"), notify))
    }

    /// Makes a Rust build fail if it would change a lock file.
    #[must_use]
    pub fn locked(self) -> Self {
        Self { is_locked: true, ..self }
    }

    /// Where tools are installed.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Reports progress or a warning to the user.
    pub(crate) fn notify(&self, text: &str) {
        (self.notify)(text);
    }

    /// The tool directory `name`. Runs `install` unless the directory is marked as complete. A file lock serialises
    /// concurrent installations.
    pub(crate) fn provide(
        &self,
        name: &str,
        install: impl FnOnce(&Path) -> Result<()>,
    ) -> Result<PathBuf> {
        let dir = self.dir.join(name);
        let done = dir.join(".complete");
        if done.is_file() {
            return Ok(dir);
        }
        fs::create_dir_all(&self.dir).map_err(|e| file_error(&self.dir, &e))?;
        let lock = self.dir.join(format!("{name}.lock"));
        let held = fs::File::create(&lock).map_err(|e| file_error(&lock, &e))?;
        held.lock().map_err(|e| file_error(&lock, &e))?;
        if done.is_file() {
            return Ok(dir);
        }
        // Removes the remains of an interrupted installation. Tools are installed in place, without a rename, because a
        // Python virtual environment stores its own path.
        if dir.exists() {
            fs::remove_dir_all(&dir).map_err(|e| file_error(&dir, &e))?;
        }
        install(&dir)?;
        fs::write(&done, "").map_err(|e| file_error(&done, &e))?;
        Ok(dir)
    }
}

/// Installs Debian packages, which needs `apt-get` and root. `advice` tells the user how to install them by hand.
fn debian_install(tools: &Tools, packages: &[&str], advice: &str) -> Result<()> {
    if !works(Command::new("apt-get").arg("--version")) || !is_root() {
        return Err(Error::unavailable(advice));
    }
    tools.notify(&format!("installing {} with apt-get", packages.join(", ")));
    // Update first, because the package index may be missing or stale.
    run(apt_get().arg("update"), advice)?;
    run(apt_get().args(["install", "--yes", "--no-install-recommends"]).args(packages), advice)
}

fn apt_get() -> Command {
    let mut apt_get = Command::new("apt-get");
    apt_get.arg("--quiet=2").env("DEBIAN_FRONTEND", "noninteractive");
    apt_get
}

fn is_root() -> bool {
    Command::new("id").arg("-u").output().is_ok_and(|output| output.stdout == b"0\n")
}

/// Provides a Python virtual environment with exactly these packages (`NAME==VERSION`) in the tool directory `name`.
/// Returns its `bin` directory.
pub(crate) fn venv(tools: &Tools, name: &str, packages: &[&str]) -> Result<PathBuf> {
    let dir = tools.provide(name, |dir| {
        const ADVICE: &str = "install Python 3.11 or newer with its module venv (on Debian: \
                              `apt-get install python3 python3-venv`)";
        let make = || {
            let mut make = Command::new("python3");
            make.args(["-m", "venv"]).arg(dir);
            make
        };
        if !works(&mut make()) {
            debian_install(tools, &["python3", "python3-venv"], ADVICE)?;
            run(make().arg("--clear"), ADVICE)?;
        }
        tools.notify(&format!("installing {} with pip", packages.join(", ")));
        let mut pip = Command::new(dir.join("bin/python"));
        pip.args(["-m", "pip", "install", "--quiet", "--disable-pip-version-check"]).args(packages);
        run(&mut pip, "is the Python package index reachable?")
    })?;
    Ok(dir.join("bin"))
}

/// Refuses to go on without npm.
pub(crate) fn check_npm() -> Result<()> {
    if works(Command::new("npm").arg("--version")) {
        return Ok(());
    }
    Err(Error::unavailable("npm is missing; install Node.js 26 or newer with npm"))
}

/// Installs the Debian packages `debs` if any program in `bins` is missing.
pub(crate) fn require(tools: &Tools, bins: &[&str], debs: &[&str], advice: &str) -> Result<()> {
    let are_there = bins.iter().all(|program| works(Command::new(program).arg("--version")));
    if are_there { Ok(()) } else { debian_install(tools, debs, advice) }
}

/// Provides a tool directory with these npm packages (`NAME@VERSION`) and their dependencies. Returns its
/// `node_modules`.
pub(crate) fn npm(tools: &Tools, name: &str, packages: &[&str]) -> Result<PathBuf> {
    let dir = tools.provide(name, |dir| {
        check_npm()?;
        tools.notify(&format!("installing {} with npm", packages.join(", ")));
        fs::create_dir_all(dir).map_err(|e| file_error(dir, &e))?;
        let manifest = dir.join("package.json");
        fs::write(&manifest, "{\"private\": true}\n").map_err(|e| file_error(&manifest, &e))?;
        let mut npm = Command::new("npm");
        npm.args(["install", "--save-exact", "--no-audit", "--no-fund", "--loglevel=error"]);
        npm.args(packages).current_dir(dir);
        run(&mut npm, "is the npm registry reachable?")
    })?;
    Ok(dir.join("node_modules"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::atomic::{AtomicU32, Ordering};

    #[test]
    fn a_tool_is_reinstalled_only_after_an_interrupted_install() {
        let dir = tempfile::tempdir().unwrap();
        let tools = Tools::at(dir.path().join("tools"), |_| {});
        let runs = AtomicU32::new(0);
        let install = |dir: &Path| {
            runs.fetch_add(1, Ordering::Relaxed);
            assert!(!dir.exists());
            fs::create_dir(dir).unwrap();
            Ok(())
        };
        let cut_short = tools.provide("one", |dir| {
            install(dir)?;
            Err(Error::unavailable("no network"))
        });
        assert!(cut_short.is_err());
        for _ in 0..2 {
            assert!(tools.provide("one", install).unwrap().ends_with("tools/one"));
        }
        assert_eq!(runs.load(Ordering::Relaxed), 2);
    }
}
