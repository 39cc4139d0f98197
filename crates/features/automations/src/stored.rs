//! Storage format for automations, version 1.
//!
//! The rule is stored in the input format of `action:automation.set.v1`, omitting unused fields. Unknown rule fields are
//! rejected, so a node reports a newer rule and leaves it untouched instead of misreading it.

use crate::automation::{Author, Automation, State, Switch, Units};
use crate::decision::Memory;
use crate::echoes::Echoes;
use crate::evidence::Evidence;
use crate::history::History;
use crate::rule::AutomationRule;
use althing_context::records::Record;
use althing_mqtt::Command;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Each automation is stored at this prefix followed by its name.
pub(crate) const PREFIX: &str = "/.althing/nodes/automations/";

impl Record for Automation {
    const NOUN: &str = "automation";
    const VERSION: u32 = 1;

    fn has_same_settings(&self, other: &Self) -> bool {
        self.rule == other.rule
            && self.author.key == other.author.key
            && self.is_paused == other.is_paused
    }
}

#[derive(Serialize, Deserialize)]
pub(crate) struct AutomationV1 {
    rule: AutomationRule,
    author: String,
    by: String,
    zone: String,
    /// Units of the trigger and the condition.
    units: [String; 2],
    /// Units of the `also_if` conditions.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    also_units: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    patterns: Vec<String>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    switches: BTreeMap<String, Command>,
    paths: Vec<String>,
    is_paused: bool,
    state: StateV1,
}

#[derive(Serialize, Deserialize)]
struct StateV1 {
    is_on: bool,
    why: String,
    newest: Option<SwitchV1>,
    is_owed: bool,
    failure: Option<String>,
    is_stopped: bool,
    partners: Vec<String>,
    history: History,
    echoes: u32,
    met_ms: Option<u64>,
    is_put_off: bool,
    value: Option<f64>,
    due_ms: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    seen_us: Option<u64>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_silent: bool,
    /// Last processed timestamps for `also_series`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    also_seen_us: BTreeMap<String, u64>,
    #[serde(default, skip_serializing_if = "Evidence::is_empty")]
    evidence: Evidence,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    ended_ms: Option<u64>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_armed: bool,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    done: BTreeSet<usize>,
}

#[derive(Serialize, Deserialize)]
struct SwitchV1 {
    at_ms: u64,
    is_on: bool,
    round: u32,
}

impl From<AutomationV1> for Automation {
    fn from(mut stored: AutomationV1) -> Self {
        let [trigger, condition] = stored.units;
        let rule = &stored.rule;
        let of_conditions =
            rule.only_if.iter().zip([condition]).chain(rule.also_if.iter().zip(stored.also_units));
        let mut units = Units(
            of_conditions.map(|(condition, unit)| (condition.series.clone(), unit)).collect(),
        );
        units.0.extend(
            rule.trigger_series().into_iter().map(|series| (series.clone(), trigger.clone())),
        );
        stored
            .state
            .also_seen_us
            .extend(rule.trigger_series().into_iter().cloned().zip(stored.state.seen_us));
        Self {
            rule: stored.rule,
            author: Author { key: stored.author, name: stored.by },
            zone: stored.zone,
            units,
            switches: stored.switches,
            patterns: stored.patterns,
            granted_paths: stored.paths,
            is_paused: stored.is_paused,
            state: stored.state.into(),
        }
    }
}

impl From<Automation> for AutomationV1 {
    fn from(automation: Automation) -> Self {
        let rule = &automation.rule;
        let first = rule.trigger_series().first().copied();
        let unit = |series: Option<&String>| {
            series.map_or("", |series| automation.units.of(series)).to_owned()
        };
        let mut state = StateV1::from(automation.state);
        state.seen_us = first.and_then(|series| state.also_seen_us.remove(series));
        let units = [first, rule.only_if.as_ref().map(|condition| &condition.series)].map(unit);
        let also_units =
            rule.also_if.iter().map(|condition| unit(Some(&condition.series))).collect();
        Self {
            rule: automation.rule,
            author: automation.author.key,
            by: automation.author.name,
            zone: automation.zone,
            units,
            also_units,
            switches: automation.switches,
            patterns: automation.patterns,
            paths: automation.granted_paths,
            is_paused: automation.is_paused,
            state,
        }
    }
}

impl From<StateV1> for State {
    fn from(stored: StateV1) -> Self {
        let switch = |SwitchV1 { at_ms, is_on, round }| Switch { at_ms, turns_on: is_on, round };
        Self {
            is_on: stored.is_on,
            explanation: stored.why,
            last_switch: stored.newest.map(switch),
            is_pending: stored.is_owed,
            done: stored.done,
            failure: stored.failure,
            has_silent_series: stored.is_silent,
            is_stopped: stored.is_stopped,
            history: stored.history,
            memory: Memory {
                met_since_ms: stored.met_ms,
                last_value: stored.value,
                seen_us: stored.also_seen_us,
                evidence: stored.evidence,
                ended_ms: stored.ended_ms,
                is_armed: stored.is_armed,
                next_due_ms: stored.due_ms,
                is_deferred: stored.is_put_off,
                echoes: Echoes { count: stored.echoes, partners: stored.partners },
            },
        }
    }
}

impl From<State> for StateV1 {
    fn from(state: State) -> Self {
        let switch = |Switch { at_ms, turns_on, round }| SwitchV1 { at_ms, is_on: turns_on, round };
        Self {
            is_on: state.is_on,
            why: state.explanation,
            newest: state.last_switch.map(switch),
            is_owed: state.is_pending,
            failure: state.failure,
            is_stopped: state.is_stopped,
            partners: state.memory.echoes.partners,
            history: state.history,
            echoes: state.memory.echoes.count,
            met_ms: state.memory.met_since_ms,
            is_put_off: state.memory.is_deferred,
            value: state.memory.last_value,
            due_ms: state.memory.next_due_ms,
            seen_us: None,
            also_seen_us: state.memory.seen_us,
            evidence: state.memory.evidence,
            ended_ms: state.memory.ended_ms,
            is_armed: state.memory.is_armed,
            done: state.done,
            is_silent: state.has_silent_series,
        }
    }
}
