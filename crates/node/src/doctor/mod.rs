//! The checks of `althing doctor`.
//!
//! ```text
//!   running, stopped    collect data from a running node, or from a data directory
//!   clocks, disk, ports, members, contents, backup, roles, models    turn that data into findings
//!   last_run            prevents startup after the clock has jumped forward
//! ```
//!
//! A finding is a problem with a remedy. Everything else that a check observes is informational. The cluster status
//! shows the same findings as problems and warnings, so all clients report the same verdict.

mod backup;
mod clocks;
mod contents;
mod diagnosis;
mod disk;
pub(crate) mod last_run;
mod members;
mod models;
mod ports;
mod roles;
mod running;
mod stopped;

pub use diagnosis::{Checked, Diagnosis, Finding};
pub use running::ClockAccepted;
pub(crate) use running::{Doctor, operations};
pub use stopped::{accept_clock, accept_disk, diagnose};

use althing_context::words;

const SECOND_US: u64 = 1_000_000;
const DAY_US: u64 = 86_400 * SECOND_US;

/// Formats a duration, rounded to the largest unit that fits at least twice.
fn span(us: u64) -> String {
    let units = [(DAY_US, "day"), (3_600 * SECOND_US, "hour"), (60 * SECOND_US, "minute")];
    let fitting = units.into_iter().find(|(unit_us, _)| us / unit_us >= 2);
    let (unit_us, name) = fitting.unwrap_or((SECOND_US, "second"));
    counted(us.saturating_add(unit_us / 2) / unit_us, name)
}

fn date(us: u64) -> String {
    words::time(us, u64::MAX)
}

/// Formats a count with a noun whose plural ends in "s".
fn counted(count: u64, thing: &str) -> String {
    format!("{count} {thing}{}", if count == 1 { "" } else { "s" })
}

/// Formats an error as a sentence. The first word is not capitalised, because it may be a path or a setting.
fn as_sentence(error: &althing_protocol::Error) -> String {
    // Drop the source snippet from TOML errors, which would be unreadable on one line.
    let is_drawing = |line: &&str| {
        line.trim_start_matches(|c: char| c == ' ' || c.is_ascii_digit()).starts_with('|')
    };
    let lines: Vec<_> = error.message.lines().filter(|line| !is_drawing(line)).collect();
    format!("{}.", lines.join(": ").trim_end_matches('.'))
}

#[cfg(test)]
mod tests;
