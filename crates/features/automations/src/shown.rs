//! API response types for automations.

use crate::{automation::Automation, history::Event, rule::AutomationRule, words};
use crate::{device::SafeState, wiring::House};
use althing_operations::edit::revision;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// An automation with its current state.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
// The generated clients know the type by this name.
#[schemars(rename = "Automation")]
pub struct AutomationShown {
    /// Its rule.
    pub rule: AutomationRule,
    /// Identifies this version of the rule, for a later change.
    #[serde(default)]
    pub revision: String,
    /// A human-readable description of the rule.
    pub sentence: String,
    /// The name of its author.
    pub by: String,
    /// The public key of its author, in hexadecimal.
    pub author: String,
    /// Why the author is no longer allowed to run it, if so. Whoever sets the rule again becomes the author.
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
    /// Recent events, oldest first. Empty in list responses.
    pub history: Vec<AutomationEvent>,
    /// A warning about an unreliable series, with the cause and fix.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deaf: Option<String>,
    /// The switches that the automation controls.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub devices: Vec<AutomationDevice>,
}

/// A device that an automation switches.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct AutomationDevice {
    /// `DEVICE/NAME`.
    pub name: String,
    /// The device's safe state, or null if not configured.
    pub safe: Option<SafeState>,
    /// The other automations that switch it.
    pub other_rules: Vec<String>,
}

/// An event in the history of an automation.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct AutomationEvent {
    /// In milliseconds since the Unix epoch.
    pub time_ms: u64,
    /// `on`, `off`, `held`, `failed` or `note`.
    pub kind: String,
    /// A one-sentence description.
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
    /// Returns the reason for the current state, worded to follow "because".
    pub(crate) fn explanation(&self) -> &str {
        match self.state.explanation.as_str() {
            _ if self.is_paused => "someone paused it",
            "" => "its rule has not been checked yet",
            explanation => explanation,
        }
    }

    pub(crate) fn shown(self, house: &House) -> AutomationShown {
        let reworded = |text| words::with_positions(text, &self.rule, &house.wiring);
        let explanation = self.explanation();
        let state = if self.is_paused {
            "paused"
        } else if self.state.is_stopped {
            "stopped"
        } else {
            words::position(self.state.is_on)
        };
        let device = |switch: &String| {
            let names = house.rules_of(switch).map(|other| other.rule.name.clone());
            AutomationDevice {
                name: switch.clone(),
                safe: house.wiring.devices.get(switch).map(|device| device.safe),
                other_rules: names.filter(|name| *name != self.rule.name).collect(),
            }
        };
        let event = |event: Event| Event { text: reworded(event.text), ..event }.into();
        AutomationShown {
            devices: self.switches.keys().map(device).collect(),
            sentence: reworded(words::sentence(&self, &house.wiring)),
            why: reworded(format!("It is {state}, because {explanation}.")),
            state: state.into(),
            owes: self.state.is_pending
                || house.wiring.devices.values().any(|it| it.owes_to(&self.rule.name)),
            failure: self.state.failure,
            history: self.state.history.events.into_iter().map(event).collect(),
            revision: revision(&self.rule),
            rule: self.rule,
            by: self.author.name,
            author: self.author.key,
            denied: None,
            deaf: None,
        }
    }
}
