//! Runs a rule over the history of its series.

use crate::automation::Automation;
use crate::decision::LastActions;
use crate::history::EventKind;
use crate::rule::{AutomationRule, Inputs};
use crate::{
    Automations,
    operations::{new_automation, watches_button},
    shown::AutomationEvent,
};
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
    /// The rule. Its actions are not run, and require no grant.
    pub rule: AutomationRule,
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
    if input.rule.watches_problems() {
        return Err(Error::invalid(
            "rule: cannot be tried, because past problems are not recorded; only a rule on a series or a time can",
        ));
    }
    let automation = new_automation(&automations, &context, input.rule).await?;
    let node = automations.running_node()?;
    let to_ms = automations.node.log_time_ms()?;
    let from_ms = to_ms.saturating_sub(days * DAY_MS);
    let series = automation.rule.series();
    let mut past = Inputs {
        trigger: read_past(&*node, &context, series.trigger, from_ms..to_ms).await?,
        condition: read_past(&*node, &context, series.condition, from_ms..to_ms).await?,
    };
    if watches_button(&automations, &automation.rule).await? {
        past.trigger = presses(&past.trigger);
    }
    althing_realm::blocking(move || Ok(replay(automation, &past, from_ms, to_ms))).await
}

async fn read_past(
    node: &dyn RunningNode,
    context: &Context,
    series: Option<&String>,
    period_ms: Range<u64>,
) -> Result<Past> {
    let mut past = Past::new();
    let Some(series) = series else { return Ok(past) };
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
                past.insert(time_us / 1_000, mean.map_or(Observation::Silent, Observation::Value));
            }
        }
    }
    Ok(past)
}

/// The past of a button, whose values other than 0 are presses.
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
    past: &Inputs<Past>,
    from_ms: u64,
    to_ms: u64,
) -> AutomationTrial {
    let minutes = (from_ms.next_multiple_of(MINUTE_MS)..=to_ms).step_by(MINUTE_MS as usize);
    let mut times_ms = Vec::from_iter(minutes);
    times_ms.extend(past.trigger.keys());
    times_ms.extend(past.condition.keys());
    times_ms.sort_unstable();
    times_ms.dedup();

    let mut events = Vec::new();
    for now_ms in times_ms {
        let inputs = Inputs {
            trigger: value_at(&past.trigger, now_ms),
            condition: value_at(&past.condition, now_ms),
        };
        automation.evaluate(inputs, &LastActions::new(), now_ms);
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
