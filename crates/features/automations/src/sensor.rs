//! Reads the series that an automation watches.
//!
//! The leader polls twice a second, and failover can take seconds, so the latest reading alone could miss a brief leak
//! or a double press. Intermediate values are read from the history.

use crate::automation::Automation;
use crate::evidence::{Sample, Samples};
use crate::rule::Inputs;
use crate::wiring::Wiring;
use althing_alarms::series::{Now, Observation, SeriesObserver};
use althing_mqtt::{Deafness, InputKind, PRESS_AGE_US_MAX, Reception};
use althing_protocol::Result;
use althing_readings::Reading;
use althing_realm::{View, now_us};
use std::collections::BTreeMap;

/// If more presses than this are waiting, the oldest are skipped. A faulty button must not queue hours of actions.
const PRESSES_MAX: usize = 16;
/// Stored timestamps further in the future than this are treated as clock errors.
const AHEAD_MS_MAX: u64 = 60_000;

/// The realm state used for one poll.
pub(crate) struct Scene<'a> {
    pub(crate) view: &'a View,
    pub(crate) wiring: &'a Wiring,
    pub(crate) reception: &'a Reception,
    pub(crate) now: Now,
}

/// An automation's sensor state, by series.
#[derive(Default)]
pub(crate) struct Sensors(Inputs<BTreeMap<String, Sensor>>);

/// One poll's samples for an automation.
#[derive(Default)]
pub(crate) struct PolledSamples {
    pub(crate) samples: Samples,
    /// Per-series cursors to store once these samples are processed.
    pub(crate) seen_us: BTreeMap<String, u64>,
}

impl Sensors {
    /// Samples the latest condition values and the next unprocessed trigger values. Blocking.
    pub(crate) fn observe(&mut self, scene: &Scene<'_>, automation: &Automation) -> PolledSamples {
        let rule = &automation.rule;
        let Inputs { trigger, condition } = &mut self.0;
        let watched = rule.all_series();
        trigger.retain(|series, _| watched.contains(&series));
        condition.retain(|series, _| watched.contains(&series));
        let mut sights = PolledSamples::default();
        for series in rule.trigger_series() {
            let sight = trigger.entry(series.clone()).or_default().look(scene, automation, series);
            let PolledSample { sample, seen_us } =
                sight.unwrap_or(PolledSample::pending(Observation::Unknown));
            sights.samples.trigger.push(sample);
            sights.seen_us.extend(seen_us.map(|us| (series.clone(), us)));
        }
        for series in rule.conditions().map(|condition| &condition.series) {
            let sensor = condition.entry(series.clone()).or_default();
            let sample = newest(scene, series)
                .and_then(|it| sensor.sample(scene, automation, series, it.as_ref()));
            sights.samples.condition.push(sample.unwrap_or(Observation::Unknown.into()));
        }
        sights
    }

    pub(crate) fn mark_seen(&mut self, sights: &PolledSamples) {
        for (series, sensor) in &mut self.0.trigger {
            sensor.seen_us = sights.seen_us.get(series).copied().or(sensor.seen_us);
        }
    }
}

#[derive(Default)]
struct Sensor {
    observer: SeriesObserver,
    /// In-memory version of `Memory::seen_us`. It also advances past values with no effect, which are not worth a
    /// write.
    seen_us: Option<u64>,
}

struct PolledSample {
    sample: Sample,
    seen_us: Option<u64>,
}

impl PolledSample {
    /// Creates a sample that leaves unprocessed values for a later poll.
    fn pending(observation: Observation) -> Self {
        Self { sample: observation.into(), seen_us: None }
    }
}

fn newest(scene: &Scene<'_>, series: &str) -> Result<Option<Reading>> {
    althing_readings::reading(scene.view, &series.parse()?)
}

