//! Validates the measurements of a cycle.

use crate::measurement::Measurement;
use crate::newest::Newest;
use crate::run::{Point, Run};
use crate::sensors::Sensors;
use althing_protocol::{Error, Result};
use std::collections::BTreeMap;

/// The accepted measurements of a cycle. Names are `PLUGIN/NAME`.
pub(crate) struct Intake {
    /// Points to append to the history.
    pub(crate) points: Vec<(String, Run<Point>)>,
    /// Readings that are newer than the stored ones.
    pub(crate) newest: BTreeMap<String, Newest>,
    /// An error describing the first rejected measurement, with a count of the others.
    pub(crate) refused: Result<()>,
}

/// Validates `cycle`, which may have several measurements of a series, in order of time. `exists` returns whether the
/// realm still has a series.
pub(crate) fn take(
    sensors: &mut Sensors,
    cycle: Vec<Measurement>,
    now_us: u64,
    exists: impl Fn(&str) -> bool,
) -> Intake {
    let mut points: Vec<(String, Run<Point>)> = Vec::new();
    let mut newest = BTreeMap::new();
    let mut last_us = BTreeMap::<String, u64>::new();
    let mut refusal = None::<Error>;
    let mut others = 0_usize;
    let mut is_pruned = false;
    for measured in cycle {
        let name = format!("{}/{}", measured.plugin, measured.name);
        let checked = measured.check(now_us).and_then(|()| {
            if last_us.get(&name).is_some_and(|us| *us >= measured.time_us) {
                return Err(Error::invalid(format!("measurement {name}: appears twice")));
            }
            let room = sensors.check_room(&measured.plugin, &measured.name);
            if room.is_ok() || is_pruned {
                return room;
            }
            // Prune deleted series before rejecting a new one.
            is_pruned = true;
            sensors.retain(|known| last_us.contains_key(known) || exists(known));
            sensors.check_room(&measured.plugin, &measured.name)
        });
        if let Err(error) = checked {
            others += usize::from(refusal.is_some());
            refusal.get_or_insert(error);
            continue;
        }
        match (measured.point(), points.last_mut()) {
            (Some(point), Some((of, run))) if *of == name && run.head == point.head => {
                run.items.extend(point.items);
            }
            (point, _) => points.extend(point.map(|point| (name.clone(), point))),
        }
        let reading = Newest::from(&measured);
        if sensors.is_newest(&name, &reading, now_us) {
            if sensors.hear(&name, &reading) {
                tracing::info!(sensor = name, "readings are back");
            }
            newest.insert(name.clone(), reading);
        }
        last_us.insert(name, measured.time_us);
    }
    if let Some(error) = refusal.as_mut().filter(|_| others > 0) {
        error.message += &format!("; {others} more were rejected");
    }
    Intake { points, newest, refused: refusal.map_or(Ok(()), Err) }
}
