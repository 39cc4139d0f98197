//! File records dropped by applied entries, queued in the local state file until they are moved to the trash.

use crate::{Realm, View, halt::internal};
use althing_machine::capsules::Dropped;
use althing_protocol::Result;
use prost::Message;

impl Realm {
    /// Returns the first entry at or after `index` that dropped records, along with those records. Blocks.
    pub fn dropped_from(&self, view: &View, index: u64) -> Result<Option<(u64, Dropped)>> {
        let Some((index, bytes)) = view.dropped_from(index).map_err(internal)? else {
            return Ok(None);
        };
        Ok(Some((index, Dropped::decode(bytes.as_slice()).map_err(internal)?)))
    }

    /// Discards the records that the entries before `index` dropped.
    pub fn forget_dropped(&self, index: u64) {
        self.core.store.prune_dropped(index);
    }
}
