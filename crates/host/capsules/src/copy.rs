//! What a copy and a move have in common: they give a capsule another path.

use crate::{
    Attributes, Capsules, Change, FilePath, Found, Rule, WHOLE,
    access::{self, need},
    hidden_folder,
    identity::Identity,
    mount,
    moves::{CopiedFile, Route, Tie},
    path,
    record::Record,
    target::{Site, Target},
};
use althing_media_kinds::MediaKind;
use althing_operations::Context;
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, View, blocking_with, now_us};
use futures::FutureExt;
use std::{mem, sync::Arc};

/// One file, and its new path.
#[derive(Clone)]
pub(crate) struct Transfer {
    pub(crate) source: Found,
    pub(crate) to: FilePath,
}

/// What becomes of the old path.
#[derive(Clone)]
pub(crate) enum Verb {
    /// It stays. The copy may get other attributes.
    Copy(Option<Attributes>),
    Move,
}

/// A transfer that is decided, except that its policy may have to rewrite the content.
pub(crate) struct Plan {
    source: Found,
    target: Target,
    record: Record,
    /// What a move does besides writing the file.
    departure: Change,
    notes: Notes,
}

/// What the node notes about a transfer. Clients may not write that, so it comes first, and stays unused if the transfer
/// fails.
#[derive(Default)]
pub(crate) struct Notes(Vec<Change>);

impl Notes {
    pub(crate) fn append(&mut self, mut other: Self) {
        self.0.append(&mut other.0);
    }

    pub(crate) async fn store(self, capsules: &Capsules) -> Result<()> {
        let mut batch = Change::default();
        for note in self.0 {
            batch = batch.and(note);
            if batch.is_full() {
                capsules.commit_as_node(mem::take(&mut batch)).await?;
            }
        }
        capsules.commit_as_node(batch).await
    }
}

impl Capsules {
    /// Builds a change that copies the original at `from` to `to`, optionally with new `attributes`. The data is
    /// rewritten only if the destination's policy requires additional encryption or transforms.
    ///
    /// # Errors
    /// `denied` unless the caller may read the original; any error from [`receive`](Self::receive).
    pub async fn copy(
        self: &Arc<Self>,
        context: &Context,
        from: &str,
        to: &str,
        attributes: Option<Attributes>,
    ) -> Result<Change> {
        self.copy_of(context, self.open_source(context, from).await?, to, attributes).await
    }

    async fn open_source(self: &Arc<Self>, context: &Context, path: &str) -> Result<Found> {
        // A stale read could see a more permissive policy for the source.
        let fresh = Context { read: Freshness::Linearizable, ..context.clone() };
        self.open(&fresh, path, true).await
    }

    /// Like [`copy`](Self::copy), but takes a freshly opened `source`, which may be an old version.
    pub(crate) async fn copy_of(
        self: &Arc<Self>,
        context: &Context,
        source: Found,
        to: &str,
        attributes: Option<Attributes>,
    ) -> Result<Change> {
        attributes.iter().try_for_each(Attributes::check)?;
        self.transfer_one(context, source, to, Verb::Copy(attributes)).await
    }

    /// Builds a change that moves a capsule and its attached keys, but none of its companions.
    pub(crate) async fn rename(
        self: &Arc<Self>,
        context: &Context,
        from: &str,
        to: &str,
    ) -> Result<Change> {
        let from = FilePath::parse(from)?;
        path::check_is_free(&from)?;
        if *from == path::rooted(to) {
            return Err(Error::invalid(format!(
                "file {from}: is already at this path; choose another path"
            )));
        }
        self.transfer_one(context, self.open_source(context, &from).await?, to, Verb::Move).await
    }

    async fn transfer_one(
        self: &Arc<Self>,
        context: &Context,
        source: Found,
        to: &str,
        verb: Verb,
    ) -> Result<Change> {
        let transfer = Transfer { source, to: FilePath::parse(to)? };
        let plan = self.plan_transfers(context, vec![transfer], verb, None).boxed().await?.pop();
        let plan = plan.ok_or_else(|| Error::internal("copy: was not planned"))??;
        let (change, notes) = self.carry_out(context, plan).boxed().await?;
        notes.store(self).await.map(|()| change)
    }

    /// Plans each of the `transfers` in one state, and in one visit to a blocking thread. They are a part of `folder`, if
    /// one is given.
    pub(crate) async fn plan_transfers(
        self: &Arc<Self>,
        context: &Context,
        transfers: Vec<Transfer>,
        verb: Verb,
        folder: Option<Route>,
    ) -> Result<Vec<Result<Plan>>> {
        let has_photos = transfers.iter().any(|it| MediaKind::of_name(&it.source.path).is_some());
        let mut admitted = Vec::new();
        for transfer in transfers {
            admitted.push(self.admit_transfer(context, transfer).await);
        }
        let site = self.at_site(context, Ok).await?;
        // A companion may have been stored or deleted a moment ago.
        if has_photos {
            self.trash.catch_up(Freshness::Local).await?;
        }
        let context = context.clone();
        let planned = blocking_with(self, move |this| {
            let plan = |transfer: Result<_>| {
                this.plan_transfer(&site, &context, transfer?, &verb, folder.as_ref())
            };
            Ok(admitted.into_iter().map(plan).collect())
        });
        planned.await
    }

