//! The rule of an automation, and its validation.

use althing_alarms::api::ALARM_NOTIFY;
use althing_context::words::quoted;
use althing_machine::Calendar;
use althing_mqtt::api::MQTT_PUBLISH;
use althing_protocol::{Error, Result};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// The maximum size of a rule as JSON.
const RULE_BYTES_MAX: usize = 8 << 10;
/// The maximum of `for_seconds` and `gap_seconds`: 31 days.
const SECONDS_MAX: u64 = 31 * 86_400;

/// The rule of an automation. It replaces any existing rule with this name.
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
    /// Unless this holds, the automation is off.
    pub only_if: Option<Condition>,
    /// The time zone of the rule, like `Europe/Berlin`. Default: UTC.
    pub zone: Option<String>,
    /// Runs when the automation switches on.
    pub on: Action,
    /// Runs when the automation switches off.
    pub off: Option<Action>,
    /// What to do while the watched series has no data. Default: `off` if the rule has an `off` action other than a
    /// notice, otherwise `keep`.
    pub silent: Option<Silent>,
    /// The minimum time between two actions.
    #[serde(default)]
    pub gap_seconds: u64,
}

/// A trigger. Times of day are like `18:30`, and numbers are in the current unit of their series.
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
    // Released clients and stored rules call this trigger `need`.
    #[serde(rename = "need")]
    Problem { id: Option<String> },
}

/// A part of each day.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Window {
    /// Like `22:00`.
    pub from: String,
    /// Like `06:00`.
    pub to: String,
}

/// A condition on another series. A series without a value fails it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
// Released clients know this type as `Proviso`.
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
    /// Like `action:mqtt.publish.v1`.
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

/// The effect of an action on a switch whose state is recorded.
pub(crate) struct Switching {
    /// The series of its state.
    pub(crate) series: String,
    pub(crate) turns_on: bool,
}

/// One value for each of the two things that a rule watches.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Inputs<T> {
    /// For `when`.
    pub(crate) trigger: T,
    /// For `only_if`.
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
    pub(crate) fn series(&self) -> Inputs<Option<&String>> {
        let trigger = match &self.when {
            When::Limit { series, .. } | When::Change { series } => Some(series),
            When::Time { .. } | When::Problem { .. } => None,
        };
        Inputs { trigger, condition: self.only_if.as_ref().map(|condition| &condition.series) }
    }

    pub(crate) fn all_series(&self) -> Vec<&String> {
        let Inputs { trigger, condition } = self.series();
        trigger.into_iter().chain(condition).collect()
    }

    pub(crate) fn watches_problems(&self) -> bool {
        matches!(self.when, When::Problem { .. })
    }

    /// Whether the trigger is a single moment. Such an automation never stays on.
    pub(crate) fn is_momentary(&self) -> bool {
        matches!(self.when, When::Change { .. } | When::Time { until: None, .. })
    }

    pub(crate) fn action(&self, turns_on: bool) -> Option<&Action> {
        if turns_on { Some(&self.on) } else { self.off.as_ref() }
    }

    pub(crate) fn actions(&self) -> impl Iterator<Item = &Action> {
        [&self.on].into_iter().chain(&self.off)
    }

    /// By default a device is switched off, which is safer. If `off` only sends a notice, the state is kept:
    /// that notice would be a false all-clear.
    pub(crate) fn when_silent(&self) -> Silent {
        let switches_device = self.off.as_ref().is_some_and(|off| !off.is_notice());
        self.silent.unwrap_or(if switches_device { Silent::Off } else { Silent::Keep })
    }

    /// The start of each window comes right before its end.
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

    pub(crate) fn check(&self) -> Result<()> {
        let invalid = |fault: &str| {
            Err(Error::invalid(format!("automation {}: {fault}", quoted(&self.name))))
        };
        if let When::Limit { above, below, release, .. } = self.when {
            if above.is_some() == below.is_some() {
                return invalid("expected exactly one limit; give `above` or `below`");
            }
            if release.is_some_and(|release| Limits { above, below }.are_met_by(release)) {
                return invalid(
                    "the value for switching off is beyond the limit for switching on; swap the two",
                );
            }
        }
        if self.is_momentary() && (self.off.is_some() || self.for_seconds > 0) {
            return invalid(
                "this trigger is a single moment, so it cannot have a delay or an off action; remove them",
            );
        }
        if let Some(Condition { above: None, below: None, .. }) = self.only_if {
            return invalid("`only_if` requires `above` or `below`");
        }
        if let Some(Condition { above: Some(above), below: Some(below), .. }) = self.only_if
            && above >= below
        {
            return invalid("no value meets both limits of `only_if`; swap the two");
        }
        if self.has_empty_window() {
            return invalid(
                "a time window starts and ends at the same time; give two different times",
            );
        }
        if self.for_seconds.max(self.gap_seconds) > SECONDS_MAX {
            return invalid(
                "the delay or the minimum time between actions is too long; the limit is 31 days",
            );
        }
        if !serde_json::to_vec(self).is_ok_and(|json| json.len() <= RULE_BYTES_MAX) {
            return invalid("is larger than 8 KiB; shorten the input of its actions");
        }
        Ok(())
    }

    fn has_empty_window(&self) -> bool {
        let is_empty = |pair: &[&String]| match pair {
            [from, to] => minute_of_day(from).is_ok_and(|from| minute_of_day(to) == Ok(from)),
            _ => false,
        };
        self.times_of_day().chunks(2).any(is_empty)
    }
}

impl Action {
    pub(crate) fn is_notice(&self) -> bool {
        self.operation == ALARM_NOTIFY.name()
    }

    /// If this is a message to a recorded switch: which switch, and what the message does.
    pub(crate) fn switching(&self, inputs: &althing_mqtt::Inputs) -> Option<Switching> {
        if self.operation != MQTT_PUBLISH.name() {
            return None;
        }
        let (topic, payload) =
            (self.input.get("topic")?.as_str()?, self.input.get("payload")?.as_str()?);
        inputs.iter().find_map(|(name, input)| {
            let turns_on = input.command.as_ref()?.position(topic, payload)?;
            Some(Switching { series: format!("{}/{name}", althing_mqtt::NODE), turns_on })
        })
    }

    /// If this is a notice to a webhook, the name of the webhook's credential.
    pub(crate) fn webhook(&self) -> Option<&str> {
        self.input.get("webhook")?.as_str().filter(|_| self.is_notice())
    }
}

/// A calendar that fires every day at `time`. `zone` is a POSIX time zone rule.
pub(crate) fn daily(time: &str, zone: &str) -> Result<Calendar> {
    let minutes = minute_of_day(time)?;
    Calendar::parse(&format!("{} {} * * *", minutes % 60, minutes / 60), zone)
}

/// The minutes from midnight to `time`.
pub(crate) fn minute_of_day(time: &str) -> Result<u32> {
    if let Some((hour, minute)) = time.split_once(':')
        && let Ok(hour @ 0..24) = hour.parse::<u32>()
        && let Ok(minute @ 0..60) = minute.parse::<u32>()
    {
        return Ok(hour * 60 + minute);
    }
    Err(Error::invalid(format!("time {}: write it like 18:30", quoted(time))))
}
