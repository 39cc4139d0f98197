//! The schedules of a manifest, and the choice of their next firing.

use crate::limits::SCHEDULES_MAX;
use althing_context::{records::check_name, zone::Zone};
use althing_machine::Calendar;
use althing_protocol::{Error, Result};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

pub(crate) const SECOND_US: u64 = 1_000_000;
/// A schedule that is further behind skips to its latest firing, so that a week's outage causes one reminder.
const CATCH_UP_US: u64 = 300 * SECOND_US;

/// The times at which an extension receives a `schedule` event.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "ExtensionSchedule")]
pub struct Schedule {
    /// The name in its events: `a-z 0-9 - _`.
    pub name: String,
    /// A cron expression, like `0 17 * * *`.
    pub cron: String,
    /// A time zone like `Europe/Berlin`, or a POSIX rule. Default: that of the node that installs the extension.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub zone: Option<String>,
}

/// Validates everything except the zones, which need a node's time zone database.
pub(crate) fn check(schedules: &[Schedule]) -> Result<()> {
    if schedules.len() > SCHEDULES_MAX {
        return Err(Error::invalid(format!(
            "has more than {SCHEDULES_MAX} schedules; remove some"
        )));
    }
    let mut names = BTreeSet::new();
    for Schedule { name, cron, .. } in schedules {
        check_name("schedule", name)?;
        if !names.insert(name) {
            return Err(Error::invalid(format!("schedule {name}: appears twice; rename one")));
        }
        Calendar::parse(cron, "UTC0").map_err(|error| error.at(format!("schedule {name}")))?;
    }
    Ok(())
}

/// A schedule whose zone was resolved at staging, so that all members agree on its firings.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct ZonedSchedule {
    name: String,
    cron: String,
    /// For display only.
    zone: String,
    /// The zone's POSIX rule.
    rule: String,
}

impl ZonedSchedule {
    /// Looks up the schedule's zone. Blocks.
    pub(crate) fn resolve(Schedule { name, cron, zone }: Schedule) -> Result<Self> {
        let unknown = |_| {
            let which =
                zone.as_deref().map_or("of this node".into(), althing_context::words::quoted);
            Error::invalid(format!(
                "manifest: schedule {name}: the time zone {which} is unknown; set `zone` to a name like \
                 Europe/Berlin, which needs the package tzdata, or to a POSIX rule"
            ))
        };
        let zone =
            zone.as_deref().map_or_else(Zone::of_machine, Zone::of_caller).map_err(unknown)?;
        let rule = zone.rule;
        Calendar::parse(&cron, &rule).map_err(unknown)?;
        Ok(Self { name, cron, zone: zone.name.unwrap_or_else(|| rule.clone()), rule })
    }

    pub(crate) fn words(&self) -> String {
        format!("{} at \"{}\" in {}", self.name, self.cron, self.zone)
    }

    /// Includes the times, so that an edited schedule does not make up for firings that it never had.
    fn key(&self) -> String {
        format!("{} {} {}", self.name, self.cron, self.rule)
    }
}

/// One firing of a schedule.
pub(crate) struct Firing {
    pub(crate) name: String,
    pub(crate) due_us: u64,
    key: String,
}

/// For each schedule, the time up to which its firings have been handled.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct ScheduleCursors(BTreeMap<String, u64>);

impl ScheduleCursors {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Starts new schedules at `now_us`, and forgets those that are gone.
    pub(crate) fn track(&mut self, schedules: &[ZonedSchedule], now_us: u64) {
        let mut known = std::mem::take(&mut self.0);
        for key in schedules.iter().map(ZonedSchedule::key) {
            // A cursor from a clock that was far ahead would silence the schedule.
            let cursor_us = known.remove(&key).filter(|us| *us <= now_us + CATCH_UP_US);
            self.0.insert(key, cursor_us.unwrap_or(now_us));
        }
    }

    /// Returns the earliest unhandled firing, which may be in the future.
    pub(crate) fn next(&self, schedules: &[ZonedSchedule], now_us: u64) -> Option<Firing> {
        let next = |schedule: &ZonedSchedule| {
            let key = schedule.key();
            let calendar = Calendar::parse(&schedule.cron, &schedule.rule).ok()?;
            let mut due_us = calendar.next_after(*self.0.get(&key)?)?;
            if now_us.saturating_sub(due_us) > CATCH_UP_US {
                due_us = latest_firing(&calendar, due_us, now_us);
            }
            Some(Firing { name: schedule.name.clone(), due_us, key })
        };
        schedules.iter().filter_map(next).min_by_key(|firing| firing.due_us)
    }

    pub(crate) fn advance(&mut self, handled: Firing) {
        self.0.insert(handled.key, handled.due_us);
    }
}

/// Returns the last firing up to `end_us`, given one at `found_us`. Bisects, because millions may lie between.
fn latest_firing(calendar: &Calendar, mut found_us: u64, mut end_us: u64) -> u64 {
    while found_us < end_us {
        let middle_us = found_us.midpoint(end_us);
        match calendar.next_after(middle_us).filter(|us| *us <= end_us) {
            Some(later_us) => found_us = later_us,
            None => end_us = middle_us,
        }
    }
    found_us
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: u64 = 3_600;
    const DAY: u64 = 24 * HOUR;

    fn in_berlin(cron: &str) -> [ZonedSchedule; 1] {
        let zone = Some("CET-1CEST,M3.5.0,M10.5.0/3".into());
        [ZonedSchedule::resolve(Schedule { name: "a".into(), cron: cron.into(), zone }).unwrap()]
    }

    /// Handles all firings that are due, and returns their times. All times are seconds since 1970.
    fn fire(cursors: &mut ScheduleCursors, schedules: &[ZonedSchedule], now: u64) -> Vec<u64> {
        let now_us = now * SECOND_US;
        let mut fired = Vec::new();
        cursors.track(schedules, now_us);
        while let Some(firing) = cursors.next(schedules, now_us).filter(|it| it.due_us <= now_us) {
            fired.push(firing.due_us / SECOND_US);
            cursors.advance(firing);
        }
        fired
    }

    #[test]
    fn a_short_outage_loses_no_firing_and_a_long_one_keeps_the_latest() {
        let schedules = in_berlin("* * * * *");
        let cursors = &mut ScheduleCursors::default();
        assert!(fire(cursors, &schedules, 1).is_empty());
        assert_eq!(fire(cursors, &schedules, 200), [60, 120, 180]);
        assert_eq!(fire(cursors, &schedules, 400 * DAY + 59), [400 * DAY]);
    }

    #[test]
    fn firings_follow_daylight_saving_time() {
        let schedules = in_berlin("0 17 * * *");
        let cursors = &mut ScheduleCursors::default();
        fire(cursors, &schedules, 0);
        assert_eq!(fire(cursors, &schedules, DAY), [16 * HOUR]);
        assert_eq!(fire(cursors, &schedules, 181 * DAY), [180 * DAY + 15 * HOUR]);
    }

    #[test]
    fn an_edited_schedule_does_not_fire_for_the_past() {
        let cursors = &mut ScheduleCursors::default();
        fire(cursors, &in_berlin("0 17 * * *"), 0);
        assert!(fire(cursors, &in_berlin("0 9 * * *"), 12 * HOUR).is_empty());
    }
}
