//! Deletion in versioned folders. A version removed from a path's history starts its normal trash retention.

use super::{
    Fate, Origin, Position, Trash, Version, VersionId, Versioning,
    fill::trash_time_us,
    hiding::hide_versions,
    record,
    undelete::{LeftoverKeys, gone},
};
use crate::{
    Capsules, Change, FilePath, Found,
    access::need,
    record::{Details, Record},
    records::Records,
};
use althing_keys::Keys;
use althing_operations::Context;
use althing_protocol::{Error, Hash, Kind, Result};
use althing_realm::{Freshness, View, kv, now_us};
use std::sync::Arc;

/// Bit set in a delete marker's position so that it sorts after the records dropped by the same log entry.
const MARKER_BIT: u32 = 1 << 31;

/// A new delete marker. Its record has no content, and is already expired.
pub(super) struct Marker {
    position: Position,
    record: Record,
}

impl Marker {
    pub(super) fn new(at: Position, path: &str, id: VersionId, time_us: u64) -> Self {
        let origin = Origin { path: path.into(), is_marker: true, ..Origin::default() };
        let details = Details {
            version_id: id,
            modified_us: time_us,
            origin: Some(origin),
            ..Details::default()
        };
        Self {
            position: Position { number: at.number | MARKER_BIT, ..at },
            record: Record { links: Vec::new(), details },
        }
    }

    pub(super) fn key(&self) -> String {
        self.position.key()
    }

    pub(super) fn seal(&self, keys: &Keys) -> Result<Vec<u8>> {
        self.record.seal(keys, &self.position.seal())
    }
}

/// What happens at a path when one of its versions is removed.
enum PathEffect {
    /// The current version, if any, is unaffected.
    Unchanged,
    /// This older version becomes the current one.
    Promote(Version),
    /// The current version is deleted with no replacement.
    Delete,
}

impl Capsules {
    /// Completes a deletion and returns the delete marker's id if `path` is versioned. `removed` is the log index of
    /// the removal, if a capsule existed.
    ///
    /// # Errors
    /// `denied` without the grant to delete.
    pub async fn mark_deleted(
        self: &Arc<Self>,
        context: &Context,
        path: &str,
        removed: Option<u64>,
    ) -> Result<Option<VersionId>> {
        let at = path.to_owned();
        let state = self.inspect(Freshness::Local, move |_, view| Versioning::of(view, &at));
        let Some(versioning) = state.await? else { return Ok(None) };
        context.allow(&need("delete", path)).await?;
        let id = match removed {
            // The marker enters the trash together with the dropped record.
            Some(index) => versioning.marker_id(index),
            None => self.write_marker(path, versioning.new_id()).await?,
        };
        // A path has only one version `null`, so the new marker replaces any earlier ones.
        if id.is_null() {
            self.trash.catch_up(Freshness::Linearizable).await?;
            let hidden =
                self.trash.kept(path).filter(|it| it.version_id.is_null()).skip(1).collect();
            self.trash.release(hidden).await?;
        }
        Ok(Some(id))
    }

    /// Writes a delete marker for a path that has no capsule, and returns its id.
    async fn write_marker(self: &Arc<Self>, path: &str, id: VersionId) -> Result<VersionId> {
        let (view, keys) = self.keyring.provide().await?;
        let position = Position { index: view.applied().index + 1, number: rand::random() };
        let marker = Marker::new(position, path, id, now_us());
        let key = marker.key();
        let change = Change::default().expect(&key, Some(0)).put(&key, marker.seal(&keys)?);
        self.records.commit(change).await?;
        Ok(id)
    }

    /// Removes the old version or delete marker `id` from the history of `path`. Never touches the current capsule.
    ///
    /// # Errors
    /// `denied` without the grant to delete.
    pub async fn release_version(
        &self,
        context: &Context,
        path: &str,
        id: VersionId,
    ) -> Result<()> {
        context.allow(&need("delete", path)).await?;
        let versions = self.trash.kept(path).filter(|it| it.version_id == id).collect();
        self.trash.release(versions).await
    }

    /// Removes the version `id` from the history of `path`, if it exists. If it was the newest one, the previous
    /// version becomes current. Returns whether the version was a delete marker.
    ///
    /// # Errors
    /// `denied` without the grant to delete, or without the grants to read and put the version that becomes current.
    pub async fn remove_version(
        self: &Arc<Self>,
        context: &Context,
        path: &str,
        id: VersionId,
    ) -> Result<bool> {
        let path = FilePath::parse(path)?;
        context.allow(&need("delete", &path)).await?;
        let this = Arc::clone(self);
        let context = context.clone();
        // Runs as a task, so that a client that disconnects cannot leave the removal half done.
        let removal = self.tasks.spawn(async move {
            let _guard = this.trash.removal_lock(&path).lock().await;
            this.remove_version_locked(&context, &path, id).await
        });
        removal.await
    }

