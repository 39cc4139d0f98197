//! Marks capsules that were copied lossily, as transform output only. Such a copy may be the first half of a move.

use crate::{Attributes, Capsules, Change, FilePath, Found, Measure};
use althing_context::json;
use althing_operations::Context;
use althing_protocol::{Hash, Kind, Result};
use althing_realm::{Freshness, kv, now_us};
use std::{ops::ControlFlow, sync::Arc};

const MARKS: &str = "/.althing/nodes/lossy/";
/// Markers are bucketed by hour and expire at the end of the following hour.
const HOUR_US: u64 = 3_600_000_000;

/// Returns the marker keys for the previous, current and next hour. The last allows for clock skew between members.
fn keys(found: &Found) -> [String; 3] {
    let details = &found.record.details;
    let hour = now_us() / HOUR_US;
    let name = Hash::of(&json::encode(&(&found.path, details.id, details.modified_us)));
    [hour.saturating_sub(1), hour, hour + 1].map(|hour| format!("{MARKS}{hour:08x}/{name}"))
}

impl Capsules {
    /// Builds a change that links the original of `source` at `to`, if the copy then reads like the source. Returns
    /// `None` if the transformed bytes must be copied. `is_raw` says that the client has named the original.
    pub async fn link_copy(
        self: &Arc<Self>,
        context: &Context,
        source: &Found,
        is_raw: bool,
        to: &str,
        attributes: Option<Attributes>,
    ) -> Result<Option<Change>> {
        let is_original = is_raw || source.show(context).transforms.is_empty();
        if !is_original && !self.has_policy_of(source, to).await? {
            return Ok(None);
        }
        let copied = if source.is_old() {
            self.copy_of(context, source.clone(), to, attributes).await
        } else {
            self.copy(context, source.path(), to, attributes).await
        };
        match copied {
            // The caller may be allowed to read the transformed result but not the original.
            Err(error) if error.kind == Kind::Denied && !is_original => Ok(None),
            copied => copied.map(Some),
        }
    }

    /// Whether the transformed bytes of `source` may be copied to `to`. Clients rename, touch and move by copying, so a
    /// lossy copy is refused under the same policy, and elsewhere marks the source against the delete that may follow.
    pub async fn admit_result_copy(
        self: &Arc<Self>,
        source: &Found,
        measure: &Measure,
        to: &str,
    ) -> Result<bool> {
        if source.is_lossless(measure) {
            return Ok(true);
        }
        if self.has_policy_of(source, to).await? {
            return Ok(false);
        }
        self.mark_copy(source, true).await.map(|()| true)
    }

    /// Marks `found` after a lossy copy, or clears the marker after a lossless one.
    pub async fn mark_copy(self: &Arc<Self>, found: &Found, is_lossy: bool) -> Result<()> {
        let keys = keys(found);
        let change = self.inspect(Freshness::Local, move |_, view| {
            let mut change = Change::default();
            // Prune expired markers on each insert, so only two hours' worth accumulate.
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

    /// Whether the capsule at `path` was recently copied lossily. Overwriting the capsule resets this.
    pub async fn has_lossy_copy(self: &Arc<Self>, path: &str) -> Result<bool> {
        let path = FilePath::parse(path)?;
        let marked = self.inspect(Freshness::Linearizable, move |this, view| {
            let mut keys = this.find(view, &path)?.into_iter().flat_map(|found| keys(&found));
            keys.try_fold(false, |any, key| Ok(any || kv::get(view, &key)?.is_some()))
        });
        marked.await
    }
}
