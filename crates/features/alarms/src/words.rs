//! Formats rules and notices as text and JSON.

use crate::notice::Notice;
use crate::rule::{Cause, Condition, Rule};
use crate::series::record::{End, Firing, Trouble};
use serde_json::{Value, json};
use std::time::{Duration, UNIX_EPOCH};

/// The latest time representable in RFC 3339.
const TIME_MS_MAX: u64 = 253_402_300_799_000;

/// Describes a rule, as in `kitchen/dht22/temperature is above -15 °C or silent for 10m`.
pub(crate) fn rule(rule: &Rule) -> String {
    let Rule { condition, for_ms, .. } = rule;
    let trouble = if rule.watches_problems() {
        "there is a problem".to_owned()
    } else {
        format!("{} is {}", condition.series, causes(condition).join(" or "))
    };
    match for_ms {
        0 => trouble,
        ms => format!("{trouble} for {}", humantime::format_duration(Duration::from_millis(*ms))),
    }
}

fn causes(condition: &Condition) -> Vec<String> {
    let mut causes = Vec::new();
    if condition.above.is_some() {
        causes.push(cause(condition, Cause::Above));
    }
    if condition.below.is_some() {
        causes.push(cause(condition, Cause::Below));
    }
    if condition.silent {
        causes.push(cause(condition, Cause::Silent));
    }
    causes
}

/// Describes a cause, as in `above -15 °C` or `silent`.
pub(crate) fn cause(condition: &Condition, cause: Cause) -> String {
    match limit(condition, cause) {
        Some(_) if condition.is_state => {
            if cause == Cause::Above { "on" } else { "off" }.to_owned()
        }
        Some(limit) if cause == Cause::Above => format!("above {}", amount(limit, &condition.unit)),
        Some(limit) => format!("below {}", amount(limit, &condition.unit)),
        None => "silent".to_owned(),
    }
}

fn limit(condition: &Condition, cause: Cause) -> Option<f64> {
    match cause {
        Cause::Above => condition.above,
        Cause::Below => condition.below,
        Cause::Silent => None,
    }
}

/// A value with its unit, rounded to seven significant digits.
pub fn amount(value: f64, unit: &str) -> String {
    // Sensors and conversions leave digits such as -12.300000190734863.
    let rounded: f64 = format!("{value:.6e}").parse().unwrap_or(value);
    let shown = if value.abs() < 1e7 { rounded } else { value.round() };
    let number = if shown.abs() < 1e15 { shown.to_string() } else { format!("{rounded:e}") };
    format!("{number} {unit}").trim_end().to_owned()
}

/// Returns why `firing` ended, if `notice` is its clearing notice.
fn end<'a>(firing: &'a Firing, notice: &Notice) -> Option<&'a End> {
    firing.off.as_ref().filter(|off| off.notice.id == notice.id).map(|off| &off.why)
}

pub(crate) fn text(name: &str, firing: &Firing, notice: &Notice) -> String {
    let Firing { condition, trouble: Trouble { cause: why, value, reason, .. }, .. } = firing;
    let Condition { series, unit, .. } = condition;
    let over = match end(firing, notice) {
        None => {
            let value = value.filter(|_| !condition.is_state);
            let detail = value.map(|value| amount(value, unit)).or_else(|| reason.clone());
            let detail = detail.map(|detail| format!(" ({detail})")).unwrap_or_default();
            return format!("Alarm {name}: {series} is {}{detail}.", cause(condition, *why));
        }
        Some(End::Back { value }) if condition.is_state => {
            format!("{series} is {} again", if *value == 0.0 { "off" } else { "on" })
        }
        Some(End::Back { value }) => format!("{series} is back at {}", amount(*value, unit)),
        Some(End::Superseded) => {
            format!("{series} has a different problem now, and another alarm follows")
        }
        Some(End::Changed { by }) => format!("{by} changed its rule"),
        Some(End::Removed { by }) => format!("{by} removed it"),
    };
    format!("Alarm {name} is over: {over}.")
}

/// Builds the notice's JSON body. It depends only on the record, so it is identical on every leader.
pub(crate) fn body(name: &str, firing: &Firing, notice: &Notice) -> Value {
    let Firing { id, condition, trouble, .. } = firing;
    let (event, end, value) = match end(firing, notice) {
        None => ("on", None, trouble.value),
        Some(End::Back { value }) => ("off", Some("back"), Some(*value)),
        Some(End::Superseded) => ("off", Some("superseded"), None),
        Some(End::Changed { .. }) => ("off", Some("changed"), None),
        Some(End::Removed { .. }) => ("off", Some("removed"), None),
    };
    json!({
        "id": notice.id, "alarm": name, "event": event, "text": text(name, firing, notice),
        "time": time(notice.at_ms), "series": condition.series, "firing": id, "cause": trouble.cause,
        "since": time(trouble.since_ms), "value": value, "limit": limit(condition, trouble.cause),
        "unit": condition.unit, "end": end,
    })
}

/// A test notice for a receiver.
pub(crate) fn trial(tried: &Rule, at_ms: u64) -> Value {
    let name = &tried.name;
    let id = format!("{name}-{at_ms}-trial");
    let text = format!(
        "This is a test of the alarm {name}. The real alarm triggers when {}.",
        rule(tried)
    );
    json!({
        "id": id, "alarm": name, "event": "trial", "text": text, "time": time(at_ms),
        "series": tried.condition.series,
    })
}

pub(crate) fn time(ms: u64) -> String {
    humantime::format_rfc3339_seconds(UNIX_EPOCH + Duration::from_millis(ms.min(TIME_MS_MAX)))
        .to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_are_rounded_for_display() {
        for (value, shown) in [
            (-12.300_000_190_734_863, "-12.3 °C"),
            (0.000_25, "0.00025 °C"),
            (123_456_789.4, "123456789 °C"),
            (1e300, "1e300 °C"),
        ] {
            assert_eq!(amount(value, "°C"), shown);
        }
    }
}
