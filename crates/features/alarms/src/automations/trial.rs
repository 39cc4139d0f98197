//! Runs a rule over the history of its series.

use super::record::{Record, Sight};
use super::{operations::record, rule::AutomationRule, rule::When, shown::AutomationEvent};
use crate::{Alarms, evaluator::Seen};
use althing_operations::Context;
use althing_protocol::{Error, Result};
use althing_readings::api::READINGS_HISTORY;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::{collections::BTreeMap, sync::Arc};

const DAYS_MAX: u64 = 31;
const EVENTS_MAX: usize = 500;
const MINUTE_MS: u64 = 60_000;
const DAY_MS: u64 = 1_440 * MINUTE_MS;
/// The most that a chart has. So a value stands for at most 18 seconds.
const POINTS_A_DAY: u64 = 5_000;

/// A rule to try.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TryInput {
    /// The rule. Its name and its actions are not checked.
    pub rule: AutomationRule,
    /// The number of past days, 1 to 31. Default: 7.
    pub days: Option<u64>,
}

/// The switchings that a rule would have made.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct AutomationTrial {
    /// Oldest first.
    pub events: Vec<AutomationEvent>,
    /// Whether there were more than 500.
    pub truncated: bool,
}

pub(super) async fn run(
    alarms: Arc<Alarms>,
    context: Context,
    input: TryInput,
) -> Result<AutomationTrial> {
    let days = input.days.unwrap_or(7);
    if !(1..=DAYS_MAX).contains(&days) || matches!(input.rule.when, When::Need { .. }) {
        return Err(Error::invalid("trial: wants 1 to 31 days, and a rule on a series or a time"));
    }
    let (record, node) = (record(&alarms, &context, input.rule).await?, alarms.running_node()?);
    let to_ms = alarms.actors.now_ms()?;
    let (from_ms, mut past) =
        (to_ms.saturating_sub(days * DAY_MS), [BTreeMap::new(), BTreeMap::new()]);
    for (series, past) in record.rule.series().into_iter().zip(&mut past) {
        let Some(series) = series else { continue };
        for day_ms in (from_ms..to_ms).step_by(DAY_MS as usize) {
            let (from_us, to_us) = (day_ms * 1_000, (day_ms + DAY_MS) * 1_000);
            let day = json!({"series": series, "from_us": from_us, "to_us": to_us, "points": POINTS_A_DAY});
            let chart = node.registry().dispatch(context.clone(), READINGS_HISTORY.name(), day);
            let chart = READINGS_HISTORY.decode(&chart.await?)?;
            let seen = chart.mean.iter().map(|mean| mean.map_or(Seen::Silent, Seen::Value));
            past.extend(chart.times_us.iter().map(|us| us / 1_000).zip(seen));
        }
    }
    althing_realm::blocking(move || Ok(replay(record, &past, from_ms, to_ms))).await
}

/// Judges at each value, and at each full minute.
pub(super) fn replay(
    mut record: Record,
    past: &[BTreeMap<u64, Seen>; 2],
    from_ms: u64,
    to_ms: u64,
) -> AutomationTrial {
    let minutes = (from_ms.next_multiple_of(MINUTE_MS)..=to_ms).step_by(MINUTE_MS as usize);
    let mut times_ms = Vec::from_iter(past.iter().flat_map(BTreeMap::keys).copied().chain(minutes));
    times_ms.sort_unstable();
    let mut events = Vec::new();
    for now_ms in times_ms {
        let last = |it: &BTreeMap<u64, Seen>| it.range(..=now_ms).next_back().map(|it| *it.1);
        let seen = past.each_ref().map(|it| last(it).unwrap_or(Seen::Unsure));
        record.look(Sight { seen, acted_ms: &BTreeMap::new() }, now_ms);
        let history = record.state.history.drain(..);
        events.extend(history.filter(|it| it.kind == "on" || it.kind == "off"));
    }
    let truncated = events.len() > EVENTS_MAX;
    events.truncate(EVENTS_MAX);
    AutomationTrial { events, truncated }
}