    async fn remove_version_locked(
        self: &Arc<Self>,
        context: &Context,
        path: &str,
        id: VersionId,
    ) -> Result<bool> {
        let present = self.records.fetch(Freshness::Linearizable, path).await?;
        self.trash.catch_up(Freshness::Linearizable).await?;
        let check = self.trash.read_check(context, "delete", path).await?;
        let version = self.trash.history(path, present.as_ref()).find(|it| it.version_id == id);
        let Some(version) = version else { return Ok(false) };
        // Versions that predate the caller's grant are treated as missing.
        if check.clear_path(&version).is_none() {
            return Ok(false);
        }

        let effect = self.trash.effect_of_removing(path, present.as_ref(), id);
        let is_present = version.position == Position::LAST;
        let change = match &effect {
            PathEffect::Unchanged => {
                self.hide_if_moved(context, &version).await?;
                None
            }
            PathEffect::Promote(previous) => {
                if is_present && self.private_copy(context, path).await?.is_some() {
                    return Err(Error::conflict(format!(
                        "file {path}: you have a private copy, but deleting this version would show others the \
                         previous one; delete the file without a version id first"
                    )));
                }
                Some(self.trash.promotion(context, previous.clone()).await?)
            }
            PathEffect::Delete => Some(self.remove(context, path).await?),
        };
        if let Some(change) = change {
            let revision = present.as_ref().map_or(0, |found| found.revision);
            let index = self.commit(context, change.expect(path, Some(revision))).await?;
            self.trash.catch_up(Freshness::Linearizable).await?;
            // The trash treated the change as an ordinary put or deletion, and added to the history. Undo that.
            let mut obsolete: Vec<_> =
                self.trash.kept(path).filter(|it| it.position.index == index).collect();
            if let PathEffect::Promote(previous) = effect {
                obsolete.push(previous);
            }
            self.trash.release(obsolete).await?;
            self.trash.catch_up(Freshness::Linearizable).await?;
        }
        self.release_version(context, path, id).await?;
        Ok(version.is_marker)
    }

    /// An overwritten version is moved, too, by a private copy and its removal.
    async fn hide_if_moved(self: &Arc<Self>, context: &Context, version: &Version) -> Result<()> {
        if version.fate != Some(Fate::Overwritten) || !self.has_private_folders()? {
            return Ok(());
        }
        let Some(copy) = self.private_copy_of(context, &version.path, version.id).await? else {
            return Ok(());
        };
        let position = version.position;
        let change = self.inspect(Freshness::Local, move |this, view| {
            let Some(keys) = this.keyring.get(view)? else { return Ok(Change::default()) };
            hide_versions(Change::default(), view, &keys, vec![position], &copy, |_| false)
        });
        self.records.commit(change.await?).await?;
        self.trash.catch_up(Freshness::Linearizable).await
    }
}

impl Trash {
    fn removal_lock(&self, path: &str) -> &tokio::sync::Mutex<()> {
        let hash = Hash::of(path.as_bytes());
        &self.removing[usize::from(hash.0[0]) % self.removing.len()]
    }

    fn effect_of_removing(&self, path: &str, present: Option<&Found>, id: VersionId) -> PathEffect {
        let history = || self.history(path, present);
        let is_newest = history().next().is_some_and(|newest| newest.version_id == id);
        if !is_newest {
            return PathEffect::Unchanged;
        }
        let previous = history().nth(1);
        match previous {
            Some(previous) if !previous.is_marker => PathEffect::Promote(previous),
            _ if present.is_some() => PathEffect::Delete,
            _ => PathEffect::Unchanged,
        }
    }

    /// Builds a change that makes an old version current.
    async fn promotion(self: &Arc<Self>, context: &Context, version: Version) -> Result<Change> {
        let check = self.read_check(context, "get", &version.path).await?;
        if check.clear(&version).is_none() {
            return Err(Error::denied(format!(
                "file {}: this would restore an earlier version that you may not read; ask an operator",
                version.path
            )));
        }
        let restoration = self.records.inspect_with(self, Freshness::Local, move |this, view| {
            let keys = this.records.keyring.get(view)?.ok_or_else(|| gone(&version))?;
            this.restore(view, &keys, &version, LeftoverKeys::Ignore)
        });
        let restoration = restoration.await?;
        self.check_still_in_trash(restoration.sources).await?;
        Ok(restoration.change)
    }

    async fn release(&self, versions: Vec<Version>) -> Result<()> {
        for version in versions {
            let plan =
                move |records: &Records, view: &View| release_change(records, view, &version);
            let change = self.records.inspect(Freshness::Local, plan).await?;
            match self.records.commit(change).await {
                // Another node has released or destroyed the version.
                Err(error) if error.kind == Kind::Conflict => {}
                committed => committed?,
            }
        }
        Ok(())
    }
}

/// Builds a change that starts the trash retention period for `version`. Delete markers are removed immediately.
/// Blocks.
fn release_change(records: &Records, view: &View, version: &Version) -> Result<Change> {
    let position = version.position;
    let key = position.key();
    if version.is_marker {
        return Ok(Change::default().delete(&key));
    }
    let Some(keys) = records.keyring.get(view)? else { return Ok(Change::default()) };
    let Some(mut record) = record(view, &keys, position)? else { return Ok(Change::default()) };
    let Some(origin) = &mut record.details.origin else { return Ok(Change::default()) };
    // A slow local clock must not shorten retention.
    let start_us = now_us().max(view.applied().timestamp_us);
    origin.until_us = start_us.saturating_add(trash_time_us(view, &version.path));
    let change = Change::default().expect(&key, Some(kv::revision(view, &key)?));
    Ok(change.put(&key, record.seal(&keys, &position.seal())?))
}
