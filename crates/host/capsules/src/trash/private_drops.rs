//! Finds the private copies that the catalog cannot show: they have lost their path, and are not in the trash yet.

use super::fill::open;
use crate::keys::Keys;
use althing_protocol::Result;
use althing_realm::{Realm, access::is_private};
use std::collections::HashMap;
use uuid::Uuid;

/// The records that waiting entries dropped at private paths. One fill reads each of those entries once.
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
    /// A private path that the capsule `id` lost after the entry `index`, which must not decrease between calls.
    /// Blocks.
    ///
    /// Ask the catalog first. This reads the newest state, so it then sees every deletion that the catalog has seen.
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
            let (grants, now_us) = realm.grants()?;
            for old in dropped.old {
                if is_private(&grants, old.path.as_bytes(), now_us)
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
