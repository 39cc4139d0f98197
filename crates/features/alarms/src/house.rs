//! Reports firing alarms and undeliverable notices as problems.
//!
//! Someone who can read the status may lack the grant for a series, so only `althing alarm` shows measured values.

use crate::{AlarmList, AlarmShown, AlarmState};
use althing_context::{Problem, words};
use althing_protocol::Result;
use althing_realm::Realm;
use std::collections::BTreeMap;

/// Redacts private series names, since all status readers see the same text.
pub(crate) fn hide_private(list: &mut AlarmList, realm: &Realm) -> Result<()> {
    let privacy = realm.privacy()?;
    for alarm in &mut list.alarms {
        if privacy.is_private(&althing_readings::need(&alarm.series).path) {
            alarm.series = "A private series".into();
            if let Some(trouble) = &mut alarm.trouble {
                *trouble = "in trouble".into();
            }
        }
    }
    Ok(())
}

pub(crate) fn problems(list: &AlarmList, now_us: u64) -> Vec<Problem> {
    let mut problems: Vec<_> =
        list.alarms.iter().filter_map(|alarm| firing(alarm, now_us)).collect();
    // Report one problem per unreachable receiver, naming the first affected alarm.
    let mut unreachable = BTreeMap::new();
    for alarm in &list.alarms {
        for delivery in &alarm.failing {
            unreachable.entry(&delivery.to).or_insert(&alarm.name);
        }
    }
    for (receiver, alarm) in unreachable {
        problems.push(undelivered(receiver, alarm));
    }
    problems
}

/// Converts a firing alarm to a problem. Skips problem alarms, which would trigger themselves.
fn firing(alarm: &AlarmShown, now_us: u64) -> Option<Problem> {
    if alarm.needs || alarm.state != AlarmState::On {
        return None;
    }
    let AlarmShown { name, series, .. } = alarm;
    let trouble = alarm.trouble.as_ref()?;
    let since = words::time(alarm.since_us?, now_us);
    let title = format!("The alarm {name} is on");
    let reason = format!("{series} has been {trouble} since {since}.");
    let remedy = "Check the cause. The alarm ends by itself when the series is back to normal.";
    let problem = Problem::new(format!("alarm-{name}"), title, reason, remedy);
    Some(problem.since(alarm.since_us).command(format!("althing alarm show {name}")))
}

fn undelivered(receiver: &str, alarm: &str) -> Problem {
    let title = format!("Alarms do not reach {receiver}");
    let reason =
        format!("A notice from the alarm {alarm} is still pending. The leader keeps trying.");
    let remedy = "Find out why, then fix the receiver or its address.";
    Problem::new(format!("alarms-unsent-{receiver}"), title, reason, remedy)
        .command(format!("althing alarm show {alarm}"))
}
