//! Needs: faults that do not end without a person.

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
    /// A need without a beginning and without a command.
    pub fn new(
        id: impl Into<String>,
        title: impl Into<String>,
        reason: impl Into<String>,
        remedy: impl Into<String>,
    ) -> Self {
        let (id, title, reason, remedy) = (id.into(), title.into(), reason.into(), remedy.into());
        Self { id, title, reason, since_us: None, remedy, command: None }
    }

    /// A record that a person has set, and that this node cannot decode. `subject` is like "The automation dry".
    pub fn unreadable(id: impl Into<String>, subject: &str) -> Self {
        let reason = "It has no effect for now. A newer version may have stored it, or its key was changed by hand.";
        let remedy = "If another machine runs a newer version, upgrade this one. Otherwise set it again, or remove it.";
        Self::new(id, format!("{subject} cannot be read"), reason, remedy)
            .command("althing members")
    }

    /// The same need, with its beginning.
    pub fn since(self, us: impl Into<Option<u64>>) -> Self {
        Self { since_us: us.into(), ..self }
    }

    /// The same need, with its command.
    pub fn command(self, command: impl Into<String>) -> Self {
        Self { command: Some(command.into()), ..self }
    }
}

/// The needs of one feature at one moment.
#[derive(Clone, Debug, Default)]
pub struct Problems {
    /// The most urgent first.
    pub present: Vec<Problem>,
    /// Ids of faults within their time of grace. That time may have begun anew, so an earlier need has not ended.
    pub pending: Vec<String>,
}

/// Describes all needs that one feature can have.
#[derive(Clone, Copy, Debug, Default)]
pub struct ProblemKinds {
    /// Their ids. A final `*` stands for any rest.
    pub ids: &'static [&'static str],
    /// Their place among the needs of the house.
    pub urgency: Urgency,
    /// Whether a node keeps them in its memory, and so finds them only a while after its start.
    pub are_found_late: bool,
}

/// The most urgent first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Urgency {
    /// A person has asked to be told of this. It stands before a machine that is away.
    Requested,
    /// Data is not kept, or not worked on.
    Data,
    /// Another system is not reached.
    #[default]
    Connection,
}

/// The needs that one member sees.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct ProblemReport {
    /// The most urgent first.
    pub needs: Vec<ReportedProblem>,
    /// Ids of needs that may go on although `needs` lacks them. A final `*` stands for any rest.
    pub unknown: Vec<String>,
}

/// A need, in the words of `althing status`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ReportedProblem {
    /// The same on each member, and for as long as the need lasts.
    pub id: String,
    /// The fault, in a few words.
    pub title: String,
    /// Its beginning and its consequence.
    pub reason: String,
    /// The remedy.
    pub remedy: String,
    /// The command for the remedy, if there is one.
    pub command: Option<String>,
}

impl ProblemReport {
    /// Whether the member would list the need `id` if the need went on.
    pub fn covers(&self, id: &str) -> bool {
        let names =
            |it: &String| it.strip_suffix('*').map_or(it == id, |head| id.starts_with(head));
        !self.unknown.iter().any(names)
    }
}
