//! A schedule carried over by a restore.
//!
//! It does not resume by itself. The restore may be a drill while the old machine still runs, and this node's retention
//! would then delete that machine's backups.

use althing_context::Problem;
use althing_operations::text::shell_word;
use althing_protocol::if_exists;
use std::{fs, path::Path};

/// A restored schedule, paused until the owner resumes it.
pub struct Paused {
    /// The old machine's `backup.to`.
    to: String,
}

impl Paused {
    /// The file in the data directory that holds the old `backup.to`, as text.
    pub const FILE: &str = "config/backup-paused";

    /// The paused schedule of the node in `dir`, if it has one. Blocks.
    pub fn load(dir: &Path) -> Option<Self> {
        fs::read_to_string(dir.join(Self::FILE)).ok().map(|to| Self { to })
    }

    /// Deletes the paused-schedule file. Blocking.
    pub(super) fn forget(dir: &Path) {
        if let Err(error) = if_exists(fs::remove_file(dir.join(Self::FILE))) {
            tracing::warn!(%error, "cannot remove {}", Self::FILE);
        }
    }

    /// The command that resumes the schedule.
    pub fn resume_command(&self) -> String {
        format!("althing config set backup.to {}", shell_word(&self.to))
    }

    pub(super) fn problem(&self) -> Problem {
        let reason =
            format!("This realm was restored. The old machine wrote its backups to {}.", self.to);
        let remedy = format!(
            "Once the old machine is off for good, run the command on the restored one. If you want no schedule, delete {} \
             in the data directory.",
            Self::FILE
        );
        Problem::new("backup-paused", "Scheduled backups are paused", reason, remedy)
            .command(self.resume_command())
    }
}