impl Sensor {
    fn look(
        &mut self,
        scene: &Scene<'_>,
        automation: &Automation,
        series: &str,
    ) -> Result<PolledSample> {
        let reading = newest(scene, series)?;
        let newest_us = reading.as_ref().map_or(0, |reading| reading.time_us);
        let is_credible = |us: &u64| us / 1_000 <= scene.now.log_ms + AHEAD_MS_MAX;
        let known =
            self.seen_us.into_iter().chain(automation.state.memory.seen_us.get(series).copied());
        let seen_us = known.filter(is_credible).max().unwrap_or(newest_us);
        let mut unseen = match &reading {
            Some(newest) if seen_us < newest_us => newest.values_since(scene.view, seen_us)?,
            _ => Vec::new(),
        };
        let sample = self.sample(scene, automation, series, reading.as_ref())?;
        let up_to_date = |sample| PolledSample { sample, seen_us: Some(seen_us.max(newest_us)) };

        if scene.wiring.kind_of(series) == Some(InputKind::Button) {
            let old_us =
                now_us().saturating_sub(PRESS_AGE_US_MAX).max(scene.reception.old_press_us());
            unseen.retain(|reading| {
                reading.time_us > old_us && reading.value.is_some_and(|value| value != 0.0)
            });
            let at_rest = if sample.observation == Observation::Silent {
                sample
            } else {
                Observation::Released.into()
            };
            let next = unseen.get(unseen.len().saturating_sub(PRESSES_MAX));
            return Ok(press(automation, next).unwrap_or(up_to_date(at_rest)));
        }
        let is_safe_when_on = scene.wiring.is_safe_when_on(automation);
        let brief = unseen.iter().rev().find_map(|reading| {
            let value = reading.value_in(automation.units.of(series))?;
            // The history does not record which values were fresh.
            let is_undated = sample.is_undated || reading.time_us < newest_us;
            let sample = Sample { observation: Observation::Value(value), is_undated };
            let reacts = automation.would_react_to(series, value, is_safe_when_on);
            reacts.then_some(PolledSample { sample, seen_us: Some(reading.time_us) })
        });
        Ok(brief.unwrap_or(up_to_date(sample)))
    }

    fn sample(
        &mut self,
        scene: &Scene<'_>,
        automation: &Automation,
        series: &str,
        reading: Option<&Reading>,
    ) -> Result<Sample> {
        let observed = self.observer.observe(automation.units.of(series), reading, scene.now);
        let is_guarded = scene.wiring.is_safe_when_on(automation).is_some();
        let is_cut_off = is_guarded
            && scene
                .reception
                .deafness(scene.view, series, now_us())?
                .is_some_and(Deafness::is_total);
        let observation = match scene.wiring.kind_of(series) {
            _ if is_cut_off => Observation::Silent,
            Some(InputKind::Measurement) if is_guarded && reading.is_none() => Observation::Silent,
            // A device that only reports changes may not have reported yet.
            Some(_) if reading.is_none() => Observation::Unknown,
            // Skip the grace period for safety-critical devices such as heaters.
            _ if is_guarded && observed == Observation::Unknown => Observation::Silent,
            _ => observed,
        };
        let is_undated =
            reading.is_some_and(|it| it.undated || scene.wiring.recovery.is_after(it.time_us));
        Ok(Sample { observation, is_undated })
    }
}

/// Returns the next button press, once the previous one's actions have finished or keep failing.
fn press(automation: &Automation, next: Option<&Reading>) -> Option<PolledSample> {
    let state = &automation.state;
    if state.is_pending && state.failure.is_none() {
        return Some(PolledSample::pending(Observation::Unknown));
    }
    let next = next?;
    // With `stay_seconds`, another press only restarts the timer.
    if state.is_on && automation.rule.stay_seconds.is_none() {
        return Some(PolledSample::pending(Observation::Released));
    }
    Some(PolledSample {
        sample: Observation::Pressed(next.value?).into(),
        seen_us: Some(next.time_us),
    })
}
