//! The manual of automations, as plainly as possible: the state that each device must have.

use std::time::{SystemTime, UNIX_EPOCH};

const HOUR: i64 = 3_600;
const DAY: i64 = 24 * HOUR;

/// What people have done to one automation.
pub(super) struct Rule {
    pub(super) name: &'static str,
    /// Each edit of an action gives it a new payload, so the device shows which rule it follows.
    pub(super) on_edits: usize,
    pub(super) off_edits: usize,
    pub(super) is_paused: bool,
    /// The token that has set it, unless the owner has.
    pub(super) author: Option<String>,
    pub(super) has_lost_author: bool,
}

impl Rule {
    fn new(name: &'static str) -> Self {
        Self {
            name,
            on_edits: 0,
            off_edits: 0,
            is_paused: false,
            author: None,
            has_lost_author: false,
        }
    }

    pub(super) fn topic(&self) -> String {
        format!("devices/{}", self.name)
    }

    pub(super) fn payload(&self, is_on: bool) -> String {
        if is_on { format!("ON-{}", self.on_edits) } else { format!("OFF-{}", self.off_edits) }
    }
}

/// A daily window, in a zone whose summer time begins or ends at one moment.
#[derive(Clone, Copy, Debug)]
pub(super) struct Window {
    /// Like `02:10`.
    pub(super) from: &'static str,
    pub(super) to: &'static str,
    /// In seconds since the Unix epoch.
    pub(super) change: i64,
    pub(super) is_spring: bool,
}

pub(super) fn now() -> i64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs().cast_signed()
}

impl Window {
    /// The POSIX rule. Standard time is 02:00 at the change, so the clock jumps from 02:00 to 03:00, or back.
    pub(super) fn zone(&self) -> String {
        let offset = (14 * HOUR - self.change).rem_euclid(DAY) - 12 * HOUR;
        let date = chrono::DateTime::from_timestamp(self.change + offset, 0).unwrap();
        let today = chrono::Datelike::ordinal0(&date);
        let other = (today + 180) % 365;
        let (start, end) = if self.is_spring { (today, other) } else { (other, today) };
        // POSIX reverses the sign.
        let (sign, size) = (if offset > 0 { '-' } else { '+' }, offset.abs());
        format!("STD{sign}{}:{}:{}DST,{start}/2,{end}/3", size / HOUR, size / 60 % 60, size % 60)
    }

    /// A time that the clock skips counts right after the gap, and a time that it repeats counts once. So only the
    /// latest time that the clock has shown matters.
    fn is_open(&self) -> bool {
        let since = now() - self.change;
        let latest = match (self.is_spring, since < 0) {
            (true, true) => 2 * HOUR + since,
            (true, false) | (false, true) => 3 * HOUR + since,
            (false, false) => (3 * HOUR - 1).max(2 * HOUR + since),
        };
        let clock = format!("{:02}:{:02}", latest / HOUR, latest / 60 % 60);
        let (has_begun, has_not_ended) = (self.from <= clock.as_str(), clock.as_str() < self.to);
        if self.from < self.to { has_begun && has_not_ended } else { has_begun || has_not_ended }
    }
}

pub(super) struct Model {
    /// On while it is cold. Its thermometer repeats itself, and may die.
    pub(super) heater: Rule,
    pub(super) is_cold: bool,
    pub(super) is_thermometer_alive: bool,
    /// On while it is wet. Its sensor speaks once.
    pub(super) valve: Rule,
    pub(super) is_wet: bool,
    /// On during its window.
    pub(super) lamp: Rule,
    pub(super) window: Window,
    /// Each press of the button rings the bell.
    pub(super) presses: usize,
}

/// What must hold for one automation when things are quiet.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Outcome {
    /// The last message of its device. None if the manual promises none.
    pub(super) payload: Option<String>,
    pub(super) is_problem: bool,
}

impl Model {
    /// All automations are on.
    pub(super) fn new() -> Self {
        Self {
            heater: Rule::new("heater"),
            is_cold: true,
            is_thermometer_alive: true,
            valve: Rule::new("valve"),
            is_wet: true,
            lamp: Rule::new("lamp"),
            window: Window { from: "01:00", to: "09:00", change: now(), is_spring: true },
            presses: 0,
        }
    }

    pub(super) fn outcomes(&self) -> [(&Rule, Outcome); 3] {
        let is_alive = self.is_thermometer_alive;
        let states = [
            (&self.heater, self.is_cold && is_alive, !is_alive),
            (&self.valve, self.is_wet, false),
            (&self.lamp, self.window.is_open(), false),
        ];
        states.map(|(rule, is_on, is_silent)| {
            let outcome = match rule {
                Rule { is_paused: true, .. } => Outcome::default(),
                Rule { has_lost_author: true, .. } => Outcome { payload: None, is_problem: true },
                _ => Outcome { payload: Some(rule.payload(is_on)), is_problem: is_silent },
            };
            (rule, outcome)
        })
    }
}
