//! The machine's node: the node that the Debian package runs as the user `althing`.
//!
//! The package makes no realm. The data directory appears when root founds a realm, joins one, restores a
//! backup, or adopts a user's data. So every user can tell whether the machine has a node.

use super::run;
use crate::exit::{Outcome, Stop};
use althing_client::Endpoint;
use althing_protocol::{Error, Result};
use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

/// The name of the user, of the group and of the unit.
pub(super) const NAME: &str = "althing";
const UNIT_FILE: &str = "/lib/systemd/system/althing.service";

/// The data directory of the machine's node.
pub(crate) fn data() -> &'static Path {
    Path::new(Endpoint::MACHINE_DATA)
}

pub(super) fn is_installed() -> bool {
    Path::new(UNIT_FILE).exists()
}

pub(crate) fn is_root() -> bool {
    rustix::process::geteuid().is_root()
}

/// Whether `dir` is the data directory of the machine's node.
pub(crate) fn owns(dir: &Path) -> bool {
    dir == data() && is_installed()
}

/// Whether `dir` is missing or empty. The node validates any content.
pub(crate) fn is_vacant(dir: &Path) -> bool {
    match fs::read_dir(dir) {
        Ok(mut entries) => entries.next().is_none(),
        Err(error) => error.kind() == std::io::ErrorKind::NotFound,
    }
}

/// The data directory of a command that names none. `own` is the user's own directory.
pub(crate) fn or_own(own: PathBuf) -> PathBuf {
    // A user's own node comes first, so the installation of the package changes nothing for that user.
    let is_meant = is_installed() && is_vacant(&own) && (is_root() || !is_vacant(data()));
    if is_meant { data().to_owned() } else { own }
}

/// Gives the files that root has made in the machine's data directory to the user `althing`.
pub(super) fn hand_over() -> Result<()> {
    let mut chown = Command::new("chown");
    // -P: the user althing can make links here, and root must not follow them.
    chown.args(["-R", "-P", "--from=0", &format!("{NAME}:{NAME}")]).arg(data());
    // A running node may delete a file while chown runs.
    run(&mut chown).or_else(|_| run(&mut chown)).map(drop)
}

/// Ends a command that has worked in the data directory `dir`.
pub(crate) fn conclude(dir: &Path, outcome: Outcome) -> Outcome {
    if !owns(dir) {
        return outcome;
    }
    if is_root() {
        let handed = if is_vacant(dir) { Ok(()) } else { hand_over() };
        return outcome.and(handed.map_err(Stop::from));
    }
    match outcome {
        Err(Stop::Failed(error)) if is_closed(dir) && error.mentions(Endpoint::MACHINE_DATA) => {
            Err(Error::denied(format!(
                "{}: belongs to the machine's node, and this command works on its files; run the \
                 command with sudo",
                dir.display()
            ))
            .into())
        }
        other => other,
    }
}

/// Whether this user cannot look into `dir`.
pub(super) fn is_closed(dir: &Path) -> bool {
    fs::read_dir(dir).is_err()
}
