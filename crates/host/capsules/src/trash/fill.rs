//! Moves records deleted or overwritten by log entries into the trash.
//!
//! All nodes see the same records. A cursor advances in the same transaction, so each record is added exactly once,
//! and a lagging node cannot bring back a version that was destroyed.

use super::{
    Position, Trash, VERSIONS,
    batch::{Batch, Progress},
    entry::Entry,
    private_drops::PrivateDrops,
};
use crate::{Change, Rule, record::Record};
use althing_chunks::chunk::Link;
use althing_context::json;
use althing_keys::Keys;
use althing_machine::capsules::AtPath;
use althing_protocol::{Kind, Result};
use althing_realm::{Freshness, View, blocking_with, kv};
use althing_transforms::TRASH_TIME_DEFAULT;
use parking_lot::Mutex;
use std::{collections::HashSet, ops::ControlFlow, sync::Arc};

/// Key that stores the first unprocessed log position.
const CURSOR: &str = "/.althing/nodes/trash-cursor";

struct Cursor {
    next: Position,
    /// The revision of the cursor's key, or 0 if the key does not exist.
    revision: u64,
}

/// The change of a batch, which also advances the cursor.
struct Advance {
    change: Change,
    cursor_revision: u64,
}

impl Trash {
    /// Moves all dropped records into the trash, up to the freshness that `read` requires.
    pub(crate) async fn fill(self: &Arc<Self>, read: Freshness) -> Result<()> {
        let last = self.records.realm.view(read).await?.applied().index;
        let _guard = self.filling.lock().await;
        let mut read = Freshness::Local;
        let mut conflict_revision = None;
        let later = Arc::new(Mutex::default());
        loop {
            let view = self.records.realm.view(read).await?;
            self.update_catalog().await?;
            let later = Arc::clone(&later);
            let batch = blocking_with(self, move |this| this.next_batch(&view, last, &later));
            let Some(batch) = batch.await? else { return Ok(()) };
            let is_retry = conflict_revision == Some(batch.cursor_revision);
            match self.records.commit(batch.change).await {
                // Another node advanced the cursor first. A second conflict at one revision has some other cause.
                Err(error) if error.kind == Kind::Conflict && !is_retry => {
                    conflict_revision = Some(batch.cursor_revision);
                }
                committed => committed?,
            }
            read = Freshness::Linearizable;
        }
    }

    /// The catalog must be as new as a batch's view, or a move to a private folder would be recorded as a plain
    /// deletion, and miss the file's earlier versions. The trash is filled even if this update fails.
    async fn update_catalog(self: &Arc<Self>) -> Result<()> {
        let caught_up =
            if self.records.inspect_with(self, Freshness::Local, Self::has_pending).await? {
                self.records.catch_up(Freshness::Local).await
            } else {
                self.records.try_catch_up(Freshness::Local).await.map(drop)
            };
        if let Err(error) = caught_up {
            tracing::debug!(%error, "trash: the catalog is behind");
        }
        Ok(())
    }

    /// Whether dropped records are waiting to enter the trash. Blocks.
    fn has_pending(&self, view: &View) -> Result<bool> {
        let next = self.cursor(view)?.next;
        Ok(self.records.realm.dropped_from(view, next.index)?.is_some())
    }

    /// Reads the trash cursor from `view`. Blocks.
    fn cursor(&self, view: &View) -> Result<Cursor> {
        let mut cursor = match kv::get(view, CURSOR)? {
            Some(stored) => {
                Cursor { next: json::decode(CURSOR, &stored.value)?, revision: stored.modify }
            }
            None => Cursor { next: Position::default(), revision: 0 },
        };
        // A new member replays deletions from before it joined, whose chunks may have been collected already.
        let realm = &self.records.realm;
        let me = realm.members()?.into_iter().find(|member| member.id == realm.me());
        let joined = me.map_or(view.applied().index + 1, |member| member.joined);
        cursor.next = cursor.next.max(Position { index: joined, number: 0 });
        Ok(cursor)
    }

    /// The next transaction for the entries up to `last`, or None if all are processed. Blocks.
    fn next_batch(
        &self,
        view: &View,
        last: u64,
        later: &Mutex<PrivateDrops>,
    ) -> Result<Option<Advance>> {
        let realm = &self.records.realm;
        let Cursor { mut next, revision } = self.cursor(view)?;
        realm.forget_dropped(next.index);
        let pending_from = |index| -> Result<_> {
            Ok(realm.dropped_from(view, index)?.filter(|(at, _)| *at <= last))
        };
        if pending_from(next.index)?.is_none() {
            return Ok(None);
        }
        let Some(keys) = self.records.keyring.get(view)? else {
            // A realm without keys never had a capsule, so these values only look like records.
            realm.forget_dropped(last + 1);
            return Ok(None);
        };
        let mut batch = Batch::new(self, view, &keys)?;
        'batch: while let Some((index, dropped)) = pending_from(next.index)? {
            next = next.max(Position { index, number: 0 });
            let entry = Entry::new(&self.records, view, &keys, index, &dropped, later);
            while let Some(old) = dropped.old.get(next.number as usize) {
                if batch.add(&entry, old, next)? == Progress::Postponed {
                    break 'batch;
                }
                next.number += 1;
            }
            next = Position { index: index + 1, number: 0 };
        }
        let change = batch.into_change();
        let change = change.expect(CURSOR, Some(revision)).put(CURSOR, json::encode(&next));
        Ok(Some(Advance { change, cursor_revision: revision }))
    }

    /// Returns the links of records trashed after `index` or still pending, which a GC based on that index would
    /// otherwise miss. Blocks.
    pub(crate) fn new_links(&self, view: &View, index: u64) -> Result<HashSet<Link>> {
        let mut links = HashSet::new();
        let mut next = self.cursor(view)?.next.index;
        while let Some((at, dropped)) = self.records.realm.dropped_from(view, next)? {
            let records = dropped.old.iter().filter_map(|old| Record::claimed_links(&old.value));
            links.extend(records.flatten());
            next = at + 1;
        }
        kv::each(view, VERSIONS, None, |_, stored| {
            if stored.modify > index {
                links.extend(Record::claimed_links(&stored.value).unwrap_or_default());
            }
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(links)
    }
}

/// Returns the trash retention for `path`. An unreadable policy yields the default, so that it neither blocks nor
/// disables the trash. Blocks.
pub(crate) fn trash_time_us(view: &View, path: &str) -> u64 {
    let time = Rule::nearest(view, path).and_then(|rule| rule.policy.trash_time());
    time.unwrap_or(TRASH_TIME_DEFAULT).as_micros().try_into().unwrap_or(u64::MAX)
}

pub(super) fn open(keys: &Keys, at: &AtPath) -> Option<Record> {
    Record::open(keys, at.path.as_bytes(), &at.value).ok()?
}
