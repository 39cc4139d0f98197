//! Connects rules to the devices that they switch.
//!
//! A rule stores each command's topic and payload. It also records which switch the command targets,
//! so that it can follow topic changes.

use crate::automation::Automation;
use crate::device::{Assessed, Demand, Device, Ground, Position, Source, assess};
use crate::rule::Action;
use crate::{Automations, acting};
use althing_context::LastRecovery;
use althing_mqtt::{Command, Input, InputKind, Inputs, NODE};
use althing_protocol::Result;
use althing_realm::Freshness;
use std::collections::BTreeMap;

/// MQTT inputs and node-controlled switches, both keyed by `DEVICE/NAME`.
#[derive(Clone, Default)]
pub(crate) struct Wiring {
    pub(crate) inputs: Inputs,
    pub(crate) devices: BTreeMap<String, Device>,
    pub(crate) extension_demands: Vec<Assessed>,
    pub(crate) recovery: LastRecovery,
    /// Whether this node knows of another history, whose leader may command the same devices.
    pub(crate) is_split: bool,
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
        let realm = &automations.node.realm;
        Ok(Self {
            extension_demands: assess(automations, &devices).await?,
            devices,
            inputs: automations.node.read(Freshness::Local, althing_mqtt::inputs).await?,
            recovery: automations.node.read(Freshness::Local, LastRecovery::read).await?,
            is_split: !realm.other_histories().is_empty() || !realm.forks().is_empty(),
        })
    }

    pub(crate) fn extensions_of(&self, switch: &str) -> impl Iterator<Item = &Assessed> {
        self.extension_demands.iter().filter(move |it| it.switch == switch)
    }

    pub(crate) fn input_of(&self, series: &str) -> Option<&Input> {
        althing_mqtt::input_of(&self.inputs, series)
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

    /// Resolves which switches `automation` targets, and updates its actions to their current commands.
    pub(crate) fn connect(&self, automation: &mut Automation) {
        let known = std::mem::take(&mut automation.switches);
        let is_controlled = |switch: &String| self.devices.contains_key(switch);
        for action in automation.rule.actions_mut() {
            let candidates =
                known.iter().chain(self.switches()).filter(|(_, it)| action.position(it).is_some());
            // Prefer a switch whose topic changed over one that reused the topic. Among duplicates, prefer the
            // controlled one.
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

    /// Whether the rule is one-shot, and so makes no ongoing demand.
    pub(crate) fn is_one_off(&self, automation: &Automation) -> bool {
        automation.rule.is_momentary()
            || (automation.rule.off.is_none() && self.watches_button(automation))
    }

    /// Whether the rule's "on" selects the safe state. `None` if none of its devices has one.
    pub(crate) fn is_safe_when_on(&self, automation: &Automation) -> Option<bool> {
        let side = |switch: &String| {
            let safe = self.safe_position(switch)?;
            let when_off = automation.position_of(switch, false).map(|position| position != safe);
            automation.position_of(switch, true).map(|position| position == safe).or(when_off)
        };
        automation.switches.keys().filter_map(side).max()
    }

    /// Returns the automation's current demand on `switch`.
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
            // Delays may postpone entering the safe state, but must never cause leaving it.
            let is_there = self.devices.get(switch)?.position() == safe;
            match safe.filter(|_| is_there && automation.position_of(switch, !state.is_on) == safe)
            {
                Some(safe) => (safe, Ground::Rest),
                None => (wanted?, Ground::Waiting),
            }
        } else if safe.is_none() && state.has_silent_series && !state.is_on && rule.silent.is_none()
        {
            // No fallback is configured for a silent sensor, and "off" could unlock a door.
            return None;
        } else if state.explanation.is_empty() && wanted != safe {
            // The rule has not been evaluated yet.
            (safe.and(wanted)?, Ground::Waiting)
        } else {
            (wanted?, if state.is_on { Ground::Trigger } else { Ground::Rest })
        };
        let is_sensor = |series: &&String| self.kind_of(series) != Some(InputKind::Button);
        Some(Demand {
            source: Source::Automation(rule.name.clone()),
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
    /// Returns the switch and position that `action` sets. Call [`Wiring::connect`] first.
    pub(crate) fn switching(&self, action: &Action) -> Option<Switching<'_>> {
        self.switches.iter().find_map(|(switch, command)| {
            Some(Switching { switch, position: action.position(command)? })
        })
    }

    /// Returns the position that the rule sets `switch` to when turning on or off.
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
        let safe = self.wiring.safe_position(switch);
        if self.wiring.is_split {
            // The safe state is all that two sides agree on without talking. A device that has none is left alone.
            return Vec::from_iter(safe.map(Demand::during_split));
        }
        let demand =
            |it| self.wiring.demand(it, acting::denial(automations, it).is_some(), switch, now_ms);
        let of_extensions = self.wiring.extensions_of(switch).filter_map(|it| it.demand(safe));
        self.rules_of(switch).filter_map(demand).chain(of_extensions).collect()
    }

    /// Returns the switch's command, falling back to a rule's or extension's copy if its input was removed.
    pub(crate) fn command_of(&self, switch: &str) -> Option<&Command> {
        self.wiring
            .command_of(switch)
            .or_else(|| self.rules.values().find_map(|it| it.switches.get(switch)))
            .or_else(|| self.wiring.devices.get(switch)?.remembered_command())
    }
}
