//! The leader's alarm loop: forwards series changes to actors, sets their timers and starts senders.

use crate::Alarms;
use crate::actors::Roster;
use crate::evaluator::RuleEvaluator;
use crate::sender::{self, NoticeSenders, Outbox};
use crate::series::{Assessment, Now};
use althing_protocol::{Error, Kind, Result};
use althing_readings::Reading;
use althing_realm::{Freshness, View};
use futures::future::join_all;
use std::{collections::BTreeMap, sync::Arc, time::Duration};
use tokio::time::{Instant, sleep, timeout};

/// With polling, the cost grows with the number of alarms and not with the number of readings.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Timeout for confirming leadership with a quorum.
const MAJORITY_TIMEOUT: Duration = Duration::from_secs(5);
/// A timer that is this late is set again, because a deposed leader may have replaced it.
const OVERDUE_MS: u64 = 30_000;

pub(crate) async fn run(alarms: Arc<Alarms>) {
    let watch = || async {
        let mut watcher = Watcher::new();
        let mut senders = NoticeSenders::default();
        loop {
            if let Err(error) = watcher.poll(&alarms, &mut senders).await {
                althing_context::note_error(&error);
                // Reset the watcher: while writes fail, readings cannot be stored, so gaps are not sensor outages.
                watcher = Watcher::new();
            }
            sleep(POLL_INTERVAL).await;
        }
    };
    alarms.node.while_leader(watch).await;
}

/// In-memory state for one uninterrupted period of monitoring.
struct Watcher {
    started: Instant,
    evaluators: BTreeMap<String, RuleEvaluator>,
    /// Timers of waiting alarms, by name.
    timers: BTreeMap<String, Timer>,
    /// For each series: the time of its newest reading at the last poll.
    newest_us: BTreeMap<String, u64>,
}

/// A timer that this node has set.
struct Timer {
    due_ms: u64,
    set_ms: u64,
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
        Self {
            started: Instant::now(),
            evaluators: BTreeMap::new(),
            timers: BTreeMap::new(),
            newest_us: BTreeMap::new(),
        }
    }

    async fn poll(&mut self, alarms: &Arc<Alarms>, senders: &mut NoticeSenders) -> Result<()> {
        let actors = &alarms.actors;
        let previous_us = std::mem::take(&mut self.newest_us);
        let roster = actors.roster(Freshness::Local).await?;
        self.evaluators.retain(|name, _| roster.state(name).is_some_and(|state| !state.removed));
        if roster.alarms.is_empty() || actors.blocker(&roster).is_some() {
            *senders = NoticeSenders::default();
            return Ok(());
        }
        for (name, state) in roster.states() {
            for pending in sender::pending(state) {
                senders.start(alarms, name, &pending.delivery.to, Outbox::Actor);
            }
        }

        let watched = Arc::clone(&roster);
        let sample = alarms
            .node
            .read(Freshness::Local, move |view| sample(view, &watched, &previous_us))
            .await?;
        self.newest_us = sample.newest_us;
        let watched_ms = self.started.elapsed().as_millis() as u64;
        let now = Now { watched_ms, log_ms: alarms.node.log_time_ms()? };
        let mut messages = Vec::new();
        for (name, state) in roster.states() {
            let evaluator = self.evaluators.entry(name.clone()).or_default();
            if let Some(message) = evaluator.evaluate(state, sample.readings.get(name), now) {
                messages.push((name, message));
            }
        }

        if !messages.is_empty() {
            // Confirm quorum first, or the messages could commit late, when they are stale.
            let confirmed =
                timeout(MAJORITY_TIMEOUT, alarms.node.realm.view(Freshness::Linearizable)).await;
            confirmed.map_err(|_| Error::unavailable("realm: no majority answers"))??;
            let results =
                join_all(messages.iter().map(|(name, message)| actors.send(name, message))).await;
            for result in results {
                ignore_rejection(result)?;
            }
        }
        self.set_timers(alarms, now).await
    }

    /// Sets timers for waiting alarms. A new leader sets them all again, in case its predecessor crashed first.
    async fn set_timers(&mut self, alarms: &Alarms, now: Now) -> Result<()> {
        let roster = alarms.actors.roster(Freshness::Local).await?;
        self.timers.retain(|name, timer| {
            let is_current =
                roster.state(name).and_then(|state| state.due_ms()) == Some(timer.due_ms);
            let is_overdue = now.log_ms.saturating_sub(timer.due_ms.max(timer.set_ms)) > OVERDUE_MS;
            is_current && !is_overdue
        });
        for (name, state) in roster.states() {
            if let Some(due_ms) = state.due_ms()
                && !self.timers.contains_key(name)
            {
                ignore_rejection(alarms.actors.set_timer(name, due_ms).await)?;
                self.timers.insert(name.clone(), Timer { due_ms, set_ms: now.log_ms });
            }
        }
        Ok(())
    }
}

/// Reads all watched series. `previous_us` holds their latest timestamps from the previous poll. Blocking.
fn sample(view: &View, roster: &Roster, previous_us: &BTreeMap<String, u64>) -> Result<Sample> {
    let mut sample = Sample::default();
    for (name, state) in roster.states() {
        let Some(rule) = &state.rule else { continue };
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

/// Ignores an actor's rejection, which happens if its rule just changed, so that other alarms are unaffected.
fn ignore_rejection(result: Result<()>) -> Result<()> {
    match result {
        Err(error) if !matches!(error.kind, Kind::Unavailable | Kind::Exhausted) => {
            tracing::info!(%error, "an alarm rejected an update; the next poll decides again");
            Ok(())
        }
        result => result,
    }
}
