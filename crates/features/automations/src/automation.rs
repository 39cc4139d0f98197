//! An automation's state and transitions, independent of the realm and clock.

use crate::decision::{Decision, Memory, Situation, Step};
use crate::evidence::{Evidence, Samples, Trust};
use crate::history::{EventKind, History};
use crate::rule::{Action, AutomationRule};
use crate::stored::AutomationV1;
use crate::words;
use althing_alarms::series::Observation;
use althing_mqtt::Command;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// A rule with its author and its state. It is stored as an [`AutomationV1`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(from = "AutomationV1", into = "AutomationV1")]
pub(crate) struct Automation {
    pub(crate) rule: AutomationRule,
    pub(crate) author: Author,
    /// A POSIX time zone rule, because the time zone tables of two machines may differ.
    pub(crate) zone: String,
    /// The units that the series had when the rule was set.
    pub(crate) units: Units,
    /// The wildcard patterns that the trigger's series were expanded from.
    pub(crate) patterns: Vec<String>,
    /// Last known commands of the switches that this automation controls, by `DEVICE/NAME`.
    pub(crate) switches: BTreeMap<String, Command>,
    /// Paths granted to the automation's key. Empty if no action submits instructions.
    pub(crate) granted_paths: Vec<String>,
    pub(crate) is_paused: bool,
    pub(crate) state: State,
}

/// Units by series. All of a trigger's series are compared in the first one's unit.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Units(pub(crate) BTreeMap<String, String>);

impl Units {
    pub(crate) fn of(&self, series: &str) -> &str {
        self.0.get(series).map_or("", String::as_str)
    }
}

/// The caller who set the rule, and whose permissions its actions use.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Author {
    /// The public key, in hexadecimal.
    pub(crate) key: String,
    pub(crate) name: String,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct State {
    pub(crate) is_on: bool,
    /// The reason for the last decision, in words. Empty before the first one.
    pub(crate) explanation: String,
    /// The most recent on/off transition that had an action.
    pub(crate) last_switch: Option<Switch>,
    /// Whether any action has yet to succeed.
    pub(crate) is_pending: bool,
    /// Indices of the pending transition's actions that need no retry.
    pub(crate) done: BTreeSet<usize>,
    /// The error, while the action keeps failing.
    pub(crate) failure: Option<String>,
    /// Whether a series that the rule watches has stopped delivering values.
    pub(crate) has_silent_series: bool,
    /// Whether it was stopped for being part of a loop.
    pub(crate) is_stopped: bool,
    pub(crate) history: History,
    pub(crate) memory: Memory,
}

/// An on/off transition of the automation.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Switch {
    /// Strictly increasing timestamp, which also identifies the transition.
    pub(crate) at_ms: u64,
    pub(crate) turns_on: bool,
    /// Incremented to invalidate in-flight attempts when an older transition's action may have arrived after them.
    pub(crate) round: u32,
}

/// The result of running an action once.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Attempt {
    Succeeded,
    Failed,
}

impl Automation {
    pub(crate) fn is_active(&self) -> bool {
        !self.is_paused && !self.state.is_stopped
    }

    /// Whether it is not paused and depends on a sensor of the machine `node`.
    pub(crate) fn reads_from(&self, node: &str) -> bool {
        let is_on_node = |series: &String| series.split('/').next() == Some(node);
        !self.is_paused && self.rule.all_series().into_iter().any(is_on_node)
    }

    /// The state that `new_rule` starts with when it replaces this rule.
    pub(crate) fn into_state_for(self, new_rule: &AutomationRule, now_ms: u64) -> State {
        let Self { rule: old_rule, state: mut old, .. } = self;
        let has_same_off = new_rule.off.is_some() && old_rule.off == new_rule.off;
        let has_same_device = has_same_off
            || old_rule.actions_for(true).iter().any(|on| new_rule.actions_for(true).contains(on));
        if !has_same_device {
            let mut state = State::default();
            if old.is_on && old_rule.off.is_some() {
                state.history.add(EventKind::Note, words::DEVICE_LEFT_ON, now_ms);
            }
            return state;
        }
        if old_rule.all_series() != new_rule.all_series() {
            // Clear the history, which could leak the old series' values to readers of the new one.
            old.history = History::default();
        }

        let is_on = old.is_on && !new_rule.is_momentary();
        let has_run = old_rule.actions_for(is_on);
        let is_changed = |action: &&Action| !has_run.contains(action);
        // Skip "off" notices, which would be a false all-clear.
        let is_due = |action: &&Action| is_changed(action) && (is_on || !action.is_notice());
        let actions = new_rule.actions_for(is_on);
        old.done.clear();
        if actions.iter().any(is_due) {
            let was_pending = old.is_pending;
            old.history.add(EventKind::Note, words::ACTION_CHANGED, now_ms);
            old.request_action(is_on, now_ms);
            old.done.extend(
                (0..actions.len()).filter(|place| !was_pending && !is_due(&actions[*place])),
            );
        } else if old.is_on && !is_on && old_rule.off.is_some() {
            old.history.add(EventKind::Note, words::DEVICE_LEFT_ON, now_ms);
        }
        old
    }

