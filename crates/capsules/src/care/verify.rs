//! Reads this node's chunks against their names. A scrub is the same work at a slow pace.

use super::Pace;
use crate::{Capsules, limits::PATHS_SHOWN_MAX};
use althing_protocol::{Hash, Result};
use althing_realm::Freshness;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{collections::HashMap, sync::Arc};

/// The findings of one node. A node that keeps no chunks checks nothing.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct Checked {
    /// Chunks that were read.
    pub chunks: u64,
    /// Their stored bytes.
    pub bytes: u64,
    /// Missing or damaged chunks that another node replaced.
    pub mended: u64,
    /// Capsules with a chunk that no node has.
    pub damaged: u64,
    /// The first 100 of their paths.
    pub damaged_paths: Vec<String>,
}

/// One pass over the chunks.
struct Pass {
    checked: Checked,
    pace: Pace,
    /// Whether each chunk so far is whole. Capsules share chunks.
    seen: HashMap<Hash, bool>,
}

impl Capsules {
    pub(crate) async fn verify(
        self: &Arc<Self>,
        prefix: &str,
        bytes_per_second: Option<u64>,
    ) -> Result<Checked> {
        self.catch_up(Freshness::Linearizable).await?;
        let paths =
            if self.store.is_keeper()? { self.catalog.index().under(prefix) } else { Vec::new() };
        let mut pass = Pass {
            checked: Checked::default(),
            pace: Pace::new(bytes_per_second),
            seen: HashMap::new(),
        };
        for path in paths {
            let Some(found) = self.current(&path).await? else { continue };
            let _hold = self.store.ledger.hold(&found.record.links);
            let mut is_whole = true;
            for link in found.record.links {
                is_whole &= self.check(link.name, &mut pass).await?;
                for leaf in self.store.leaves(link).await?.unwrap_or_default() {
                    is_whole &= self.check(leaf.name, &mut pass).await?;
                }
            }
            self.catalog.index().set_damaged(&path, !is_whole);
            pass.checked.damaged += u64::from(!is_whole);
            if !is_whole && pass.checked.damaged_paths.len() < PATHS_SHOWN_MAX {
                pass.checked.damaged_paths.push(found.path);
            }
        }
        Ok(pass.checked)
    }

    /// Whether this node has a whole copy of the chunk afterwards.
    async fn check(&self, name: Hash, pass: &mut Pass) -> Result<bool> {
        if let Some(is_whole) = pass.seen.get(&name) {
            return Ok(*is_whole);
        }
        let bytes = match self.store.shelf.get(name).await {
            Ok(Some(stored)) => Some(stored.len() as u64),
            _ => self.store.mend(name).await?.inspect(|_| pass.checked.mended += 1),
        };
        pass.seen.insert(name, bytes.is_some());
        pass.checked.chunks += 1;
        pass.checked.bytes += bytes.unwrap_or(0);
        pass.pace.spend(bytes.unwrap_or(0)).await;
        Ok(bytes.is_some())
    }
}
