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
    needs.extend(list.hindrance.iter().filter(|_| list.stalled > 0).map(|hindrance| Need {
        id: "alarms-stalled".into(),
        title: "No alarm on a series can come".into(),
        reason: words::said(&hindrance.reason),
        since_us: None,
        remedy: "Mend the cause, or remove the alarms.".into(),
        command: Some(hindrance.command.clone()),
    }));
    let mut failing = BTreeMap::new();
    for alarm in &list.alarms {
        for delivery in &alarm.failing {
            failing.entry(&delivery.to).or_insert(&alarm.name);
        }
    }
    needs.extend(failing.into_iter().map(|(to, name)| Need {
        id: format!("alarms-unsent-{to}"),
        title: format!("Alarms do not reach {to}"),
        reason: format!("A notice of the alarm {name} waits. The leader keeps trying."),
        since_us: None,
        remedy: "See why, then mend the receiver or its address.".into(),
        command: Some(format!("althing alarm show {name}")),
    }));
    needs
}

fn on(alarm: &AlarmShown, now_us: u64) -> Option<Need> {
    let AlarmShown { needs: false, name, series, state: AlarmState::On, trouble, since_us, .. } =
        alarm
    else {
        return None;
    };
    let (trouble, since) = (trouble.as_ref()?, words::time((*since_us)?, now_us));
    Some(Need {
        id: format!("alarm-{name}"),
        title: format!("The alarm {name} is on"),
        reason: format!("{series} has been {trouble} since {since}."),
        since_us: *since_us,
        remedy: "Look at the cause. The alarm ends by itself when the series is back.".into(),
        command: Some(format!("althing alarm show {name}")),
    })
}
