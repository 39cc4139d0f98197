//! Devices as callers see them.

use super::{
    Cause, Demand, Device, Fault, Ground, Position, SafeState, control::position_of, words,
};
use crate::automation::Automation;
use crate::shown::AutomationEvent;
use crate::wiring::{House, series_of};
use crate::{decision::doubt, words as rule_words};
use althing_mqtt::{Command, MOVING};
use althing_readings::Reading;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A recorded switch, with the state that it should have, and the reason.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "SwitchedDevice")]
pub struct DeviceShown {
    /// `DEVICE/NAME`.
    pub name: String,
    /// The series of its state.
    pub series: String,
    /// The messages that switch it.
    pub command: Command,
    /// Null until its owner has named it. Only then does the node control the device.
    pub safe: Option<SafeState>,
    /// How long a change by hand stands, if the node controls the device.
    pub by_hand_seconds: Option<u64>,
    /// `on`, `off`, `moving`, `offline` or `unknown`.
    pub reported: String,
    /// Null if nothing asks for a state.
    pub desired: Option<Position>,
    /// Explains its state.
    pub why: String,
    /// If a change by hand stands: its end, in milliseconds since the Unix epoch.
    pub by_hand_until_ms: Option<u64>,
    /// What happens at that time, as a sentence.
    pub afterwards: Option<String>,
    /// Whether `action:switch.release.v1` would change anything.
    pub releasable: bool,
    /// What is wrong, with the remedy.
    pub problem: Option<String>,
    /// The automations that switch it.
    pub rules: Vec<DeviceRule>,
    /// Oldest first. Empty in a list.
    pub history: Vec<AutomationEvent>,
}

/// What one automation wants of a device.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct DeviceRule {
    /// The automation's name.
    pub automation: String,
    /// Null if it asks for nothing now.
    pub wants: Option<Position>,
    /// Completes "because ...".
    pub why: String,
}

/// The switches that the caller may see.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "SwitchedDeviceList")]
pub struct DeviceList {
    /// Sorted by name.
    pub devices: Vec<DeviceShown>,
}

/// One switch, and all that is known about it.
pub(super) struct Facts<'a> {
    pub(super) house: &'a House,
    pub(super) switch: &'a str,
    pub(super) reading: Option<Reading>,
    pub(super) demands: Vec<Demand>,
    pub(super) is_visible: &'a dyn Fn(&Automation) -> bool,
}

impl Facts<'_> {
    /// None if there is no such switch.
    pub(super) fn shown(&self) -> Option<DeviceShown> {
        let device = self.house.wiring.devices.get(self.switch);
        // What a private rule wants tells something about its series. Only the deciding one shows in the device anyway.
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
                || matches!(it.fault, Some(Fault::Missed | Fault::Abandoned | Fault::StillStopped))
        };
        Some(DeviceShown {
            name: self.switch.to_owned(),
            series: series_of(self.switch),
            command: self.house.command_of(self.switch)?.clone(),
            safe: device.map(|device| device.safe),
            by_hand_seconds: device.map(|device| device.by_hand_seconds),
            reported: self.reported(),
            desired: device.and_then(Device::position),
            why: self.why(device, &rules),
            by_hand_until_ms: device.and_then(|device| device.hold.as_ref()?.until_ms),
            afterwards: device.and_then(|device| self.afterwards(device)),
            releasable: device.is_some_and(is_releasable),
            problem: problem.map(|it| format!("It {}. {} {}", it.title, it.reason, it.remedy)),
            rules,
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
        let Some(desired) = &device.desired else {
            return "Nothing asks for a state, so it stays as it is.".to_owned();
        };
        let mut reason = words::reason(desired);
        if let Some(rule) =
            rules.iter().find(|rule| desired.cause == Cause::Demand(rule.automation.clone()))
        {
            reason += &format!(": {}", rule.why);
        }
        let position = desired.position;
        if self.reading.as_ref().and_then(position_of) == Some(position) {
            return format!("It is {position}, because {reason}.");
        }
        format!("It should be {position}, because {reason}. It has not confirmed that.")
    }

    fn afterwards(&self, device: &Device) -> Option<String> {
        let hold = device.hold.as_ref().filter(|hold| hold.until_ms.is_some())?;
        let is_unannounced = device.safe.position() == Some(hold.position)
            && !matches!(hold.cause, Cause::Person(_));
        Some(match hold.overrules {
            Some(position) if position != hold.position && is_unannounced => {
                "Then you are asked to hand it back to its rules.".to_owned()
            }
            Some(position) => {
                format!("Then its rules take over. At present they want it {position}.")
            }
            None if hold.switches_back && self.demands.is_empty() => {
                format!("Then it is switched {}.", !hold.position)
            }
            None => "Then it stays as it is, until a rule wants otherwise.".to_owned(),
        })
    }

    fn rule(&self, automation: &Automation) -> DeviceRule {
        let Automation { rule, state, .. } = automation;
        let demand = self.demands.iter().find(|demand| demand.automation == rule.name);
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
            .filter(|demand| demand.ground != Ground::Unverified)
            .map(|demand| demand.position);
        DeviceRule { automation: rule.name.clone(), wants, why }
    }
}
