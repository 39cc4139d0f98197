//! The rule of an automation, and its validation.

use crate::device::Position;
use crate::times::{Place, TimeOfDay, Weekday};
use althing_alarms::api::ALARM_NOTIFY;
use althing_context::words::quoted;
use althing_mqtt::{Command, api::MQTT_PUBLISH};
use althing_protocol::{Error, Result};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// The maximum size of a rule as JSON.
const RULE_BYTES_MAX: usize = 8 << 10;
/// Maximum duration in a rule or manual override: 31 days.
pub(crate) const SECONDS_MAX: u64 = 31 * 86_400;
/// Maximum number of series across the trigger and conditions.
pub(crate) const SERIES_MAX: usize = 64;
/// Maximum number of `on` and `off` actions combined.
const ACTIONS_MAX: usize = 32;

/// The rule of an automation.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AutomationRule {
    /// 1 to 64 characters from `a-z 0-9 - _`.
    pub name: String,
    /// The trigger.
    pub when: When,
    /// The trigger must hold for this long before the automation switches on.
    #[serde(default)]
    pub for_seconds: u64,
    /// Outside this daily window, the automation is off.
    pub only_between: Option<Window>,
    /// A condition that must hold for the automation to be on.
    pub only_if: Option<Condition>,
    /// The time zone of the rule, like `Europe/Berlin`. Default: UTC.
    pub zone: Option<String>,
    /// Runs when the automation switches on.
    pub on: Action,
    /// Runs when the automation switches off.
    pub off: Option<Action>,
    /// What to do while the watched series has no data. Default: `off` if the rule has an `off` action other than a
    /// notice, otherwise `keep`. A device with a safe state enters it regardless.
    pub silent: Option<Silent>,
    /// The minimum time between two actions.
    #[serde(default)]
    pub gap_seconds: u64,
    /// Additional series to compare with the limit in `when`. A `*` in any trigger series stands for all that match,
    /// now or later.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub also_series: Vec<String>,
    /// Whether all trigger series must be beyond the limit. By default, one is enough.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub all: bool,
    /// More conditions. All must hold.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub also_if: Vec<Condition>,
    /// Additional actions for switching on. All actions run concurrently.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub also_on: Vec<Action>,
    /// More actions for switching off.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub also_off: Vec<Action>,
    /// The days on which the rule applies. A time window belongs to the day on which it starts. Default: all days.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub days: Vec<Weekday>,
    /// The location for sunrise and sunset times. Default: copied from another rule.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub place: Option<Place>,
    /// The automation stays on for this long after its trigger or a condition has ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stay_seconds: Option<u64>,
    /// Trigger only when the value crosses the limit, so that setting the rule does not fire it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub crossing: bool,
}

/// A trigger. Times of day are like `18:30`, `sunrise` or `sunset-30m`, and numbers are in the current unit of their series.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "lowercase", deny_unknown_fields)]
#[allow(missing_docs, reason = "the comment of each variant explains its fields")]
pub enum When {
    /// On while `series` is `above` or `below` a limit. With `release`, it stays on until the value is back past that.
    Limit { series: String, above: Option<f64>, below: Option<f64>, release: Option<f64> },
    /// Runs `on` at each new value of `series`, or at each press if it is a button.
    Change { series: String },
    /// Runs `on` every day at the time in `at`, and `off` at the time in `until`.
    Time { at: String, until: Option<String> },
    /// On while there is a problem whose id starts with `id`.
    // Clients and stored rules call this trigger `need`.
    #[serde(rename = "need")]
    Problem { id: Option<String> },
}

/// A daily time window.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Window {
    /// Start time, such as `22:00`.
    pub from: String,
    /// End time, such as `06:00`.
    pub to: String,
}

/// A condition on another series. A series without a value fails it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
// The generated clients know the type by this name.
#[schemars(rename = "Proviso")]
pub struct Condition {
    /// `NODE/PLUGIN/NAME`.
    pub series: String,
    /// The value must be greater than this.
    pub above: Option<f64>,
    /// The value must be less than this.
    pub below: Option<f64>,
}

/// A call to an operation.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Action {
    /// The operation's name, such as `action:mqtt.publish.v1`.
    pub operation: String,
    /// The input of the operation.
    pub input: Map<String, Value>,
}

