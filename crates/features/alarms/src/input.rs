//! The input of `action:alarm.set.v1`, and its validation.

use crate::receivers;
use crate::rule::{Condition, Rule};
use althing_context::records::{self, NAME_BYTES_MAX};
use althing_operations::{edit::Edit, text::on_one_line};
use althing_protocol::{Error, Result};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub(crate) const WEBHOOKS_MAX: usize = 4;
/// Maximum firing and clearing delay: 31 days.
pub(crate) const SECONDS_MAX: u64 = 31 * 86_400;
const CALM_SECONDS: u64 = 60;
/// Default firing and clearing delay for problem alarms. Outlasts a node restart, yet still notifies within a minute.
const PROBLEM_SECONDS: u64 = 20;

/// A new alarm, or a change of a stored one.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields)]
pub struct SetInput {
    /// The alarm's name: 1 to 64 characters from `a-z 0-9 - _`.
    pub name: String,
    /// The fields of its rule.
    #[serde(flatten)]
    pub edit: Edit<AlarmSettings>,
}

/// An alarm's rule.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub struct AlarmSettings {
    /// The series to watch, `NODE/PLUGIN/NAME`. It must have a reading. Required without `needs`.
    #[serde(default)]
    pub series: String,
    /// Whether to send a notice for each problem that `althing status` shows. Such an alarm has no series and no limits.
    #[serde(default)]
    pub needs: bool,
    /// Triggers above this value, in the series' current unit.
    pub above: Option<Limit>,
    /// Triggers below this value.
    pub below: Option<Limit>,
    /// For a sensor that is on or off: triggers in this state. Replaces the limits.
    pub is: Option<SensorState>,
    /// Whether to trigger when the series stops reporting values. Default: true.
    pub silent: Option<bool>,
    /// How long the condition must hold before the alarm fires. Default: 0, or 20 with `needs`.
    pub for_seconds: Option<u64>,
    /// The series must be back to normal for this long before the alarm ends. Default: 60, and 20 with `needs`.
    pub calm_seconds: Option<u64>,
    /// Names of up to four credentials, each with the address of a webhook.
    #[serde(default)]
    pub webhooks: Vec<String>,
    /// Whether to publish the alarm at the realm's MQTT broker.
    #[serde(default)]
    pub mqtt: bool,
}

/// The state of a sensor that is on or off.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[allow(missing_docs, reason = "with comments on the variants, the schema is no plain enum")]
pub enum SensorState {
    On,
    Off,
}

impl SensorState {
    /// The limit that tells the two states apart.
    pub const LIMIT: f64 = 0.5;

    /// The limits `above` and `below` that only this state passes.
    pub fn limits(self) -> (Option<f64>, Option<f64>) {
        ((self == Self::On).then_some(Self::LIMIT), (self == Self::Off).then_some(Self::LIMIT))
    }
}

/// A number, or a number as a person typed it, such as `-15,5`.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(untagged, expecting = "expected a number as the limit")]
pub enum Limit {
    /// The number.
    Number(f64),
    /// The typed text.
    Text(String),
}

impl AlarmSettings {
    pub(crate) fn of(rule: &Rule) -> Self {
        let Condition { series, above, below, silent, .. } = &rule.condition;
        let webhooks = rule.receivers.iter().filter_map(|to| receivers::credential(to));
        Self {
            series: series.clone(),
            needs: rule.watches_problems(),
            above: above.map(Limit::Number),
            below: below.map(Limit::Number),
            is: None,
            silent: Some(*silent),
            for_seconds: Some(rule.for_ms / 1_000),
            calm_seconds: Some(rule.calm_ms / 1_000),
            webhooks: webhooks.map(str::to_owned).collect(),
            mqtt: rule.receivers.iter().any(|to| to == receivers::MQTT),
        }
    }

