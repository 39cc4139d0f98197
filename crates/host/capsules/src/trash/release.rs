//! Deletions under versioning. A version that leaves the history of its path begins its usual time in the trash.

use super::{
    Origin, Position, Trash, Version, VersionId, Versioning, fill::trash_time_us, record,
    undelete::gone,
};
use crate::{
    Capsules, Change,
    access::need,
    path,
    record::{Details, Record},
    records::Records,
};
use althing_operations::Context;
use althing_protocol::{Error, Hash, Kind, Result};
use althing_realm::{Freshness, View, kv, now_us};
use std::sync::Arc;

/// Set in the number of a delete marker. So the marker follows the records that its entry has dropped.
const MARKER_BIT: u32 = 1 << 31;

/// The position and the record of a delete marker. Its time has ended, so an older node never takes it for a file.
pub(super) fn marker(at: Position, path: &str, id: VersionId, time_us: u64) -> (Position, Record) {
    let origin = Origin { path: path.into(), is_marker: true, ..Origin::default() };
    let details = Details {
        version_id: id,
        modified_us: time_us,
        origin: Some(origin),
        ..Details::default()
    };
    (Position { number: at.number | MARKER_BIT, ..at }, Record { links: Vec::new(), details })
}

impl Capsules {
    /// Ends a deletion of `path`. If versioning holds there, gives the id of the delete marker. `removed` is the entry
    /// that removed the capsule, if the path had one.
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
        let state = self.look(Freshness::Local, move |_, view| Versioning::of(view, &at));
        let Some(versioning) = state.await? else { return Ok(None) };
        context.allow(&need("delete", path)).await?;
        let id = removed.map_or(versioning.new_id(), |index| versioning.marker_id(index));
        // Otherwise the marker comes into the trash with the dropped record.
        if removed.is_none() {
            let (view, keys) = self.keyring.provide().await?;
            let next = Position { index: view.applied().index + 1, number: rand::random() };
            let (position, marker) = marker(next, path, id, now_us());
            let (key, value) = (position.key(), marker.seal(&keys, &position.seal())?);
            self.records.commit(Change::default().expect(&key, Some(0)).put(&key, value)).await?;
        }
        if id.is_null() {
            self.trash.catch_up(Freshness::Linearizable).await?;
            let hidden =
                self.trash.kept(path).filter(|it| it.version_id.is_null()).skip(1).collect();
            self.trash.release(hidden).await?;
        }
        Ok(Some(id))
    }

    /// Takes the old version or delete marker `id` out of the history of `path`. The present capsule always stays.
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

    /// Takes the version `id` out of the history of `path`, if it is there. If it was the newest one, the version
    /// before it gets the path. Tells whether the version was a delete marker.
    ///
    /// # Errors
    /// `denied` without the grant to delete, or without those to read and put the version that gets the path.
    pub async fn remove_version(
        self: &Arc<Self>,
        context: &Context,
        path: &str,
        id: VersionId,
    ) -> Result<bool> {
        let (this, context, path) = (Arc::clone(self), context.clone(), path::parse(path)?);
        context.allow(&need("delete", &path)).await?;
        // A task, because a client that hangs up must not leave the steps half done.
        let removal = self.tasks.spawn(async move {
            let turns = &this.trash.removing;
            let turn = usize::from(Hash::of(path.as_bytes()).0[0]) % turns.len();
            let _alone = turns[turn].lock().await;
            let present = this.records.fetch(Freshness::Linearizable, &path).await?;
            this.trash.catch_up(Freshness::Linearizable).await?;
            let check = this.trash.read_check(&context, "delete", &path).await?;
            let history = || this.trash.history(&path, present.as_ref());
            let version = history().find(|it| it.version_id == id);
            let Some(version) = version.filter(|it| check.past(&path, it.position.index).is_some())
            else {
                return Ok(false);
            };
            let is_newest = history().next().is_some_and(|it| it.version_id == id);
            let heir = history().nth(1).filter(|it| is_newest && !it.is_marker);
            let change = match &heir {
                Some(heir) => Some(this.trash.promotion(&context, heir.clone()).await?),
                None if is_newest && present.is_some() => Some(this.remove(&context, &path).await?),
                None => None,
            };
            if let Some(change) = change {
                let revision = present.as_ref().map_or(0, |found| found.revision);
                let index = this.commit(&context, change.expect(&path, Some(revision))).await?;
                this.trash.catch_up(Freshness::Linearizable).await?;
                // The trash took the change for a put or a deletion like any other.
                let dropped = this.trash.kept(&path).filter(|it| it.position.index == index);
                let spent = dropped.chain(heir).collect();
                this.trash.release(spent).await?;
                this.trash.catch_up(Freshness::Linearizable).await?;
            }
            this.release_version(&context, &path, id).await.map(|()| version.is_marker)
        });
        removal.await
    }
}

impl Trash {
    /// The change that gives an old version its path back.
    async fn promotion(self: &Arc<Self>, context: &Context, version: Version) -> Result<Change> {
        let check = self.read_check(context, "get", &version.path).await?;
        if check.past(&*version.path, version.position.index).is_none() {
            return Err(Error::denied(format!(
                "capsule {}: an earlier version that the caller may not read would come back; ask an operator",
                version.path
            )));
        }
        let restored = self.records.look_with(self, Freshness::Local, move |this, view| {
            let keys = this.records.keyring.get(view)?.ok_or_else(|| gone(&version))?;
            let mut sources = Vec::new();
            Ok((this.restore(view, &keys, &version, false, &mut sources)?, sources))
        });
        let (change, sources) = restored.await?;
        self.check_are_there(sources).await.map(|()| change)
    }

    async fn release(&self, versions: Vec<Version>) -> Result<()> {
        for version in versions {
            let look = move |records: &Records, view: &View| released(records, view, &version);
            let change = self.records.look(Freshness::Local, look).await?;
            match self.records.commit(change).await {
                // Another node has released or destroyed the version.
                Err(error) if error.kind == Kind::Conflict => {}
                committed => committed?,
            }
        }
        Ok(())
    }
}

/// The change that begins the time of `version` in the trash. A delete marker goes at once. Blocks.
fn released(records: &Records, view: &View, version: &Version) -> Result<Change> {
    let (position, key) = (version.position, version.position.key());
    if !version.is_marker
        && let Some(keys) = records.keyring.get(view)?
        && let Some(mut record) = record(view, &keys, position)?
        && let Some(origin) = &mut record.details.origin
    {
        // A clock that is behind must not shorten the time in the trash.
        let begin_us = now_us().max(view.applied().timestamp_us);
        origin.until_us = begin_us.saturating_add(trash_time_us(view, &version.path));
        let change = Change::default().expect(&key, Some(kv::revision(view, &key)?));
        return Ok(change.put(&key, record.seal(&keys, &position.seal())?));
    }
    Ok(if version.is_marker { Change::default().delete(&key) } else { Change::default() })
}
