//! Alarms that are on, and alarms that cannot reach a person.
//!
//! A reader of the house may lack the grant for a series, so only the command shows measured values.

use crate::{AlarmList, AlarmShown, AlarmState};
use althing_context::{Need, words};
use althing_protocol::Result;
use althing_realm::{Realm, access::is_private};
use std::collections::BTreeMap;

/// All readers of the house get the same words, so the words name no private series.
pub(crate) fn hide_private(list: &mut AlarmList, realm: &Realm) -> Result<()> {
    let (table, now_us) = realm.grants()?;
    for alarm in &mut list.alarms {
        if is_private(&table, &althing_readings::need(&alarm.series).path, now_us) {
            alarm.series = "A private series".into();
            alarm.trouble = alarm.trouble.take().map(|_| "in trouble".into());
        }
    }
    Ok(())
}

pub(crate) fn needs(list: &AlarmList, now_us: u64) -> Vec<Need> {
    let mut needs: Vec<_> = list.alarms.iter().filter_map(|alarm| on(alarm, now_us)).collect();
    if let Some(hindrance) = list.hindrance.as_ref().filter(|_| list.stalled > 0) {
        let (title, reason) = ("No alarm on a series can come", words::said(&hindrance.reason));
        let remedy = "Mend the cause, or remove the alarms.";
        needs.push(Need::new("alarms-stalled", title, reason, remedy).command(&hindrance.command));
    }
    let mut failing = BTreeMap::new();
    for alarm in &list.alarms {
        for delivery in &alarm.failing {
            failing.entry(&delivery.to).or_insert(&alarm.name);
        }
    }
    for (to, name) in failing {
        let (id, title) = (format!("alarms-unsent-{to}"), format!("Alarms do not reach {to}"));
        let reason = format!("A notice of the alarm {name} waits. The leader keeps trying.");
        let need = Need::new(id, title, reason, "See why, then mend the receiver or its address.");
        needs.push(need.command(format!("althing alarm show {name}")));
    }
    needs
}

fn on(alarm: &AlarmShown, now_us: u64) -> Option<Need> {
    let AlarmShown { needs: false, name, series, state: AlarmState::On, trouble, since_us, .. } =
        alarm
    else {
        return None;
    };
    let (trouble, since) = (trouble.as_ref()?, words::time((*since_us)?, now_us));
    let reason = format!("{series} has been {trouble} since {since}.");
    let remedy = "Look at the cause. The alarm ends by itself when the series is back.";
    let need =
        Need::new(format!("alarm-{name}"), format!("The alarm {name} is on"), reason, remedy);
    Some(need.since(*since_us).command(format!("althing alarm show {name}")))
}
