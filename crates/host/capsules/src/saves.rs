//! The steps by which a program on a drive replaces a document with its next version.
//!
//! An ordinary overwrite ends a file's links, because the new file may be somebody else's. A save hands them on, except
//! for photos and videos: their names repeat, and an export over an old name looks just like an edit.

use crate::{
    Capsules, Change,
    access::need,
    correction::is_media,
    limits::METADATA_BYTES_MAX,
    mount,
    moves::Route,
    record::Details,
    share::Move,
    trash::{Disposable, trash_time_us},
};
use althing_operations::Context;
use althing_protocol::Result;
use althing_realm::Freshness;
use std::sync::Arc;

pub use crate::trash::Successor;

/// Steps that lie further apart do not belong to one save.
pub(crate) const SAVE_US_MAX: u64 = 5 * 60 * 1_000_000;
/// Prefixes of the metadata with which sync tools describe one version. They would misjudge the next one by it.
const VERSION_FIELDS: [&str; 8] =
    ["atime", "ctime", "mtime", "md5", "sha1", "sha256", "s3cmd-", "ingest-"];

/// Why new content is taken to be the next version of the file that it replaces.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Evidence {
    /// The writer holds a lock. File managers also lock a file to copy another over it, so only the writer's own links
    /// are handed on.
    Locked,
    /// The writer has acted as only an editor does.
    Edited,
}

impl Change {
    /// Gives the file that this change takes along `route` the type of its new name. A temporary name implies none.
    pub fn retyped(self, route: &Route) -> Result<Self> {
        let (change, _) = self.amend(|details| {
            if !is_media(&route.from, details)
                && let Some(guess) = mime_guess::from_path(&route.to).first()
            {
                details.content_type = guess.to_string();
            }
        })?;
        Ok(change)
    }
}

impl Capsules {
    /// Lets the file that `change` puts or copies to `path` inherit the links and metadata of the document there.
    pub async fn as_save(
        self: &Arc<Self>,
        context: &Context,
        change: Change,
        path: &str,
        evidence: Evidence,
    ) -> Result<Change> {
        let Some(old) = self.records.fetch(Freshness::Linearizable, path).await? else {
            return Ok(change);
        };
        let mut is_document = false;
        let (mut change, _) = change.amend(|new| {
            is_document = !is_media(path, &old.record.details) && !is_media(path, new);
            if is_document {
                inherit_metadata(&old.record.details, new);
            }
        })?;
        if is_document {
            let only_of = (evidence == Evidence::Locked).then_some(context.caller.key);
            change.moves.push(Move::Save { path: path.to_owned(), only_of });
        }
        Ok(change.expect(path, Some(old.revision)))
    }

    /// Moves a document to a backup name by a copy and a deletion, so that the trash has it under its own name.
    /// Returns `false`, and does nothing, where only an ordinary move is safe.
    pub async fn set_aside(
        self: &Arc<Self>,
        context: &Context,
        route: &Route,
        replace: bool,
    ) -> Result<bool> {
        let Route { from, to } = route;
        let path = from.clone();
        let can_return = self.inspect(Freshness::Linearizable, move |_, view| {
            Ok(!mount::is_mounted(view, &path)? && trash_time_us(view, &path) >= SAVE_US_MAX)
        });
        if !can_return.await? || self.changes_privacy(route)? {
            return Ok(false);
        }
        let source = self.open(context, from, true).await?;
        let removal = self.unlink(context, from).await?.expect(from, Some(source.revision));
        self.records.deletions.note(&source);
        let until_us = self.realm.log_time_us().saturating_add(SAVE_US_MAX);
        let mark = Disposable::Duplicate { path: to.clone(), until_us };
        let copy = self.copy_of(context, source, to, None).await?;
        let (copy, _) = copy.amend(|details| details.disposable = Some(mark))?;
        self.commit(context, copy.expect(to, (!replace).then_some(0))).await?;
        // In one transaction, the trash would take the two for a move.
        self.commit(context, removal).await?;
        Ok(true)
    }

    /// Builds the change that gives a temporary file its document's name, where no file has that.
    pub async fn name_draft(self: &Arc<Self>, context: &Context, route: &Route) -> Result<Change> {
        Ok(self.rename(context, &route.from, &route.to).await?.expect(&route.to, Some(0)))
    }

    /// Whether `route` enters or leaves a private path, which calls for the checks of an ordinary move.
    pub fn changes_privacy(&self, route: &Route) -> Result<bool> {
        let privacy = self.realm.privacy()?;
        let reservation = |path: &str| privacy.reservation_id(&need("get", path));
        Ok(reservation(&route.from) != reservation(&route.to))
    }
}

fn inherit_metadata(old: &Details, new: &mut Details) {
    let mut merged = old.metadata.clone();
    merged.retain(|name, _| !VERSION_FIELDS.iter().any(|field| name.starts_with(field)));
    merged.extend(new.metadata.clone());
    let bytes: usize = merged.iter().map(|(name, value)| name.len() + value.len()).sum();
    if bytes <= METADATA_BYTES_MAX {
        new.metadata = merged;
    }
}
