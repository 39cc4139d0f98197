//! The stored form of an automation, version 1. A released node ignores the two optional fields of the state, and drops
//! them when it writes. That loses nothing for good.
//!
//! The rule is stored as it was given to `action:automation.set.v1`, which rejects unknown fields. So a new field in a
//! rule requires a new version.

use crate::automation::{Author, Automation, State, Switch};
use crate::decision::Memory;
use crate::echoes::Echoes;
use crate::history::{Event, EventKind, History};
use crate::rule::{AutomationRule, Inputs};
use althing_context::records::Record;
use serde::{Deserialize, Serialize};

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
    /// Of the trigger, and of the condition.
    units: [String; 2],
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
    history: Vec<EventV1>,
    echoes: u32,
    met_ms: Option<u64>,
    is_put_off: bool,
    value: Option<f64>,
    due_ms: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    seen_us: Option<u64>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_silent: bool,
}

#[derive(Serialize, Deserialize)]
struct SwitchV1 {
    at_ms: u64,
    is_on: bool,
    round: u32,
}

#[derive(Serialize, Deserialize)]
struct EventV1 {
    time_ms: u64,
    kind: EventKind,
    text: String,
}

impl From<AutomationV1> for Automation {
    fn from(stored: AutomationV1) -> Self {
        let [trigger, condition] = stored.units;
        Self {
            rule: stored.rule,
            author: Author { key: stored.author, name: stored.by },
            zone: stored.zone,
            units: Inputs { trigger, condition },
            granted_paths: stored.paths,
            is_paused: stored.is_paused,
            state: stored.state.into(),
        }
    }
}

impl From<Automation> for AutomationV1 {
    fn from(automation: Automation) -> Self {
        Self {
            rule: automation.rule,
            author: automation.author.key,
            by: automation.author.name,
            zone: automation.zone,
            units: [automation.units.trigger, automation.units.condition],
            paths: automation.granted_paths,
            is_paused: automation.is_paused,
            state: automation.state.into(),
        }
    }
}

impl From<StateV1> for State {
    fn from(stored: StateV1) -> Self {
        let switch = |SwitchV1 { at_ms, is_on, round }| Switch { at_ms, turns_on: is_on, round };
        let event = |EventV1 { time_ms, kind, text }| Event { time_ms, kind, text };
        Self {
            is_on: stored.is_on,
            explanation: stored.why,
            last_switch: stored.newest.map(switch),
            is_pending: stored.is_owed,
            failure: stored.failure,
            has_silent_series: stored.is_silent,
            is_stopped: stored.is_stopped,
            history: History { events: stored.history.into_iter().map(event).collect() },
            memory: Memory {
                met_since_ms: stored.met_ms,
                last_value: stored.value,
                seen_us: stored.seen_us,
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
        let event = |Event { time_ms, kind, text }| EventV1 { time_ms, kind, text };
        Self {
            is_on: state.is_on,
            why: state.explanation,
            newest: state.last_switch.map(switch),
            is_owed: state.is_pending,
            failure: state.failure,
            is_stopped: state.is_stopped,
            partners: state.memory.echoes.partners,
            history: state.history.events.into_iter().map(event).collect(),
            echoes: state.memory.echoes.count,
            met_ms: state.memory.met_since_ms,
            is_put_off: state.memory.is_deferred,
            value: state.memory.last_value,
            due_ms: state.memory.next_due_ms,
            seen_us: state.memory.seen_us,
            is_silent: state.has_silent_series,
        }
    }
}
