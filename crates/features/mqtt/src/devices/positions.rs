//! State and command payloads for each kind of device. Open and locked are treated as on.

use super::{climate::ALSO_ON, config::Config};
use crate::{MOVING, payload::text_of};
use serde_json::Value;
use std::collections::BTreeMap;

/// A payload that an announcement can configure.
struct Word {
    /// The setting's full and abbreviated keys.
    keys: [&'static str; 2],
    default: &'static str,
}

const fn word(key: &'static str, short: &'static str, default: &'static str) -> Word {
    Word { keys: [key, short], default }
}

const SWITCH: [Word; 2] = [word("payload_on", "pl_on", "ON"), word("payload_off", "pl_off", "OFF")];
const MOTOR: [Word; 2] =
    [word("payload_open", "pl_open", "OPEN"), word("payload_close", "pl_cls", "CLOSE")];
const POSITIONS: [Word; 2] =
    [word("position_open", "pos_open", "100"), word("position_closed", "pos_clsd", "0")];
const LOCK: [Word; 2] =
    [word("payload_lock", "pl_lock", "LOCK"), word("payload_unlock", "pl_unlk", "UNLOCK")];

const MOTOR_STATES: &[(Word, f64)] = &[
    (word("state_stopped", "stat_stopped", "stopped"), 1.0),
    (word("state_opening", "stat_opening", "opening"), MOVING),
    (word("state_closing", "stat_closing", "closing"), MOVING),
    (word("state_open", "stat_open", "open"), 1.0),
    (word("state_closed", "stat_clsd", "closed"), 0.0),
];
const LOCK_STATES: &[(Word, f64)] = &[
    (word("state_open", "stat_open", "OPEN"), 0.0),
    (word("state_locking", "stat_locking", "LOCKING"), MOVING),
    (word("state_unlocking", "stat_unlocking", "UNLOCKING"), MOVING),
    (word("state_locked", "stat_locked", "LOCKED"), 1.0),
    (word("state_unlocked", "stat_unlocked", "UNLOCKED"), 0.0),
];

impl Config<'_> {
    /// The payloads for on and off. None if the device lacks one of them.
    pub(super) fn commands(&self) -> Option<[String; 2]> {
        let [on, off] = match self.kind() {
            "valve" if self.reports_position() => POSITIONS,
            "valve" | "cover" => MOTOR,
            "lock" => LOCK,
            _ => SWITCH,
        };
        Some([self.word(&on)?, self.word(&off)?])
    }

    /// Maps the device's state payloads to numeric values.
    pub(super) fn states(&self) -> BTreeMap<String, f64> {
        let known = match self.kind() {
            "valve" | "cover" => MOTOR_STATES,
            "lock" => LOCK_STATES,
            _ => return self.switch_states(),
        };
        let mut states: BTreeMap<_, _> =
            known.iter().filter_map(|(word, value)| Some((self.word(word)?, *value))).collect();
        if self.reports_position() {
            states.extend(self.commands().into_iter().flatten().zip([1.0, 0.0]));
        }
        states
    }

    fn switch_states(&self) -> BTreeMap<String, f64> {
        let also_on = self.get(&[ALSO_ON]).and_then(Value::as_array).into_iter().flatten();
        let on = also_on.chain(self.get(&["state_on", "stat_on", "payload_on", "pl_on"]));
        let off = self.get(&["state_off", "stat_off", "payload_off", "pl_off"]);
        on.map(|word| (text_of(word), 1.0)).chain(off.map(|word| (text_of(word), 0.0))).collect()
    }

    fn reports_position(&self) -> bool {
        self.get(&["reports_position", "pos"]) == Some(&Value::Bool(true))
    }

    /// Returns the configured or default payload, or `None` if the announcement disables it with `null`.
    fn word(&self, word: &Word) -> Option<String> {
        match self.get(&word.keys) {
            None => Some(word.default.to_owned()),
            Some(Value::Null) => None,
            Some(announced) => Some(text_of(announced)),
        }
    }
}
