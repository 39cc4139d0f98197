//! Verifies this node's copies and shards against their hashes. A scrub does the same at a limited rate.

use super::{Repair, Survey};
use crate::{
    limits::PATHS_SHOWN_MAX,
    maintenance::{Pace, known::Known},
};
use althing_chunks::{Part, packed::PackedMap};
use althing_protocol::{Hash, Result};
use althing_realm::Freshness;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Verification results for one node. Empty if the node stores no chunks.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct Checked {
    /// The number of chunks read.
    pub chunks: u64,
    /// The stored size of the chunks read.
    pub bytes: u64,
    /// The number of missing or damaged chunks repaired from other nodes.
    pub mended: u64,
    /// Capsules with a chunk that no node has.
    pub damaged: u64,
    /// The paths of the first 100 damaged capsules.
    pub damaged_paths: Vec<String>,
}

/// One pass over the chunks.
struct Pass {
    checked: Checked,
    pace: Pace,
    /// Cached result for each verified part, since capsules share chunks.
    seen: PackedMap<bool>,
}

/// Builds a cache key from half the hash, which is unique enough and halves memory use.
fn key(part: Part) -> Vec<u8> {
    [part.form.to_string().as_bytes(), &part.name.0[..16]].concat()
}

impl Repair {
    pub(crate) async fn verify(
        &self,
        prefix: &str,
        bytes_per_second: Option<u64>,
    ) -> Result<Checked> {
        self.records.catch_up(Freshness::Linearizable).await?;
        let ids = self.records.index().census.under(prefix);
        let pace = Pace::new(bytes_per_second);
        let mut pass = Pass { checked: Checked::default(), pace, seen: PackedMap::default() };
        let mut outcome = Ok(());
        for id in ids {
            let Some(known) = Known::read(&self.records, vec![id]).await?.pop() else { continue };
            if known.records.is_empty() || !known.layout.members.contains(&self.records.realm.me())
            {
                continue;
            }
            // A capsule that cannot be repaired now does not block the others.
            match self.verify_one(&known, &mut pass).await {
                Ok(lost) => {
                    self.records.index().census.set_damaged(id, lost);
                    pass.checked.damaged += u64::from(lost.is_some());
                    if lost.is_some() && pass.checked.damaged_paths.len() < PATHS_SHOWN_MAX {
                        pass.checked.damaged_paths.push(self.records.index().last_path(id));
                    }
                }
                Err(error) => {
                    self.records.index().census.doubt(id);
                    outcome = Err(error);
                }
            }
        }
        pass.checked.damaged_paths.sort_unstable();
        outcome.map(|()| pass.checked)
    }

    /// Verifies one capsule. Returns the hash of an unrecoverable chunk, if any.
    async fn verify_one(&self, known: &Known, pass: &mut Pass) -> Result<Option<Hash>> {
        let _hold = self.store.ledger.hold(&known.links());
        let Survey { due, mut lost, .. } = self.survey(known, true).await?;
        for (part, _) in due {
            let key = key(part);
            if pass.seen.get(&key).is_none() {
                let provided = self.provide(part, true).await?;
                pass.seen.insert(&key, &provided.is_some());
                let (bytes, is_mended) = provided.map_or((0, false), |it| (it.bytes, it.is_mended));
                pass.checked.chunks += 1;
                pass.checked.bytes += bytes;
                pass.checked.mended += u64::from(is_mended);
                pass.pace.spend(bytes).await;
            }
            if pass.seen.get(&key) == Some(false) {
                lost = Some(part.name);
            }
        }
        Ok(lost)
    }
}
