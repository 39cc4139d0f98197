//! Copying and renaming capsules.

use crate::{
    Attributes, Capsules, Change, FilePath, Found, Rule, WHOLE, access, mount,
    moves::{CopiedFile, TieNotes},
    path,
};
use althing_operations::Context;
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, now_us};
use futures::FutureExt;
use std::sync::Arc;

/// Maximum earlier UUIDs in a record. They let the trash recognise a file that policies have rewritten.
const EARLIER_IDS_MAX: usize = 16;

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
    pub async fn copy_of(
        self: &Arc<Self>,
        context: &Context,
        source: Found,
        to: &str,
        attributes: Option<Attributes>,
    ) -> Result<Change> {
        let (copy, notes) = self.duplicate(context, source, to, attributes).await?;
        notes.store(self).await?;
        Ok(copy)
    }

    /// The part that a copy and a move have in common.
    async fn duplicate(
        self: &Arc<Self>,
        context: &Context,
        source: Found,
        to: &str,
        attributes: Option<Attributes>,
    ) -> Result<(Change, TieNotes)> {
        attributes.iter().try_for_each(Attributes::check)?;
        let source = source.raw(context).await?;
        self.allow_copying(context, &source).await?;
        let mut target = self.target(context, to, false).await?;
        let mut record = source.record.clone();
        if let Some(attributes) = attributes {
            record.details.content_type = attributes.content_type(&target.path, &[]);
            record.details.metadata = attributes.metadata;
            record.details.modified_us = now_us();
        }
        self.copy_correction(&source, &target.path, &mut record.details).await?;
        let details = record.details.clone();
        target.is_raw = target.rule.writer() == details.written_by;
        let is_too_plain = target.packing().encrypts() && !details.is_encrypted;
        let mut id = details.id;
        let is_unlisted = target.is_mounted || !access::may(context, "get", &target.path);
        let mut change = if target.transforms() || is_too_plain {
            let content_type = Some(details.content_type);
            let etag = Some(details.etag);
            let attributes = Attributes { content_type, metadata: details.metadata, etag };
            target.announced.size = Some(record.size());
            target.announced.attributes = attributes.clone();
            let received = self.store_for(target, source.original(&self.store, WHOLE)).await?;
            let sealed = self.seal(context, &received, attributes).await?;
            let (mut change, _) = sealed.amend(|new| {
                id = new.id;
                new.notes = details.notes;
                new.earlier_ids = record.details.ids().take(EARLIER_IDS_MAX).collect();
            })?;
            change.is_upload = false;
            change
        } else {
            target.write(&record)?.holding(self.store.ledger.hold(&record.links))
        };
        if is_unlisted || id != record.details.id {
            change =
                self.note_private_copy(context, &CopiedFile::from(&source), change).boxed().await?;
        }
        let notes = self.note_ties(context, &source, id).boxed().await?;
        // Require the source to still exist at commit, which guarantees that its chunks do too.
        if !source.is_old() {
            return Ok((change.expect(&source.path, Some(source.revision)), notes));
        }
        let path = &source.path;
        let id = source.version_id();
        let version = self.open_version(context, path, Some(id), false).await?;
        version.map(|_| (change, notes)).ok_or_else(|| {
            Error::conflict(format!(
                "file {path}: version {id} was just removed; copy another version"
            ))
        })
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

    /// Builds a change that moves a capsule and its attached keys.
    pub async fn rename(
        self: &Arc<Self>,
        context: &Context,
        from: &str,
        to: &str,
    ) -> Result<Change> {
        let (change, notes) = self.plan_rename(context, from, to).await?;
        notes.store(self).await?;
        Ok(change)
    }

    /// Like [`Self::rename`], but the caller stores the notes, so that those of many files take one commit.
    pub(crate) async fn plan_rename(
        self: &Arc<Self>,
        context: &Context,
        from: &str,
        to: &str,
    ) -> Result<(Change, TieNotes)> {
        let from = FilePath::parse(from)?;
        let to = path::rooted(to);
        path::check_is_free(&from)?;
        if *from == to {
            return Err(Error::invalid(format!(
                "file {from}: is already at this path; choose another path"
            )));
        }
        let source = self.open_source(context, &from).await?;
        let (moved, notes) = self.duplicate(context, source, &to, None).await?;
        let moved = moved.delete(&from).moving_file(&from, &to);
        let attached = self.inspect(Freshness::Local, move |this, view| {
            mount::check_is_writable(view, &from)?;
            this.reattach(view, &from, &to)
        });
        Ok((moved.and(attached.await?), notes))
    }
}
