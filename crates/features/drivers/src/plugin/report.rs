//! Converts a plugin's poll results and failures into readings.

use crate::{
    drivers::Shared,
    folder,
    instance::CallOutput,
    latest::micros,
    world::{self, Reading},
};
use althing_plugins::now_us;
use althing_readings::{Measurement, Quality};
use std::{path::PathBuf, sync::Arc, time::Duration};

/// The series that carries the reason if a plugin fails before it has a series of its own.
const RUNNING: &str = "running";

pub(super) struct Report {
    shared: Arc<Shared>,
    plugin: String,
    /// Marker file that keeps [`RUNNING`] reported across restarts, since a discontinued series looks like a silent
    /// sensor.
    marker: PathBuf,
    has_running: bool,
    /// Whether the cached series come from an earlier plugin version.
    is_outdated: bool,
}

impl Report {
    pub(super) fn new(shared: &Arc<Shared>, plugin: &str) -> Self {
        let marker = shared.options.dir.join(folder::SAVED).join(plugin).with_extension(RUNNING);
        let shared = Arc::clone(shared);
        let has_running = marker.exists();
        Self { shared, plugin: plugin.into(), marker, has_running, is_outdated: false }
    }

    /// Makes the next successful poll replace the cached set of series.
    pub(super) fn expect_other_series(&mut self) {
        self.is_outdated = true;
    }

    /// The readings of a running plugin. Only drivers have a `poll`.
    pub(super) fn measured(
        &mut self,
        poll: Option<CallOutput<Vec<Reading>>>,
        interval: Duration,
    ) -> Vec<Measurement> {
        if std::mem::take(&mut self.is_outdated) {
            self.shared.latest.forget(&self.plugin);
        }
        let (readings, simulated) =
            poll.map(|done| (done.answer, done.is_simulated)).unwrap_or_default();
        let measurement = |reading| self.measurement(reading, simulated, interval);
        let mut all: Vec<_> = readings.into_iter().map(measurement).collect();
        self.add_running(&mut all, interval);
        self.shared.latest.add(&self.plugin, &all);
        all
    }

    /// Returns a bad reading with `reason` for each of the plugin's series.
    pub(super) fn failed(&mut self, reason: &str, interval: Duration) -> Vec<Measurement> {
        let mut all = self.shared.latest.of(&self.plugin);
        if all.is_empty()
            && !std::mem::replace(&mut self.has_running, true)
            && let Err(error) = folder::write(&self.marker, "")
        {
            tracing::warn!(path = %self.marker.display(), %error, "a file cannot be written");
        }
        self.add_running(&mut all, interval);
        for reading in &mut all {
            reading.value = None;
            reading.quality = Quality::Bad(reason.into());
            reading.time_us = now_us();
            reading.interval_us = micros(interval);
        }
        self.shared.latest.add(&self.plugin, &all);
        all
    }

    fn add_running(&self, all: &mut Vec<Measurement>, interval: Duration) {
        if self.has_running && all.iter().all(|reading| reading.name != RUNNING) {
            let name = RUNNING.into();
            let unit = String::new();
            let quality = world::Quality::Good;
            let reading = Reading { name, value: Some(1.0), unit, quality, time_us: None };
            all.push(self.measurement(reading, false, interval));
        }
    }

    fn measurement(&self, reading: Reading, simulated: bool, interval: Duration) -> Measurement {
        let value = reading.value.filter(|value| value.is_finite());
        let quality = match (reading.quality, value) {
            (world::Quality::Bad(reason), _) => Quality::Bad(reason),
            (_, None) => Quality::Bad("the plugin did not return a number".into()),
            (world::Quality::Good, _) => Quality::Good,
            (world::Quality::Uncertain(reason), _) => Quality::Uncertain(reason),
        };
        Measurement {
            plugin: self.plugin.clone(),
            name: reading.name,
            value: value.filter(|_| !matches!(quality, Quality::Bad(_))),
            unit: reading.unit,
            quality,
            time_us: reading.time_us.unwrap_or_else(now_us),
            interval_us: micros(interval),
            simulated,
        }
    }
}
