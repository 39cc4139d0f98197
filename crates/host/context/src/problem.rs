//! Problems: faults that need a person to fix them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Something that a person has to do.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
// The clients' released name of this type.
#[schemars(rename = "Need")]
pub struct Problem {
    /// Stays the same for as long as the problem lasts.
    pub id: String,
    /// The fault, in a few words.
    pub title: String,
    /// When the fault began, and its consequence.
    pub reason: String,
    /// Since when, in microseconds since the Unix epoch, where that is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since_us: Option<u64>,
    /// The remedy.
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

    /// A record that a person has set, and that this node cannot decode. `subject` is like "The automation dry".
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

/// The problems of one feature at one moment.
#[derive(Clone, Debug, Default)]
pub struct Problems {
    /// The most urgent first.
    pub present: Vec<Problem>,
    /// Ids of faults in their grace period. The period may have restarted, so an earlier problem is not resolved.
    pub pending: Vec<String>,
}

/// Describes all problems that one feature can have.
#[derive(Clone, Copy, Debug, Default)]
pub struct ProblemKinds {
    /// Their ids. A trailing `*` matches any suffix.
    pub ids: &'static [&'static str],
    /// Their rank among the problems of the house.
    pub urgency: Urgency,
    /// Whether a node keeps them in its memory, and so finds them only a while after its start.
    pub are_found_late: bool,
}

/// The most urgent first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Urgency {
    /// A person asked to be notified of this. It ranks above an offline machine.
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
    /// The most urgent first.
    pub needs: Vec<ReportedProblem>,
    /// Ids of problems that may persist although `needs` omits them. A trailing `*` matches any suffix.
    pub unknown: Vec<String>,
}

/// A problem as `althing status` shows it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ReportedProblem {
    /// The same on every member, and stable while the problem lasts.
    pub id: String,
    /// The fault, in a few words.
    pub title: String,
    /// When it began, and its consequence.
    pub reason: String,
    /// The remedy.
    pub remedy: String,
    /// The command for the remedy, if there is one.
    pub command: Option<String>,
}

impl ProblemReport {
    /// Whether the member would list the problem `id` if it persisted.
    pub fn covers(&self, id: &str) -> bool {
        let names =
            |it: &String| it.strip_suffix('*').map_or(it == id, |head| id.starts_with(head));
        !self.unknown.iter().any(names)
    }
}
