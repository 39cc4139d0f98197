//! While this node leads: evaluates the automations twice a second, and starts their pending actions.

use crate::Automations;
use crate::automation::Automation;
use crate::decision::LastActions;
use crate::rule::{Inputs, When};
use crate::runner::Runners;
use althing_alarms::ProblemSubscription;
use althing_alarms::series::{Now, Observation, SeriesObserver};
use althing_context::records::Changes;
use althing_protocol::Result;
use althing_readings::Reading;
use althing_realm::{Freshness, View};
use std::{collections::BTreeMap, sync::Arc, time::Duration};
use tokio::time::{Instant, sleep};

pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(500);

pub(crate) async fn run(automations: Arc<Automations>) {
    // The runners outlive a term, so that a deposed leader still records its last attempt.
    let runners = Runners::default();
    let lead = || async {
        let mut term = Term::new(&automations, &runners);
        loop {
            if let Err(error) = term.poll().await {
                althing_context::note_error(&error);
            }
            sleep(POLL_INTERVAL).await;
        }
    };
    automations.node.while_leader(lead).await;
}

/// What this node remembers during one term as leader.
struct Term<'a> {
    automations: &'a Arc<Automations>,
    runners: &'a Runners,
    started: Instant,
    changes: Changes<'a, Automation>,
    /// By the name of the automation.
    sensors: BTreeMap<String, Inputs<Sensor>>,
    /// Present while a rule watches problems.
    problems: Option<ProblemSubscription>,
}

impl<'a> Term<'a> {
    fn new(automations: &'a Arc<Automations>, runners: &'a Runners) -> Self {
        Self {
            automations,
            runners,
            started: Instant::now(),
            changes: automations.records.subscribe(),
            sensors: BTreeMap::new(),
            problems: None,
        }
    }

    /// Evaluates each active automation once. If there are no automations, first waits for one.
    async fn poll(&mut self) -> Result<()> {
        let Automations { node, records, alarms, .. } = &**self.automations;
        // Only the automations that this poll evaluates keep their sensors.
        let mut known_sensors = std::mem::take(&mut self.sensors);
        let mut all = records.all(Freshness::Local).await?;
        while all.is_empty() {
            known_sensors.clear();
            self.problems = None;
            self.changes.changed().await?;
            all = records.all(Freshness::Local).await?;
        }

        if all.values().any(|automation| automation.rule.watches_problems()) {
            self.problems.get_or_insert_with(|| alarms.subscribe_to_problems());
        } else {
            self.problems = None;
        }
        let last_actions = last_actions(all.values());
        let watched_ms = self.started.elapsed().as_millis() as u64;
        let now = Now { watched_ms, log_ms: node.log_time_ms()? };

        // A write that fails for one automation must not hold up the others.
        let mut result = Ok(());
        for (name, old) in all {
            if !old.is_active() {
                continue;
            }
            let sensors = known_sensors.remove(&name).unwrap_or_default();
            let inputs = self.observe(&name, &old, sensors, now).await?;
            let mut new = old.clone();
            new.evaluate(inputs, &last_actions, now.log_ms);
            if new != old {
                result = result.and(self.store(&name, &old, &new).await);
            }
            if new.state.is_stopped {
                for partner in &new.state.memory.echoes.partners {
                    let stopped =
                        records.update(partner, |other| other.state.stop(&name, now.log_ms));
                    result = result.and(stopped.await);
                }
            }
            if new.state.is_pending {
                self.runners.start(self.automations, name);
            }
        }
        result
    }

    async fn observe(
        &mut self,
        name: &str,
        automation: &Automation,
        mut sensors: Inputs<Sensor>,
        now: Now,
    ) -> Result<Inputs<Observation>> {
        let owned = automation.clone();
        let read_series = move |view: &View| {
            let series = owned.rule.series();
            let units = &owned.units;
            let would_react = |value| owned.would_react_to(value);
            let trigger = sensors.trigger.observe(
                view,
                series.trigger,
                &units.trigger,
                Some(&would_react),
                now,
            );
            let condition =
                sensors.condition.observe(view, series.condition, &units.condition, None, now);
            Ok((Inputs { trigger, condition }, sensors))
        };
        let (mut inputs, sensors) =
            self.automations.node.read(Freshness::Local, read_series).await?;
        self.sensors.insert(name.to_owned(), sensors);
        if let When::Problem { id } = &automation.rule.when
            && let Some(problems) = &self.problems
        {
            inputs.trigger = problems.observe(id.as_deref().unwrap_or_default());
        }
        Ok(inputs)
    }

    /// If a person or a runner has changed the automation in the meantime, this stores nothing, and the next poll decides
    /// again.
    async fn store(&self, name: &str, old: &Automation, new: &Automation) -> Result<()> {
        let mut plan = |current: Option<Automation>| {
            if current.as_ref() == Some(old) { Some(new.clone()) } else { current }
        };
        self.automations.records.replace(name, &mut plan).await.map(drop)
    }
}

pub(crate) fn last_actions<'a>(all: impl IntoIterator<Item = &'a Automation>) -> LastActions {
    let mut last_actions = LastActions::new();
    for automation in all {
        if let Some(switch) = automation.state.last_switch {
            last_actions.insert(automation.rule.name.clone(), switch.at_ms);
        }
    }
    last_actions
}

/// Follows one series of one automation.
#[derive(Default)]
struct Sensor {
    observer: SeriesObserver,
    /// The time of the newest reading at the last poll.
    last_reading_us: Option<u64>,
}

impl Sensor {
    /// Observes the newest value. But if a value since the last poll passes `must_not_miss`, that one counts, even if a
    /// newer one has replaced it. Blocks.
    fn observe(
        &mut self,
        view: &View,
        series: Option<&String>,
        unit: &str,
        must_not_miss: Option<&dyn Fn(f64) -> bool>,
        now: Now,
    ) -> Observation {
        let Some(Ok(series)) = series.map(|series| series.parse()) else {
            return Observation::Unknown;
        };
        let Ok(mut reading) = althing_readings::reading(view, &series) else {
            return Observation::Unknown;
        };
        let previous_us = self.last_reading_us;
        self.last_reading_us = reading.as_ref().map(|newest| newest.time_us);
        if let Some(must_not_miss) = must_not_miss
            && let Some(newest) = &reading
            && let Some(previous_us) = previous_us
            && previous_us < newest.time_us
        {
            let is_wanted = |past: &Reading| past.value_in(unit).is_some_and(must_not_miss);
            if let Ok(Some(brief)) = newest.find_since(view, previous_us, is_wanted) {
                reading = Some(brief);
            }
        }
        self.observer.observe(unit, reading.as_ref(), now)
    }
}
