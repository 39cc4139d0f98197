//! Rules, decisions and events as people read them.

use crate::automation::Automation;
use crate::decision::{Blocker, Comparison, Finding, Reason};
use crate::rule::{Action, AutomationRule, Inputs, Limits, Silent, Switching, When, Window};
use althing_alarms::series::{Observation, amount};
use althing_context::words::quoted;
use althing_mqtt::{InputKind, Inputs as Devices};
use althing_operations::text::on_one_line;
use serde_json::json;
use std::time::Duration;

/// The description of an operation that has no wording of its own.
const ACTION_CHARS_MAX: usize = 160;

pub(crate) const DEVICE_LEFT_ON: &str =
    "The previous rule was on, and its device has been left on. Switch it off yourself.";
pub(crate) const REPLACES_UNCONFIRMED: &str = "This replaces an action that was not confirmed.";
pub(crate) const ACTION_CHANGED: &str =
    "The action for its present state has changed, and is run now.";
pub(crate) const RECOVERED: &str = "The action has now succeeded.";

/// Completes "because ...".
pub(crate) fn reason(reason: &Reason, units: &Inputs<String>) -> String {
    let finding = finding(&reason.finding, &units.trigger);
    match &reason.blocker {
        Some(obstacle) => format!("{finding}, but {}", blocker(obstacle, &units.condition)),
        None => finding,
    }
}

fn finding(finding: &Finding, unit: &str) -> String {
    match finding {
        Finding::Compared(compared) => comparison(compared, unit),
        Finding::Silent { series } => format!("{series} is silent"),
        Finding::Change { series, has_changed: true } => format!("{series} has changed"),
        Finding::Change { series, has_changed: false } => format!("{series} is unchanged"),
        Finding::Press { series, is_pressed: true } => format!("{series} was pressed"),
        Finding::Press { series, is_pressed: false } => format!("{series} is not pressed"),
        Finding::Time { at, is_reached: true } => format!("{at} has been reached"),
        Finding::Time { at, is_reached: false } => format!("it is waiting for {at}"),
        Finding::Window { window, is_inside: true } => format!("it is {}", between(window)),
        Finding::Window { window, is_inside: false } => format!("it is not {}", between(window)),
        Finding::Problem { is_present: true } => "there is a matching problem".to_owned(),
        Finding::Problem { is_present: false } => "there is no matching problem".to_owned(),
    }
}

fn blocker(blocker: &Blocker, unit: &str) -> String {
    match blocker {
        Blocker::OutsideWindow(window) => format!("it is not {}", between(window)),
        Blocker::ConditionFails(compared) => comparison(compared, unit),
        Blocker::ConditionSilent { series } => format!("{series} is silent"),
        Blocker::Waiting { seconds } => format!("not yet for {}", duration(*seconds)),
        Blocker::TooSoon { gap_seconds } => {
            format!("its last action was less than {} ago", duration(*gap_seconds))
        }
    }
}

/// The event for a switch. The automation already has its new explanation.
pub(crate) fn switched(automation: &Automation, turns_on: bool, trigger: Observation) -> String {
    let position = position(turns_on);
    let explanation = &automation.state.explanation;
    if automation.rule.series().trigger.is_some()
        && let Observation::Value(value) = trigger
    {
        let value = amount(value, &automation.units.trigger);
        return format!("Switched {position}, because {explanation} (now {value}).");
    }
    format!("Switched {position}, because {explanation}.")
}

pub(crate) fn position(is_on: bool) -> &'static str {
    if is_on { "on" } else { "off" }
}

pub(crate) fn held(explanation: &str) -> String {
    format!("Did not switch, because {explanation}.")
}

pub(crate) fn stopped(explanation: &str) -> String {
    format!("Stopped, because {explanation}.")
}

pub(crate) fn in_loop_with(partners: &str) -> String {
    format!("it and {partners} keep triggering each other")
}

pub(crate) fn failing(error: &str) -> String {
    format!("The action keeps failing: {error}.")
}

/// The whole rule.
pub(crate) fn sentence(rule: &AutomationRule, units: &Inputs<String>, devices: &Devices) -> String {
    let action = |one| action(one, devices);
    let mut text = match &rule.when {
        When::Change { series } if kind_of(series, devices) == InputKind::Button => {
            format!("When {series} is pressed")
        }
        when => trigger(when, &units.trigger),
    };
    if rule.for_seconds > 0 {
        text += &format!(" for {}", duration(rule.for_seconds));
    }
    if let Some(Window { from, to }) = &rule.only_between {
        text += &format!(", from {from} to {to}");
    }
    if let Some(condition) = &rule.only_if {
        let limits = limits(condition.limits(), &units.condition);
        text += &format!(", if {} is {limits}", condition.series);
    }
    text += &format!(", {}", action(&rule.on));
    if let Some(off) = &rule.off {
        text += &format!("; {}, {}", end_of_trigger(&rule.when, &units.trigger), action(off));
    }
    text += ".";
    // "Switch off" would mislead here: the second action of a leak sensor turns the water on.
    let when_silent = match rule.when_silent() {
        Silent::On => Some(action(&rule.on)),
        Silent::Off => Some(rule.off.as_ref().map_or("treat the condition as over".into(), action)),
        Silent::Keep => None,
    };
    if let (When::Limit { .. }, Some(what)) = (&rule.when, when_silent) {
        text += &format!(" If the sensor is silent, {what}.");
    }
    text
}

