//! Connects rules to the devices that they switch.
//!
//! A rule stores the topic and the payload of a command, as in released versions. So it also remembers whose command
//! that is, and follows the switch when its topic changes.

use crate::automation::Automation;
use crate::device::{Demand, Device, Ground, Position};
use crate::rule::Action;
use crate::{Automations, acting};
use althing_mqtt::{Command, Input, InputKind, Inputs, NODE};
use althing_protocol::Result;
use althing_realm::Freshness;
use std::collections::BTreeMap;

/// The recorded inputs, and the switches among them that the node controls. Both by `DEVICE/NAME`.
#[derive(Clone, Default)]
pub(crate) struct Wiring {
    pub(crate) inputs: Inputs,
    pub(crate) devices: BTreeMap<String, Device>,
}

/// The effect of an action on a recorded switch.
pub(crate) struct Switching<'a> {
    /// `DEVICE/NAME`.
    pub(crate) switch: &'a String,
    pub(crate) position: Position,
}

/// The series of the switch `DEVICE/NAME`.
pub(crate) fn series_of(switch: &str) -> String {
    format!("{NODE}/{switch}")
}

impl Wiring {
    pub(crate) async fn read(automations: &Automations, read: Freshness) -> Result<Self> {
        let devices = automations.devices.all(read).await?;
        Ok(Self {
            devices,
            inputs: automations.node.read(Freshness::Local, althing_mqtt::inputs).await?,
        })
    }

    pub(crate) fn input_of(&self, series: &str) -> Option<&Input> {
        self.inputs.get(series.strip_prefix(NODE)?.strip_prefix('/')?)
    }

    pub(crate) fn kind_of(&self, series: &str) -> Option<InputKind> {
        self.input_of(series).map(|input| input.kind)
    }

    pub(crate) fn command_of(&self, switch: &str) -> Option<&Command> {
        self.inputs.get(switch)?.command.as_ref()
    }

    pub(crate) fn switches(&self) -> impl Iterator<Item = (&String, &Command)> {
        self.inputs.iter().filter_map(|(name, input)| Some((name, input.command.as_ref()?)))
    }

    pub(crate) fn safe_position(&self, switch: &str) -> Option<Position> {
        self.devices.get(switch)?.safe.position()
    }

    /// Notes which switches `automation` commands, and gives its actions their present commands.
    pub(crate) fn connect(&self, automation: &mut Automation) {
        let known = std::mem::take(&mut automation.switches);
        let is_controlled = |switch: &String| self.devices.contains_key(switch);
        for action in automation.rule.actions_mut() {
            let candidates =
                known.iter().chain(self.switches()).filter(|(_, it)| action.position(it).is_some());
            // A switch that has moved comes before one that has taken its topic. Of twins, the controlled one counts.
            let rank = |(switch, old): &(&String, &Command)| match self.command_of(switch) {
                Some(now) if now != *old => 0,
                Some(_) if is_controlled(switch) => 1,
                None if is_controlled(switch) => 2,
                Some(_) => 3,
                None => 4,
            };
            let Some((switch, old)) = candidates.min_by_key(rank) else { continue };
            let new = self.command_of(switch).unwrap_or(old);
            if let Some(position) = action.position(old).filter(|_| new != old) {
                action.input.insert("topic".into(), new.topic.clone().into());
                action.input.insert("payload".into(), new.payload(position.is_on()).into());
            }
            if is_controlled(switch) || self.command_of(switch).is_some() {
                automation.switches.insert(switch.clone(), new.clone());
            }
        }
    }

    pub(crate) fn watches_button(&self, automation: &Automation) -> bool {
        automation
            .rule
            .trigger_series()
            .iter()
            .any(|series| self.kind_of(series) == Some(InputKind::Button))
    }

    /// Whether the rule switches at single moments, and so makes no standing demand.
    pub(crate) fn is_one_off(&self, automation: &Automation) -> bool {
        automation.rule.is_momentary()
            || (automation.rule.off.is_none() && self.watches_button(automation))
    }

    /// Whether the rule is on when it wants a safe state. None if none of its devices has one.
    pub(crate) fn is_safe_when_on(&self, automation: &Automation) -> Option<bool> {
        let side = |switch: &String| {
            let safe = self.safe_position(switch)?;
            let when_off = automation.position_of(switch, false).map(|position| position != safe);
            automation.position_of(switch, true).map(|position| position == safe).or(when_off)
        };
        automation.switches.keys().filter_map(side).max()
    }

