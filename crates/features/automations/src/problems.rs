//! Reports automation faults as problems.

use crate::automation::Automation;
use crate::evidence::Trust;
use crate::rule::When;
use crate::wiring::{House, Wiring};
use crate::{Automations, acting, device, patterns};
use althing_context::{Problem, records::NAME_BYTES_MAX, titles::TitleKind};
use althing_mqtt::{Deafness, Reception};
use althing_operations::text::on_one_line;
use althing_protocol::Result;
use althing_realm::{Freshness, Realm, View, now_us};
use std::{collections::BTreeMap, sync::Arc};

/// Collects device problems, followed by automation problems.
pub(crate) async fn all(automations: &Automations) -> Result<Vec<Problem>> {
    let house = Arc::new(House::read(automations, Freshness::Local).await?);
    let deaf = deaf_rules(automations, &house).await?;
    let mut faults = BTreeMap::new();
    for (name, automation) in &house.rules {
        let is_denied = acting::denial(automations, automation).is_some();
        let is_deaf = deaf.contains_key(name).then_some(Fault::Deaf);
        let fault =
            automation.fault(is_denied).or(is_deaf).or_else(|| automation.weakness(&house.wiring));
        faults.extend(fault.map(|fault| (name.clone(), fault)));
    }
    let realm = Arc::clone(&automations.node.realm);
    let read = move |view: &View| {
        let mut problems = device::problems::all(&realm, view, &house)?;
        for (name, fault) in faults {
            problems.push(fault.problem(&name, TitleKind::Automation.get(view, &name)?.as_deref()));
        }
        Ok(problems)
    };
    let mut problems = automations.node.read(Freshness::Local, read).await?;
    for name in automations.records.unreadable(Freshness::Local).await? {
        // Sanitise the name, since a manually written key can contain anything.
        let name = on_one_line(&name, NAME_BYTES_MAX);
        problems.push(Problem::unreadable(
            format!("automation-{name}"),
            &format!("The automation {name}"),
        ));
    }
    if !automations.devices.unreadable(Freshness::Local).await?.is_empty() {
        problems.push(Problem::unreadable("device-unreadable", "The safe state of a device"));
    }
    Ok(problems)
}

/// Finds automations that may be missing readings. Each message gives the series, cause and fix.
pub(crate) async fn deaf_rules(
    automations: &Automations,
    house: &Arc<House>,
) -> Result<BTreeMap<String, String>> {
    let is_cut_off = !house.rules.is_empty() && automations.mqtt.is_cut_off(now_us()).await?;
    let house = Arc::clone(house);
    let realm = Arc::clone(&automations.node.realm);
    let read = move |view: &View| {
        let reception = Reception::read(view)?;
        let mut deaf = BTreeMap::new();
        for (name, automation) in house.rules.iter().filter(|(_, automation)| !automation.is_paused)
        {
            let is_input = |series: &&String| house.wiring.kind_of(series).is_some();
            let mut unheard = None;
            for series in automation.rule.all_series().into_iter().filter(is_input) {
                let cause = is_cut_off.then_some(Deafness::Undelivered).or(reception.deafness(
                    view,
                    series,
                    now_us(),
                )?);
                // Every restart causes a gap, so only report it for rules that control a device with a safe state.
                let cause = cause.filter(|cause| {
                    *cause != Deafness::Gap || house.wiring.is_safe_when_on(automation).is_some()
                });
                deaf.extend(
                    cause.map(|cause| (name.clone(), format!("{series} {}", cause.explanation()))),
                );
                if althing_readings::reading(view, &series.parse()?)?.is_none() {
                    unheard = Some(format!(
                        "{series} has never sent a message; trigger it once, and check its topic with `althing mqtt`"
                    ));
                }
            }
            if let Some(warning) = unheard.or(left_out(&realm, view, &house.wiring, automation)?) {
                deaf.entry(name.clone()).or_insert(warning);
            }
        }
        Ok(deaf)
    };
    automations.node.read(Freshness::Local, read).await
}

