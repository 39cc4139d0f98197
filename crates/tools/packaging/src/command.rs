//! Runs external programs.

use crate::Patience;
use althing_protocol::{Error, Result};
use std::{
    ffi::OsStr,
    io::{IsTerminal as _, stderr},
    path::Path,
    process::{Command, Stdio},
};

/// Runs `command` to completion, sending its output to stderr. On failure, the error includes `remedy`.
pub(crate) fn run(command: &mut Command, remedy: &str) -> Result<()> {
    let name = name(command);
    // On a terminal, cargo shows its own progress.
    let shows_progress = name == "cargo" && stderr().is_terminal();
    let _patience = (!shows_progress).then(|| Patience::with(name_and_place(command)));
    // stdout is reserved for the caller's own output.
    let status = command
        .stdin(Stdio::null())
        .stdout(stderr())
        .status()
        .map_err(|e| Error::unavailable(format!("{name}: cannot be started: {e}; {remedy}")))?;
    if status.success() {
        return Ok(());
    }
    Err(Error::invalid(format!("{name}: {status}; {remedy}")))
}

/// Whether `command` starts and succeeds. Its output is discarded.
pub(crate) fn works(command: &mut Command) -> bool {
    let command = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    command.status().is_ok_and(|status| status.success())
}

/// Labels a command with its name and working directory, omitting temporary directories, whose names are meaningless.
fn name_and_place(command: &Command) -> String {
    let place = command.get_current_dir().and_then(Path::file_name).map(OsStr::to_string_lossy);
    match place.filter(|place| !place.starts_with(".tmp")) {
        Some(place) => format!("{} in {place}", name(command)),
        None => name(command),
    }
}

fn name(command: &Command) -> String {
    let program = command.get_program();
    // In our messages, "node" means a node of the realm.
    if program == "node" {
        return "Node.js".to_owned();
    }
    Path::new(program).file_name().unwrap_or(program).to_string_lossy().into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_shows_the_project_folder_but_not_temporary_ones() -> std::io::Result<()> {
        let mut python = Command::new("/usr/bin/python");
        let temporary = tempfile::tempdir()?;
        assert_eq!(name_and_place(python.current_dir("guests/counter")), "python in counter");
        assert_eq!(name_and_place(python.current_dir(temporary.path())), "python");
        Ok(())
    }

    #[test]
    fn node_js_is_not_called_node() {
        let mut node = Command::new("node");
        assert_eq!(name_and_place(&node), "Node.js");
        let error = run(node.env("PATH", "/nonexistent"), "install it").unwrap_err();
        assert!(error.message.starts_with("Node.js: "), "{error}");
    }
}