    /// What `automation` wants of `switch` now.
    pub(crate) fn demand(
        &self,
        automation: &Automation,
        is_denied: bool,
        switch: &str,
        now_ms: u64,
    ) -> Option<Demand> {
        if automation.is_paused
            || !automation.switches.contains_key(switch)
            || self.is_one_off(automation)
        {
            return None;
        }
        let Automation { rule, state, .. } = automation;
        let safe = self.safe_position(switch);
        let is_out_of_order = is_denied || state.is_stopped;
        let evidence = &state.memory.evidence;
        let wanted = automation.position_of(switch, state.is_on);
        let is_about_to_switch =
            state.memory.is_deferred || (!state.is_on && state.memory.met_since_ms.is_some());
        let (position, ground) = if is_out_of_order {
            (safe?, Ground::Caution)
        } else if let Some(safe) =
            safe.filter(|_| evidence.calls_for_caution() && !(state.is_on && wanted == safe))
        {
            (safe, Ground::Caution)
        } else if safe.is_some() && wanted != safe && evidence.awaited(rule, state.is_on).is_some()
        {
            (wanted?, Ground::Unverified)
        } else if safe.is_some() && wanted != safe && is_about_to_switch {
            // A wait or a gap may delay the way to safety, but must not lead away from it.
            let is_there = self.devices.get(switch)?.position() == safe;
            (
                safe.filter(|_| is_there && automation.position_of(switch, !state.is_on) == safe)?,
                Ground::Rest,
            )
        } else if safe.is_none() && state.has_silent_series && !state.is_on && rule.silent.is_none()
        {
            // Nobody has said what silence means here, and "off" may unlock a door.
            return None;
        } else if state.explanation.is_empty() && wanted != safe {
            // It has not been checked yet.
            return None;
        } else {
            (wanted?, if state.is_on { Ground::Trigger } else { Ground::Rest })
        };
        let is_sensor = |series: &&String| self.kind_of(series) != Some(InputKind::Button);
        Some(Demand {
            automation: rule.name.clone(),
            position,
            ground,
            is_in_hours: automation.is_in_hours(now_ms),
            is_measured: rule.watches_problems() || rule.all_series().iter().any(is_sensor),
            series: rule.trigger_series().first().copied().cloned(),
            since_ms: state.last_switch.map_or(0, |switch| switch.at_ms),
        })
    }
}

impl Automation {
    /// Call [`Wiring::connect`] first.
    pub(crate) fn switching(&self, action: &Action) -> Option<Switching<'_>> {
        self.switches.iter().find_map(|(switch, command)| {
            Some(Switching { switch, position: action.position(command)? })
        })
    }

    /// Where the rule takes `switch` when it turns on, or off.
    pub(crate) fn position_of(&self, switch: &str, turns_on: bool) -> Option<Position> {
        let command = self.switches.get(switch)?;
        self.rule.actions_for(turns_on).iter().find_map(|action| action.position(command))
    }
}

/// All rules, connected to their devices.
#[derive(Default)]
pub(crate) struct House {
    pub(crate) wiring: Wiring,
    pub(crate) rules: BTreeMap<String, Automation>,
}

impl House {
    pub(crate) async fn read(automations: &Automations, read: Freshness) -> Result<Self> {
        let wiring = Wiring::read(automations, read).await?;
        let mut rules = automations.records.all(Freshness::Local).await?;
        rules.values_mut().for_each(|automation| wiring.connect(automation));
        Ok(Self { wiring, rules })
    }

    pub(crate) fn rules_of(&self, switch: &str) -> impl Iterator<Item = &Automation> {
        self.rules.values().filter(move |automation| automation.switches.contains_key(switch))
    }

    pub(crate) fn demands(
        &self,
        automations: &Automations,
        switch: &str,
        now_ms: u64,
    ) -> Vec<Demand> {
        let demand =
            |it| self.wiring.demand(it, acting::denial(automations, it).is_some(), switch, now_ms);
        self.rules_of(switch).filter_map(demand).collect()
    }

    /// A switch whose input was removed is still commanded for as long as a rule uses it.
    pub(crate) fn command_of(&self, switch: &str) -> Option<&Command> {
        self.wiring
            .command_of(switch)
            .or_else(|| self.rules.values().find_map(|it| it.switches.get(switch)))
    }
}
