//! While this node leads: evaluates the automations twice a second, and starts their pending actions.

use crate::Automations;
use crate::automation::Automation;
use crate::decision::LastActions;
use crate::rule::{Inputs, When};
use crate::runner::Runners;
use crate::sensor::{Sensor, Sight};
use althing_alarms::ProblemSubscription;
use althing_alarms::series::{Now, Observation};
use althing_context::records::Changes;
use althing_protocol::Result;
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
            let Observed { sight, condition, mut sensors } =
                self.observe(&old, sensors, now).await?;
            let mut new = old.clone();
            new.evaluate(
                Inputs { trigger: sight.observation, condition },
                &last_actions,
                now.log_ms,
            );
            let mut is_dealt_with = new == old;
            if !is_dealt_with {
                new.state.memory.seen_us = sight.seen_us.or(old.state.memory.seen_us);
                match self.store(&name, &old, &new).await {
                    Ok(is_stored) => is_dealt_with = is_stored,
                    Err(error) => result = result.and(Err(error)),
                }
            }
            if is_dealt_with {
                sensors.trigger.mark_seen(&sight);
            }
            self.sensors.insert(name.clone(), sensors);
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
        &self,
        automation: &Automation,
        mut sensors: Inputs<Sensor>,
        now: Now,
    ) -> Result<Observed> {
        let owned = automation.clone();
        let read_series = move |view: &View| {
            let sight = sensors.trigger.observe_trigger(view, &owned, now);
            let condition = sensors.condition.observe_condition(view, &owned, now);
            Ok(Observed { sight, condition, sensors })
        };
        let mut observed = self.automations.node.read(Freshness::Local, read_series).await?;
        if let When::Problem { id } = &automation.rule.when
            && let Some(problems) = &self.problems
        {
            observed.sight.observation = problems.observe(id.as_deref().unwrap_or_default());
        }
        Ok(observed)
    }

    /// If a person or a runner has changed the automation in the meantime, this stores nothing and returns false. The next
    /// poll then decides again.
    async fn store(&self, name: &str, old: &Automation, new: &Automation) -> Result<bool> {
        let mut plan = |current: Option<Automation>| {
            if current.as_ref() == Some(old) { Some(new.clone()) } else { current }
        };
        Ok(self.automations.records.replace(name, &mut plan).await?.as_ref() == Some(new))
    }
}

/// The inputs of one automation at one poll, and the sensors to keep for the next.
struct Observed {
    sight: Sight,
    condition: Observation,
    sensors: Inputs<Sensor>,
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