    /// Resets everything except the on/off state, its evidence and the history. Earlier readings are then ignored.
    pub(crate) fn restart(&mut self, now_ms: u64) {
        let State { is_on, last_switch, is_pending, done, history, memory, .. } =
            std::mem::take(&mut self.state);
        let is_on = is_on && !self.rule.is_momentary();
        let seen_us = self
            .rule
            .trigger_series()
            .into_iter()
            .map(|series| (series.clone(), now_ms * 1_000))
            .collect();
        let memory = Memory { seen_us, evidence: memory.evidence, ..Memory::default() };
        self.state =
            State { is_on, last_switch, is_pending, done, history, memory, ..State::default() };
    }

    /// Evaluates the rule and applies the result. An unchanged decision and reason leave the state untouched, avoiding
    /// a write.
    pub(crate) fn evaluate(&mut self, samples: &Samples, situation: Situation<'_>) {
        self.note_silence(samples);
        let evidence = if situation.is_safe_when_on.is_some() || !self.rule.also_series.is_empty() {
            self.state.memory.evidence.updated(&self.rule, samples, self.state.is_on)
        } else {
            Evidence::default()
        };
        if let Some(step) = self.decide(samples, &evidence, situation) {
            self.apply(step, situation.now_ms);
        }
        self.state.memory.evidence = evidence;
    }

    fn note_silence(&mut self, samples: &Samples) {
        let of_series = samples.trigger.iter().take(self.rule.trigger_series().len());
        let observed: Vec<_> =
            of_series.chain(&samples.condition).map(|sample| sample.observation).collect();
        // Among several series, one may never have had a value.
        let has_returned = !self.state.memory.evidence.is_empty()
            && self.state.memory.evidence.with(Trust::Silent).is_none();
        if observed.contains(&Observation::Silent) {
            self.state.has_silent_series = true;
        } else if has_returned || !observed.contains(&Observation::Unknown) {
            self.state.has_silent_series = false;
        }
    }

    fn apply(&mut self, Step { decision, memory, observed }: Step, now_ms: u64) {
        let was_waiting = self.state.memory.met_since_ms.is_some() && !self.state.is_on;
        self.state.memory = memory;
        match decision {
            Decision::Switch { turns_on, reason } => {
                self.state.explanation = words::reason(&reason, self);
                let text = words::switched(self, turns_on, observed);
                let kind = if turns_on { EventKind::On } else { EventKind::Off };
                self.state.history.add(kind, text, now_ms);
                let is_repeat = turns_on && self.state.is_on && !self.state.is_pending;
                self.state.is_on = turns_on && !self.rule.is_momentary();
                let actions = self.rule.actions_for(turns_on);
                if !actions.is_empty() {
                    self.state.request_action(turns_on, now_ms);
                }
                if is_repeat {
                    self.state
                        .done
                        .extend((0..actions.len()).filter(|place| !actions[*place].is_notice()));
                }
            }
            Decision::Hold(reason) => {
                let explanation = words::reason(&reason, self);
                // Log once why an expected transition did not happen.
                let was_expected = reason.blocker.is_some() || was_waiting;
                if was_expected && explanation != self.state.explanation {
                    self.state.history.add(EventKind::Held, words::held(&explanation), now_ms);
                }
                self.state.explanation = explanation;
            }
            Decision::Stop => {
                let partners = self.state.memory.echoes.partners.join(", ");
                self.state.stop(&partners, now_ms);
            }
        }
    }
}

impl State {
    /// The switch whose action has yet to succeed.
    pub(crate) fn pending_switch(&self) -> Option<Switch> {
        self.last_switch.filter(|_| self.is_pending)
    }

    fn request_action(&mut self, turns_on: bool, now_ms: u64) {
        if self.is_pending {
            self.history.add(EventKind::Note, words::REPLACES_UNCONFIRMED, now_ms);
        }
        let earliest_ms = self.last_switch.map_or(0, |last| last.at_ms + 1);
        self.last_switch = Some(Switch { at_ms: now_ms.max(earliest_ms), turns_on, round: 0 });
        self.done.clear();
        self.is_pending = true;
    }

    /// Records an attempt to run the action of `switch`.
    pub(crate) fn record_attempt(&mut self, switch: Switch, attempt: Attempt, now_ms: u64) {
        let Some(last) = &mut self.last_switch else { return };
        if last.turns_on != switch.turns_on {
            // Retry the latest transition: even a failed older attempt may have reached the device and undone it.
            last.round = last.round.wrapping_add(1);
            self.done.clear();
            self.is_pending = true;
        } else if *last == switch && attempt == Attempt::Succeeded {
            self.is_pending = false;
            self.done.clear();
            if self.failure.take().is_some() {
                self.history.add(EventKind::Note, words::RECOVERED, now_ms);
            }
        }
    }

    /// Records only the first failure: a device that is down for a month must not fill the history.
    pub(crate) fn record_failure(&mut self, error: String, now_ms: u64) {
        if self.failure.is_none() {
            self.history.add(EventKind::Failed, words::failing(&error), now_ms);
            self.failure = Some(error);
        }
    }

    /// Stops the automation, because it forms a loop with `partners`.
    pub(crate) fn stop(&mut self, partners: &str, now_ms: u64) {
        self.is_stopped = true;
        self.explanation = words::in_loop_with(partners);
        self.history.add(EventKind::Failed, words::stopped(&self.explanation), now_ms);
    }
}
