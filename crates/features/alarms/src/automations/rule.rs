//! The rule of an automation: its fields, all that can be wrong with them, and its words.

use crate::{api::ALARM_NOTIFY, input::SECONDS_MAX, words::amount};
use althing_machine::Calendar;
use althing_operations::text::on_one_line;
use althing_outbound::stored::{self, quoted};
use althing_protocol::{Error, Result};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use std::time::Duration;

/// A rule as JSON.
const RULE_BYTES_MAX: usize = 8 << 10;

/// The rule of an automation. It replaces the whole rule of an automation of this name.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AutomationRule {
    /// 1 to 64 of `a-z 0-9 - _`.
    pub name: String,
    /// The trigger.
    pub when: When,
    /// The trigger must hold for so long before the automation switches on.
    #[serde(default)]
    pub for_seconds: u64,
    /// Outside of this time of day, the automation is off.
    pub only_between: Option<Window>,
    /// Unless this holds, the automation is off.
    pub only_if: Option<Proviso>,
    /// The zone of the times of day, like `Europe/Berlin`. Default: UTC.
    pub zone: Option<String>,
    /// Runs when the automation switches on.
    pub on: Action,
    /// Runs when the automation switches off.
    pub off: Option<Action>,
    /// The state while the series of a limit has no value. Default: `off` if the action `off` is no notice, else `keep`.
    pub silent: Option<Silent>,
    /// The least time between two actions.
    #[serde(default)]
    pub gap_seconds: u64,
}

/// A trigger. Times of day are like `18:30`, and numbers have the present unit of their series.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "lowercase", deny_unknown_fields)]
#[allow(missing_docs, reason = "the comment of each variant explains its fields")]
pub enum When {
    /// On while `series` is `above` or `below` a limit. With `release`, off only beyond that value.
    Limit { series: String, above: Option<f64>, below: Option<f64>, release: Option<f64> },
    /// Runs `on` at each new value of `series`.
    Change { series: String },
    /// Runs `on` each day `at` a time, and `off` at `until`.
    Time { at: String, until: Option<String> },
    /// On while the house has a need whose id begins with `id`.
    Need { id: Option<String> },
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
pub struct Proviso {
    /// `NODE/PLUGIN/NAME`.
    pub series: String,
    /// The value must be greater.
    pub above: Option<f64>,
    /// The value must be smaller.
    pub below: Option<f64>,
}

/// A call of an operation.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Action {
    /// Like `action:mqtt.publish.v1`.
    pub operation: String,
    /// The input of the operation.
    pub input: Map<String, Value>,
}

/// The state of an automation whose sensor is silent.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Silent {
    /// The state stays.
    Keep,
    /// The automation switches on.
    On,
    /// The automation switches off.
    Off,
}

impl AutomationRule {
    /// The series of the trigger, and the series of the proviso.
    pub(super) fn series(&self) -> [Option<&String>; 2] {
        let watched = match &self.when {
            When::Limit { series, .. } | When::Change { series } => Some(series),
            When::Time { .. } | When::Need { .. } => None,
        };
        [watched, self.only_if.as_ref().map(|proviso| &proviso.series)]
    }

    /// Whether the trigger is a moment. Such an automation never stays on.
    pub(super) fn is_momentary(&self) -> bool {
        matches!(self.when, When::Change { .. } | When::Time { until: None, .. })
    }

    pub(super) fn action(&self, is_on: bool) -> Option<&Action> {
        if is_on { Some(&self.on) } else { self.off.as_ref() }
    }

    /// A device is safer off. But a notice would give a false all-clear.
    pub(super) fn silent(&self) -> Silent {
        let switches = self.off.as_ref().is_some_and(|off| !off.is_notice());
        self.silent.unwrap_or(if switches { Silent::Off } else { Silent::Keep })
    }

    pub(super) fn times_of_day(&self) -> Vec<&String> {
        let mut times = Vec::from_iter(self.only_between.iter().flat_map(|it| [&it.from, &it.to]));
        if let When::Time { at, until } = &self.when {
            times.extend([at].into_iter().chain(until));
        }
        times
    }

    pub(super) fn check(&self) -> Result<()> {
        let is_empty = |it: &Proviso| it.above.is_none() && it.below.is_none();
        let fault = match self.when {
            When::Limit { above, below, .. } if above.is_some() == below.is_some() => {
                "wants one limit; give above or below"
            }
            When::Limit { above, below, release: Some(release), .. }
                if above.is_some_and(|it| release > it) || below.is_some_and(|it| release < it) =>
            {
                "the value for switching off lies beyond the limit for switching on; swap the two"
            }
            _ if self.is_momentary() && (self.off.is_some() || self.for_seconds > 0) => {
                "a change, or a time without until, is a moment; leave out the wait and off"
            }
            _ if self.only_if.as_ref().is_some_and(is_empty) => "only_if wants above or below",
            _ if self.times_of_day().chunks_exact(2).any(|pair| pair[0] == pair[1]) => {
                "a part of the day ends when it begins; give two different times"
            }
            _ if self.for_seconds.max(self.gap_seconds) > SECONDS_MAX => {
                "its wait or gap is too long; the limit is 31 days"
            }
            _ if stored::encode(self)?.len() > RULE_BYTES_MAX => {
                "is larger than 8 KiB; shorten the input of its actions"
            }
            _ => return Ok(()),
        };
        Err(Error::invalid(format!("automation {}: {fault}", quoted(&self.name))))
    }

