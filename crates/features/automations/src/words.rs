//! Human-readable descriptions of rules, decisions and events.

use crate::automation::{Automation, Units};
use crate::decision::{Blocker, Comparison, Finding, Reason};
use crate::rule::{Action, AutomationRule, Limits, Silent, When, Window};
use crate::times::Weekday;
use crate::wiring::{Switching, Wiring, series_of};
use althing_alarms::series::{Observation, amount};
use althing_context::words::quoted;
use althing_mqtt::InputKind;
use althing_operations::text::on_one_line;
use serde_json::json;
use std::time::Duration;

/// Length limit for the generic description of an operation.
const ACTION_CHARS_MAX: usize = 160;

pub(crate) const DEVICE_LEFT_ON: &str = "The previous rule was on. Unless its device has a safe state, that has been left on, so switch it off yourself.";
pub(crate) const REPLACES_UNCONFIRMED: &str = "This replaces an action that was not confirmed.";
pub(crate) const ACTION_CHANGED: &str =
    "The action for its present state has changed, and is run now.";
pub(crate) const RECOVERED: &str = "The action has now succeeded.";

/// Describes `reason`, worded to follow "because".
pub(crate) fn reason(reason: &Reason, automation: &Automation) -> String {
    let finding = finding(&reason.finding, automation);
    match &reason.blocker {
        Some(staying @ Blocker::Staying { .. }) => blocker(staying, &automation.units),
        Some(obstacle) => format!("{finding}, but {}", blocker(obstacle, &automation.units)),
        None => finding,
    }
}

pub(crate) fn finding(finding: &Finding, automation: &Automation) -> String {
    let Automation { rule, units, .. } = automation;
    match finding {
        Finding::Undated { series } => format!("{series} has only a value of unknown age"),
        Finding::Compared(compared) => comparison(compared, units),
        Finding::Silent { series } => format!("{series} is silent"),
        Finding::Change { series, has_changed: true } => format!("{series} has changed"),
        Finding::Change { series, has_changed: false } => format!("{series} is unchanged"),
        Finding::Press { series, is_pressed: true } => format!("{series} was pressed"),
        Finding::Press { series, is_pressed: false } => format!("{series} is not pressed"),
        Finding::Time { at, is_reached: true } => format!("{at} has been reached"),
        Finding::Time { at, is_reached: false } => format!("it is waiting for {at}"),
        Finding::Window { window, is_inside: true } => format!("it is {}", between(window)),
        Finding::Window { window, is_inside: false } => {
            format!("it is not {}{}", between(window), on_days(&rule.days))
        }
        Finding::Problem { is_present: true } => "there is a matching problem".to_owned(),
        Finding::Problem { is_present: false } => "there is no matching problem".to_owned(),
    }
}

fn blocker(blocker: &Blocker, units: &Units) -> String {
    match blocker {
        Blocker::OtherDay => "today is not one of its days".to_owned(),
        Blocker::NotCrossed => "it has not been otherwise since the rule was set".to_owned(),
        Blocker::Staying { seconds } => {
            format!("its trigger ended less than {} ago", duration(*seconds))
        }
        Blocker::OutsideWindow(window) => format!("it is not {}", between(window)),
        Blocker::ConditionFails(compared) => comparison(compared, units),
        Blocker::ConditionSilent { series } => format!("{series} is silent"),
        Blocker::Waiting { seconds } => format!("not yet for {}", duration(*seconds)),
        Blocker::TooSoon { gap_seconds } => {
            format!("its last action was less than {} ago", duration(*gap_seconds))
        }
    }
}

