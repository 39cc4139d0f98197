//! API response types for devices.

use super::{
    Assessed, Cause, Demand, Device, Fault, Ground, Hold, Position, SafeState, Source,
    control::position_of, household::Household, words,
};
use crate::automation::Automation;
use crate::shown::AutomationEvent;
use crate::wiring::{House, series_of};
use crate::{decision::doubt, words as rule_words};
use althing_mqtt::{Command, MOVING};
use althing_readings::Reading;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A switch, with its desired state and the reason for it.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "SwitchedDevice")]
pub struct DeviceShown {
    /// `DEVICE/NAME`.
    pub name: String,
    /// The series that records the switch's state.
    pub series: String,
    /// The MQTT messages that control the switch.
    pub command: Command,
    /// The safe state. Null if not configured, in which case the node does not control the device.
    pub safe: Option<SafeState>,
    /// How long a manual override lasts, if the node controls the device.
    pub by_hand_seconds: Option<u64>,
    /// `on`, `off`, `moving`, `offline` or `unknown`.
    pub reported: String,
    /// The desired state. Null if no rule or override applies.
    pub desired: Option<Position>,
    /// An explanation of the current state.
    pub why: String,
    /// When the manual override expires, if any, in milliseconds since the Unix epoch.
    pub by_hand_until_ms: Option<u64>,
    /// Whether the manual override lasts until a person says otherwise.
    #[serde(default)]
    pub by_hand_for_ever: bool,
    /// Whether the role `household` may switch it.
    #[serde(default)]
    pub household: bool,
    /// Says what happens when the override expires, and what ends it earlier.
    pub afterwards: Option<String>,
    /// Whether `action:switch.release.v1` would change anything.
    pub releasable: bool,
    /// The current fault and how to fix it.
    pub problem: Option<String>,
    /// The automations that switch it.
    pub rules: Vec<DeviceRule>,
    /// The extensions that have a demand on it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub extensions: Vec<DeviceExtension>,
    /// Recent events, oldest first. Empty in list responses.
    pub history: Vec<AutomationEvent>,
}

/// An automation's demand on a device.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct DeviceRule {
    /// The automation's name.
    pub automation: String,
    /// The requested position, or null if there is none.
    pub wants: Option<Position>,
    /// The reason, worded to follow "because".
    pub why: String,
}

/// An extension's demand on a device.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct DeviceExtension {
    /// The extension's name.
    pub extension: String,
    /// The position that counts for it, or null if there is none.
    pub wants: Option<Position>,
    /// When its demand expires, in milliseconds since the Unix epoch.
    pub until_ms: Option<u64>,
    /// The reason, worded to follow "because".
    pub why: String,
}

/// The switches that the caller may see.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "SwitchedDeviceList")]
pub struct DeviceList {
    /// Sorted by name.
    pub devices: Vec<DeviceShown>,
}

/// The inputs needed to describe one switch.
pub(super) struct Facts<'a> {
    pub(super) house: &'a House,
    pub(super) switch: &'a str,
    pub(super) reading: Option<Reading>,
    pub(super) demands: Vec<Demand>,
    pub(super) is_visible: &'a dyn Fn(&Automation) -> bool,
    pub(super) household: &'a Household,
}

