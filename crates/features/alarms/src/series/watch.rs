//! While this node is the leader, it compares the series with their rules, records the changes, and sends the notices.

use super::record::{Change, SeriesAlarm};
use super::{Assessment, Now};
use crate::Alarms;
use crate::evaluator::RuleEvaluator;
use crate::sender::{NoticeSenders, Outbox};
use althing_context::{Wake, Worker};
use althing_protocol::{Error, Kind, Result};
use althing_readings::Reading;
use althing_realm::{Freshness, View};
use futures::future::join_all;
use std::{collections::BTreeMap, sync::Arc, time::Duration};
use tokio::time::{Instant, timeout};

/// With polling, the cost grows with the number of alarms and not with the number of readings.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Timeout for confirming leadership with a quorum.
const MAJORITY_TIMEOUT: Duration = Duration::from_secs(5);

/// Watches the series during one term as leader.
pub(crate) struct Watch {
    alarms: Arc<Alarms>,
    watcher: Watcher,
    senders: NoticeSenders,
}

impl Watch {
    pub(crate) fn new(alarms: Arc<Alarms>) -> Self {
        Self { alarms, watcher: Watcher::new(), senders: NoticeSenders::default() }
    }
}

impl Worker for Watch {
    async fn round(&mut self) -> Result<Wake> {
        let polled = self.watcher.poll(&self.alarms, &mut self.senders).await;
        // Reset the watcher: while writes fail, readings cannot be stored, so gaps are not sensor outages.
        polled.inspect_err(|_| self.watcher = Watcher::new())
    }
}

/// In-memory state for one uninterrupted period of monitoring.
struct Watcher {
    started: Instant,
    evaluators: BTreeMap<String, RuleEvaluator>,
    /// For each series: the time of its newest reading at the last poll.
    newest_us: BTreeMap<String, u64>,
}

/// The result of reading all watched series once.
#[derive(Default)]
struct Sample {
    /// For each alarm whose series has a reading: the reading to evaluate.
    readings: BTreeMap<String, Reading>,
    /// For each series: the time of its newest reading.
    newest_us: BTreeMap<String, u64>,
}

impl Watcher {
    fn new() -> Self {
        Self { started: Instant::now(), evaluators: BTreeMap::new(), newest_us: BTreeMap::new() }
    }

    async fn poll(&mut self, alarms: &Arc<Alarms>, senders: &mut NoticeSenders) -> Result<Wake> {
        let previous_us = std::mem::take(&mut self.newest_us);
        let all = Arc::new(alarms.series_alarms.all(Freshness::Local).await?);
        self.evaluators.retain(|name, _| all.get(name).is_some_and(|alarm| !alarm.removed));
        if all.is_empty() {
            *senders = NoticeSenders::default();
            return Ok(Wake::OnChange(POLL_INTERVAL));
        }
        for (name, alarm) in all.iter() {
            for delivery in alarm.pending() {
                senders.start(alarms, name, &delivery.to, Outbox::Series);
            }
        }

        let watched = Arc::clone(&all);
        let sample = alarms
            .node
            .read(Freshness::Local, move |view| sample(view, &watched, &previous_us))
            .await?;
        self.newest_us = sample.newest_us;
        let watched_ms = self.started.elapsed().as_millis() as u64;
        let now = Now { watched_ms, log_ms: alarms.node.log_time_ms() };
        let mut changes = Vec::new();
        for (name, alarm) in all.iter() {
            let evaluator = self.evaluators.entry(name.clone()).or_default();
            if let Some(change) = evaluator.evaluate(alarm, sample.readings.get(name), now) {
                changes.push((name, change));
            }
        }
        record(alarms, changes).await?;
        Ok(Wake::After(POLL_INTERVAL))
    }
}

async fn record(alarms: &Alarms, changes: Vec<(&String, Change)>) -> Result<()> {
    if changes.is_empty() {
        return Ok(());
    }
    // Confirm quorum first, or the changes could commit late, when they are stale.
    let confirmed =
        timeout(MAJORITY_TIMEOUT, alarms.node.realm.view(Freshness::Linearizable)).await;
    confirmed.map_err(|_| Error::unavailable("realm: no majority answers"))??;
    let writes = changes.into_iter().map(|(name, change)| alarms.series_alarms.apply(name, change));
    for error in join_all(writes).await.into_iter().filter_map(Result::err) {
        if matches!(error.kind, Kind::Unavailable | Kind::Exhausted) {
            return Err(error);
        }
        // This concerns one alarm, and must not reset the others. The next poll decides again.
        althing_context::note_error(&error);
    }
    Ok(())
}

/// Reads all watched series. `previous_us` holds their latest timestamps from the previous poll. Blocking.
fn sample(
    view: &View,
    alarms: &BTreeMap<String, SeriesAlarm>,
    previous_us: &BTreeMap<String, u64>,
) -> Result<Sample> {
    let mut sample = Sample::default();
    for (name, SeriesAlarm { rule, .. }) in alarms {
        let Ok(series) = rule.condition.series.parse() else { continue };
        let Some(newest) = althing_readings::reading(view, &series)? else { continue };
        sample.newest_us.insert(newest.series.clone(), newest.time_us);
        let is_beyond = |past: &Reading| {
            matches!(Assessment::of(Some(past), &rule.condition), Assessment::Beyond(..))
        };
        // Rules without a delay also trigger on values overwritten between polls.
        let brief = match previous_us.get(&newest.series) {
            Some(&after_us) if rule.for_ms == 0 && after_us < newest.time_us => {
                newest.values_since(view, after_us)?.into_iter().rfind(is_beyond)
            }
            _ => None,
        };
        sample.readings.insert(name.clone(), brief.unwrap_or(newest));
    }
    Ok(sample)
}
