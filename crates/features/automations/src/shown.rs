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
    /// The public key of its author, in hexadecimal.
    #[serde(default)] // An older node lacks the field.
    pub author: String,
    /// If its author may no longer run it, the reason. Whoever sets the rule again becomes its author.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub denied: Option<String>,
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
    /// `devices` are the inputs of MQTT.
    pub(crate) fn shown(self, devices: &althing_mqtt::Inputs) -> AutomationShown {
        let reworded = |text| words::with_positions(text, &self.rule, devices);
        let explanation = self.state.explanation.as_str();
        let (state, explanation) = if self.is_paused {
            ("paused", "someone paused it")
        } else if self.state.is_stopped {
            ("stopped", explanation)
        } else if explanation.is_empty() {
            (words::position(self.state.is_on), "its rule has not been checked yet")
        } else if self.state.is_on {
            ("on", explanation)
        } else {
            ("off", explanation)
        };
        let event = |event: Event| Event { text: reworded(event.text), ..event }.into();
        AutomationShown {
            sentence: reworded(words::sentence(&self.rule, &self.units, devices)),
            why: reworded(format!("It is {state}, because {explanation}.")),
            state: state.into(),
            owes: self.state.is_pending,
            failure: self.state.failure,
            history: self.state.history.events.into_iter().map(event).collect(),
            rule: self.rule,
            by: self.author.name,
            author: self.author.key,
            denied: None,
        }
    }

    /// What keeps it from working, unless a person has paused it.
    pub(crate) fn fault(&self, is_denied: bool) -> Option<Fault> {
        if self.is_paused {
            None
        } else if is_denied {
            Some(Fault::Denied)
        } else if self.state.is_stopped {
            Some(Fault::Loop)
        } else if self.state.failure.is_some() {
            Some(Fault::Failing)
        } else {
            self.state.has_silent_series.then_some(Fault::Silent)
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Fault {
    Denied,
    Loop,
    Failing,
    Silent,
}

impl Fault {
    /// Everyone who can read the status gets the same text, so it names nothing but the automation.
    pub(crate) fn problem(self, name: &str, title: Option<&str>) -> Problem {
        const FIND_OUT: &str = "Find out why, then fix the cause or set the automation again.";
        let (fault, reason, remedy) = match self {
            Self::Denied => (
                "can no longer switch",
                "Its author has lost the right to run it, so its device stays as it is.",
                "Read its rule, then take it over or remove it.",
            ),
            Self::Loop => {
                ("is stopped", "It and another automation keep triggering each other.", FIND_OUT)
            }
            Self::Failing => (
                "cannot run its action",
                "Its action keeps failing. The leader keeps trying.",
                FIND_OUT,
            ),
            Self::Silent => (
                "gets no readings",
                "A sensor that it depends on is offline or silent, so it does what its rule says for that case.",
                "Check the sensor.",
            ),
        };
        let title = format!("The automation {} {fault}", title.unwrap_or(name));
        let problem = Problem::new(format!("automation-{name}"), title, reason, remedy);
        problem.command(format!("althing automation show {name}"))
    }
}
