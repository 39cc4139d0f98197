//! Finds a node's keys that changed after a log index, and packs them into batches.

use super::parcel::{self, AHEAD_US_MAX, ITEMS_MAX, Kind, PARCEL_BYTES_MAX, ReadingBatch};
use crate::series::{HISTORY, Level, READINGS};
use crate::{cycle, feed, keep, store};
use althing_operations::Freshness;
use althing_protocol::{Result, limits};
use althing_realm::{Realm, View};
use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::sync::Arc;

/// Maximum pending keys in memory. Exceeds what one log entry can write, so every state scan makes progress.
const WAITING_KEYS_MAX: usize = 2 * limits::BATCH_PAYLOADS_MAX * limits::TXN_OPS_MAX;

/// A node's keys that still need sending to a hub, in log order.
pub struct Outbox {
    realm: Arc<Realm>,
    plan: Plan,
}

/// A batch of keys from an [`Outbox`].
#[derive(Debug)]
pub struct Packed {
    /// The encoded batch, to be read with [`ReadingBatch::decode`].
    pub bytes: Vec<u8>,
    /// The log index that the hub has caught up to once it has this batch and all earlier ones.
    pub until: u64,
}

#[derive(Default)]
struct Plan {
    node: String,
    /// Every key written up to this index is packed or pending.
    seen: u64,
    /// Pending keys, ordered by the index of their entry.
    waiting: BTreeSet<(u64, String)>,
}

impl Outbox {
    /// Creates an outbox for a hub that already has the keys of `node` up to log index `after`.
    pub fn new(realm: Arc<Realm>, node: String, after: u64) -> Self {
        Self { realm, plan: Plan { node, seen: after, waiting: BTreeSet::new() } }
    }

    /// Packs the next keys, returning each key once. None if the hub has them all. After an error or a failed delivery,
    /// the caller must create a new outbox.
    ///
    /// # Errors
    /// `unavailable` when the realm has stopped.
    pub async fn next(&mut self) -> Result<Option<Packed>> {
        let view = self.realm.view(Freshness::Local).await?;
        let looks = self.plan.waiting.is_empty();
        let changed = if looks {
            feed::changed_between(&self.realm, self.plan.seen, view.applied().index).await
        } else {
            None
        };
        let mut plan = std::mem::take(&mut self.plan);
        let work = store::blocking(move || {
            if looks {
                plan.scan(&view, changed)?;
            }
            Ok((plan.pack(&view)?, plan))
        });
        let packed;
        (packed, self.plan) = work.await?;
        Ok(packed)
    }
}

impl Plan {
    /// Queues the keys that changed since the last scan. They come from the log if possible, or else from the state.
    fn scan(&mut self, view: &View, changed: Option<Vec<Vec<u8>>>) -> Result<()> {
        let after = std::mem::replace(&mut self.seen, view.applied().index);
        let Some(changed) = changed else {
            let raw = keep::series_of(view, &self.node)?.into_iter();
            let raw = raw.map(|series| Level::Raw.prefix(&series));
            for prefix in
                raw.chain([cycle::prefix(&self.node), format!("{READINGS}{}/", self.node)])
            {
                store::each(view, &prefix, None, |key, stored| {
                    self.note(String::from_utf8_lossy(&key).into_owned(), stored.modify, after);
                    Ok(ControlFlow::Continue(()))
                })?;
            }
            return Ok(());
        };
        for key in changed.into_iter().filter_map(|key| String::from_utf8(key).ok()) {
            if item(&self.node, &key).is_some()
                && let Some(stored) = store::get(view, &key)?
            {
                self.note(key, stored.modify, after);
            }
        }
        Ok(())
    }

    fn note(&mut self, key: String, modify: u64, after: u64) {
        if modify <= after {
            return;
        }
        self.waiting.insert((modify, key));
        if self.waiting.len() > WAITING_KEYS_MAX
            && let Some((left_out, _)) = self.waiting.pop_last()
        {
            self.seen = self.seen.min(left_out - 1);
        }
    }

    fn pack(&mut self, view: &View) -> Result<Option<Packed>> {
        let mut bytes = vec![parcel::VERSION];
        let mut items = 0;
        let latest_us = store::now_us() + AHEAD_US_MAX / 2;
        while let Some((_, key)) = self.waiting.first().filter(|_| items < ITEMS_MAX) {
            // A missing cycle is fine: a later entry compacted its points into an hourly key.
            if let (Some((kind, name)), Some(stored)) =
                (item(&self.node, key), store::get(view, key)?)
            {
                let before = bytes.len();
                // Validate first, because a key that the hub rejects would block all later ones.
                let mut batch = ReadingBatch { latest_us, ..ReadingBatch::default() };
                match batch.add(kind, name, &stored.value) {
                    Ok(()) => parcel::put(&mut bytes, kind, name, &stored.value),
                    Err(error) => {
                        tracing::warn!(
                            key,
                            reason = error.message,
                            "this key is not sent to the hub"
                        )
                    }
                }
                if bytes.len() > PARCEL_BYTES_MAX {
                    bytes.truncate(before);
                    break;
                }
                items += usize::from(bytes.len() > before);
            }
            self.waiting.pop_first();
        }
        let next = self.waiting.first().map_or(u64::MAX, |(modify, _)| modify - 1);
        Ok((items > 0).then(|| Packed { bytes, until: self.seen.min(next) }))
    }
}

/// Maps `key` to a batch item. Minute and hour summaries are not sent, since the hub computes them.
fn item<'a>(node: &str, key: &'a str) -> Option<(Kind, &'a str)> {
    let below = |root: &str| key.strip_prefix(root)?.strip_prefix(node)?.strip_prefix('/');
    if let Some(name) = below(READINGS) {
        return Some((Kind::Newest, name));
    }
    if let Some(number) = key.strip_prefix(&cycle::prefix(node)) {
        return Some((Kind::Cycle, number));
    }
    let (name, _) = below(HISTORY)?.rsplit_once('/')?;
    Some((Kind::Hour, name.strip_suffix("/raw")?))
}