impl Facts<'_> {
    /// None if there is no such switch.
    pub(super) fn shown(&self) -> Option<DeviceShown> {
        let device = self.house.wiring.devices.get(self.switch);
        // Hide private rules, whose demands leak their series. The deciding rule is already evident from the device's
        // state.
        let cause = device.and_then(|device| Some(&device.desired.as_ref()?.cause));
        let is_shown = |it: &&Automation| {
            (self.is_visible)(it) || cause == Some(&Cause::Demand(it.rule.name.clone()))
        };
        let rules: Vec<_> =
            self.house.rules_of(self.switch).filter(is_shown).map(|it| self.rule(it)).collect();
        let problem = device.and_then(|device| device.fault).map(words::of_fault);
        let is_releasable = |it: &Device| {
            it.hold.is_some()
                || it.rests_until_ms.is_some()
                || it.is_fighting()
                || matches!(it.fault, Some(Fault::Missed | Fault::StillStopped))
        };
        let command = self.house.command_of(self.switch)?;
        let hold = device.and_then(|device| device.hold.as_ref());
        Some(DeviceShown {
            name: self.switch.to_owned(),
            series: series_of(self.switch),
            command: command.clone(),
            safe: device.map(|device| device.safe),
            by_hand_seconds: device.map(|device| device.by_hand_seconds),
            reported: self.reported(),
            desired: device.and_then(Device::position),
            why: self.why(device, &rules),
            by_hand_until_ms: hold
                .filter(|hold| !hold.is_for_ever())
                .and_then(|hold| hold.until_ms),
            by_hand_for_ever: hold.is_some_and(Hold::is_for_ever),
            household: self.household.may_switch(command),
            afterwards: device.and_then(|device| self.afterwards(device)),
            releasable: device.is_some_and(is_releasable),
            problem: problem.map(|it| format!("It {}. {} {}", it.title, it.reason, it.remedy)),
            rules,
            extensions: self
                .house
                .wiring
                .extensions_of(self.switch)
                .map(|it| self.extension(it))
                .collect(),
            history: device
                .iter()
                .flat_map(|device| &device.history.events)
                .cloned()
                .map(Into::into)
                .collect(),
        })
    }

    fn reported(&self) -> String {
        match &self.reading {
            Some(reading) if reading.offline => "offline".to_owned(),
            Some(reading) if reading.value == Some(MOVING) => "moving".to_owned(),
            reading => reading
                .as_ref()
                .and_then(position_of)
                .map_or("unknown".to_owned(), |it| it.to_string()),
        }
    }

    fn why(&self, device: Option<&Device>, rules: &[DeviceRule]) -> String {
        let Some(device) = device else {
            return "Nobody has named its safe state, so it follows whoever sent the last command."
                .to_owned();
        };
        if self.house.wiring.is_split && device.desired.is_none() {
            return "The realm has split into two histories, so its rules have no say.".to_owned();
        }
        let Some(desired) = &device.desired else {
            return "Nothing asks for a state, so it stays as it is.".to_owned();
        };
        let mut reason = words::reason(desired);
        if let Some(rule) =
            rules.iter().find(|rule| desired.cause == Cause::Demand(rule.automation.clone()))
        {
            reason += &format!(": {}", rule.why);
        }
        let is_deciding = |it: &&Assessed| desired.cause == Cause::Extension(it.extension.clone());
        if let Some(assessed) = self.house.wiring.extensions_of(self.switch).find(is_deciding) {
            reason += &format!(": {}", words::of_validity(assessed.validity));
        }
        let position = desired.position;
        if self.reading.as_ref().and_then(position_of) == Some(position) {
            return format!("It is {position}, because {reason}.");
        }
        if device.is_in_gap() {
            return format!("It will be {position} after its rule's gap, because {reason}.");
        }
        format!("It should be {position}, because {reason}. It has not confirmed that.")
    }

    fn afterwards(&self, device: &Device) -> Option<String> {
        let hold = device.hold.as_ref().filter(|hold| hold.until_ms.is_some())?;
        let sentences =
            [self.at_expiry(device, hold), self.early_end(device, hold).map(str::to_owned)];
        Some(sentences.into_iter().flatten().collect::<Vec<_>>().join(" "))
    }

    fn at_expiry(&self, device: &Device, hold: &Hold) -> Option<String> {
        let is_unannounced =
            device.is_safe(hold.position) && !matches!(hold.cause, Cause::Person(_));
        let switches_back = hold.switches_back && self.demands.is_empty();
        Some(match hold.overrules {
            _ if hold.is_for_ever() => return None,
            Some(position) if position != hold.position && is_unannounced => {
                "Then you are asked to hand it back to its rules.".to_owned()
            }
            Some(position) => {
                format!("Then its rules take over. At present they want it {position}.")
            }
            None if switches_back || device.is_safe(!hold.position) => {
                format!("Then it is switched {}.", !hold.position)
            }
            None => "Then it stays as it is, until a rule wants otherwise.".to_owned(),
        })
    }

    fn early_end(&self, device: &Device, hold: &Hold) -> Option<&'static str> {
        let has_rules = self.house.rules_of(self.switch).any(|it| !it.is_paused)
            || !device.extensions.is_empty();
        if !has_rules || device.is_safe(hold.position) {
            None
        } else if hold.is_timed {
            let is_guarded = device.safe.position().is_some();
            is_guarded.then_some("A rule that fires or a silent sensor ends it earlier.")
        } else {
            Some("It ends earlier if its rules change their decision.")
        }
    }

    fn extension(&self, assessed: &Assessed) -> DeviceExtension {
        let demand = assessed.demand(self.house.wiring.safe_position(self.switch));
        DeviceExtension {
            extension: assessed.extension.clone(),
            wants: demand.filter(|it| it.ground != Ground::Lapsed).map(|it| it.position),
            until_ms: assessed.until_ms,
            why: words::of_validity(assessed.validity).to_owned(),
        }
    }

    fn rule(&self, automation: &Automation) -> DeviceRule {
        let Automation { rule, state, .. } = automation;
        let source = Source::Automation(rule.name.clone());
        let demand = self.demands.iter().find(|demand| demand.source == source);
        let evidence = &state.memory.evidence;
        let why = match demand.map(|demand| demand.ground) {
            _ if !(self.is_visible)(automation) => "its reason is private".to_owned(),
            Some(Ground::Caution) => {
                let doubt =
                    doubt(evidence).map(|finding| rule_words::finding(&finding, automation));
                doubt.unwrap_or_else(|| {
                    "it is stopped, or its author may no longer run it".to_owned()
                })
            }
            Some(Ground::Unverified) => {
                format!(
                    "{} has not sent a fresh value yet",
                    evidence.awaited(rule, state.is_on).map_or("", String::as_str)
                )
            }
            _ => rule_words::with_positions(
                automation.explanation().to_owned(),
                rule,
                &self.house.wiring,
            ),
        };
        let wants = demand
            .filter(|demand| !matches!(demand.ground, Ground::Waiting | Ground::Unverified))
            .map(|demand| demand.position);
        DeviceRule { automation: rule.name.clone(), wants, why }
    }
}