    /// Validates the settings and builds the rule, leaving its unit unset.
    pub(crate) fn rule(self, name: String, by: &str) -> Result<Rule> {
        let Self { series, for_seconds, calm_seconds, mut webhooks, mqtt, .. } = self;
        let refused = |why: String| Err(Error::invalid(format!("alarm {name}: {why}")));
        let (above, below) = match self.is {
            Some(state) => state.limits(),
            None => (limit("above", self.above)?, limit("below", self.below)?),
        };
        let silent = self.silent.unwrap_or(!self.needs);
        let has_condition = above.is_some() || below.is_some() || silent;
        let has_series = !series.is_empty();
        let watches_problems = self.needs;
        if watches_problems == has_series || (watches_problems && has_condition) {
            return refused("expected either `needs`, or a series with a condition".into());
        }
        if has_series && !has_condition {
            return refused("has no condition; give `above`, `below`, `is` or `silent`".into());
        }
        if let (Some(above), Some(below)) = (above, below)
            && above < below
        {
            return refused(format!(
                "every value is above {above} or below {below}; swap the limits"
            ));
        }
        let for_seconds = for_seconds.unwrap_or(if watches_problems { PROBLEM_SECONDS } else { 0 });
        let calm_seconds =
            calm_seconds.unwrap_or(if watches_problems { PROBLEM_SECONDS } else { CALM_SECONDS });
        if for_seconds > SECONDS_MAX {
            return refused(format!("a wait of {for_seconds} s is too long; the limit is 31 days"));
        }
        if !(1..=SECONDS_MAX).contains(&calm_seconds) {
            return refused(format!(
                "the time that an alarm must be calm before it ends (--calm) must be between 1 s and 31 days, got {calm_seconds} s"
            ));
        }
        webhooks.sort();
        webhooks.dedup();
        let count = webhooks.len();
        if count > WEBHOOKS_MAX {
            return refused(format!("has {count} webhooks; the limit is {WEBHOOKS_MAX}"));
        }
        let receivers = webhooks.iter().map(|credential| receivers::webhook(credential));
        Ok(Rule {
            name,
            condition: Condition {
                series,
                unit: String::new(),
                above,
                below,
                silent,
                is_state: false,
            },
            for_ms: for_seconds * 1_000,
            calm_ms: calm_seconds * 1_000,
            receivers: receivers.chain(mqtt.then(|| receivers::MQTT.to_owned())).collect(),
            by: on_one_line(by, NAME_BYTES_MAX),
        })
    }
}

/// Checks a name that becomes part of a record's key, of a notice's id and of a topic. Returns the name.
pub fn check_name<'a>(noun: &str, name: &'a str) -> Result<&'a str> {
    if records::check_name(noun, name).is_ok() && !name.starts_with('-') {
        return Ok(name);
    }
    Err(Error::invalid(format!(
        "{noun} {:?}: is not a valid name; use 1 to {NAME_BYTES_MAX} characters from a-z 0-9 - _, such as freezer-cellar",
        on_one_line(name, NAME_BYTES_MAX)
    )))
}

fn limit(field: &str, limit: Option<Limit>) -> Result<Option<f64>> {
    match limit {
        None => Ok(None),
        Some(Limit::Number(number)) => Ok(Some(number)),
        Some(Limit::Text(text)) => number(&text)
            .map(Some)
            .map_err(|why| Error::invalid(format!("{field} {:?}: {why}", on_one_line(&text, 32)))),
    }
}

/// Parses a number. Accepts a decimal comma, and the minus sign and the dash that autocorrect produces.
pub fn number(text: &str) -> Result<f64, &'static str> {
    let text = text.trim().replace(['\u{2212}', '\u{2013}'], "-");
    if let Some((whole, rest)) = text.trim_start_matches(['-', '+']).split_once(',')
        && (1..=3).contains(&whole.len())
        && !whole.starts_with('0')
        && rest.len() == 3
    {
        return Err(
            "the comma may mark decimals or thousands; write a point, or leave the comma out",
        );
    }
    let number = text.replace(',', ".").parse::<f64>().ok().filter(|number| number.is_finite());
    number.ok_or("is not a number; write it without a unit, such as -15 or 2.5")
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::{prelude::*, test_runner::RngSeed};
    use std::collections::BTreeMap;

    /// The web page tests against the same table, to keep both parsers consistent.
    #[test]
    fn parses_human_typed_numbers() -> serde_json::Result<()> {
        let table: BTreeMap<String, Option<f64>> =
            serde_json::from_str(include_str!("numbers.json"))?;
        for (text, value) in table {
            assert_eq!(number(&text).ok(), value, "{text}");
        }
        Ok(())
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(6), ..ProptestConfig::default() })]

        #[test]
        fn a_decimal_comma_never_parses_to_a_different_number(value in -1e4..1e4_f64, digits in 0..6_usize) {
            let text = format!("{value:.digits$}");
            let read = number(&text.replace('.', ","));
            prop_assert!(read == number(&text) || (read.is_err() && digits == 3));
        }

        #[test]
        fn parser_returns_only_finite_numbers(text in "[-+−,.e0-9 a-zü]{0,12}") {
            prop_assert!(number(&text).ok().is_none_or(f64::is_finite));
        }
    }
}
