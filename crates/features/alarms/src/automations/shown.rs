//! Automations as callers and the house see them.

use super::{record::Record, rule::AutomationRule};
use althing_context::Need;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// An automation, and how it is.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Automation {
    /// Its rule.
    pub rule: AutomationRule,
    /// The rule in words.
    pub sentence: String,
    /// The name of its author.
    pub by: String,
    /// `off`, `on`, `paused`, or `stopped` after a loop.
    pub state: String,
    /// One sentence on the present state.
    pub why: String,
    /// Whether the action of the last switching is still to be done.
    pub owes: bool,
    /// The reason, if its actions keep failing.
    pub failure: Option<String>,
    /// Oldest first. Empty in a list.
    pub history: Vec<AutomationEvent>,
}

/// A step in the history of an automation.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct AutomationEvent {
    /// In milliseconds since the Unix epoch.
    pub time_ms: u64,
    /// `on`, `off`, `held`, `failed` or `note`.
    pub kind: String,
    /// One sentence.
    pub text: String,
}

/// The automations that the caller may see.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct AutomationList {
    /// By name.
    pub automations: Vec<Automation>,
}

impl Record {
    pub(super) fn shown(self) -> Automation {
        let (state, why) = match &self.state {
            _ if self.is_paused => ("paused", "a person has paused it"),
            state if state.is_stopped => ("stopped", state.why.as_str()),
            state if state.why.is_empty() => ("off", "the leader has not judged it yet"),
            state => (if state.is_on { "on" } else { "off" }, state.why.as_str()),
        };
        Automation {
            sentence: self.rule.sentence(&self.units),
            why: format!("It is {state}, because {why}."),
            state: state.into(),
            owes: self.state.is_owed,
            failure: self.state.failure,
            history: self.state.history,
            rule: self.rule,
            by: self.by,
        }
    }

    /// All readers of the house get the same words, so the words name only the automation.
    pub(crate) fn need(&self) -> Option<Need> {
        let (name, state) = (&self.rule.name, &self.state);
        let (fault, reason) = match &state.failure {
            _ if self.is_paused => return None,
            _ if state.is_stopped => ("is stopped", "It and another one set each other off."),
            Some(_) => ("cannot act", "Its action fails. The leader keeps trying."),
            None => return None,
        };
        let title = format!("The automation {name} {fault}");
        let remedy = "See why, then mend the cause or set the automation again.";
        let need = Need::new(format!("automation-{name}"), title, reason, remedy);
        Some(need.command(format!("althing automation show {name}")))
    }
}
