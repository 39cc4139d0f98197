//! The leader's automation loop: evaluates rules twice a second, starts pending actions and controls devices.

use crate::Automations;
use crate::automation::Automation;
use crate::decision::{LastActions, Situation};
use crate::device::{Controller, Reports};
use crate::rule::When;
use crate::sensor::{PolledSamples, Scene, Sensors};
use crate::wiring::{House, Wiring};
use althing_alarms::ProblemSubscription;
use althing_alarms::series::Now;
use althing_context::{Wake, Worker, note_error};
use althing_mqtt::Reception;
use althing_protocol::Result;
use althing_realm::{Freshness, View};
use std::{collections::BTreeMap, sync::Arc, time::Duration};
use tokio::time::Instant;

pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(500);
const EAGER_INTERVAL: Duration = Duration::from_millis(100);

/// Evaluates the rules during one term as leader.
pub(crate) struct Watcher {
    automations: Arc<Automations>,
    /// Present once the requests from before the last recovery have been ended.
    term: Option<Term>,
}

impl Watcher {
    pub(crate) fn new(automations: Arc<Automations>) -> Self {
        Self { automations, term: None }
    }
}

impl Worker for Watcher {
    async fn round(&mut self) -> Result<Wake> {
        let Automations { records, devices, .. } = &*self.automations;
        let term = match &mut self.term {
            Some(term) => term,
            None => self.term.insert(Term::begin(&self.automations).await?),
        };
        let stored = records.all(Freshness::Local).await?;
        let is_idle = stored.is_empty() && devices.all(Freshness::Local).await?.is_empty();
        // A failure of one rule or device must not slow down the others.
        if let Err(error) = term.poll(stored).await {
            note_error(&error);
        }
        Ok(match term.controller.is_eager() {
            _ if is_idle => Wake::OnChange(POLL_INTERVAL),
            true => Wake::After(EAGER_INTERVAL),
            false => Wake::After(POLL_INTERVAL),
        })
    }
}

/// In-memory state for one term as leader.
struct Term {
    automations: Arc<Automations>,
    started: Instant,
    /// Sensor state by automation name.
    sensors: BTreeMap<String, Sensors>,
    controller: Controller,
    /// Present while a rule watches problems.
    problems: Option<ProblemSubscription>,
}

impl Term {
    async fn begin(automations: &Arc<Automations>) -> Result<Self> {
        let controller = Controller::new(&automations.devices.all(Freshness::Linearizable).await?);
        crate::recovery::settle(automations).await?;
        Ok(Self {
            automations: Arc::clone(automations),
            started: Instant::now(),
            sensors: BTreeMap::new(),
            controller,
            problems: None,
        })
    }

    /// Evaluates each active automation once, and then each device.
    async fn poll(&mut self, stored: BTreeMap<String, Automation>) -> Result<()> {
        let automations = Arc::clone(&self.automations);
        let Automations { node, alarms, .. } = &*automations;
        if stored.values().any(|automation| automation.rule.watches_problems()) {
            self.problems.get_or_insert_with(|| alarms.subscribe_to_problems());
        } else {
            self.problems = None;
        }
        let last_actions = &last_actions(stored.values());
        let watched_ms = self.started.elapsed().as_millis() as u64;
        let now_ms = node.log_time_ms();
        let Observed { mut house, sights, reports } =
            self.observe(stored.clone(), Now { watched_ms, log_ms: now_ms }).await?;

        // A write that fails for one automation must not hold up the others.
        let mut result = Ok(());
        for (name, mut sights) in sights {
            let Some(new) = house.rules.get_mut(&name) else { continue };
            if let When::Problem { id } = &new.rule.when
                && let Some(problems) = &self.problems
            {
                sights.samples.trigger =
                    vec![problems.observe(id.as_deref().unwrap_or_default()).into()];
            }
            let is_safe_when_on = house.wiring.is_safe_when_on(new);
            new.evaluate(&sights.samples, Situation { last_actions, is_safe_when_on, now_ms });
            result = result.and(self.conclude(&name, &stored[&name], new, &sights, now_ms).await);
        }
        result.and(self.controller.poll(&automations, &house, reports, now_ms).await)
    }

    /// Reads all series at the same log index.
    async fn observe(
        &mut self,
        mut rules: BTreeMap<String, Automation>,
        now: Now,
    ) -> Result<Observed> {
        let wiring = Wiring::read(&self.automations, Freshness::Local).await?;
        let mut sensors = std::mem::take(&mut self.sensors);
        sensors.retain(|name, _| rules.get(name).is_some_and(Automation::is_active));
        let reported_us = self.controller.seen_us.clone();
        let read = move |view: &View| {
            let scene = Scene { view, wiring: &wiring, reception: &Reception::read(view)?, now };
            let mut sights = BTreeMap::new();
            for (name, automation) in &mut rules {
                wiring.connect(automation);
                if automation.is_active() {
                    sights.insert(
                        name.clone(),
                        sensors.entry(name.clone()).or_default().observe(&scene, automation),
                    );
                }
            }
            let reports = Reports::read(&scene, &reported_us)?;
            Ok((Observed { house: House { wiring, rules }, sights, reports }, sensors))
        };
        let (observed, sensors) = self.automations.node.read(Freshness::Local, read).await?;
        self.sensors = sensors;
        Ok(observed)
    }

    /// Stores an evaluated automation, and starts its actions. If a person or a runner has changed it in the meantime,
    /// the next poll decides again.
    async fn conclude(
        &mut self,
        name: &str,
        old: &Automation,
        new: &mut Automation,
        sights: &PolledSamples,
        now_ms: u64,
    ) -> Result<()> {
        let records = &self.automations.records;
        if new != old {
            new.state.memory.seen_us.extend(sights.seen_us.clone());
        }
        if records.swap(name, old, new).await?
            && let Some(sensors) = self.sensors.get_mut(name)
        {
            sensors.mark_seen(sights);
        }
        if new.state.is_pending {
            self.automations.runners.start(&self.automations, name.to_owned());
        }
        for partner in new.state.memory.echoes.partners.iter().filter(|_| new.state.is_stopped) {
            records.update(partner, |other| other.state.stop(name, now_ms)).await?;
        }
        Ok(())
    }
}

/// The inputs of one poll.
struct Observed {
    house: House,
    /// Samples for each active automation, by name.
    sights: BTreeMap<String, PolledSamples>,
    reports: Reports,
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
