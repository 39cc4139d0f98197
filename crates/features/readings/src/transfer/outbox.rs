//! Finds the keys of one node that changed after an entry, and packs them.

use super::parcel::{self, AHEAD_US_MAX, ITEMS_MAX, Kind, PARCEL_BYTES_MAX, ReadingBatch};
use crate::series::{HISTORY, Level, READINGS};
use crate::{cycle, feed, keep, store};
use althing_operations::Freshness;
use althing_protocol::{Result, limits};
use althing_realm::{Realm, View};
use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::sync::Arc;

/// The most keys pending in memory. No entry writes this many, so each scan of the state makes progress.
const WAITING_KEYS_MAX: usize = 2 * limits::BATCH_PAYLOADS_MAX * limits::TXN_OPS_MAX;

/// The keys of one node that a hub lacks, in the order of their entries.
pub struct Outbox {
    realm: Arc<Realm>,
    plan: Plan,
}

/// The next keys of an [`Outbox`].
#[derive(Debug)]
pub struct Packed {
    /// For [`ReadingBatch::decode`].
    pub bytes: Vec<u8>,
    /// With these bytes and the earlier ones, the hub has all entries up to this index.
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
    /// For a hub that has the keys of `node` up to the entry `after`.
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
            // If a cycle is gone, a later entry has put its points into an hour.
            if let (Some((kind, name)), Some(stored)) =
                (item(&self.node, key), store::get(view, key)?)
            {
                let before = bytes.len();
                // A key that the hub refuses would hold up all later keys.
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

/// The item that stands for `key`. The hub makes the rows of minutes and hours itself.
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
