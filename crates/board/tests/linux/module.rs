//! Modules of the kernel that a test loads.

use std::io::{Write as _, stderr};
use std::path::Path;
use std::process::Command;

/// A module that the test has loaded. It is removed with this value.
pub(crate) struct Module(&'static str);

impl Module {
    /// If the module cannot be loaded, says that the test is skipped, and why. A module that is loaded
    /// already has another user.
    pub(crate) fn load(name: &'static str, options: &[&str]) -> Option<Module> {
        let loaded = modprobe(&[&["--first-time", name], options].concat());
        // `eprintln!` would be hidden with the output of a test that passes.
        let skip = |reason| writeln!(stderr(), "SKIPPED: the test needs {name}: {reason}").ok();
        loaded.map_err(skip).ok().map(|()| Module(name))
    }
}

impl Drop for Module {
    fn drop(&mut self) {
        modprobe(&["-r", self.0]).ok();
    }
}

pub(crate) fn modprobe(args: &[&str]) -> Result<(), String> {
    if !Path::new("/proc/modules").exists() {
        return Err("this kernel loads no modules".into());
    }
    let output = Command::new("modprobe").args(args).output();
    let output = output.map_err(|error| format!("modprobe: {error}"))?;
    if output.status.success() {
        return Ok(());
    }
    Err(String::from_utf8_lossy(&output.stderr).trim().to_owned())
}
