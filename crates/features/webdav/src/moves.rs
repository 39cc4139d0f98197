//! Runs the node's moves for a drive, which cannot ask for consent.

use crate::{drive::Drive, reply::except, request::parent_of};
use althing_capsules::moves::{MoveInput, MoveStep, Route};
use althing_media_kinds::litter::{is_backup_of, is_draft_of};
use althing_operations::text::shell_word;
use althing_protocol::{Error, Kind, Result};
use futures::FutureExt;
use std::slice;

/// Runs the next step of a move.
pub(crate) async fn step(drive: &Drive, input: MoveInput) -> Result<MoveStep> {
    let route = Route { from: input.from.clone(), to: input.to.clone() };
    match drive.capsules.move_step(&drive.context, &input).await {
        Err(error) if error.kind == Kind::Conflict => {
            Err(explain_exposure(drive, &route).boxed().await.ok().flatten().unwrap_or(error))
        }
        outcome => outcome,
    }
}

/// Refuses a move that gives a file more readers. Elsewhere, naming one file counts as consent, but a drive's clients
/// move whole folders file by file.
pub(crate) async fn check_file(drive: &Drive, route: &Route) -> Result<()> {
    if is_part_of_save(drive, route).await? {
        return Ok(());
    }
    explain_exposure(drive, route).await?.map_or(Ok(()), Err)
}

/// A document's links and grants must not stop its editor, whatever that calls its temporary file.
async fn is_part_of_save(drive: &Drive, route: &Route) -> Result<bool> {
    let Drive { capsules, context, .. } = drive;
    let Route { from, to } = route;
    if capsules.changes_privacy(route)? {
        return Ok(false);
    }
    Ok(is_draft_of(from, to)
        || is_backup_of(to, from)
        || (parent_of(from) == parent_of(to) && capsules.open(context, to, false).await.is_ok()))
}

/// The node's own refusal advises a flag, which a drive lacks.
async fn explain_exposure(drive: &Drive, route: &Route) -> Result<Option<Error>> {
    let check = drive.capsules.check_move(&drive.context, slice::from_ref(route)).await;
    // A phone also renames uploads that have left.
    let exposure = except(&[Kind::NotFound], check)?.and_then(|check| check.exposure);
    let Some(exposure) = exposure else { return Ok(None) };
    let from = route.from.trim_end_matches('/');
    let to = route.to.trim_end_matches('/');
    Ok(Some(Error::conflict(format!(
        "{from}: others would see more at {to}, so the move stopped: {exposure}; choose another destination. If \
         they may see it, copy it there instead, move it on the page, or run: althing file mv {} {} --widen",
        shell_word(from),
        shell_word(to)
    ))))
}
