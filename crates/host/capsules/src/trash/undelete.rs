//! Restores trashed versions. They can only be restored to their original path, so its grants and policy always apply.

use super::{
    Fate, Filter, Origin, Position, Snapshots, Trash, Version, VersionCheck,
    folders::FolderDeletion, record,
};
use crate::{
    Change, FolderPath,
    access::{SEAL, may},
    attached,
    identity::Identity,
    moves::hides,
    record::Record,
};
use althing_keys::Keys;
use althing_operations::{Context, text::decode_base64};
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, View, kv};
use std::{collections::BTreeMap, sync::Arc};
use uuid::Uuid;

/// Chooses one version of each path. By default, that is the newest one.
pub(crate) struct Choice {
    pub(crate) snapshot: Option<String>,
    /// A prefix of the version's UUID.
    pub(crate) version: Option<String>,
    /// Selects the first version deleted or replaced at or after this time.
    pub(crate) since_us: Option<u64>,
    pub(crate) replace: bool,
    /// Whether the files that have become private are restored too.
    pub(crate) widen: bool,
    /// Whether a folder also gets back what it no longer held when it was deleted.
    pub(crate) all: bool,
}

impl Choice {
    /// Whether the request asks for a folder as it was when it was deleted.
    fn wants_last_state(&self) -> bool {
        !self.all && self.snapshot.is_none() && self.since_us.is_none()
    }

    /// The version to restore. None if no version matches, or if the match is already at the path.
    fn among<'a>(&self, newest_first: &'a [Version], present: Option<Uuid>) -> Option<&'a Version> {
        let id_prefix = self.version.as_deref().unwrap_or_default();
        let mut matching =
            newest_first.iter().filter(|it| it.id.to_string().starts_with(id_prefix));
        let is_not_present = |it: &&Version| Some(it.id) != present;
        if let Some(since_us) = self.since_us {
            let first_since = matching.rfind(|it| it.dropped_us >= since_us);
            return first_since.filter(is_not_present);
        }
        if was_deleted_by_version_id(newest_first) {
            return matching.filter(is_not_present).max_by_key(|it| it.modified_us);
        }
        matching.find(is_not_present)
    }
}

/// Detects an S3 client deleting all versions by id. Each older version briefly becomes current, so deletion order
/// differs from write order.
fn was_deleted_by_version_id(newest_first: &[Version]) -> bool {
    let last_is_released = newest_first.first().is_some_and(|it| !it.is_kept());
    let was_versioned = newest_first.iter().any(|it| !it.version_id.is_null());
    last_is_released && was_versioned
}

/// What to do with attached keys that `kv del` left behind when it deleted a file.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum LeftoverKeys {
    /// Rewrite the attached keys, since they are ignored if older than the file's key.
    Restore,
    Ignore,
}

/// The change that restores one file.
pub(super) struct Restoration {
    pub(super) change: Change,
    /// The versions that the change copies: the file and its sidecars.
    pub(super) sources: Vec<Version>,
}

/// One transaction that restores files.
#[derive(Default)]
pub(crate) struct Undeletion {
    pub(crate) change: Change,
    pub(crate) paths: Vec<String>,
    pub(crate) bytes: u64,
    /// Paths that are skipped because they already have a value.
    pub(crate) occupied: Vec<String>,
    /// Paths that are skipped because their files have become private.
    pub(crate) hidden: Vec<String>,
    /// How many paths are skipped because their files had left the folder earlier.
    pub(crate) earlier: u64,
    pub(crate) next: Option<String>,
    sources: Vec<Version>,
    /// Trashed versions that can be removed once the restore commits.
    pub(crate) spent: Vec<Position>,
}

impl Trash {
    /// Prepares the next transaction. It skips the paths that the caller may not read and write.
    pub(crate) async fn undelete(
        self: &Arc<Self>,
        context: &Context,
        filter: Filter,
        choice: Choice,
    ) -> Result<Undeletion> {
        self.catch_up(Freshness::Linearizable).await?;
        let check = self.read_check(context, "get", &filter.path).await?;
        let context = context.clone();
        let plan = self.records.inspect_with(self, Freshness::Local, move |this, view| {
            this.plan_undeletion(view, &context, &check, &filter, &choice)
        });
        let plan = plan.await?;
        self.check_still_in_trash(plan.sources.clone()).await?;
        Ok(plan)
    }

