//! Caches contract descriptions, because extracting one means reading and hashing a component of up to 64 MiB.

use super::NodeImages;
use althing_protocol::{Error, Hash, Result};
use parking_lot::Mutex;
use std::{collections::BTreeMap, sync::Arc};

/// Maximum number of cached descriptions, each up to 256 KiB.
const KEPT_MAX: usize = 64;

/// Cached descriptions by image hash. `None` if the image has none.
pub(super) type Descriptions = Mutex<BTreeMap<Hash, Option<Arc<str>>>>;

impl NodeImages {
    /// The description of the contract `hash`, as JSON.
    ///
    /// # Errors
    /// `unavailable` until the image has been fetched from other nodes.
    pub(crate) fn description(&self, hash: &Hash) -> Result<Option<Arc<str>>> {
        // The lock is held during the read, so only one component is in memory at a time.
        let mut kept = self.descriptions.lock();
        if let Some(description) = kept.get(hash) {
            return Ok(description.clone());
        }
        let image = self.blobs.get(hash)?.ok_or_else(|| {
            Error::unavailable(format!("image {hash}: not on this node yet; try another node"))
        })?;
        let description = althing_sandbox::description(&image).map(Arc::from);
        if kept.len() >= KEPT_MAX {
            kept.pop_first();
        }
        kept.insert(*hash, description.clone());
        Ok(description)
    }
}