/// Warns of a series that matches a wildcard of `automation`, but cannot join it. Blocks.
fn left_out(
    realm: &Realm,
    view: &View,
    wiring: &Wiring,
    automation: &Automation,
) -> Result<Option<String>> {
    let privacy = realm.privacy()?;
    for pattern in &automation.patterns {
        let expanded = automation.expanded(realm, view, &wiring.inputs)?;
        let watched = expanded.rule.trigger_series();
        let is_missing = |series: &str| {
            watched.iter().all(|other| *other != series)
                && !privacy.is_private(&althing_readings::need(series).path)
        };
        if !patterns::find(view, &wiring.inputs, pattern, is_missing)?.is_empty() {
            return Ok(Some(format!(
                "{pattern} matches a sensor that the rule cannot include, for its unit, its kind, its author's rights or the \
                 number of series; give that sensor its own rule"
            )));
        }
    }
    Ok(None)
}

impl Automation {
    /// Returns a fault that degrades the automation without stopping it.
    fn weakness(&self, wiring: &Wiring) -> Option<Fault> {
        if self.is_paused || wiring.is_one_off(self) {
            return None;
        }
        if wiring.is_safe_when_on(self).is_some() {
            return self.state.memory.evidence.with(Trust::Doubted).map(|_| Fault::Undated);
        }
        let has_unknown_device = self
            .rule
            .actions_for(false)
            .iter()
            .any(|it| it.is_message() && self.switching(it).is_none());
        let is_left_to_default =
            matches!(self.rule.when, When::Limit { .. }) && self.rule.silent.is_none();
        (has_unknown_device && is_left_to_default).then_some(Fault::NoSafeState)
    }

    /// Returns the fault that stops the automation from working, unless it is paused.
    pub(crate) fn fault(&self, is_denied: bool) -> Option<Fault> {
        if self.is_paused {
            None
        } else if is_denied {
            Some(Fault::Denied)
        } else if self.state.is_stopped {
            Some(Fault::Loop)
        } else if self.state.failure.is_some() {
            Some(Fault::Failing)
        } else {
            self.state.has_silent_series.then_some(Fault::Silent)
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Fault {
    Denied,
    Loop,
    Failing,
    Silent,
    Deaf,
    Undated,
    NoSafeState,
}

impl Fault {
    /// Builds the problem. It only names the automation, since all status readers see the same text.
    pub(crate) fn problem(self, name: &str, title: Option<&str>) -> Problem {
        const FIND_OUT: &str = "Find out why, then fix the cause or set the automation again.";
        let (fault, reason, remedy) = match self {
            Self::Denied => (
                "can no longer switch",
                "Its author has lost the right to run it. Its device is kept in its safe state, or stays as it is if it has none.",
                "Read its rule, then take it over or remove it.",
            ),
            Self::Loop => {
                ("is stopped", "It and another automation keep triggering each other.", FIND_OUT)
            }
            Self::Failing => (
                "cannot run its action",
                "Its action keeps failing. The leader keeps trying.",
                FIND_OUT,
            ),
            Self::Silent => (
                "gets no readings",
                "A sensor that it depends on is offline or silent. Any of its devices that has a safe state is kept there.",
                "Check the sensor.",
            ),
            Self::Deaf => (
                "may not hear its sensor",
                "A sensor has never been heard, or a message of it may get lost.",
                "Trigger the sensor once. If that does not help, find out why.",
            ),
            Self::Undated => (
                "is waiting for a fresh reading",
                "The last value of a sensor has an unknown age, so its device is kept in its safe state.",
                "Wait for the sensor's next report, or make it report.",
            ),
            Self::NoSafeState => (
                "switches a device without a safe state",
                "If its sensor dies, it runs its second action. That stops a heater, but may open a valve.",
                "Record the switch with `althing mqtt add`, and name its safe state. Or set the rule again, and say what \
                 it does in silence (--silent).",
            ),
        };
        let title = format!("The automation {} {fault}", title.unwrap_or(name));
        let problem = Problem::new(format!("automation-{name}"), title, reason, remedy);
        problem.command(format!("althing automation show {name}"))
    }
}