    /// Checks that `sources` are still in the trash. Called after pinning their chunks, this proves that GC has not
    /// freed them.
    pub(super) async fn check_still_in_trash(&self, sources: Vec<Version>) -> Result<()> {
        let checked = self.records.inspect(Freshness::Linearizable, move |_, view| {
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
        check: &VersionCheck,
        filter: &Filter,
        choice: &Choice,
    ) -> Result<Undeletion> {
        let snapshots = Snapshots::of(view)?;
        let mut plan = Undeletion::default();
        let Some(keys) = self.records.keyring.get(view)? else { return Ok(plan) };
        let deletions = FolderDeletion::within(view, &keys, &FolderPath::new(&filter.path))?;
        // An overwritten version at a vacant path is the past of a file that has moved on.
        let had_left = |version: &Version| {
            version.fate == Some(Fate::Overwritten)
                || deletions.iter().any(|it| it.follows(version))
        };
        let all = self.restorable(view, filter, choice.snapshot.as_deref(), check)?;
        let mut all = all.map(|(_, version)| version).peekable();
        while let Some(newest) = all.next() {
            let path = Arc::clone(&newest.path);
            let mut versions = vec![newest];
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
            let is_free = revision == 0;
            if !is_free && !choice.replace {
                plan.occupied.push(path.to_string());
                continue;
            }
            if is_free && *path != *filter.path && choice.wants_last_state() && had_left(version) {
                plan.earlier += 1;
                continue;
            }
            if !choice.widen && self.is_hidden(version)? {
                plan.hidden.push(path.to_string());
                continue;
            }
            let leftovers = if is_free { LeftoverKeys::Restore } else { LeftoverKeys::Ignore };
            let Restoration { change, sources } = self.restore(view, &keys, version, leftovers)?;
            // Remove the trashed version only if it is the only one. A gap in a longer history would break later
            // restores by time.
            if is_free && versions.len() == 1 && !snapshots.have(version) {
                plan.spent.extend(sources.iter().map(|source| source.position));
            }
            plan.sources.extend(sources);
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

    /// Whether the file has gone to a private folder that fewer people can read than its old path. Blocks.
    fn is_hidden(&self, version: &Version) -> Result<bool> {
        let Some(Fate::MovedTo(to)) = &version.fate else { return Ok(false) };
        let privacy = self.records.realm.privacy()?;
        Ok(hides(&privacy, &version.path, to))
    }

    /// Builds a change that restores `file` and its attached keys. Blocks.
    pub(super) fn restore(
        &self,
        view: &View,
        keys: &Keys,
        file: &Version,
        leftovers: LeftoverKeys,
    ) -> Result<Restoration> {
        let path = &*file.path;
        let (mut record, origin) = take_out(view, keys, file)?;
        record.details.identity = Some(self.identity_on_return(view, &record, path));
        let file_value = record.seal(keys, path)?;
        let mut sources = vec![file.clone()];

        let mut attached_values = BTreeMap::new();
        for name in attached::names(view, path, origin.create)? {
            let key = attached::key(path, &name);
            if let Some(stored) = kv::get(view, &key)?
                && leftovers == LeftoverKeys::Restore
                && stored.modify <= file.position.index
            {
                attached_values.insert(key, stored.value);
            }
        }
        for (name, value) in &origin.attached {
            attached_values.insert(attached::key(path, name), decode_base64(name, value)?);
        }
        for sidecar in self.sidecars(file)? {
            let (record, _) = take_out(view, keys, &sidecar)?;
            attached_values.insert(sidecar.path.to_string(), record.seal(keys, &sidecar.path)?);
            sources.push(sidecar);
        }

        // If only the content was replaced, the path keeps its current attached keys.
        let mut change = if attached_values.is_empty() {
            Change::default()
        } else {
            attached::removal(view, path)?
        };
        let attached_values = attached_values.into_iter().take(attached::KEYS_MAX);
        for (key, value) in attached_values.chain([(path.to_owned(), file_value)]) {
            let links = Record::claimed_links(&value).unwrap_or_default();
            change = change.put(&key, value).holding(self.ledger.hold(&links));
        }
        Ok(Restoration { change, sources })
    }

    /// Which file a version is once it is back at `path`. If its own file has moved on, it becomes a copy. Blocks.
    fn identity_on_return(&self, view: &View, version: &Record, path: &str) -> Identity {
        let own = version.identity(path);
        match self.records.find(view, path) {
            Ok(Some(present)) => present.identity().taking(own, view),
            _ if self.records.is_present(view, own.file) => {
                Identity::for_copy(version.details.id).taking(own, view)
            }
            _ => own,
        }
    }
}

/// Returns a trashed record as it was before. Blocks.
pub(super) fn take_out(view: &View, keys: &Keys, version: &Version) -> Result<(Record, Origin)> {
    let mut record = record(view, keys, version.position)?.ok_or_else(|| gone(version))?;
    let origin = record.details.origin.take().ok_or_else(|| gone(version))?;
    Ok((record, origin))
}

pub(super) fn gone(version: &Version) -> Error {
    Error::conflict(format!(
        "file {}: was just removed from the trash; run the command again",
        version.path
    ))
}
