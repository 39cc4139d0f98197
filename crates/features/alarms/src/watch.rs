//! While this node leads: tells the actors the changes of their series, sets their timers, and starts senders.

use crate::actors::Roster;
use crate::data::State;
use crate::evaluator::{Now, RuleEvaluator};
use crate::{Alarms, sender::NoticeSenders};
use althing_protocol::{Error, Kind, Result};
use althing_readings::Reading;
use althing_realm::{Freshness, blocking};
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
}

impl WatchState {
    fn new() -> Self {
        Self { began: Instant::now(), evaluators: BTreeMap::new(), timers: BTreeMap::new() }
    }

    async fn look(&mut self, alarms: &Arc<Alarms>, senders: &mut NoticeSenders) -> Result<()> {
        let actors = &alarms.actors;
        let roster = actors.roster(Freshness::Local).await?;
        self.evaluators.retain(|name, _| roster.state(name).is_some_and(|state| !state.removed));
        if roster.alarms.is_empty() || actors.hindrance(&roster).is_some() {
            *senders = NoticeSenders::default();
            return Ok(());
        }
        senders.dispatch(alarms, &roster);
        let readings = readings(alarms, &roster).await?;
        let now =
            Now { watched_ms: self.began.elapsed().as_millis() as u64, log_ms: actors.now_ms()? };
        let mut news = Vec::new();
        for (name, state) in roster.states() {
            let Some(rule) = &state.rule else { continue };
            let new = || RuleEvaluator::new(rule.condition.clone());
            let evaluator = self.evaluators.entry(name.clone()).or_insert_with(new);
            news.extend(
                evaluator.look(state, readings.get(name), now).map(|message| (name, message)),
            );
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
        let due_ms = |state: &Arc<State>| state.due_ms();
        self.timers.retain(|name, (set_due_ms, set_ms)| {
            let is_overdue = now.log_ms.saturating_sub((*set_due_ms).max(*set_ms)) > OVERDUE_MS;
            roster.state(name).and_then(due_ms) == Some(*set_due_ms) && !is_overdue
        });
        for (name, state) in roster.states() {
            if let Some(due_ms) = due_ms(state).filter(|_| !self.timers.contains_key(name)) {
                unless_refused(alarms.actors.set_timer(name, due_ms).await)?;
                self.timers.insert(name.clone(), (due_ms, now.log_ms));
            }
        }
        Ok(())
    }
}

/// The newest reading for each alarm whose series has one.
async fn readings(alarms: &Alarms, roster: &Arc<Roster>) -> Result<BTreeMap<String, Reading>> {
    let (view, roster) = (alarms.actors.realm.view(Freshness::Local).await?, Arc::clone(roster));
    blocking(move || {
        let mut readings = BTreeMap::new();
        for (name, state) in roster.states() {
            if let Some(series) =
                state.rule.as_ref().and_then(|it| it.condition.series.parse().ok())
            {
                readings.extend(
                    althing_readings::reading(&view, &series)?.map(|it| (name.clone(), it)),
                );
            }
        }
        Ok(readings)
    })
    .await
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