/// What an automation does while its sensor sends no data.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Silent {
    /// The automation keeps its state.
    Keep,
    /// The automation switches on.
    On,
    /// The automation switches off.
    Off,
}

/// A pair of values: one for a rule's trigger and one for its conditions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Inputs<T> {
    /// For `when`.
    pub(crate) trigger: T,
    /// For the conditions.
    pub(crate) condition: T,
}

/// Exclusive bounds for a value.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    pub(crate) above: Option<f64>,
    pub(crate) below: Option<f64>,
}

impl Limits {
    pub(crate) fn are_met_by(self, value: f64) -> bool {
        self.above.is_none_or(|limit| value > limit) && self.below.is_none_or(|limit| value < limit)
    }

    /// The limit in the other direction: "above 65" with the release value 55 becomes "below 55".
    pub(crate) fn opposite_at(self, release: f64) -> Self {
        Self { above: self.below.map(|_| release), below: self.above.map(|_| release) }
    }
}

impl Condition {
    pub(crate) fn limits(&self) -> Limits {
        Limits { above: self.above, below: self.below }
    }
}

impl AutomationRule {
    pub(crate) fn trigger_series(&self) -> Vec<&String> {
        match &self.when {
            When::Limit { series, .. } | When::Change { series } => {
                [series].into_iter().chain(&self.also_series).collect()
            }
            When::Time { .. } | When::Problem { .. } => Vec::new(),
        }
    }

    pub(crate) fn conditions(&self) -> impl Iterator<Item = &Condition> {
        self.only_if.iter().chain(&self.also_if)
    }

    /// Returns the trigger's series, followed by the conditions' series.
    pub fn all_series(&self) -> Vec<&String> {
        let of_conditions = self.conditions().map(|condition| &condition.series);
        self.trigger_series().into_iter().chain(of_conditions).collect()
    }

    /// Returns each comparison that the rule waits for, with its series.
    pub(crate) fn limits(&self) -> Vec<(&String, Limits)> {
        let mut all: Vec<_> = self.conditions().map(|it| (&it.series, it.limits())).collect();
        if let When::Limit { above, below, release, .. } = self.when {
            let on = Limits { above, below };
            for series in self.trigger_series() {
                all.push((series, on));
                all.extend(release.map(|release| (series, on.opposite_at(release))));
            }
        }
        all
    }

    /// Whether `value` meets the limit, applying the release value as hysteresis if `was_met`. `None` for other trigger
    /// kinds.
    pub(crate) fn is_met_by(&self, value: f64, was_met: bool) -> Option<bool> {
        let When::Limit { above, below, release, .. } = self.when else { return None };
        let limits = Limits { above, below };
        Some(match release.filter(|_| was_met) {
            Some(release) => !limits.opposite_at(release).are_met_by(value),
            None => limits.are_met_by(value),
        })
    }

    pub(crate) fn watches_problems(&self) -> bool {
        matches!(self.when, When::Problem { .. })
    }

    /// Whether the trigger is one-shot, so the automation never stays on.
    pub(crate) fn is_momentary(&self) -> bool {
        matches!(self.when, When::Change { .. } | When::Time { until: None, .. })
    }

    pub(crate) fn actions_for(&self, turns_on: bool) -> Vec<&Action> {
        if turns_on {
            [&self.on].into_iter().chain(&self.also_on).collect()
        } else {
            self.off.iter().chain(&self.also_off).collect()
        }
    }

    pub(crate) fn actions(&self) -> impl Iterator<Item = &Action> {
        [true, false].into_iter().flat_map(|turns_on| self.actions_for(turns_on))
    }

    pub(crate) fn actions_mut(&mut self) -> impl Iterator<Item = &mut Action> {
        [&mut self.on]
            .into_iter()
            .chain(&mut self.also_on)
            .chain(&mut self.off)
            .chain(&mut self.also_off)
    }

    /// Returns the behaviour for a silent sensor. Existing rules rely on the default, which keeps the state if `off`
    /// only sends a notice, to avoid a false all-clear.
    pub(crate) fn when_silent(&self) -> Silent {
        let switches_device = self.actions_for(false).iter().any(|off| !off.is_notice());
        self.silent.unwrap_or(if switches_device { Silent::Off } else { Silent::Keep })
    }

