//! Finds private copies that are missing from the catalogue because they are deleted but not yet in the trash.

use super::fill::open;
use althing_keys::Keys;
use althing_protocol::Result;
use althing_realm::Realm;
use std::collections::HashMap;
use uuid::Uuid;

/// Cache of records dropped from private paths by unprocessed log entries, so that each entry is read once per pass.
#[derive(Default)]
pub(super) struct PrivateDrops {
    next_index: u64,
    latest: HashMap<Uuid, PrivateDrop>,
}

struct PrivateDrop {
    index: u64,
    path: String,
}

impl PrivateDrops {
    /// Returns a private path that capsule `id` was removed from after `index`. `index` must not decrease between
    /// calls. Blocks.
    ///
    /// Call this after querying the catalogue. It reads the latest state, so no deletion can be missed by both.
    pub(super) fn after(
        &mut self,
        realm: &Realm,
        keys: &Keys,
        index: u64,
        id: Uuid,
    ) -> Result<Option<String>> {
        let view = realm.local_view();
        self.next_index = self.next_index.max(index + 1);
        while let Some((at, dropped)) = realm.dropped_from(&view, self.next_index)? {
            let privacy = realm.privacy()?;
            for old in dropped.old {
                if privacy.is_private(old.path.as_bytes())
                    && let Some(record) = open(keys, &old)
                {
                    self.latest
                        .insert(record.details.id, PrivateDrop { index: at, path: old.path });
                }
            }
            self.next_index = at + 1;
        }
        Ok(self.latest.get(&id).filter(|it| it.index > index).map(|it| it.path.clone()))
    }
}
