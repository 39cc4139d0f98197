//! Automations as callers and `althing status` see them.

use crate::{automation::Automation, history::Event, rule::AutomationRule, words};
use althing_context::Problem;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// An automation with its current state.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
// The clients' released name of this type.
#[schemars(rename = "Automation")]
pub struct AutomationShown {
    /// Its rule.
    pub rule: AutomationRule,
    /// The rule in words.
    pub sentence: String,
    /// The name of its author.
    pub by: String,
    /// `off`, `on`, `paused`, or `stopped` after a loop.
    pub state: String,
    /// One sentence that explains the current state.
    pub why: String,
    /// Whether the action of the last switch is still pending.
    pub owes: bool,
    /// The reason, if its actions keep failing.
    pub failure: Option<String>,
    /// Oldest first. Empty in a list.
    pub history: Vec<AutomationEvent>,
}

/// An event in the history of an automation.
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
    /// Sorted by name.
    pub automations: Vec<AutomationShown>,
}

impl From<Event> for AutomationEvent {
    fn from(Event { time_ms, kind, text }: Event) -> Self {
        Self { time_ms, kind: kind.name().to_owned(), text }
    }
}

impl Automation {
    pub(crate) fn shown(self) -> AutomationShown {
        let explanation = self.state.explanation.as_str();
        let (state, explanation) = if self.is_paused {
            ("paused", "someone paused it")
        } else if self.state.is_stopped {
            ("stopped", explanation)
        } else if explanation.is_empty() {
            ("off", "its rule has not been checked yet")
        } else if self.state.is_on {
            ("on", explanation)
        } else {
            ("off", explanation)
        };
        AutomationShown {
            sentence: words::sentence(&self.rule, &self.units),
            why: format!("It is {state}, because {explanation}."),
            state: state.into(),
            owes: self.state.is_pending,
            failure: self.state.failure,
            history: self.state.history.events.into_iter().map(Into::into).collect(),
            rule: self.rule,
            by: self.author.name,
        }
    }

    /// Everyone who can read the status gets the same text, so it names nothing but the automation.
    pub(crate) fn problem(&self) -> Option<Problem> {
        if self.is_paused {
            return None;
        }
        let (fault, reason) = if self.state.is_stopped {
            ("is stopped", "It and another automation keep triggering each other.")
        } else if self.state.failure.is_some() {
            ("cannot run its action", "Its action keeps failing. The leader keeps trying.")
        } else {
            return None;
        };
        let name = &self.rule.name;
        let title = format!("The automation {name} {fault}");
        let remedy = "Find out why, then fix the cause or set the automation again.";
        let problem = Problem::new(format!("automation-{name}"), title, reason, remedy);
        Some(problem.command(format!("althing automation show {name}")))
    }
}
