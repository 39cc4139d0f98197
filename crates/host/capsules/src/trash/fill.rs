//! Writes the records that apply has dropped into the trash.
//!
//! All nodes see the same records. A cursor moves in the same transaction, so each record comes in once, and a node
//! that lags brings back nothing that was destroyed.

use super::{
    KEPT_US, Origin, Position, Snapshots, Trash, VERSIONS, Version, VersionId, Versioning, file_of,
    release::marker,
};
use crate::{Change, Rule, attached, chunk::Link, json, keys::Keys, mount, record::Record};
use althing_machine::capsules::{AtPath, Dropped};
use althing_operations::text::encode_base64;
use althing_protocol::{Kind, Result};
use althing_realm::{Freshness, View, kv};
use althing_transforms::TRASH_TIME_DEFAULT;
use std::{
    collections::{BTreeMap, HashMap, HashSet},
    ops::ControlFlow,
    sync::Arc,
};
use uuid::Uuid;

/// Has the first position that no node has dealt with.
const CURSOR: &str = "/.althing/nodes/trash-cursor";

impl Trash {
    /// Returns once the trash has all records that were dropped up to a state as fresh as `read`.
    pub(crate) async fn fill(self: &Arc<Self>, read: Freshness) -> Result<()> {
        let last = self.records.realm.view(read).await?.applied().index;
        let (_alone, mut read) = (self.filling.lock().await, Freshness::Local);
        let mut refused = None;
        let next = move |this: &Self, view: &View| this.next_filling(view, last);
        while let Some((revision, change)) = self.records.look_with(self, read, next).await? {
            match self.records.commit(change).await {
                // Another node came first.
                Err(error)
                    if error.kind == Kind::Conflict
                        && refused.replace(revision) != Some(revision) => {}
                committed => committed?,
            }
            read = Freshness::Linearizable;
        }
        Ok(())
    }

    /// The cursor and its revision. Blocks.
    fn cursor(&self, view: &View) -> Result<(Position, u64)> {
        let (cursor, revision) = match kv::get(view, CURSOR)? {
            Some(stored) => (json::decode(CURSOR, &stored.value)?, stored.modify),
            None => (Position::default(), 0),
        };
        // A new member replays deletions whose chunks were collected without its testimony.
        let realm = &self.records.realm;
        let me = realm.members()?.into_iter().find(|member| member.id == realm.me());
        let joined = me.map_or(view.applied().index + 1, |member| member.joined);
        Ok((cursor.max(Position { index: joined, number: 0 }), revision))
    }

    /// The revision of the cursor, and the next transaction for the entries up to `last`. Blocks.
    fn next_filling(&self, view: &View, last: u64) -> Result<Option<(u64, Change)>> {
        let (mut next, revision) = self.cursor(view)?;
        self.records.realm.forget_dropped(next.index);
        let waiting = |index| {
            self.records.realm.dropped_from(view, index).map(|it| it.filter(|(at, _)| *at <= last))
        };
        if waiting(next.index)?.is_none() {
            return Ok(None);
        }
        let Some(keys) = self.records.keyring.get(view)? else {
            // A realm without keys never had a capsule, so these values only look like records.
            self.records.realm.forget_dropped(last + 1);
            return Ok(None);
        };
        let (snapshots, mut change) = (Snapshots::of(view)?, Change::default());
        while !change.is_full()
            && let Some((index, dropped)) = waiting(next.index)?
        {
            next = next.max(Position { index, number: 0 });
            let entry = Entry::new(view, &keys, index, &dropped);
            while !change.is_full()
                && let Some(old) = dropped.old.get(next.number as usize)
            {
                let successor = entry.successor(old)?;
                if let Some(id) = successor.filter(|_| !entry.new.contains_key(old.path.as_str())) {
                    let (position, marker) = marker(next, &old.path, id, dropped.time_us);
                    change = change.put(&position.key(), marker.seal(&keys, &position.seal())?);
                }
                if let Some(record) = entry.for_trash(old, successor)?
                    && let Some(version) = Version::of(next, &record)
                    && (version.until_us > version.dropped_us || snapshots.have(&version))
                {
                    change = change.put(&next.key(), record.seal(&keys, &next.seal())?);
                }
                next.number += 1;
            }
            if next.number as usize >= dropped.old.len() {
                next = Position { index: index + 1, number: 0 };
            }
        }
        Ok(Some((revision, change.expect(CURSOR, Some(revision)).put(CURSOR, json::encode(&next)))))
    }

