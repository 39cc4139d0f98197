//! Moves the versions of a file along with the file, and a folder's trash along with the folder.
//!
//! A version goes along only if that shows it to nobody new, even if the files themselves gain readers: sharing a
//! letter must not share its drafts. Snapshots and S3 versioning describe a path, so their versions stay.

use super::{
    Filter, Snapshots, Trash, Version, file_of,
    hiding::{deleted_copies, hide_versions},
    record,
};
use crate::{
    Change, FilePath, Rule,
    access::may,
    attached,
    identity::Identity,
    mount,
    moves::{Audiences, Route},
    records::Records,
    spelling,
};
use althing_keys::Keys;
use althing_operations::{
    Context,
    text::{decode_base64, encode_base64},
};
use althing_protocol::Result;
use althing_realm::{Freshness, View, kv};
use althing_transforms::Trigger;
use std::{iter, sync::Arc};

/// Plans what becomes of one version of a moved folder, given its new path. Blocks.
type Follow = fn(&Carrier, &Version, &str) -> Result<Change>;

/// One transaction that moves or hides versions.
#[derive(Default)]
struct Batch {
    change: Change,
    next: Option<String>,
}

impl Trash {
    /// Moves the deleted files of a moved folder, and returns whether there were any.
    pub(crate) async fn carry(self: &Arc<Self>, context: &Context, route: &Route) -> Result<bool> {
        // A file at the new path would seem to be the next version of the deleted one.
        let follow: Follow = |carrier, version, to| match kv::revision(carrier.view, file_of(to))? {
            0 => carrier.relocate(version, to),
            _ => Ok(Change::default()),
        };
        self.follow_folder(context, route, follow).await
    }

    /// Hides the deleted files of a hidden folder with their deleted copies, and returns whether there were any.
    pub(crate) async fn hide_folder(
        self: &Arc<Self>,
        context: &Context,
        route: &Route,
    ) -> Result<bool> {
        let follow: Follow = |&Carrier { records, view, keys, .. }, version, to| {
            if !version.is_file() || version.is_hidden() {
                return Ok(Change::default());
            }
            let mut positions = deleted_copies(records, version.id)?;
            positions.push(version.position);
            hide_versions(Change::default(), view, keys, positions, to, |_| true)
        };
        self.follow_folder(context, route, follow).await
    }

    async fn follow_folder(
        self: &Arc<Self>,
        context: &Context,
        route: &Route,
        follow: Follow,
    ) -> Result<bool> {
        self.catch_up(Freshness::Linearizable).await?;
        let mut has_followed = false;
        let mut after = None;
        loop {
            let filter = Filter { path: route.from.clone(), exact: false, after };
            let (context, route) = (context.clone(), route.clone());
            let plan = move |this: &Self, view: &View| {
                this.plan_following(view, &context, &route, &filter, follow)
            };
            let batch = self.records.inspect_with(self, Freshness::Linearizable, plan).await?;
            has_followed |= !batch.change.is_empty();
            self.records.commit(batch.change).await?;
            after = batch.next;
            if after.is_none() {
                return Ok(has_followed);
            }
        }
    }

    /// Takes the versions of the paths that are vacant now, and that the caller could have moved. Blocks.
    fn plan_following(
        &self,
        view: &View,
        context: &Context,
        route: &Route,
        filter: &Filter,
        follow: Follow,
    ) -> Result<Batch> {
        let mut batch = Batch::default();
        let Some(keys) = self.records.keyring.get(view)? else { return Ok(batch) };
        let snapshots = Snapshots::of(view)?;
        let carrier = Carrier::new(&self.records, view, &keys, &snapshots)?;
        for version in self.versions(filter)? {
            let Some(path) = route.destination(&version.path) else { continue };
            let (from, to) = (file_of(&version.path), file_of(&path));
            let is_allowed = may(context, "get", from)
                && may(context, "delete", from)
                && may(context, "put", to);
            if !is_allowed || kv::revision(view, from)? > 0 {
                continue;
            }
            batch.change = batch.change.and(follow(&carrier, &version, &path)?);
            if batch.change.is_full() {
                batch.next = Some(version.cursor());
                break;
            }
        }
        Ok(batch)
    }

