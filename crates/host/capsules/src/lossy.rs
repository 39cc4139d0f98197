//! Marks capsules whose copy stored only the transform result. Such a copy may be the first half of a move.

use crate::{Capsules, Change, Found, json};
use althing_protocol::{Hash, Result};
use althing_realm::{Freshness, kv, now_us};
use std::{ops::ControlFlow, sync::Arc};

const MARKS: &str = "/.althing/nodes/lossy/";
/// A mark counts in the hour of its copy and in the next one.
const HOUR_US: u64 = 3_600_000_000;

/// The keys of a mark in the last hour, this hour and the next hour. The clock of another member may be ahead.
fn keys(found: &Found) -> [String; 3] {
    let details = &found.record.details;
    let hour = now_us() / HOUR_US;
    let name = Hash::of(&json::encode(&(&found.path, details.id, details.modified_us)));
    [hour.saturating_sub(1), hour, hour + 1].map(|hour| format!("{MARKS}{hour:08x}/{name}"))
}

impl Capsules {
    /// Marks `found` after a copy of its result. A copy of its original removes the mark.
    pub async fn mark_copy(self: &Arc<Self>, found: &Found, is_lossy: bool) -> Result<()> {
        let keys = keys(found);
        let change = self.inspect(Freshness::Local, move |_, view| {
            let mut change = Change::default();
            // Each new mark clears expired ones away, so the marks of two hours bound their number.
            kv::each(view, MARKS, None, |key, _| {
                let key = String::from_utf8_lossy(&key);
                if change.is_full() || *key >= keys[0][..MARKS.len() + 8] {
                    return Ok(ControlFlow::Break(()));
                }
                change = std::mem::take(&mut change).delete(&key);
                Ok(ControlFlow::Continue(()))
            })?;
            let change = keys.iter().fold(change, |change, key| change.delete(key));
            Ok(if is_lossy { change.put(&keys[1], Vec::new()) } else { change })
        });
        self.commit_as_node(change.await?).await
    }

    /// Whether the capsule at `path` has a mark. A capsule that replaces a marked one has none.
    pub async fn has_lossy_copy(self: &Arc<Self>, path: &str) -> Result<bool> {
        let path = crate::path::parse(path)?;
        let marked = self.inspect(Freshness::Linearizable, move |this, view| {
            let mut keys = this.find(view, &path)?.into_iter().flat_map(|found| keys(&found));
            keys.try_fold(false, |any, key| Ok(any || kv::get(view, &key)?.is_some()))
        });
        marked.await
    }
}
