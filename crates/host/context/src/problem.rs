//! Problems: faults that need a person to fix them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A fault that needs manual attention.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
// The generated clients know the type by this name.
#[schemars(rename = "Need")]
pub struct Problem {
    /// An identifier that is stable while the problem lasts.
    pub id: String,
    /// The fault, in a few words.
    pub title: String,
    /// When the fault began, and its consequence.
    pub reason: String,
    /// When the problem began, if known, in microseconds since the Unix epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since_us: Option<u64>,
    /// How to fix the problem.
    pub remedy: String,
    /// The command that fixes the problem or shows more, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub command: Option<String>,
}

impl Problem {
    /// A problem without a start time or a command.
    pub fn new(
        id: impl Into<String>,
        title: impl Into<String>,
        reason: impl Into<String>,
        remedy: impl Into<String>,
    ) -> Self {
        let id = id.into();
        let title = title.into();
        let reason = reason.into();
        let remedy = remedy.into();
        Self { id, title, reason, since_us: None, remedy, command: None }
    }

    /// Creates the problem for a user-configured record that cannot be decoded. `subject` describes it, e.g. "The
    /// automation dry".
    pub fn unreadable(id: impl Into<String>, subject: &str) -> Self {
        let reason = "It has no effect for now. A newer version may have stored it, or its key was changed by hand.";
        let remedy = "If another machine runs a newer version, upgrade this one. Otherwise set it again, or remove it.";
        Self::new(id, format!("{subject} cannot be read"), reason, remedy)
            .command("althing members")
    }

    /// Sets the start time.
    pub fn since(self, us: impl Into<Option<u64>>) -> Self {
        Self { since_us: us.into(), ..self }
    }

    /// Sets the command.
    pub fn command(self, command: impl Into<String>) -> Self {
        Self { command: Some(command.into()), ..self }
    }
}

/// A feature's current problems.
#[derive(Clone, Debug, Default)]
pub struct Problems {
    /// Active problems, most urgent first.
    pub present: Vec<Problem>,
    /// Ids of faults still in their grace period. These do not count as resolved, since the period may have restarted.
    pub pending: Vec<String>,
}

/// Describes all problems that one feature can have.
#[derive(Clone, Copy, Debug, Default)]
pub struct ProblemKinds {
    /// Problem id patterns. A trailing `*` matches any suffix.
    pub ids: &'static [&'static str],
    /// Sort priority relative to other features' problems.
    pub urgency: Urgency,
    /// Whether the problems are tracked only in memory, and so take a while to be detected after a restart.
    pub are_found_late: bool,
}

/// Problem priority, from most to least urgent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Urgency {
    /// A user asked to be notified of this problem. Ranks above an offline machine.
    Requested,
    /// Data is not being stored or processed.
    Data,
    /// Another system is unreachable.
    #[default]
    Connection,
}

/// The problems that one member sees.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct ProblemReport {
    /// Active problems, most urgent first.
    pub needs: Vec<ReportedProblem>,
    /// Ids of problems with unknown status, which may be active despite being absent from `needs`. A trailing `*`
    /// matches any suffix.
    pub unknown: Vec<String>,
}

/// A problem as `althing status` shows it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ReportedProblem {
    /// An identifier that is the same on every member and stable while the problem lasts.
    pub id: String,
    /// The fault, in a few words.
    pub title: String,
    /// When the fault began, and its impact.
    pub reason: String,
    /// How to fix the problem.
    pub remedy: String,
    /// The command for the remedy, if there is one.
    pub command: Option<String>,
}

impl ProblemReport {
    /// Whether the report is authoritative for problem `id`, so that its absence means it is resolved.
    pub fn covers(&self, id: &str) -> bool {
        let names =
            |it: &String| it.strip_suffix('*').map_or(it == id, |head| id.starts_with(head));
        !self.unknown.iter().any(names)
    }
}
