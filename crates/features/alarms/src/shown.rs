//! The outputs of the operations.

use crate::notice::{Delivery, Fate, Notice};
use crate::rule::Rule;
use crate::{input::AlarmSettings, words};
use althing_operations::edit::revision;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The alarms of a realm.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct AlarmList {
    /// The alarms, sorted by name.
    pub alarms: Vec<AlarmShown>,
    /// The number of alarms that cannot fire, because their records cannot be read. They are not listed.
    pub stalled: u64,
}

/// An alarm.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct AlarmShown {
    /// The alarm's name.
    pub name: String,
    /// Whether it sends a notice for each problem that `althing status` shows.
    #[serde(default)]
    pub needs: bool,
    /// The series that it watches. Empty for an alarm on problems.
    pub series: String,
    /// The unit of both limits.
    pub unit: String,
    /// Triggers above this value.
    pub above: Option<f64>,
    /// Triggers below this value.
    pub below: Option<f64>,
    /// Whether the alarm triggers when the series stops reporting values.
    pub silent: bool,
    /// How long the condition must hold before the alarm fires.
    pub for_seconds: u64,
    /// The series must be back to normal for this long before the alarm ends.
    pub calm_seconds: u64,
    /// Credential names of the webhooks to notify.
    pub webhooks: Vec<String>,
    /// Whether notices are published to the MQTT broker.
    pub mqtt: bool,
    /// Identifies this version of the rule, for a later change.
    #[serde(default)]
    pub revision: String,
    /// A human-readable description of the rule.
    pub rule: String,
    /// The caller that set the rule.
    pub set_by: String,
    /// Its current state.
    pub state: AlarmState,
    /// What triggered the alarm, such as `above -15 °C`. Set while it is waiting or on.
    pub trouble: Option<String>,
    /// When the condition began, in microseconds since the Unix epoch.
    pub since_us: Option<u64>,
    /// Deliveries that have failed several times. The leader keeps trying.
    pub failing: Vec<DeliveryShown>,
}

/// The state of an alarm.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum AlarmState {
    /// The condition is not met.
    #[default]
    Quiet,
    /// The condition is met, but the firing delay has not elapsed.
    Waiting,
    /// The alarm is firing.
    On,
    /// A person removed the alarm, and a notice is still pending.
    Removed,
}

/// An alarm with its history.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct AlarmDetails {
    /// The alarm.
    pub alarm: AlarmShown,
    /// The notices of its last firings, newest first.
    pub history: Vec<AlarmNotice>,
    /// The number of notices evicted before they were fully delivered.
    pub lost: u64,
}

/// A notice that an alarm fired or cleared.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct AlarmNotice {
    /// The id that receivers get.
    pub id: String,
    /// Its time, in microseconds since the Unix epoch.
    pub time_us: u64,
    /// The notice in one line.
    pub text: String,
    /// Its delivery to each receiver.
    pub deliveries: Vec<DeliveryShown>,
}

/// The delivery of a notice to one receiver.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "AlarmDelivery")]
pub struct DeliveryShown {
    /// `mqtt` or `webhook:NAME`.
    pub to: String,
    /// The state of the delivery.
    pub state: DeliveryState,
    /// Why the receiver did not get the notice.
    pub reason: Option<String>,
}

/// The state of a delivery.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum DeliveryState {
    /// Pending. The leader keeps retrying.
    Owed,
    /// The receiver has acknowledged the notice.
    Sent,
    /// There will be no further attempt.
    Failed,
}

/// The result of a test notice.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct AlarmTrial {
    /// The delivery to each receiver. Empty if the alarm has no receiver.
    pub deliveries: Vec<DeliveryShown>,
}

/// The result of a removal.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct AlarmRemoved {
    /// Whether notices are still pending. The alarm remains listed until they are delivered.
    pub owes: bool,
}

impl AlarmShown {
    pub(crate) fn quiet(rule: &Rule) -> Self {
        let condition = &rule.condition;
        let settings = AlarmSettings::of(rule);
        Self {
            revision: revision(&settings),
            needs: rule.watches_problems(),
            name: rule.name.clone(),
            series: condition.series.clone(),
            unit: condition.unit.clone(),
            above: condition.above,
            below: condition.below,
            silent: condition.silent,
            for_seconds: rule.for_ms / 1_000,
            calm_seconds: rule.calm_ms / 1_000,
            webhooks: settings.webhooks,
            mqtt: settings.mqtt,
            rule: words::rule(rule),
            set_by: rule.by.clone(),
            ..Self::default()
        }
    }
}

impl AlarmNotice {
    pub(crate) fn of(notice: &Notice, text: String) -> Self {
        Self {
            id: notice.id.clone(),
            time_us: notice.at_ms.saturating_mul(1_000),
            text,
            deliveries: notice.deliveries.iter().map(DeliveryShown::from).collect(),
        }
    }
}

impl DeliveryShown {
    /// Those of the `pending` deliveries that have a stored failure.
    pub(crate) fn failing<'a>(pending: impl Iterator<Item = &'a Delivery>) -> Vec<Self> {
        pending.filter(|delivery| delivery.reason.is_some()).map(Self::from).collect()
    }
}

impl From<&Delivery> for DeliveryShown {
    fn from(Delivery { to, fate, reason }: &Delivery) -> Self {
        let state = match fate {
            Fate::Owed => DeliveryState::Owed,
            Fate::Sent => DeliveryState::Sent,
            Fate::Dropped => DeliveryState::Failed,
        };
        Self { to: to.clone(), state, reason: reason.clone() }
    }
}
