//! While this node leads: tells the actors the changes of their series, sets their timers, and starts senders.

use crate::Alarms;
use crate::actors::Roster;
use crate::evaluator::{Now, RuleEvaluator, is_beyond};
use crate::sender::{NoticeSenders, Outbox, owed};
use althing_protocol::{Error, Kind, Result};
use althing_readings::Reading;
use althing_realm::{Freshness, View, blocking};
use futures::future::join_all;
use std::{collections::BTreeMap, sync::Arc, time::Duration};
use tokio::time::{Instant, sleep, timeout};

/// From one look at the readings to the next. The cost grows with the alarms, and not with the readings.
pub(crate) const LOOK: Duration = Duration::from_millis(500);
/// A leader hears from a majority within this time.
const CONFIRM: Duration = Duration::from_secs(5);
/// A timer that is so late is set again: a deposed leader may have replaced it.
const OVERDUE_MS: u64 = 30_000;

pub(crate) async fn run(alarms: Arc<Alarms>) {
    let watch = || async {
        let (mut watch_state, mut senders) = (WatchState::new(), NoticeSenders::default());
        loop {
            // A realm that takes no writes takes no readings either. Their silence says nothing.
            if let Err(error) = watch_state.look(&alarms, &mut senders).await {
                althing_context::note_error(&error);
                watch_state = WatchState::new();
            }
            sleep(LOOK).await;
        }
    };
    alarms.node.while_leader(watch).await;
}

/// The memory of one unbroken time of watching.
struct WatchState {
    began: Instant,
    evaluators: BTreeMap<String, RuleEvaluator>,
    /// For each waiting alarm: the time that its timer has, and when this node set the timer.
    timers: BTreeMap<String, (u64, u64)>,
    /// For each series: the time of its newest reading at the last look.
    seen_us: BTreeMap<String, u64>,
}

impl WatchState {
    fn new() -> Self {
        let (evaluators, timers, seen_us) = Default::default();
        Self { began: Instant::now(), evaluators, timers, seen_us }
    }

    async fn look(&mut self, alarms: &Arc<Alarms>, senders: &mut NoticeSenders) -> Result<()> {
        let (actors, seen_us) = (&alarms.actors, std::mem::take(&mut self.seen_us));
        let roster = actors.roster(Freshness::Local).await?;
        self.evaluators.retain(|name, _| roster.state(name).is_some_and(|state| !state.removed));
        if roster.alarms.is_empty() || actors.hindrance(&roster).is_some() {
            *senders = NoticeSenders::default();
            return Ok(());
        }
        for (name, state) in roster.states() {
            owed(state).for_each(|(_, _, it)| senders.start(alarms, name, &it.to, Outbox::Actor));
        }
        let (view, watched) = (actors.realm.view(Freshness::Local).await?, Arc::clone(&roster));
        let (readings, seen_us) = blocking(move || readings(&view, &watched, &seen_us)).await?;
        self.seen_us = seen_us;
        let now =
            Now { watched_ms: self.began.elapsed().as_millis() as u64, log_ms: actors.now_ms()? };
        let mut news = Vec::new();
        for (name, state) in roster.states() {
            let evaluator = self.evaluators.entry(name.clone()).or_default();
            let message = evaluator.look(state, readings.get(name), now);
            news.extend(message.map(|message| (name, message)));
        }
        if !news.is_empty() {
            // Without a majority the news would wait in the log, and arrive when it is no longer true.
            let confirmed = timeout(CONFIRM, actors.realm.view(Freshness::Linearizable)).await;
            confirmed.map_err(|_| Error::unavailable("realm: no majority answers"))??;
            let told =
                join_all(news.iter().map(|(name, message)| actors.tell(name, message))).await;
            told.into_iter().try_for_each(unless_refused)?;
        }
        self.set_timers(alarms, now).await
    }

    /// A new leader sets each timer again, because the last leader may have died before it did.
    async fn set_timers(&mut self, alarms: &Alarms, now: Now) -> Result<()> {
        let roster = alarms.actors.roster(Freshness::Local).await?;
        self.timers.retain(|name, (set_due_ms, set_ms)| {
            let is_overdue = now.log_ms.saturating_sub((*set_due_ms).max(*set_ms)) > OVERDUE_MS;
            roster.state(name).and_then(|state| state.due_ms()) == Some(*set_due_ms) && !is_overdue
        });
        for (name, state) in roster.states() {
            if let Some(due_ms) = state.due_ms().filter(|_| !self.timers.contains_key(name)) {
                unless_refused(alarms.actors.set_timer(name, due_ms).await)?;
                self.timers.insert(name.clone(), (due_ms, now.log_ms));
            }
        }
        Ok(())
    }
}

/// The reading that decides for each alarm whose series has one, and the next `seen_us`. Blocks.
fn readings(
    view: &View,
    roster: &Roster,
    seen_us: &BTreeMap<String, u64>,
) -> Result<(BTreeMap<String, Reading>, BTreeMap<String, u64>)> {
    let (mut readings, mut newest_us) = (BTreeMap::new(), BTreeMap::new());
    for (name, state) in roster.states() {
        let Some(rule) = &state.rule else { continue };
        let Ok(series) = rule.condition.series.parse() else { continue };
        let Some(newest) = althing_readings::reading(view, &series)? else { continue };
        newest_us.insert(newest.series.clone(), newest.time_us);
        // Without a wait, a value counts even if the next one came before this look.
        let brief = match seen_us.get(&newest.series) {
            Some(&us) if rule.for_ms == 0 && us < newest.time_us => {
                newest.find_since(view, us, |past| is_beyond(past, &rule.condition))?
            }
            _ => None,
        };
        readings.insert(name.clone(), brief.unwrap_or(newest));
    }
    Ok((readings, newest_us))
}

/// An actor refuses news if a person has just changed its rule. That must not disturb the other alarms.
fn unless_refused(told: Result<()>) -> Result<()> {
    match told {
        Err(error) if !matches!(error.kind, Kind::Unavailable | Kind::Exhausted) => {
            tracing::info!(%error, "an alarm did not take the news; the next look decides anew");
            Ok(())
        }
        told => told,
    }
}
