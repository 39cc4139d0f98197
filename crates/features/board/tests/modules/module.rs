//! Loads kernel modules for tests.

use std::path::Path;
use std::process::Command;

/// A kernel module loaded by the test. It is unloaded on drop.
pub(crate) struct Module(&'static str);

impl Module {
    /// Loads a module. Panics if it is already loaded, since something else is then using it.
    pub(crate) fn load(name: &'static str, options: &[&str]) -> Module {
        modprobe(&[&["--first-time", name], options].concat()).unwrap();
        Module(name)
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
