//! Follows one series of one automation.
//!
//! The leader looks twice a second, and a new leader may start seconds late. So the newest reading is not enough: a
//! leak may have dried and a button may have been pressed twice. The history has the values in between.

use crate::automation::Automation;
use althing_alarms::series::{Now, Observation, SeriesObserver};
use althing_mqtt::InputKind;
use althing_protocol::Result;
use althing_readings::Reading;
use althing_realm::View;

/// If more presses than this are waiting, the oldest are skipped. A faulty button must not queue hours of actions.
const PRESSES_MAX: usize = 16;
/// A stored time that is further ahead came from a wrong clock.
const AHEAD_MS_MAX: u64 = 60_000;

#[derive(Default)]
pub(crate) struct Sensor {
    observer: SeriesObserver,
    /// As `Memory::seen_us`. It also moves with the values that change nothing, and those are not worth a write.
    seen_us: Option<u64>,
}

/// What the trigger's series has to say.
pub(crate) struct Sight {
    pub(crate) observation: Observation,
    /// Once this sight is dealt with, so are all values up to this time.
    pub(crate) seen_us: Option<u64>,
}

/// A series at one poll.
struct Current {
    reading: Option<Reading>,
    /// If it comes from MQTT: its kind.
    kind: Option<InputKind>,
}

impl Current {
    fn read(view: &View, series: &str) -> Result<Self> {
        let reading = althing_readings::reading(view, &series.parse()?)?;
        Ok(Self { reading, kind: althing_mqtt::input_of(view, series)?.map(|input| input.kind) })
    }
}

impl Sensor {
    pub(crate) fn mark_seen(&mut self, sight: &Sight) {
        self.seen_us = sight.seen_us.or(self.seen_us);
    }

    /// Observes the newest value of `only_if`. Blocks.
    pub(crate) fn observe_condition(
        &mut self,
        view: &View,
        automation: &Automation,
        now: Now,
    ) -> Observation {
        match automation.rule.series().condition.map(|series| Current::read(view, series)) {
            Some(Ok(current)) => self.observe(&current, &automation.units.condition, now),
            Some(Err(_)) | None => Observation::Unknown,
        }
    }

    /// Observes the value of `when` that has to be dealt with next. Blocks.
    pub(crate) fn observe_trigger(
        &mut self,
        view: &View,
        automation: &Automation,
        now: Now,
    ) -> Sight {
        let sight =
            automation.rule.series().trigger.map(|series| self.look(view, series, automation, now));
        sight
            .and_then(Result::ok)
            .unwrap_or(Sight { observation: Observation::Unknown, seen_us: None })
    }

    fn look(
        &mut self,
        view: &View,
        series: &str,
        automation: &Automation,
        now: Now,
    ) -> Result<Sight> {
        let current = Current::read(view, series)?;
        let unit = &automation.units.trigger;
        let newest_us = current.reading.as_ref().map_or(0, |reading| reading.time_us);
        let is_credible = |us: &u64| us / 1_000 <= now.log_ms + AHEAD_MS_MAX;
        let known = [self.seen_us, automation.state.memory.seen_us].into_iter().flatten();
        let seen_us = known.filter(is_credible).max().unwrap_or(newest_us);
        let mut unseen = match &current.reading {
            Some(newest) if seen_us < newest_us => newest.values_since(view, seen_us)?,
            _ => Vec::new(),
        };
        let observation = self.observe(&current, unit, now);
        let up_to_date = |observation| Sight { observation, seen_us: Some(seen_us.max(newest_us)) };

        if current.kind == Some(InputKind::Button) {
            unseen.retain(|reading| reading.value.is_some_and(|value| value != 0.0));
            let at_rest = if observation == Observation::Silent {
                observation
            } else {
                Observation::Released
            };
            let next = unseen.get(unseen.len().saturating_sub(PRESSES_MAX));
            return Ok(press(automation, next).unwrap_or(up_to_date(at_rest)));
        }
        let brief = unseen.iter().rev().find_map(|reading| {
            let value = reading.value_in(unit).filter(|value| automation.would_react_to(*value))?;
            Some(Sight { observation: Observation::Value(value), seen_us: Some(reading.time_us) })
        });
        Ok(brief.unwrap_or(up_to_date(observation)))
    }

    fn observe(&mut self, current: &Current, unit: &str, now: Now) -> Observation {
        let observation = self.observer.observe(unit, current.reading.as_ref(), now);
        // A device that sends only changes may have had nothing to say yet.
        let is_unheard = current.reading.is_none() && current.kind.is_some();
        if is_unheard { Observation::Unknown } else { observation }
    }
}

/// One press at a time: the next one waits until the last has had its actions, or those keep failing.
fn press(automation: &Automation, next: Option<&Reading>) -> Option<Sight> {
    let state = &automation.state;
    if state.is_pending && state.failure.is_none() {
        return Some(Sight { observation: Observation::Unknown, seen_us: None });
    }
    let next = next?;
    if state.is_on {
        return Some(Sight { observation: Observation::Released, seen_us: None });
    }
    Some(Sight { observation: Observation::Pressed(next.value?), seen_us: Some(next.time_us) })
}
