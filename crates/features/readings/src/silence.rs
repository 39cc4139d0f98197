//! Plugins of all nodes that give no values.

use crate::newest::Reading;
use crate::{Series, claim, feed, store};
use althing_operations::Freshness;
use althing_protocol::Result;
use althing_realm::{Realm, View};
use std::collections::{BTreeMap, BTreeSet};

/// A plugin whose readings are stale, or all without a value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Silence {
    /// The machine that measures.
    pub node: String,
    /// The public key of its node, in hexadecimal.
    pub machine: Option<String>,
    /// Its plugin.
    pub plugin: String,
    /// Time of the last reading, in microseconds since the Unix epoch.
    pub since_us: u64,
    /// Why it has no value, if it goes on saying so.
    pub reason: Option<String>,
}

/// Finds the silent plugins. It follows the log, so a question costs only the changes and the faulty series.
#[derive(Default)]
pub struct Silences {
    /// The last entry that the maps include.
    index: u64,
    /// Each reading, with the time at which it becomes stale. Imported readings are left out.
    readings: BTreeMap<Series, (u64, Reading)>,
    by_stale_us: BTreeSet<(u64, Series)>,
    without_value: BTreeSet<Series>,
}

impl Silences {
    /// The plugins that are silent or fail, by node and name.
    ///
    /// # Errors
    /// `unavailable` when the realm has stopped.
    pub async fn now(&mut self, realm: &Realm) -> Result<Vec<Silence>> {
        let view = realm.view(Freshness::Local).await?;
        let changed = feed::changed_series(realm, self.index, view.applied().index).await;
        // After a failure, the next question begins anew.
        let mut this = std::mem::take(self);
        let found = store::blocking(move || {
            this.update(&view, changed)?;
            let mut silences = this.at(store::now_us());
            for silence in &mut silences {
                silence.machine = claim::machine(&view, &silence.node)?;
            }
            Ok((this, silences))
        });
        let (this, silences) = found.await?;
        *self = this;
        Ok(silences)
    }

    /// Reads the `changed` series again, or else all.
    fn update(&mut self, view: &View, changed: Option<BTreeSet<Series>>) -> Result<()> {
        if changed.is_none() {
            *self = Self::default();
        }
        for series in changed.iter().flatten() {
            if let Some((series, (stale_us, _))) = self.readings.remove_entry(series) {
                self.without_value.remove(&series);
                self.by_stale_us.remove(&(stale_us, series));
            }
        }
        for (series, newest, _) in feed::read(view, changed)? {
            let (stale_us, reading) = (newest.stale_us(), Reading::new(series.clone(), newest, 0));
            if !reading.is_imported() {
                self.without_value.extend(reading.value.is_none().then(|| series.clone()));
                self.by_stale_us.insert((stale_us, series.clone()));
                self.readings.insert(series, (stale_us, reading));
            }
        }
        self.index = view.applied().index;
        Ok(())
    }

    fn at(&self, now_us: u64) -> Vec<Silence> {
        let mut silences = BTreeMap::new();
        let silence = |reading: &Reading, reason| {
            let (node, plugin) = (reading.node.clone(), reading.plugin.clone());
            Silence { node, machine: None, plugin, since_us: reading.time_us, reason }
        };
        for (node, plugin) in BTreeSet::from_iter(self.without_value.iter().map(plugin_of)) {
            let start = Series { node: node.into(), plugin: plugin.into(), name: String::new() };
            let own =
                self.readings.range(start..).take_while(|(it, _)| plugin_of(it) == (node, plugin));
            let mut own = own.map(|(_, timed)| timed);
            if own.clone().all(|(stale_us, reading)| reading.value.is_none() && *stale_us >= now_us)
                && let Some((_, first)) = own.next()
            {
                let reason = first.reason.clone().unwrap_or_default();
                silences.insert((node, plugin), silence(first, Some(reason)));
            }
        }
        for (_, series) in self.by_stale_us.iter().take_while(|(stale_us, _)| *stale_us < now_us) {
            let (_, reading) = &self.readings[series];
            let silence =
                silences.entry(plugin_of(series)).or_insert_with(|| silence(reading, None));
            silence.since_us = silence.since_us.max(reading.time_us);
        }
        silences.into_values().collect()
    }
}

fn plugin_of(series: &Series) -> (&str, &str) {
    (&series.node, &series.plugin)
}
