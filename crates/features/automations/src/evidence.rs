//! Tracks the last known state and reliability of an automation's series.

use crate::rule::{AutomationRule, Inputs};
use althing_alarms::series::Observation;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// One poll's observation of a series.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Sample {
    pub(crate) observation: Observation,
    /// Whether the age of its value is unknown.
    pub(crate) is_undated: bool,
}

impl From<Observation> for Sample {
    fn from(observation: Observation) -> Self {
        Self { observation, is_undated: false }
    }
}

/// Samples in the order of the rule's series. A problem trigger has exactly one.
pub(crate) type Samples = Inputs<Vec<Sample>>;

/// How reliable a series' state is. Variant names are persisted and must not change.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Trust {
    /// Confirmed by a fresh reading.
    Fresh,
    /// Based only on readings of unknown age, all on the same side of the limit.
    Unverified,
    /// A value of unknown age has crossed the limit, or has ended a silence.
    Doubted,
    Silent,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Side {
    pub(crate) is_met: bool,
    pub(crate) trust: Trust,
}

/// Last known state by series. Omits series that have never reported.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Evidence(Inputs<BTreeMap<String, Side>>);

impl Evidence {
    pub(crate) fn is_empty(&self) -> bool {
        self.all().next().is_none()
    }

    /// Returns the evidence updated with `samples`. `is_on` is the automation's previous state.
    pub(crate) fn updated(&self, rule: &AutomationRule, samples: &Samples, is_on: bool) -> Self {
        let mut new = Self::default();
        for (series, sample) in rule.trigger_series().into_iter().zip(&samples.trigger) {
            // Infer evidence from `is_on` if none is stored, as in old records and for devices without a safe state.
            let implied = (is_on && self.0.trigger.is_empty())
                .then_some(Side { is_met: true, trust: Trust::Unverified });
            let old = self
                .0
                .trigger
                .get(series)
                .copied()
                .or(implied.filter(|_| rule.also_series.is_empty()));
            let side = next(old, *sample, |value| {
                rule.is_met_by(value, old.is_some_and(|old| old.is_met))
            });
            new.0.trigger.extend(side.map(|side| (series.clone(), side)));
        }
        for (condition, sample) in rule.conditions().zip(&samples.condition) {
            let series = &condition.series;
            let own = || rule.conditions().filter(|other| other.series == *series);
            let holds = |value| Some(own().all(|condition| condition.limits().are_met_by(value)));
            let side = next(self.0.condition.get(series).copied(), *sample, holds);
            new.0.condition.extend(side.map(|side| (series.clone(), side)));
        }
        new
    }

    /// Lowers every fresh series to `trust`, until its next fresh value.
    pub(crate) fn demote(&mut self, trust: Trust) {
        let sides = self.0.trigger.values_mut().chain(self.0.condition.values_mut());
        for side in sides.filter(|side| side.trust == Trust::Fresh) {
            side.trust = trust;
        }
    }

    /// Whether this series of the trigger was last seen beyond the limit.
    pub(crate) fn is_met(&self, series: &str) -> Option<bool> {
        self.0.trigger.get(series).map(|side| side.is_met)
    }

    /// The series of the trigger that are beyond the limit.
    pub(crate) fn met(&self) -> impl Iterator<Item = &String> {
        self.0.trigger.iter().filter(|(_, side)| side.is_met).map(|(series, _)| series)
    }

    /// The first series with this `trust`.
    pub(crate) fn with(&self, trust: Trust) -> Option<&String> {
        self.all().find(|(_, side)| side.trust == trust).map(|(series, _)| series)
    }

    /// Whether devices must be in their safe state, because a sensor cannot be relied on.
    pub(crate) fn calls_for_caution(&self) -> bool {
        self.with(Trust::Silent).or(self.with(Trust::Doubted)).is_some()
    }

    /// A series that must send a fresh value before the state `is_on` may take a device out of its safe state.
    pub(crate) fn awaited<'a>(
        &'a self,
        rule: &'a AutomationRule,
        is_on: bool,
    ) -> Option<&'a String> {
        let Inputs { trigger, condition } = &self.0;
        let is_fresh = |side: &Side| side.trust == Trust::Fresh;
        let is_triggered = trigger.is_empty() || self.met().next().is_some();
        // One fresh series is enough, since sensors that only report changes may be quiet for months.
        let is_proof = |side: &Side| is_fresh(side) && (side.is_met || !(is_on && is_triggered));
        if let Some(first) = rule.trigger_series().first()
            && !trigger.values().any(is_proof)
        {
            return self.met().next().or(Some(*first));
        }
        // Conditions matter only while the trigger is met: all of them if they hold, and otherwise those that fail.
        let is_open = |series: &&String| {
            condition.get(*series).is_none_or(|side| !is_fresh(side) && side.is_met == is_on)
        };
        rule.conditions().map(|it| &it.series).find(is_open).filter(|_| is_on || is_triggered)
    }

    fn all(&self) -> impl Iterator<Item = (&String, &Side)> {
        self.0.trigger.iter().chain(&self.0.condition)
    }
}

/// Updates a series' state from `sample`. `meets` returns `None` if there is no limit and every value is an event.
fn next(old: Option<Side>, sample: Sample, meets: impl Fn(f64) -> Option<bool>) -> Option<Side> {
    let value = match sample.observation {
        Observation::Value(value) => value,
        Observation::Pressed(_) | Observation::Released => {
            return Some(Side { is_met: false, trust: Trust::Fresh });
        }
        Observation::Silent => {
            return Some(Side { is_met: old.is_some_and(|old| old.is_met), trust: Trust::Silent });
        }
        Observation::Unknown => return old,
    };
    let is_met = meets(value);
    let trust = match old {
        _ if !sample.is_undated => Trust::Fresh,
        None => Trust::Unverified,
        Some(old) if old.trust != Trust::Silent && Some(old.is_met) == is_met => old.trust,
        Some(_) => Trust::Doubted,
    };
    Some(Side { is_met: is_met.unwrap_or(false), trust })
}
