//! Runs the node's moves for a drive, which cannot ask for consent.

use crate::drive::Drive;
use althing_capsules::moves::{MoveInput, MoveStep, Route};
use althing_operations::text::shell_word;
use althing_protocol::{Error, Kind, Result};
use futures::FutureExt;
use std::{slice, sync::Arc};

/// Runs the next step of a move.
pub(crate) async fn step(drive: &Drive, input: MoveInput) -> Result<MoveStep> {
    let route = Route { from: input.from.clone(), to: input.to.clone() };
    match Arc::clone(&drive.tree).move_files(drive.context.clone(), input).await {
        Err(error) if error.kind == Kind::Conflict => {
            Err(explain_exposure(drive, &route).boxed().await.unwrap_or(error))
        }
        outcome => outcome,
    }
}

/// The node's own refusal advises a flag, which a drive lacks.
async fn explain_exposure(drive: &Drive, route: &Route) -> Option<Error> {
    let check = drive.capsules.check_move(&drive.context, slice::from_ref(route)).await.ok()?;
    let exposure = check.exposure?;
    let from = route.from.trim_end_matches('/');
    let to = route.to.trim_end_matches('/');
    Some(Error::conflict(format!(
        "{from}: others would see more at {to}, so the move stopped: {exposure}; choose another destination. If \
         they may see it, copy it there instead, or run: althing file mv {} {} --widen",
        shell_word(from),
        shell_word(to)
    )))
}