    /// The links of the records that came into the trash after the entry `index`, or still wait for that. A collection
    /// that has read the state of that entry finds them nowhere else. Blocks.
    pub(crate) fn new_links(&self, view: &View, index: u64) -> Result<HashSet<Link>> {
        let (mut links, mut next) = (HashSet::new(), self.cursor(view)?.0.index);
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

/// The records of one entry of the log.
struct Entry<'a> {
    view: &'a View,
    keys: &'a Keys,
    index: u64,
    time_us: u64,
    /// The dropped values by the path of their file.
    old: HashMap<&'a str, Vec<&'a AtPath>>,
    new: HashMap<&'a str, Record>,
    new_ids: HashSet<Uuid>,
}

impl<'a> Entry<'a> {
    fn new(view: &'a View, keys: &'a Keys, index: u64, dropped: &'a Dropped) -> Self {
        let mut old = HashMap::<_, Vec<_>>::new();
        dropped.old.iter().for_each(|it| old.entry(file_of(&it.path)).or_default().push(it));
        let new: HashMap<_, _> =
            dropped.new.iter().filter_map(|it| Some((it.path.as_str(), open(keys, it)?))).collect();
        let new_ids = new.values().map(|record| record.details.id).collect();
        Self { view, keys, index, time_us: dropped.time_us, old, new, new_ids }
    }

    /// If `old` was a file under versioning, the id of the capsule or delete marker that follows it. Blocks.
    fn successor(&self, old: &AtPath) -> Result<Option<VersionId>> {
        let path = old.path.as_str();
        let is_file = || old.modify > 0 && file_of(path) == path && open(self.keys, old).is_some();
        let new = self.new.get(path).map(|new| new.details.version_id);
        let versioning = Versioning::of(self.view, path)?.filter(|_| is_file());
        Ok(versioning.map(|versioning| new.unwrap_or(versioning.marker_id(self.index))))
    }

    /// The record of `old` with its origin. None if `old` was neither a file nor the sidecar of a lost one. Blocks.
    fn for_trash(&self, old: &AtPath, successor: Option<VersionId>) -> Result<Option<Record>> {
        let path = file_of(&old.path);
        let (is_sidecar, of_path) = (old.path != path, &self.old[path]);
        let file = of_path.iter().find(|it| is_sidecar && it.path == path).unwrap_or(&old);
        let (Some(mut record), Some(content)) = (open(self.keys, old), open(self.keys, file))
        else {
            return Ok(None);
        };
        // Outside a mount, the end of a hold costs no capsule its path.
        if file.modify == 0 && !mount::is_mounted(self.view, path)? {
            return Ok(None);
        }
        // Readers of the old folder must not get back a file that was moved to a private one.
        let is_moved = self.new_ids.contains(&content.details.id);
        let is_repeated =
            self.new.get(path).is_some_and(|new| new.details.hash == content.details.hash);
        if is_sidecar && (is_moved || old.modify < file.create) {
            return Ok(None);
        }
        let kept_us = if is_moved || is_repeated { 0 } else { trash_time_us(self.view, path) };
        // A copy onto its own path is no move.
        let is_kept = successor.is_some_and(|id| id != record.details.version_id)
            && (!is_moved || self.new.contains_key(path));
        record.details.origin = Some(Origin {
            path: old.path.clone(),
            create: file.create,
            revision: file.modify,
            dropped_us: self.time_us,
            until_us: if is_kept { KEPT_US } else { self.time_us.saturating_add(kept_us) },
            is_marker: false,
            attached: if is_sidecar || is_moved { BTreeMap::new() } else { self.attached(file) },
        });
        Ok(Some(record))
    }

    /// The dropped values that a node had sealed for `file`.
    fn attached(&self, file: &AtPath) -> BTreeMap<String, String> {
        let sealed = |it: &&AtPath| {
            let (_, name) = attached::split(&it.path).filter(|_| it.modify >= file.create)?;
            self.keys.unseal(it.path.as_bytes(), &it.value).ok()??;
            Some((name.to_owned(), encode_base64(&it.value)))
        };
        self.old[file.path.as_str()].iter().filter_map(sealed).take(attached::KEYS_MAX).collect()
    }
}

/// A policy that cannot be read must neither stop the trash nor switch it off. Blocks.
pub(super) fn trash_time_us(view: &View, path: &str) -> u64 {
    let time = Rule::nearest(view, path).and_then(|rule| rule.policy.trash_time());
    time.unwrap_or(TRASH_TIME_DEFAULT).as_micros().try_into().unwrap_or(u64::MAX)
}

fn open(keys: &Keys, at: &AtPath) -> Option<Record> {
    Record::open(keys, at.path.as_bytes(), &at.value).ok()?
}
