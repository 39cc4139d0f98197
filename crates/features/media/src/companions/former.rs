//! The companions that a move has separated from their photo.

use super::{describe, names::destination};
use crate::{Media, dates, pair};
use althing_capsules::{
    moves::{FormerCompanion, Route},
    need,
};
use althing_media_kinds::litter::split_version;
use althing_operations::Context;
use althing_protocol::{Error, Result};

/// Returns the move that puts `file` next to its photo, under the photo's new name.
pub(super) fn route(photo: &Route, file: FormerCompanion) -> Route {
    let earlier = Route { from: file.photo_then, to: photo.to.clone() };
    let mut to = destination(&earlier, &file.path_then);
    if let Some((_, suffix)) = split_version(&file.path).filter(|(_, it)| !to.ends_with(it)) {
        to += suffix;
    }
    Route { to, from: file.path }
}

/// Returns the moves of the raw twins and Live Photo videos among the photo's former `namesakes`.
pub(super) async fn parts(
    media: &Media,
    context: &Context,
    photo: &Route,
    namesakes: Vec<FormerCompanion>,
) -> Result<Vec<Route>> {
    let mut parts = Vec::new();
    for file in namesakes {
        if file.is_part {
            parts.push(route(photo, file));
            continue;
        }
        let paths = vec![photo.from.clone(), file.path.clone()];
        if let Err(error) = dates::read_now(media, &paths).await {
            // A client that has copied both files is moving them one by one.
            if media.capsules.private_copy(context, &file.path).await?.is_some() {
                continue;
            }
            return Err(undecided(context, &photo.from, &file.path, error).await);
        }
        if let [one, other] = &describe(media, context, paths).await?[..]
            && pair::belongs_to_shot(one, other)
        {
            parts.push(route(photo, file));
        }
    }
    Ok(parts)
}

async fn undecided(context: &Context, photo: &str, namesake: &str, error: Error) -> Error {
    let may_know = context.allow(&need("get", namesake)).await.is_ok();
    let namesake = if may_know { namesake } else { "a file that you may not read" };
    error.at(format!(
        "file {photo} was not hidden, because {namesake} once had the same name, and may be part of the same \
         shot. Put what belongs together into a folder and move that, or try again once their dates can be read"
    ))
}
