//! Reads a secret from a prompt, from stdin or from a file.

use crate::values::{Source, file_error};
use althing_outbound::credentials::SECRET_BYTES_MAX;
use althing_protocol::Result;
use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr};
use std::io::{self, IsTerminal as _, Write as _, stderr, stdin};

/// Large enough for the longest secret in UTF-16, with a BOM and a newline.
const FILE_BYTES_MAX: usize = 4 * SECRET_BYTES_MAX;

/// Reads a secret, stripping the newlines and blank lines that editors and `echo` add.
pub(crate) fn read(file: Option<String>, prompt: &str) -> Result<String> {
    let text = match file.filter(|file| file != "-") {
        Some(file) => Source::File(file).read_text(FILE_BYTES_MAX)?,
        None if stdin().is_terminal() => {
            ask(prompt).map_err(|error| file_error("terminal", &error))?
        }
        None => Source::Stdin.read_text(FILE_BYTES_MAX)?,
    };
    let lines = text.lines().filter(|line| !line.trim().is_empty());
    Ok(Vec::from_iter(lines).join("\n"))
}

/// Reads a line with terminal echo off.
fn ask(prompt: &str) -> io::Result<String> {
    let usual = tcgetattr(stdin())?;
    let mut hidden = usual.clone();
    hidden.local_modes = (usual.local_modes - LocalModes::ECHO) | LocalModes::ECHONL;
    tcsetattr(stdin(), OptionalActions::Now, &hidden)?;
    let mut line = String::new();
    let asked =
        write!(stderr(), "{prompt} (not shown): ").and_then(|()| stdin().read_line(&mut line));
    tcsetattr(stdin(), OptionalActions::Now, &usual)?;
    asked.map(|_| line)
}
