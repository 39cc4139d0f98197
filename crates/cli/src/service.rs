//! Support for running the node as a system service, using the Debian package and systemd.
//!
//! | module | purpose |
//! |---|---|
//! | `machine` | locates the system-wide node and keeps its files owned by `althing` |
//! | `start` | `althing up` for the system-wide node |
//! | `adopt` | moves a user's data directory to the system-wide node |
//! | `share` | lets the group `althing` reach the node |
//! | `supervision` | systemd readiness and watchdog notifications |
//! | `resolver` | stops a static binary from loading the host's NSS modules |

pub(crate) mod adopt;
pub(crate) mod machine;
pub(crate) mod resolver;
pub(crate) mod share;
pub(crate) mod start;
pub(crate) mod supervision;

use althing_protocol::{Error, Result};
use std::process::{Command, Stdio};

/// Runs a system program to completion. An error includes the program's own message.
fn run(command: &mut Command) -> Result<String> {
    let program = command.get_program().to_string_lossy().into_owned();
    let ran = command.stdin(Stdio::null()).output();
    let ran = ran.map_err(|error| Error::unavailable(format!("{program}: {error}")))?;
    if ran.status.success() {
        return Ok(String::from_utf8_lossy(&ran.stdout).trim_end().to_owned());
    }
    let said = String::from_utf8_lossy(&ran.stderr);
    Err(Error::unavailable(format!("{program}: {}: {}", ran.status, said.trim_end())))
}
