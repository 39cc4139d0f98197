//! The rule of an alarm, as both kinds of record store it.

use serde::{Deserialize, Serialize};

/// The user's configuration of an alarm.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Rule {
    pub(crate) name: String,
    pub(crate) condition: Condition,
    /// How long a violation must last before the alarm fires.
    pub(crate) for_ms: u64,
    /// How long the violation must be gone before the alarm clears.
    pub(crate) calm_ms: u64,
    /// Each is `mqtt` or `webhook:NAME`.
    pub(crate) receivers: Vec<String>,
    /// The caller that set the rule.
    pub(crate) by: String,
}

/// The values of a series that trigger the alarm.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Condition {
    pub(crate) series: String,
    /// The unit of both limits.
    pub(crate) unit: String,
    pub(crate) above: Option<f64>,
    pub(crate) below: Option<f64>,
    pub(crate) silent: bool,
    /// Whether the series is on or off, and is described in these words.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_state: bool,
}

/// The part of a [`Condition`] that a series violates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Cause {
    Above,
    Below,
    Silent,
}

impl Condition {
    /// Whether `other` triggers in the same cases.
    pub(crate) fn means(&self, other: &Self) -> bool {
        *self == Self { is_state: self.is_state, ..other.clone() }
    }
}

impl Rule {
    /// Whether the rule watches problems instead of a series.
    pub(crate) fn watches_problems(&self) -> bool {
        self.condition.series.is_empty()
    }
}