fn kind_of(series: &str, devices: &Devices) -> InputKind {
    let name = series.strip_prefix(althing_mqtt::NODE).and_then(|rest| rest.strip_prefix('/'));
    name.and_then(|name| devices.get(name)).map(|input| input.kind).unwrap_or_default()
}

/// Says "is on" in place of "is above 0.5" for a series that is only ever on or off. The stored texts have the number,
/// because the kind of a series can change.
pub(crate) fn with_positions(mut text: String, rule: &AutomationRule, devices: &Devices) -> String {
    for series in rule.all_series() {
        if kind_of(series, devices) != InputKind::State {
            continue;
        }
        for (comparison, position) in
            [("above", "on"), ("not above", "off"), ("below", "off"), ("not below", "on")]
        {
            // The end tells 0.5 from 0.55.
            for end in [" (now 0)", " (now 1)", " ", ",", ";", "."] {
                let kept = if end.len() == 1 { end } else { "" };
                let number = format!("{series} is {comparison} 0.5{end}");
                text = text.replace(&number, &format!("{series} is {position}{kept}"));
            }
        }
    }
    text
}

fn trigger(when: &When, unit: &str) -> String {
    match when {
        When::Limit { series, above, below, .. } => {
            format!("When {series} is {}", limits(Limits { above: *above, below: *below }, unit))
        }
        When::Change { series } => format!("When {series} changes"),
        When::Time { at, .. } => format!("At {at}"),
        When::Problem { id: None } => "When there is a problem".to_owned(),
        When::Problem { id: Some(id) } => format!("When there is a problem {}", quoted(id)),
    }
}

fn end_of_trigger(when: &When, unit: &str) -> String {
    match when {
        When::Limit { above, below, release: Some(release), .. } => {
            limits(Limits { above: *above, below: *below }.opposite_at(*release), unit)
        }
        When::Time { until: Some(until), .. } => format!("at {until}"),
        _ => "afterwards".to_owned(),
    }
}

fn action(action: &Action, devices: &Devices) -> String {
    if let Some(Switching { series, turns_on }) = action.switching(devices) {
        return format!("switch {series} {}", position(turns_on));
    }
    let input = json!(action.input);
    let field = |name: &str| quoted(input[name].as_str().unwrap_or_default());
    if action.is_notice() {
        let receiver = action.webhook().map_or_else(|| "the broker".to_owned(), quoted);
        return format!("send the notice {} to {receiver}", field("text"));
    }
    match action.operation.as_str() {
        "action:mqtt.publish.v1" => format!("send {} to {}", field("payload"), field("topic")),
        "action:jobs.dispatch.v1" => format!("request the job {}", field("type")),
        "action:command.led.v1" => {
            let colour = input["colour"].as_str().unwrap_or("auto");
            format!("set LED {} of {} to {colour}", input["index"], field("node"))
        }
        "action:command.fan.v1" => {
            let speed = match input["speed"].as_f64() {
                Some(share) => format!("{:.0} %", share * 100.0),
                None => "auto".to_owned(),
            };
            format!("set the fan of {} to {speed}", field("node"))
        }
        "action:command.beep.v1" => format!("beep at {}", field("node")),
        other => on_one_line(&format!("run {other} with {input}"), ACTION_CHARS_MAX),
    }
}

fn comparison(comparison: &Comparison, unit: &str) -> String {
    let verb = if comparison.holds { "is" } else { "is not" };
    format!("{} {verb} {}", comparison.series, limits(comparison.limits, unit))
}

/// Like `above 5 °C and below 9 °C`.
fn limits(limits: Limits, unit: &str) -> String {
    let mut parts = Vec::new();
    if let Some(above) = limits.above {
        parts.push(format!("above {}", amount(above, unit)));
    }
    if let Some(below) = limits.below {
        parts.push(format!("below {}", amount(below, unit)));
    }
    parts.join(" and ")
}

fn between(Window { from, to }: &Window) -> String {
    format!("between {from} and {to}")
}

fn duration(seconds: u64) -> String {
    humantime::format_duration(Duration::from_secs(seconds)).to_string()
}
