//! Desired-state control of devices: recorded switches with a configured safe state, which may be `none`. Rules and
//! users submit demands instead of sending commands, and the leader keeps the device in the resulting state.
//!
//! ```text
//!   rules ── demands ──┐
//!                      ├──> decide ──> desired state ──> step ──> control ──> the broker
//!   people ── hold ────┘                                  ^
//!                                       reported state ───┘
//! ```
//!
//! Being outside the safe state is a lease: `lease` says what holds it, and `wills` has the broker end it if this node
//! cannot. `decide` and `step` are pure. `by_hand` handles manual changes, and `shown` and `problems` report status.
//! `extension` stores the demands of extensions, which count like those of rules for as long as `validity` allows.

pub(crate) mod answer;
mod by_hand;
mod control;
mod decide;
mod extension;
mod household;
mod lease;
pub(crate) mod operations;
pub(crate) mod problems;
mod recovery;
pub(crate) mod settings;
pub(crate) mod shown;
mod step;
#[cfg(test)]
mod tests;
mod validity;
mod wills;
mod words;

pub(crate) use by_hand::hold_for_rule;
pub(crate) use control::{Controller, Reports};
pub(crate) use decide::{Demand, Ground, Source};
pub(crate) use validity::{Assessed, assess};

use crate::history::History;
use althing_context::records::Record;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, fmt, ops::Not};

/// Each device is stored at this prefix followed by `DEVICE/NAME`.
pub(crate) const PREFIX: &str = "/.althing/nodes/devices/";
const BY_HAND_SECONDS: u64 = 3_600;
/// The end of a change by hand that lasts until a person says otherwise.
const FOR_EVER_MS: u64 = u64::MAX;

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
    /// How long a manual override lasts.
    by_hand_seconds: u64,
    hold: Option<Hold>,
    desired: Option<Desired>,
    /// When the device confirmed the desired state. `None` while the command is pending.
    confirmed_ms: Option<u64>,
    /// Time of the last processed device or node reconnection.
    returned_us: u64,
    /// Times in the last hour when the device drifted from its desired state and was corrected.
    relapses_ms: Vec<u64>,
    /// Times in the last few minutes when rules switched the device.
    switchings_ms: Vec<u64>,
    /// End of the cooldown during which flapping rules are ignored.
    rests_until_ms: Option<u64>,
    leftover: Option<Leftover>,
    fault: Option<Fault>,
    history: History,
    /// The last demand of each extension, by its name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    extensions: BTreeMap<String, extension::ExtensionDemand>,
    /// Log index of the last recovery that this record has taken into account, or 0.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(crate) recovery: u64,
    /// After the broker may have sent a will: the end of the rules' gap, until which the device stays in its safe state.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    resumes_ms: Option<u64>,
    /// False in a record from before leases, until [`Self::migrate`] has seen it.
    #[serde(default)]
    has_leases: bool,
}

fn is_zero(index: &u64) -> bool {
    *index == 0
}

impl Record for Device {
    const NOUN: &str = "device";
    const VERSION: u32 = 1;

    fn has_same_settings(&self, other: &Self) -> bool {
        self.safe == other.safe && self.by_hand_seconds == other.by_hand_seconds
    }
}

impl Device {
    /// Whether a command from the automation `name` is still unconfirmed.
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
            extensions: BTreeMap::new(),
            recovery: 0,
            resumes_ms: None,
            has_leases: true,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Desired {
    position: Position,
    cause: Cause,
}

/// The origin of a device's desired position.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Cause {
    /// An ongoing demand from the named automation.
    Demand(String),
    /// A past one-shot command from the named automation.
    Moment(String),
    /// An ongoing demand from the named extension.
    Extension(String),
    /// The end of the named extension's demand.
    Lapse(String),
    /// A manual change by the named caller.
    Person(String),
    /// A button press handled by the named automation.
    Button(String),
    /// A change made at the device, or by another system.
    Outside,
    /// The device itself, which undid a command at once.
    Itself,
    /// Whatever kept the device in the other position has ended.
    #[serde(rename = "timer")]
    Ended,
    /// The node's cooldown for flapping rules.
    Restlessness,
    /// A recovery or a restore ended the earlier request.
    Recovery,
    /// The realm split into two histories.
    Split,
}

/// A temporary override of the rules.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Hold {
    position: Position,
    cause: Cause,
    since_ms: u64,
    /// Expiry time, or `None` if only the rules can end the override.
    until_ms: Option<u64>,
    /// Whether the user chose the duration. If so, the override survives changes in the rules' decision.
    is_timed: bool,
    /// Whether to restore the previous position on expiry, if no rule has a demand.
    switches_back: bool,
    /// The position that the rules would choose without this override.
    overrules: Option<Position>,
}

impl Hold {
    fn is_for_ever(&self) -> bool {
        self.until_ms == Some(FOR_EVER_MS)
    }

    fn span(&self) -> Span {
        let is_limited = self.until_ms.is_some() && !self.is_for_ever();
        if is_limited && self.cause != Cause::Itself { Span::Limited } else { Span::Unlimited }
    }
}

/// Whether an override is a person's change that ends by itself.
#[derive(Clone, Copy, PartialEq)]
enum Span {
    Limited,
    Unlimited,
}

/// A user-specified override duration.
#[derive(Clone, Copy)]
enum Period {
    Timed {
        seconds: u64,
        /// Whether the device was known to be in the other position before.
        is_change: bool,
    },
    ForEver,
}

/// A state caused by a rule that may never be reverted automatically.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Leftover {
    /// Only in records from before leases: the named automation left the device outside its safe state.
    Running(String),
    /// The device was taken to its safe state, because a sensor could not be relied on.
    Stopped,
    /// A one-shot command was not delivered in time.
    Missed(Position),
}

/// Why a device is not in its expected state.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Fault {
    Offline,
    // Records of 0.1.2 may say that a device was abandoned outside its safe state.
    #[serde(alias = "abandoned")]
    Unconfirmed,
    /// The command is delayed because sensor messages may be queued at the broker.
    Unheard,
    FightsBack,
    Restless,
    Contradiction,
    /// The device was physically switched to its safe state, and has been overriding its rules for a long time.
    LeftByHand,
    /// The device's rules only have readings of unknown age.
    Unverified,
    /// The fail-safe condition has cleared, but no rule takes the device out of its safe state.
    StillStopped,
    Missed,
}
