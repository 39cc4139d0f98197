//! A device is a recorded switch whose owner has named its safe state, or said that it has none. Rules and people no
//! longer send it messages: they make demands, and the leader keeps it where these lead.
//!
//! ```text
//!   rules ── demands ──┐
//!                      ├──> decide ──> desired state ──> step ──> control ──> the broker
//!   people ── hold ────┘                                  ^
//!                                       reported state ───┘
//! ```
//!
//! `decide` and `step` are pure. `by_hand` is the way in for people, `shown` and `problems` are the ways out.

mod by_hand;
mod control;
mod decide;
pub(crate) mod operations;
pub(crate) mod problems;
pub(crate) mod shown;
mod step;
#[cfg(test)]
mod tests;
mod words;

pub(crate) use by_hand::hold_for_rule;
pub(crate) use control::{Controller, Reports};
pub(crate) use decide::{Demand, Ground};

use crate::history::History;
use althing_context::records::Record;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{fmt, ops::Not};

/// Each device is stored at this prefix followed by `DEVICE/NAME`.
pub(crate) const PREFIX: &str = "/.althing/nodes/devices/";
const BY_HAND_SECONDS: u64 = 3_600;

/// The state of a switch. An open valve or cover is on, and so is a locked lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(rename = "DevicePosition")]
#[allow(missing_docs, reason = "with comments on the variants, the schema is no plain enum")]
pub enum Position {
    On,
    Off,
}

impl Position {
    /// Whether it is [`Self::On`].
    pub fn is_on(self) -> bool {
        self == Self::On
    }
}

impl From<bool> for Position {
    fn from(is_on: bool) -> Self {
        if is_on { Self::On } else { Self::Off }
    }
}

impl Not for Position {
    type Output = Self;

    fn not(self) -> Self {
        Self::from(!self.is_on())
    }
}

impl fmt::Display for Position {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(crate::words::position(self.is_on()))
    }
}

/// The state in which a device can do no harm: `off` for a heater or a water valve, and `none` for a lamp.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[allow(missing_docs, reason = "with comments on the variants, the schema is no plain enum")]
pub enum SafeState {
    On,
    Off,
    None,
}

impl SafeState {
    pub(crate) fn position(self) -> Option<Position> {
        (self != Self::None).then(|| Position::from(self == Self::On))
    }
}

/// The stored record. Its field names must not change.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Device {
    pub(crate) safe: SafeState,
    /// How long a change by hand stands.
    by_hand_seconds: u64,
    hold: Option<Hold>,
    desired: Option<Desired>,
    /// When the device was seen to follow. None while the command is still owed.
    confirmed_ms: Option<u64>,
    /// The last return of the device or the node that has been dealt with.
    returned_us: u64,
    /// When the device has left its desired state and had to be corrected, within the last hour.
    relapses_ms: Vec<u64>,
    /// When rules have switched it, within the last minutes.
    switchings_ms: Vec<u64>,
    /// Until then its rules are ignored, because they kept switching it.
    rests_until_ms: Option<u64>,
    leftover: Option<Leftover>,
    fault: Option<Fault>,
    history: History,
}

impl Record for Device {
    const NOUN: &str = "device";
    const VERSION: u32 = 1;

    fn has_same_settings(&self, other: &Self) -> bool {
        self.safe == other.safe && self.by_hand_seconds == other.by_hand_seconds
    }
}

impl Device {
    /// Whether it has yet to confirm what the automation `name` wants.
    pub(crate) fn owes_to(&self, name: &str) -> bool {
        let cause = self.desired.as_ref().map(|desired| &desired.cause);
        self.confirmed_ms.is_none()
            && matches!(cause, Some(Cause::Demand(it) | Cause::Moment(it) | Cause::Button(it)) if it == name)
    }

    pub(crate) fn new(safe: SafeState) -> Self {
        Self {
            safe,
            by_hand_seconds: BY_HAND_SECONDS,
            hold: None,
            desired: None,
            confirmed_ms: None,
            returned_us: 0,
            relapses_ms: Vec::new(),
            switchings_ms: Vec::new(),
            rests_until_ms: None,
            leftover: None,
            fault: None,
            history: History::default(),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Desired {
    position: Position,
    cause: Cause,
}

/// Who wants a device in a position.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Cause {
    /// The standing demand of this automation.
    Demand(String),
    /// This automation, at a single moment that is over.
    Moment(String),
    /// This caller.
    Person(String),
    /// Somebody at the button of this automation.
    Button(String),
    /// Somebody at the device, or another system.
    Outside,
    /// The device itself, which undid a command at once.
    Itself,
    /// The end of a change for a given time.
    Timer,
    /// The node, because the rules kept switching it.
    Restlessness,
}

/// A single change that stands against the rules for a while.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Hold {
    position: Position,
    cause: Cause,
    since_ms: u64,
    /// None if only the rules end it.
    until_ms: Option<u64>,
    /// Whether a person chose that time. The hold then outlasts changes of the rules' decision.
    is_timed: bool,
    /// Whether its end restores the earlier position, if the rules want nothing then.
    switches_back: bool,
    /// The rules' decision when it began.
    overrules: Option<Position>,
}

/// A time that a person has chosen for a change.
#[derive(Clone, Copy)]
struct Period {
    seconds: u64,
    /// Whether the device was known to be in the other position before.
    is_change: bool,
}

/// A state that a rule has caused, and that perhaps nothing will undo.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Leftover {
    /// This automation took the device out of its safe state, and now demands nothing.
    Running(String),
    /// The device was taken to its safe state, because a sensor could not be relied on.
    Stopped,
    /// A command for a single moment did not arrive in time.
    Missed(Position),
}

/// Why a device is not where it should be.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Fault {
    Offline,
    Unconfirmed,
    /// The command is held back, because messages of sensors may be waiting at the broker.
    Unheard,
    FightsBack,
    Restless,
    Contradiction,
    /// Somebody took it to its safe state at the device, and its rules have wanted it back for long.
    LeftByHand,
    /// Its rules have only values of unknown age.
    Unverified,
    /// The rule that took it out of its safe state is paused or gone.
    Abandoned,
    /// The reason for caution is over, but no rule takes it out of its safe state.
    StillStopped,
    Missed,
}
