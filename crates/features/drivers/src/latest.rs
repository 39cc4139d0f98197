//! The newest readings of this machine, for displays, pages and other plugins.

use crate::{
    limits::READINGS_MAX,
    world::{Measured, Quality, Reading},
};
use althing_plugins::now_us;
use althing_readings::Measurement;
use parking_lot::Mutex;
use std::{collections::BTreeMap, time::Duration};

/// A reading is stale when this many intervals have passed without a new one.
const INTERVALS_MISSED: u64 = 3;

/// The newest reading of each series.
#[derive(Debug, Default)]
pub(crate) struct LatestReadings {
    /// By plugin and name.
    readings: Mutex<BTreeMap<String, BTreeMap<String, Measurement>>>,
}

impl LatestReadings {
    /// Stores the readings of one poll of `plugin`. If it has too many series, the oldest are dropped.
    pub(crate) fn add(&self, plugin: &str, poll: &[Measurement]) {
        let mut readings = self.readings.lock();
        let series = readings.entry(plugin.into()).or_default();
        series.extend(poll.iter().map(|reading| (reading.name.clone(), reading.clone())));
        while series.len() > READINGS_MAX {
            let oldest = series.values().min_by_key(|reading| reading.time_us);
            let name = oldest.map(|reading| reading.name.clone()).unwrap_or_default();
            series.remove(&name);
        }
    }

    /// The newest readings of `plugin`.
    pub(crate) fn of(&self, plugin: &str) -> Vec<Measurement> {
        self.readings.lock().get(plugin).into_iter().flat_map(BTreeMap::values).cloned().collect()
    }

    pub(crate) fn forget(&self, plugin: &str) {
        self.readings.lock().remove(plugin);
    }

    /// All readings, sorted by plugin and name, attributed to the machine `node`.
    pub(crate) fn all(&self, node: &str) -> Vec<Measured> {
        let now_us = now_us();
        let measured = |reading: &Measurement| Measured {
            node: node.into(),
            plugin: reading.plugin.clone(),
            simulated: reading.simulated,
            stale: now_us.saturating_sub(reading.time_us) > INTERVALS_MISSED * reading.interval_us,
            reading: Reading {
                name: reading.name.clone(),
                value: reading.value,
                unit: reading.unit.clone(),
                quality: match &reading.quality {
                    althing_readings::Quality::Good | althing_readings::Quality::Undated => {
                        Quality::Good
                    }
                    althing_readings::Quality::Uncertain(why) => Quality::Uncertain(why.clone()),
                    althing_readings::Quality::Bad(why) => Quality::Bad(why.clone()),
                    althing_readings::Quality::Offline => {
                        Quality::Bad("the device is offline".into())
                    }
                },
                time_us: Some(reading.time_us),
            },
        };
        self.readings.lock().values().flat_map(BTreeMap::values).map(measured).collect()
    }
}

pub(crate) fn micros(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).unwrap_or(u64::MAX)
}
