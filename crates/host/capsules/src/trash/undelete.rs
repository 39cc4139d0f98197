//! Gives versions their old paths back. No other way leads out of the trash, so the grants and the policy of that
//! path always hold.

use super::{Filter, Position, Snapshots, Trash, Version, record};
use crate::{
    Change,
    access::{SEAL, may},
    attached,
    keys::Keys,
    record::Record,
};
use althing_operations::{Context, text::decode_base64};
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, View, access::ReadCheck, kv};
use std::{collections::BTreeMap, sync::Arc};
use uuid::Uuid;

/// Chooses one version of each path. By default, that is the newest one.
pub(crate) struct Choice {
    pub(crate) snapshot: Option<String>,
    /// The beginning of the version's UUID.
    pub(crate) version: Option<String>,
    /// Chooses the first version that lost its path at this time or later.
    pub(crate) since_us: Option<u64>,
    pub(crate) replace: bool,
}

impl Choice {
    /// None if the path has the wanted version already.
    fn among<'a>(&self, newest_first: &'a [Version], present: Option<Uuid>) -> Option<&'a Version> {
        let id = self.version.as_deref().unwrap_or_default();
        let mut named = newest_first.iter().filter(|it| it.id.to_string().starts_with(id));
        let is_other = |it: &&Version| Some(it.id) != present;
        // A client of S3 that deletes all versions by id gives each older one its path for a moment.
        let is_purged = newest_first.first().is_some_and(|it| !it.is_kept())
            && newest_first.iter().any(|it| !it.version_id.is_null());
        match self.since_us {
            Some(since_us) => named.rfind(|it| it.dropped_us >= since_us).filter(is_other),
            None if is_purged => named.filter(is_other).max_by_key(|it| it.modified_us),
            None => named.find(is_other),
        }
    }
}

#[derive(Default)]
pub(crate) struct Undeletion {
    pub(crate) change: Change,
    pub(crate) paths: Vec<String>,
    pub(crate) bytes: u64,
    /// Paths that stay as they are, because they have another value.
    pub(crate) occupied: Vec<String>,
    pub(crate) next: Option<String>,
    sources: Vec<Version>,
    /// The sources that the trash no longer needs after the change.
    pub(crate) spent: Vec<Position>,
}

impl Trash {
    /// Prepares the next transaction. It leaves out the paths that the caller may not read and write.
    pub(crate) async fn undelete(
        self: &Arc<Self>,
        context: &Context,
        filter: Filter,
        choice: Choice,
    ) -> Result<Undeletion> {
        self.catch_up(Freshness::Linearizable).await?;
        let check = self.read_check(context, "get", &filter.path).await?;
        let context = context.clone();
        let plan = self.records.look_with(self, Freshness::Local, move |this, view| {
            this.plan_undeletion(view, &context, &check, &filter, &choice)
        });
        let plan = plan.await?;
        self.check_are_there(plan.sources.clone()).await.map(|()| plan)
    }

    /// If the sources are still there after a change has begun to hold their chunks, no collection came before.
    pub(super) async fn check_are_there(&self, sources: Vec<Version>) -> Result<()> {
        let checked = self.records.look(Freshness::Linearizable, move |_, view| {
            for version in &sources {
                kv::get(view, &version.position.key())?.ok_or_else(|| gone(version))?;
            }
            Ok(())
        });
        checked.await
    }

    fn plan_undeletion(
        &self,
        view: &View,
        context: &Context,
        check: &ReadCheck,
        filter: &Filter,
        choice: &Choice,
    ) -> Result<Undeletion> {
        let (mut plan, snapshots) = (Undeletion::default(), Snapshots::of(view)?);
        let Some(keys) = self.records.keyring.get(view)? else { return Ok(plan) };
        let all = self.restorable(view, filter, choice.snapshot.as_deref(), check)?;
        let mut all = all.map(|(_, version)| version).peekable();
        while let Some(newest) = all.next() {
            let (path, mut versions) = (Arc::clone(&newest.path), vec![newest]);
            versions.extend(std::iter::from_fn(|| all.next_if(|it| it.path == path)));
            let may = |method| may(context, method, &path);
            if !may("put") && !may(SEAL) {
                continue;
            }
            let (present, revision) = match self.records.find(view, &path)? {
                Some(found) => (Some(found.record.details.id), found.revision),
                None => (None, kv::revision(view, &path)?),
            };
            let Some(version) = choice.among(&versions, present) else {
                continue;
            };
            if revision != 0 && !choice.replace {
                plan.occupied.push(path.to_string());
                continue;
            }
            let first = plan.sources.len();
            let change = self.restore(view, &keys, version, revision == 0, &mut plan.sources)?;
            // A longer history stays whole, or a later choice by time would take the wrong version.
            if revision == 0 && versions.len() == 1 && !snapshots.have(version) {
                plan.spent.extend(plan.sources[first..].iter().map(|source| source.position));
            }
            plan.change = plan.change.and(change).expect(&path, Some(revision));
            plan.paths.push(path.to_string());
            plan.bytes += version.size;
            if plan.change.is_full() {
                plan.next = versions.last().map(Version::cursor);
                break;
            }
        }
        Ok(plan)
    }

    /// The change that writes `file` and its attached keys. Blocks.
    pub(super) fn restore(
        &self,
        view: &View,
        keys: &Keys,
        file: &Version,
        is_free: bool,
        sources: &mut Vec<Version>,
    ) -> Result<Change> {
        let path = &*file.path;
        let mut take = |version: &Version| -> Result<_> {
            let mut record = record(view, keys, version.position)?.ok_or_else(|| gone(version))?;
            let origin = record.details.origin.take().ok_or_else(|| gone(version))?;
            sources.push(version.clone());
            Ok((record.seal(keys, &version.path)?, origin))
        };
        let ((value, origin), mut values) = (take(file)?, BTreeMap::new());
        // `kv del` leaves the attached keys behind. They count again only if they are as new as the file's key.
        for name in attached::names(view, path, origin.create)? {
            let key = attached::key(path, &name);
            let left =
                kv::get(view, &key)?.filter(|it| is_free && it.modify <= file.position.index);
            values.extend(left.map(|stored| (key, stored.value)));
        }
        for (name, value) in &origin.attached {
            values.insert(attached::key(path, name), decode_base64(name, value)?);
        }
        let sidecars = Filter { path: attached::key(path, ""), exact: false, after: None };
        for sidecar in
            self.versions(&sidecars)?.filter(|it| it.position.index == file.position.index)
        {
            values.insert(sidecar.path.to_string(), take(&sidecar)?.0);
        }
        // A version that lost only its content keeps the entry that the path has now.
        let mut change =
            if values.is_empty() { Change::default() } else { attached::removal(view, path)? };
        for (key, value) in
            values.into_iter().take(attached::KEYS_MAX).chain([(path.to_owned(), value)])
        {
            let links = Record::claimed_links(&value).unwrap_or_default();
            change = change.put(&key, value).holding(self.ledger.hold(&links));
        }
        Ok(change)
    }
}

pub(super) fn gone(version: &Version) -> Error {
    Error::conflict(format!(
        "capsule {}: has just left the trash; run the command again",
        version.path
    ))
}