    /// The earlier versions, with their sidecars, that a file has left at the path of `last`.
    pub(super) fn versions_left_by(
        &self,
        last: &Version,
        identity: &Identity,
    ) -> Result<Vec<Version>> {
        let index = self.records.index();
        let older = |it: &Version| index.trash.after(Arc::clone(&it.path), it.position);
        let earlier = iter::successors(older(last), older).take_while(|it| it.path == last.path);
        let own =
            Vec::from_iter(earlier.filter(|it| identity.files().any(|file| file.includes(it))));
        drop(index);
        let mut versions = Vec::new();
        for version in own {
            // The sidecars are found by their file, so they must go first.
            versions.extend(self.sidecars(&version)?);
            versions.push(version);
        }
        Ok(versions)
    }
}

/// Gives versions new paths, where that is safe.
pub(super) struct Carrier<'a> {
    records: &'a Records,
    view: &'a View,
    keys: &'a Keys,
    snapshots: &'a Snapshots,
    audiences: Audiences,
}

/// All of these block.
impl<'a> Carrier<'a> {
    pub(super) fn new(
        records: &'a Records,
        view: &'a View,
        keys: &'a Keys,
        snapshots: &'a Snapshots,
    ) -> Result<Self> {
        Ok(Self { records, view, keys, snapshots, audiences: Audiences::of(&records.realm)? })
    }

    /// The change is empty if `version` must stay.
    pub(super) fn relocate(&self, version: &Version, path: &str) -> Result<Change> {
        let Self { records, view, keys, snapshots, audiences } = self;
        let moved = Version { path: path.into(), ..version.clone() };
        let (from, to) = (file_of(&version.path), file_of(path));
        let is_pinned = version.is_kept() || snapshots.have(version) || snapshots.have(&moved);
        if is_pinned
            || !audiences.keeps_past_hidden(from, to)
            // An unreadable policy must not stop the trash.
            || reads_alike(view, from, to) != Ok(true)
            || FilePath::parse(to).is_err()
            || spelling::check_file(records, view, to).is_err()
        {
            return Ok(Change::default());
        }
        relocation(view, keys, version, path)
    }
}

/// An undelete applies no policy, so a version must already satisfy that of its path. Blocks.
fn reads_alike(view: &View, from: &str, to: &str) -> Result<bool> {
    let old = Rule::of(view, from)?;
    let new = Rule::of(view, to)?;
    let is_alike = old.transforms(Trigger::OnRead) == new.transforms(Trigger::OnRead)
        && old.writer() == new.writer()
        && old.policy.encryption == new.policy.encryption;
    Ok(is_alike && !mount::is_mounted(view, from)? && !mount::is_mounted(view, to)?)
}

/// The change that gives `version` a new path. Blocks.
fn relocation(view: &View, keys: &Keys, version: &Version, to: &str) -> Result<Change> {
    let Some(mut record) = record(view, keys, version.position)? else {
        return Ok(Change::default());
    };
    // Its id may have been derived from the old path.
    record.details.identity = Some(record.identity(&version.path));
    // Another move may have been faster.
    let Some(origin) = record.details.origin.as_mut().filter(|it| *it.path == *version.path) else {
        return Ok(Change::default());
    };
    for (name, value) in &mut origin.attached {
        let old_key = attached::key(&origin.path, name);
        if let Some(plain) = keys.unseal(old_key.as_bytes(), &decode_base64(name, value)?)? {
            *value = encode_base64(&keys.seal(attached::key(to, name).as_bytes(), &plain)?);
        }
    }
    to.clone_into(&mut origin.path);
    version.position.rewrite(view, keys, &record)
}