    /// Returns the rule's times of day, with each window's start followed by its end.
    pub(crate) fn times_of_day(&self) -> Vec<&String> {
        let mut times = Vec::new();
        if let Some(Window { from, to }) = &self.only_between {
            times.extend([from, to]);
        }
        if let When::Time { at, until } = &self.when {
            times.push(at);
            times.extend(until);
        }
        times
    }

    pub(crate) fn follows_sun(&self) -> bool {
        self.times_of_day().iter().any(|time| matches!(time.parse(), Ok(TimeOfDay::Sun { .. })))
    }

    pub(crate) fn check(&self) -> Result<()> {
        for time in self.times_of_day() {
            time.parse::<TimeOfDay>()?;
        }
        let fault =
            self.trigger_fault().or_else(|| self.condition_fault()).or_else(|| self.size_fault());
        fault.map_or(Ok(()), |fault| Err(self.invalid(fault)))
    }

    pub(crate) fn invalid(&self, fault: &str) -> Error {
        Error::invalid(format!("automation {}: {fault}", quoted(&self.name)))
    }

    fn trigger_fault(&self) -> Option<&'static str> {
        if let When::Limit { above, below, release, .. } = self.when {
            if above.is_some() == below.is_some() {
                return Some("expected exactly one limit; give `above` or `below`");
            }
            if release.is_some_and(|release| Limits { above, below }.are_met_by(release)) {
                return Some(
                    "the value for switching off is beyond the limit for switching on; swap the two",
                );
            }
        } else if !self.also_series.is_empty() || self.all || self.crossing {
            return Some(
                "several series, `all` and `crossing` need a limit; give `above` or `below`",
            );
        }
        if self.off.is_none() && !self.also_off.is_empty() {
            return Some("has `also_off` without `off`; make the first of them `off`");
        }
        let has_duration =
            self.off.is_some() || self.for_seconds > 0 || self.stay_seconds.is_some();
        (self.is_momentary() && has_duration)
            .then_some("this trigger is a single moment, so it cannot have a delay or an off action; remove them")
    }

    fn condition_fault(&self) -> Option<&'static str> {
        for condition in self.conditions() {
            match (condition.above, condition.below) {
                (None, None) => return Some("`only_if` requires `above` or `below`"),
                (Some(above), Some(below)) if above >= below => {
                    return Some("no value meets both limits of `only_if`; swap the two");
                }
                _ => {}
            }
        }
        if self.place.is_some_and(|place| !place.is_on_earth()) {
            return Some(
                "its place does not exist; give a latitude within ±90 and a longitude within ±180",
            );
        }
        let is_empty = |pair: &[&String]| matches!(pair, [from, to] if from.parse::<TimeOfDay>() == to.parse());
        (self.times_of_day().chunks(2).any(is_empty))
            .then_some("a time window starts and ends at the same time; give two different times")
    }

    fn size_fault(&self) -> Option<&'static str> {
        if self.for_seconds.max(self.gap_seconds).max(self.stay_seconds.unwrap_or(0)) > SECONDS_MAX
        {
            return Some(
                "the delay or the minimum time between actions is too long; the limit is 31 days",
            );
        }
        if self.all_series().len() > SERIES_MAX || self.actions().count() > ACTIONS_MAX {
            return Some("has more than 64 series or 32 actions; split it into two rules");
        }
        let fits = serde_json::to_vec(self).is_ok_and(|json| json.len() <= RULE_BYTES_MAX);
        (!fits).then_some("is larger than 8 KiB; shorten the input of its actions")
    }
}

impl Action {
    pub(crate) fn is_notice(&self) -> bool {
        self.operation == ALARM_NOTIFY.name()
    }

    pub(crate) fn is_message(&self) -> bool {
        self.operation == MQTT_PUBLISH.name()
    }

    /// Returns the position that this action sets, or `None` if it does not match `command`.
    pub(crate) fn position(&self, command: &Command) -> Option<Position> {
        let text = |field| self.input.get(field)?.as_str().filter(|_| self.is_message());
        command.position(text("topic")?, text("payload")?).map(Position::from)
    }

    /// If this is a notice to a webhook, the name of the webhook's credential.
    pub(crate) fn webhook(&self) -> Option<&str> {
        self.input.get("webhook")?.as_str().filter(|_| self.is_notice())
    }
}
