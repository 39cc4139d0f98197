//! Detects plugins on any node that have stopped producing values.

use crate::newest::Reading;
use crate::{Series, claim::Claim, feed, store};
use althing_operations::Freshness;
use althing_protocol::Result;
use althing_realm::{Realm, View};
use std::collections::{BTreeMap, BTreeSet};

/// A plugin whose readings are stale, or all without a value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Silence {
    /// The machine that runs the plugin.
    pub node: String,
    /// The node's hex-encoded public key.
    pub machine: Option<String>,
    /// The plugin's name.
    pub plugin: String,
    /// Time of the last reading, in microseconds since the Unix epoch.
    pub since_us: u64,
    /// The failure reason, if the plugin is still reporting one.
    pub reason: Option<String>,
}

/// Finds the silent plugins. It follows the log, so each query reads only the changes from disk.
#[derive(Default)]
pub struct Silences {
    /// Index of the last log entry reflected in `readings`.
    index: u64,
    /// Each reading, with the time at which it becomes stale. Imported readings are left out.
    readings: BTreeMap<Series, (u64, Reading)>,
}

impl Silences {
    /// Returns the silent or failing plugins, sorted by node and name.
    ///
    /// # Errors
    /// `unavailable` when the realm has stopped.
    pub async fn now(&mut self, realm: &Realm) -> Result<Vec<Silence>> {
        let view = realm.view(Freshness::Local).await?;
        let changed = feed::changed_series(realm, self.index, view.applied().index).await;
        // After a failure, the next query starts from scratch.
        let mut this = std::mem::take(self);
        let found = store::blocking(move || {
            this.update(&view, changed)?;
            let mut silences = this.at(store::now_us());
            for silence in &mut silences {
                silence.machine = Claim::read(&view, &silence.node)?.map(|claim| claim.machine);
            }
            Ok((this, silences))
        });
        let (this, silences) = found.await?;
        *self = this;
        Ok(silences)
    }

    /// Reloads the `changed` series, or all series if `None`.
    fn update(&mut self, view: &View, changed: Option<BTreeSet<Series>>) -> Result<()> {
        if changed.is_none() {
            *self = Self::default();
        }
        for series in changed.iter().flatten() {
            self.readings.remove(series);
        }
        for (series, newest, _) in feed::read(view, changed)? {
            let stale_us = newest.stale_us();
            let reading = Reading::new(series.clone(), newest, 0);
            if !reading.is_imported() {
                self.readings.insert(series, (stale_us, reading));
            }
        }
        self.index = view.applied().index;
        Ok(())
    }

    fn at(&self, now_us: u64) -> Vec<Silence> {
        let all: Vec<_> = self.readings.values().collect();
        let plugins = all.chunk_by(|(_, a), (_, b)| a.plugin == b.plugin && a.node == b.node);
        let silences = plugins.filter_map(|own| {
            let (_, first) = own.first()?;
            let stale = own.iter().filter(|(stale_us, _)| *stale_us < now_us);
            let (since_us, reason) = match stale.map(|(_, reading)| reading.time_us).max() {
                Some(last_us) => (last_us, None),
                None if own.iter().any(|(_, reading)| reading.value.is_some()) => return None,
                None => (first.time_us, Some(first.reason.clone().unwrap_or_default())),
            };
            let node = first.node.clone();
            let plugin = first.plugin.clone();
            Some(Silence { node, machine: None, plugin, since_us, reason })
        });
        silences.collect()
    }
}
