//! Plugins of all nodes that give no values.

use crate::newest::Reading;
use crate::{claim, list};
use althing_operations::Freshness;
use althing_protocol::Result;
use althing_realm::Realm;
use std::collections::BTreeMap;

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

/// The plugins that are silent or fail, by node and name.
///
/// # Errors
/// `unavailable` when the realm has stopped.
pub async fn silences(realm: &Realm) -> Result<Vec<Silence>> {
    let view = realm.view(Freshness::Local).await?;
    crate::store::blocking(move || {
        let mut silences: BTreeMap<(String, String), Silence> = BTreeMap::new();
        let mut readings = list::all(&view, "")?.readings;
        readings.retain(|reading| !reading.is_imported());
        let of_one = |a: &Reading, b: &Reading| (&a.node, &a.plugin) == (&b.node, &b.plugin);
        for plugin in readings.chunk_by(of_one) {
            if plugin.iter().all(|reading| reading.value.is_none() && !reading.stale) {
                let Reading { node, plugin, time_us, reason, .. } = plugin[0].clone();
                let reason = Some(reason.unwrap_or_default());
                let key = (node.clone(), plugin.clone());
                let failure = Silence { node, machine: None, plugin, since_us: time_us, reason };
                silences.insert(key, failure);
            }
        }
        for Reading { node, plugin, time_us, .. } in readings.into_iter().filter(|r| r.stale) {
            let silence = silences.entry((node.clone(), plugin.clone())).or_insert_with(|| {
                Silence { node, machine: None, plugin, since_us: time_us, reason: None }
            });
            silence.since_us = silence.since_us.max(time_us);
        }
        let mut silences: Vec<_> = silences.into_values().collect();
        for silence in &mut silences {
            silence.machine = claim::machine(&view, &silence.node)?;
        }
        Ok(silences)
    })
    .await
}
