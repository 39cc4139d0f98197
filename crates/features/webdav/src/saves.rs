//! Writes files so that a saved document keeps its entry, its links and its history.
//!
//! Programs save in four ways, and each is reduced to the one before it:
//!
//! ```text
//!   put over the document                     replaces only the content
//!   move a temporary file over it             is a put of that file
//!   delete it, then move a temporary file     first brings the document back from the trash
//!   move it aside, then the same              the first move is a copy and a deletion
//! ```
//!
//! Each step decides from the files and the trash alone, so the steps may reach different members. But links are handed on
//! only if this member has [evidence of an edit](crate::edits). All paths must be in their stored spelling.

use crate::{
    checksums::Checksums,
    drive::Drive,
    edits::{Editor, Replacement},
    moves,
};
use althing_capsules::{
    Attributes, Received,
    camera::{Delivery, Sender},
    moves::{MoveInput, Route},
    saves::{Evidence, Successor},
};
use althing_media_kinds::litter::{is_backup_of, is_draft_of};
use althing_protocol::Result;
use althing_realm::Freshness;
use futures::FutureExt;
use http::{HeaderMap, header};
use serde_json::json;

pub(crate) fn is_from_office(headers: &HeaderMap) -> bool {
    let agent = headers.get(header::USER_AGENT).and_then(|it| it.to_str().ok()).unwrap_or_default();
    ["Microsoft Office", "LibreOffice"].iter().any(|it| agent.starts_with(it))
}

/// What the headers of a put say about its content. It counts only if their conditions hold.
pub(crate) fn evidence(headers: &HeaderMap) -> Option<Evidence> {
    let text = |name: &str| headers.get(name).and_then(|it| it.to_str().ok()).unwrap_or_default();
    let has_lock = text("if").contains("<opaquelocktoken:");
    let names_version = text(header::IF_MATCH.as_str()).contains('"');
    if names_version || (has_lock && is_from_office(headers)) {
        return Some(Evidence::Edited);
    }
    has_lock.then_some(Evidence::Locked)
}

/// A put whose body has arrived.
pub(crate) struct Put<'a> {
    pub(crate) path: &'a str,
    pub(crate) received: &'a Received,
    /// The first bytes of the body.
    pub(crate) beginning: &'a [u8],
    pub(crate) attributes: Attributes,
    pub(crate) checksums: Option<Checksums>,
    /// The revision that the path must have, where 0 means that it is vacant.
    pub(crate) revision: Option<u64>,
    pub(crate) evidence: Option<Evidence>,
}

/// Commits a put, and returns its log index, unless a camera folder has this file already.
pub(crate) async fn put(drive: &Drive, put: Put<'_>, editor: &Editor<'_>) -> Result<Option<u64>> {
    let Drive { capsules, context, .. } = drive;
    let Put { path, received, beginning, attributes, checksums, mut revision, mut evidence } = put;
    let mut change = capsules.seal(context, received, attributes).await?.noting_litter(received)?;
    if let Some(checksums) = checksums {
        (change, _) = change.annotate(json!(checksums))?;
    }
    if revision.unwrap_or(0) == 0
        && let Some(index) = bring_back(drive, path, Successor::Put).await?
    {
        revision = Some(index);
        evidence = Some(Evidence::Edited);
    }
    let new = Replacement::Put(beginning);
    let is_edit = match evidence {
        Some(_) => editor.is_edit(path, new).boxed().await,
        None => editor.is_plain_edit(path, new).boxed().await,
    };
    if is_edit {
        // A plain put may be a copy too, so it hands on no more links than one under a lock.
        let evidence = evidence.unwrap_or(Evidence::Locked);
        change = capsules.as_save(context, change, path, evidence).await?;
    }
    let delivery = Delivery { sender: Sender::Drive, if_revision: revision, ..Delivery::default() };
    Ok(capsules.deliver(context, change, delivery).await?.require_stored(path)?.index)
}

/// Moves a file. The one at its destination must not have been deleted to make room.
pub(crate) async fn move_file(
    drive: &Drive,
    route: Route,
    replace: bool,
    editor: &Editor<'_>,
) -> Result<()> {
    let Drive { capsules, context, .. } = drive;
    let Route { from, to } = &route;
    if is_backup_of(to, from) && capsules.set_aside(context, &route, replace).await? {
        return Ok(());
    }
    if is_draft_of(from, to) && !capsules.changes_privacy(&route)? {
        return publish(drive, &route, replace, editor).await;
    }
    let input = MoveInput { from: route.from, to: route.to, replace, ..MoveInput::default() };
    moves::step(drive, input).await.map(drop)
}

/// Gives a temporary file its document's name. If the document exists, only its content changes.
async fn publish(drive: &Drive, route: &Route, replace: bool, editor: &Editor<'_>) -> Result<()> {
    let Drive { capsules, tree, context } = drive;
    let Route { from, to } = route;
    let removal = capsules.unlink(context, from).await?;
    let returned = bring_back(drive, to, Successor::Draft(from.clone())).await?;
    let path = to.clone();
    let present = capsules.inspect(Freshness::Local, move |it, view| it.find(view, &path)).await?;
    let change = if returned.is_some() || (replace && present.is_some()) {
        let mut save = capsules.copy(context, from, to, None).await?;
        if editor.is_edit(to, Replacement::Draft(from)).boxed().await {
            save = capsules.as_save(context, save, to, Evidence::Edited).await?;
        }
        let attached = tree.merge_draft(route.clone()).await?;
        save.and(attached).and(removal).moving_file(from, to).expect(to, returned)
    } else {
        capsules.name_draft(context, route).await?
    };
    capsules.commit(context, change.retyped(route)?).await.map(drop)
}

/// Deletes a file. Its record tells the trash whether it is litter.
pub(crate) async fn delete_file(drive: &Drive, path: &str, revision: Option<u64>) -> Result<()> {
    let Drive { capsules, context, .. } = drive;
    let change = capsules.remove(context, path).await?.expect(path, revision);
    capsules.commit(context, change).await.map(drop)
}

/// Restores the document that was removed from `path` to make room for `successor`, and returns its revision.
///
/// This is a transaction of its own, because its sidecars must be older than the new content to count as stale.
async fn bring_back(drive: &Drive, path: &str, successor: Successor) -> Result<Option<u64>> {
    let Drive { capsules, context, .. } = drive;
    let Some(restoration) = capsules.displaced(context, path, successor).await? else {
        return Ok(None);
    };
    capsules.commit(context, restoration).await.map(Some)
}