    /// Checks that the caller may read the original, and write the new path.
    async fn admit_transfer(&self, context: &Context, transfer: Transfer) -> Result<Transfer> {
        let Transfer { source, to } = transfer;
        for need in Vec::from_iter(source.paths().map(|path| need("get", path))) {
            context.allow(&need).await?;
        }
        let source = self.for_reader(context, source)?.raw(context).await?;
        self.allow_copying(context, &source).await?;
        self.admit_write(context, &to).await?;
        Ok(Transfer { source, to })
    }

    /// Blocks.
    fn plan_transfer(
        &self,
        site: &Site,
        context: &Context,
        Transfer { source, to }: Transfer,
        verb: &Verb,
        folder: Option<&Route>,
    ) -> Result<Plan> {
        let view = &site.view;
        let mut target = site.target(to, false)?;
        let mut record = source.record.clone();
        let (from, to, details) = (&source.path, &target.path, &mut record.details);
        if let Verb::Copy(Some(attributes)) = verb {
            details.content_type = attributes.content_type(to, &[]);
            details.metadata.clone_from(&attributes.metadata);
            details.modified_us = now_us();
        }
        let ties = self.ties_of(view, context, &source)?;
        details.identity = Some(self.identity_at(view, &source, to, verb, &ties)?);
        let mut notes = self.note_ties(view, &source, ties, folder)?;
        notes.push(self.records.copy_correction(view, &source, to, details)?);
        let mut departure = Change::default();
        if let Verb::Move = verb {
            mount::check_is_writable(view, from)?;
            departure = self.reattach(view, from, to)?.delete(from).moving_file(from, to);
        }
        target.is_raw = target.rule.writer() == details.written_by;
        Ok(Plan { source, target, record, departure, notes: Notes(notes) })
    }

    /// Which file `source` is, once it has arrived at `to`. Blocks.
    fn identity_at(
        &self,
        view: &View,
        source: &Found,
        to: &str,
        verb: &Verb,
        ties: &[Tie],
    ) -> Result<Identity> {
        let own = source.identity();
        let hidden_from = own.hidden_from.clone();
        let replaced = self.records.predecessor(view, to);
        let replaced = replaced.filter(|old| !self.is_of_other_shot(view, source, ties, old));
        let mut identity = match (replaced, verb) {
            (Some(replaced), _) => replaced.identity.taking(own, view),
            (None, Verb::Copy(_)) => Identity::for_copy(source.record.details.id).taking(own, view),
            (None, Verb::Move) => own,
        };
        let privacy = self.realm.privacy()?;
        let is_hidden = |path| hidden_folder::contains(&privacy, path);
        identity.hidden_from = match verb {
            _ if !is_hidden(to) => None,
            Verb::Move if is_hidden(&source.path) => identity.hidden_from.or(hidden_from),
            Verb::Move => Some(source.path.clone()),
            Verb::Copy(_) => identity.hidden_from,
        };
        Ok(identity)
    }

    /// Builds the change of `plan`. The data is rewritten only if the new policy encrypts or transforms more.
    pub(crate) async fn carry_out(
        self: &Arc<Self>,
        context: &Context,
        plan: Plan,
    ) -> Result<(Change, Notes)> {
        let Plan { source, target, record, departure, notes } = plan;
        let is_too_plain = target.packing().encrypts() && !record.details.is_encrypted;
        let is_rewritten = target.transforms() || is_too_plain;
        let is_unlisted = target.is_mounted || !access::may(context, "get", &target.path);
        let mut change = if is_rewritten {
            self.rewrite_for(context, &source, target, record).boxed().await?
        } else {
            target.write(&record)?.holding(self.store.ledger.hold(&record.links))
        };
        if is_unlisted || is_rewritten {
            change =
                self.note_private_copy(context, &CopiedFile::from(&source), change).boxed().await?;
        }
        // Require the source to still exist at commit, which guarantees that its chunks do too.
        if !source.is_old() {
            return Ok((change.and(departure).expect(&source.path, Some(source.revision)), notes));
        }
        let path = &source.path;
        let id = source.version_id();
        let version = self.open_version(context, path, Some(id), false).boxed().await?;
        version.map(|_| (change, notes)).ok_or_else(|| {
            Error::conflict(format!(
                "file {path}: version {id} was just removed; copy another version"
            ))
        })
    }

    /// Stores the content of `source` anew, with the details of `record`.
    async fn rewrite_for(
        self: &Arc<Self>,
        context: &Context,
        source: &Found,
        mut target: Target,
        record: Record,
    ) -> Result<Change> {
        target.announced.size = Some(record.size());
        let details = record.details;
        let attributes = Attributes {
            content_type: Some(details.content_type),
            metadata: details.metadata,
            etag: Some(details.etag),
        };
        target.announced.attributes = attributes.clone();
        let received = self.store_for(target, source.original(&self.store, WHOLE)).await?;
        let (mut change, _) = self.seal(context, &received, attributes).await?.amend(|new| {
            new.notes = details.notes;
            new.identity = details.identity;
        })?;
        change.is_upload = false;
        Ok(change)
    }

    /// Whether `path` has the same transforms as `found`, so that a copy there reads the same.
    ///
    /// # Errors
    /// When the policy cannot be read.
    pub async fn has_policy_of(self: &Arc<Self>, found: &Found, path: &str) -> Result<bool> {
        let path = FilePath::parse(path)?;
        let rule = self.inspect(Freshness::Local, move |_, view| Rule::of(view, &path)).await?;
        Ok(rule.policy.transform == found.rule.policy.transform)
    }
}
