//! Runs a rule over the history of its series.

use crate::automation::{Automation, Units};
use crate::decision::{LastActions, Situation};
use crate::history::EventKind;
use crate::rule::Inputs;
use crate::{Automations, draft, edit::RuleEdit, shown::AutomationEvent, wiring::House};
use althing_alarms::series::Observation;
use althing_context::RunningNode;
use althing_operations::Context;
use althing_protocol::{Error, Result};
use althing_readings::api::READINGS_HISTORY;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::{collections::BTreeMap, ops::Range, sync::Arc};

const DAYS_DEFAULT: u64 = 7;
const DAYS_MAX: u64 = 31;
/// Limit on days of history, summed over all of a rule's series.
const SERIES_DAYS_MAX: u64 = 128;
const EVENTS_MAX: usize = 500;
const MINUTE_MS: u64 = 60_000;
const DAY_MS: u64 = 1_440 * MINUTE_MS;
/// The most points that one history query returns. Each value then covers at most 18 seconds.
const POINTS_PER_DAY: u64 = 5_000;

/// The past values of a series, by their time in milliseconds.
type Past = BTreeMap<u64, Observation>;

/// A rule to try.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TryInput {
    /// The rule, or changes to a stored one. Its actions are not run, and require no grant.
    pub rule: RuleEdit,
    /// How many days to look back, 1 to 31. Default: 7.
    pub days: Option<u64>,
}

/// When a rule would have switched on and off. It is tried on mean values, so a spike of a few seconds may be missed.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct AutomationTrial {
    /// Oldest first.
    pub events: Vec<AutomationEvent>,
    /// Whether there were more events. Only the oldest 500 are returned.
    pub truncated: bool,
}

pub(crate) async fn run(
    automations: Arc<Automations>,
    context: Context,
    input: TryInput,
) -> Result<AutomationTrial> {
    let days = input.days.unwrap_or(DAYS_DEFAULT);
    if !(1..=DAYS_MAX).contains(&days) {
        return Err(Error::invalid(format!("days: expected 1 to {DAYS_MAX}, got {days}")));
    }
    let house = House::read(&automations, context.read).await?;
    let rule = input.rule.apply(&automations, &context, &house)?;
    if rule.watches_problems() {
        return Err(Error::invalid(
            "rule: cannot be tried, because past problems are not recorded; only a rule on a series or a time can",
        ));
    }
    let automation = draft::automation(&automations, &context, &house, rule).await?;
    let days_max = SERIES_DAYS_MAX / automation.rule.all_series().len().max(1) as u64;
    if days > days_max {
        return Err(Error::invalid(format!(
            "days: with so many series, the limit is {days_max}; try fewer days"
        )));
    }
    let node = automations.running_node()?;
    let to_ms = automations.node.log_time_ms();
    let from_ms = to_ms.saturating_sub(days * DAY_MS);
    let mut past = Inputs::<Vec<Past>>::default();
    for series in automation.rule.trigger_series() {
        let values = read_past(&*node, &context, series, &automation.units, from_ms..to_ms).await?;
        past.trigger.push(if house.wiring.watches_button(&automation) {
            presses(&values)
        } else {
            values
        });
    }
    for condition in automation.rule.conditions() {
        past.condition.push(
            read_past(&*node, &context, &condition.series, &automation.units, from_ms..to_ms)
                .await?,
        );
    }
    let is_safe_when_on = house.wiring.is_safe_when_on(&automation);
    althing_realm::blocking(move || Ok(replay(automation, &past, is_safe_when_on, from_ms, to_ms)))
        .await
}

async fn read_past(
    node: &dyn RunningNode,
    context: &Context,
    series: &str,
    units: &Units,
    period_ms: Range<u64>,
) -> Result<Past> {
    let mut past = Past::new();

    for start_ms in period_ms.step_by(DAY_MS as usize) {
        let query = json!({
            "series": series,
            "from_us": start_ms * 1_000,
            "to_us": (start_ms + DAY_MS) * 1_000,
            "points": POINTS_PER_DAY,
        });
        let chart =
            node.registry().dispatch(context.clone(), READINGS_HISTORY.name(), query).await?;
        let chart = READINGS_HISTORY.decode(&chart)?;
        for (time_us, mean) in chart.times_us.iter().zip(&chart.mean) {
            // While no node was listening, the automation kept the last value.
            if chart.gaps.iter().all(|gap| gap.from_us != *time_us) {
                let mean = mean.and_then(|mean| {
                    althing_readings::convert(mean, &chart.unit, units.of(series))
                });
                past.insert(time_us / 1_000, mean.map_or(Observation::Silent, Observation::Value));
            }
        }
    }
    Ok(past)
}

/// Converts a button's history to press events. Non-zero values are presses.
fn presses(values: &Past) -> Past {
    let mut presses = Past::new();
    for (&time_ms, &observed) in values {
        if let Observation::Value(value) = observed
            && value != 0.0
        {
            presses.extend([
                (time_ms, Observation::Pressed(value)),
                (time_ms + 1, Observation::Released),
            ]);
        }
    }
    presses
}

/// Evaluates the automation at each value, and every minute on the minute.
pub(crate) fn replay(
    mut automation: Automation,
    past: &Inputs<Vec<Past>>,
    is_safe_when_on: Option<bool>,
    from_ms: u64,
    to_ms: u64,
) -> AutomationTrial {
    let minutes = (from_ms.next_multiple_of(MINUTE_MS)..=to_ms).step_by(MINUTE_MS as usize);
    let mut times_ms = Vec::from_iter(minutes);
    times_ms.extend(past.trigger.iter().chain(&past.condition).flat_map(Past::keys));
    times_ms.sort_unstable();
    times_ms.dedup();

    let mut events = Vec::new();
    for now_ms in times_ms {
        let samples = |all: &[Past]| all.iter().map(|past| value_at(past, now_ms).into()).collect();
        let samples =
            Inputs { trigger: samples(&past.trigger), condition: samples(&past.condition) };
        automation.evaluate(
            &samples,
            Situation { last_actions: &LastActions::new(), is_safe_when_on, now_ms },
        );
        for event in automation.state.history.events.drain(..) {
            if matches!(event.kind, EventKind::On | EventKind::Off) {
                events.push(event.into());
            }
        }
    }
    let truncated = events.len() > EVENTS_MAX;
    events.truncate(EVENTS_MAX);
    AutomationTrial { events, truncated }
}

fn value_at(past: &Past, time_ms: u64) -> Observation {
    past.range(..=time_ms).next_back().map_or(Observation::Unknown, |(_, observed)| *observed)
}