/// Describes a transition for the history. The automation's explanation must already be updated.
pub(crate) fn switched(automation: &Automation, turns_on: bool, trigger: Observation) -> String {
    let position = position(turns_on);
    let explanation = &automation.state.explanation;
    if let Some(series) = automation.rule.trigger_series().first()
        && let Observation::Value(value) = trigger
    {
        let value = amount(value, automation.units.of(series));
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

pub(crate) fn dropped(reason: &str) -> String {
    format!("An action was left out: {reason}.")
}

/// Returns a notice suffix listing the series that triggered the rule.
pub(crate) fn triggering_series_suffix(automation: &Automation) -> String {
    let met: Vec<_> = automation.state.memory.evidence.met().map(String::as_str).collect();
    let is_any = !automation.rule.also_series.is_empty() && !automation.rule.all;
    if is_any && automation.state.is_on && !met.is_empty() {
        format!(" ({})", met.join(", "))
    } else {
        String::new()
    }
}

/// Describes the entire rule.
pub(crate) fn sentence(automation: &Automation, wiring: &Wiring) -> String {
    let Automation { rule, units, .. } = automation;
    let unit = rule.trigger_series().first().map_or("", |series| units.of(series));
    let mut text = match &rule.when {
        When::Change { series } if wiring.watches_button(automation) => {
            format!("When {series} is pressed")
        }
        _ => trigger(rule, unit),
    };
    if rule.for_seconds > 0 {
        text += &format!(" for {}", duration(rule.for_seconds));
    }
    if let Some(Window { from, to }) = &rule.only_between {
        text += &format!(", from {from} to {to}");
    }
    text += &on_days(&rule.days);
    for condition in rule.conditions() {
        let limits = limits(condition.limits(), units.of(&condition.series));
        text += &format!(", if {} is {limits}", condition.series);
    }
    text += &format!(", {}", actions(automation, true));
    if rule.off.is_some() {
        let stay = rule.stay_seconds.map(|seconds| format!("wait {} and ", duration(seconds)));
        text += &format!(
            "; {}, {}{}",
            end_of_trigger(&rule.when, unit),
            stay.unwrap_or_default(),
            actions(automation, false)
        );
    }
    text + "." + &in_silence(automation, wiring).unwrap_or_default()
}

fn in_silence(automation: &Automation, wiring: &Wiring) -> Option<String> {
    let rule = &automation.rule;
    let to_safety = |switch: &String| {
        Some(format!("switch {} {}", series_of(switch), wiring.safe_position(switch)?))
    };
    let guarded: Vec<_> = automation.switches.keys().filter_map(to_safety).collect();
    if !guarded.is_empty() && !rule.all_series().is_empty() && !wiring.is_one_off(automation) {
        return Some(format!(" If a sensor is silent, {}.", guarded.join(" and ")));
    }
    // "Switch off" would mislead here, since a leak rule's `off` action turns the water on.
    let is_controlled = |action: &&Action| {
        automation.switching(action).is_some_and(|it| wiring.devices.contains_key(it.switch))
    };
    let what = match rule.when_silent() {
        Silent::Off
            if rule.silent.is_none() && rule.actions_for(false).iter().all(is_controlled) =>
        {
            "change nothing".to_owned()
        }
        Silent::On => actions(automation, true),
        Silent::Off if rule.off.is_some() => actions(automation, false),
        Silent::Off => "treat the condition as over".to_owned(),
        Silent::Keep if rule.actions_for(false).iter().all(|action| action.is_notice()) => {
            return None;
        }
        Silent::Keep => "change nothing".to_owned(),
    };
    matches!(rule.when, When::Limit { .. }).then(|| format!(" If the sensor is silent, {what}."))
}

/// Formats `days` with a leading space. Returns an empty string for every day.
fn on_days(days: &[Weekday]) -> String {
    match days {
        [] => String::new(),
        _ if days == &Weekday::ALL[..5] => " on weekdays".to_owned(),
        _ => format!(" on {}", days.iter().map(|day| day.name()).collect::<Vec<_>>().join(" or ")),
    }
}

fn actions(automation: &Automation, turns_on: bool) -> String {
    let all = automation.rule.actions_for(turns_on).into_iter().map(|one| {
        match automation.switching(one) {
            Some(Switching { switch, position }) => {
                format!("switch {} {position}", series_of(switch))
            }
            None => action(one),
        }
    });
    all.collect::<Vec<_>>().join(" and ")
}

/// Replaces "is above 0.5" with "is on" for boolean series. Stored texts keep the number, since a series' kind can
/// change.
pub(crate) fn with_positions(mut text: String, rule: &AutomationRule, wiring: &Wiring) -> String {
    // Pad the text so that a trailing comparison matches too.
    text.push(' ');
    for series in rule.all_series() {
        if wiring.kind_of(series) != Some(InputKind::State) {
            continue;
        }
        for (comparison, position) in
            [("above", "on"), ("not above", "off"), ("below", "off"), ("not below", "on")]
        {
            // Match a terminator to distinguish 0.5 from 0.55.
            for end in [" (now 0)", " (now 1)", " ", ",", ";", "."] {
                let kept = if end.len() == 1 { end } else { "" };
                let number = format!("{series} is {comparison} 0.5{end}");
                text = text.replace(&number, &format!("{series} is {position}{kept}"));
            }
        }
    }
    text.pop();
    text
}

fn trigger(rule: &AutomationRule, unit: &str) -> String {
    match &rule.when {
        When::Limit { above, below, .. } => {
            let series: Vec<_> = rule.trigger_series().into_iter().map(String::as_str).collect();
            let subject = if rule.all && series.len() > 1 {
                format!("each of {}", series.join(" and "))
            } else {
                series.join(" or ")
            };
            let again = if rule.crossing { " again" } else { "" };
            format!(
                "When {subject} is {}{again}",
                limits(Limits { above: *above, below: *below }, unit)
            )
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

fn action(action: &Action) -> String {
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

fn comparison(comparison: &Comparison, units: &Units) -> String {
    let verb = if comparison.holds { "is" } else { "is not" };
    format!(
        "{} {verb} {}",
        comparison.series,
        limits(comparison.limits, units.of(&comparison.series))
    )
}

/// Formats limits, as in `above 5 °C and below 9 °C`.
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
