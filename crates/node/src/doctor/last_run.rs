//! Keeps a node from starting with a clock that has leapt ahead.
//!
//! A single such start does permanent damage. The log's time never goes back, so grants, tokens and leases expire at
//! once, and old readings and finished jobs are deleted. A node cannot tell such a leap from a long downtime, so it
//! asks a person.

use super::{DAY_US, date, span};
use crate::data_dir;
use althing_client::shell_word;
use althing_operations::task::{spawn, spawn_blocking};
use althing_protocol::{Error, Result};
use althing_realm::{CLOCK_US_MIN, now_us};
use std::{fs, path::Path, time::Duration};
use tokio_util::task::AbortOnDropHandle;

const FILE: &str = "last-run";
/// A wrong year is caught, and a house that is empty for a winter is not.
pub(super) const DOWNTIME_US_MAX: u64 = 270 * DAY_US;
/// How often a running node notes the time.
const NOTE_EVERY: Duration = Duration::from_hours(24);

/// Notes the time of a running node in `DATA/last-run`, until the result is dropped.
///
/// # Errors
/// `conflict` when the clock has leapt ahead since the node in `dir` ran.
pub(crate) fn begin(dir: &Path) -> Result<AbortOnDropHandle<()>> {
    let last_us = read(dir);
    let now_us = now_us();
    if let Some(leap) = leap(last_us, now_us) {
        return Err(Error::conflict(format!(
            "clock of this machine: {leap}; if the clock is wrong, set it, because a start would end \
             grants, tokens and leases early and delete old readings; if the clock is right, run \
             `althing --data {} doctor --accept-clock`",
            shell_word(&dir.to_string_lossy())
        )));
    }
    // A board without a battery starts in the past. Its next start must not look like a leap.
    if last_us < Some(now_us) {
        note(dir);
    }
    let dir = dir.to_owned();
    let daily = spawn(async move {
        loop {
            tokio::time::sleep(NOTE_EVERY).await;
            let dir = dir.clone();
            drop(spawn_blocking(move || note(&dir)).await);
        }
    });
    Ok(AbortOnDropHandle::new(daily))
}

/// The leap in words, if the clock has leapt.
pub(super) fn leap(last_us: Option<u64>, now_us: u64) -> Option<String> {
    let rest_us = now_us.saturating_sub(last_us.filter(|us| *us >= CLOCK_US_MIN)?);
    (rest_us > DOWNTIME_US_MAX)
        .then(|| format!("shows {}, {} after the node's last run", date(now_us), span(rest_us)))
}

/// None if the file is missing or holds no number: a damaged guard file must not prevent startup.
pub(super) fn read(dir: &Path) -> Option<u64> {
    fs::read_to_string(dir.join(FILE)).ok()?.trim().parse().ok()
}

/// Makes the next start accept any clock.
pub(super) fn forget(dir: &Path) -> Result<()> {
    data_dir::remove(&dir.join(FILE))
}

/// A node with a full disk must start, so a failure is only logged.
fn note(dir: &Path) {
    let text = format!("{}\n", now_us());
    if let Err(error) = data_dir::write_private(&dir.join(FILE), text.as_bytes()) {
        tracing::warn!(%error, "cannot record the time of this run");
    }
}