    /// The units are those of [`Self::series`].
    pub(super) fn sentence(&self, [unit, other_unit]: &[String; 2]) -> String {
        let mut text = match &self.when {
            When::Limit { series, above, below, .. } => {
                format!("When {series} is {}", limits(*above, *below, unit))
            }
            When::Change { series } => format!("When {series} changes"),
            When::Time { at, .. } => format!("At {at}"),
            When::Need { id: None } => "When the house has a need".to_owned(),
            When::Need { id: Some(id) } => format!("When the house has a need {}", quoted(id)),
        };
        text.extend((self.for_seconds > 0).then(|| format!(" for {}", span(self.for_seconds))));
        text.extend(self.only_between.iter().map(|it| format!(", from {} to {}", it.from, it.to)));
        if let Some(Proviso { series, above, below }) = &self.only_if {
            text += &format!(", if {series} is {}", limits(*above, *below, other_unit));
        }
        let end = match &self.when {
            When::Limit { above, below, release: release @ Some(_), .. } => {
                limits(below.and(*release), above.and(*release), unit)
            }
            When::Time { until: Some(until), .. } => format!("at {until}"),
            _ => "afterwards".to_owned(),
        };
        let off = self.off.as_ref().map(|off| format!("; {end}, {}", off.words()));
        let silence = match (&self.when, self.silent()) {
            (When::Limit { .. }, Silent::On) => " If the sensor is silent, switch on.",
            (When::Limit { .. }, Silent::Off) => " If the sensor is silent, switch off.",
            _ => "",
        };
        format!("{text}, {}{}.{silence}", self.on.words(), off.unwrap_or_default())
    }
}

impl Action {
    fn is_notice(&self) -> bool {
        self.operation == ALARM_NOTIFY.name()
    }

    /// The credential of the webhook that gets this notice.
    pub(super) fn webhook(&self) -> Option<&str> {
        self.input.get("webhook")?.as_str().filter(|_| self.is_notice())
    }

    fn words(&self) -> String {
        let input = json!(self.input);
        let field = |name: &str| quoted(input[name].as_str().unwrap_or_default());
        let (node, colour) = (field("node"), input["colour"].as_str().unwrap_or("auto"));
        let speed = input["speed"].as_f64().map(|speed| format!("{:.0} %", speed * 100.0));
        let speed = speed.as_deref().unwrap_or("auto");
        match self.operation.as_str() {
            "action:mqtt.publish.v1" => format!("send {} to {}", field("payload"), field("topic")),
            _ if self.is_notice() => {
                let to = self.webhook().map_or_else(|| "the broker".into(), quoted);
                format!("send the notice {} to {to}", field("text"))
            }
            "action:jobs.dispatch.v1" => format!("ask for the job {}", field("type")),
            "action:command.led.v1" => format!("set LED {} of {node} to {colour}", input["index"]),
            "action:command.fan.v1" => format!("set the fan of {node} to {speed}"),
            "action:command.beep.v1" => format!("beep at {node}"),
            other => on_one_line(&format!("run {other} with {input}"), 160),
        }
    }
}

/// `above 5 °C and below 9 °C`.
pub(super) fn limits(above: Option<f64>, below: Option<f64>, unit: &str) -> String {
    let words = |(side, limit): (_, Option<_>)| Some(format!("{side} {}", amount(limit?, unit)));
    Vec::from_iter([("above", above), ("below", below)].into_iter().filter_map(words)).join(" and ")
}

pub(super) fn span(seconds: u64) -> String {
    humantime::format_duration(Duration::from_secs(seconds)).to_string()
}

/// Fires each day at `time`. `zone` is a POSIX rule.
pub(super) fn daily(time: &str, zone: &str) -> Result<Calendar> {
    let below = |digits: &str, end: u8| digits.parse().ok().filter(|number: &u8| *number < end);
    match time.split_once(':').and_then(|(hour, minute)| below(hour, 24).zip(below(minute, 60))) {
        Some((hour, minute)) => Calendar::parse(&format!("{minute} {hour} * * *"), zone),
        None => Err(Error::invalid(format!("time {}: write it like 18:30", quoted(time)))),
    }
}
