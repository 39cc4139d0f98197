//! The files that have or had a photo's name, but stay when it is hidden, for lack of evidence.

use super::{describe, namesakes};
use crate::{Media, dates, pair};
use althing_capsules::moves::FormerCompanion;
use althing_operations::Context;
use althing_protocol::Result;
use std::collections::{BTreeSet, HashMap};

/// A photo, and a file that would go along with it on evidence.
struct Candidate<'a> {
    photo: &'a str,
    namesake: String,
}

/// Returns the present paths of such files for all of `photos`. The caller may not be allowed to see them.
pub(crate) async fn unproven_namesakes(
    media: &Media,
    context: &Context,
    photos: &BTreeSet<String>,
) -> Result<BTreeSet<String>> {
    let mut candidates = Vec::new();
    for photo in photos.iter().filter(|path| pair::stem(path).is_some()) {
        let mut paths = needing_evidence(media, context, photo).await?;
        paths.retain(|path| !photos.contains(path));
        candidates.extend(paths.into_iter().map(|namesake| Candidate { photo, namesake }));
    }
    if candidates.is_empty() {
        return Ok(BTreeSet::new());
    }
    let paths = candidates.iter().flat_map(|it| [it.photo.to_owned(), it.namesake.clone()]);
    let paths = Vec::from_iter(BTreeSet::from_iter(paths));
    // If they cannot be read, hiding is refused, so none of them stays.
    let _ = dates::read_now(media, &paths).await;
    let files = describe(media, context, paths).await?;
    let read: HashMap<_, _> =
        files.iter().filter(|it| it.evidence.is_read).map(|it| (&*it.path, it)).collect();
    candidates.retain(|Candidate { photo, namesake }| {
        let both = read.get(photo).zip(read.get(namesake.as_str()));
        both.is_some_and(|(photo, namesake)| !pair::belongs_to_shot(photo, namesake))
    });
    Ok(candidates.into_iter().map(|it| it.namesake).collect())
}

async fn needing_evidence(
    media: &Media,
    context: &Context,
    photo: &str,
) -> Result<BTreeSet<String>> {
    let mut paths = BTreeSet::from_iter(namesakes(media, context, photo).await?);
    paths.retain(|path| pair::may_follow(photo, path));
    let mut noted = media.capsules.noted_companions(photo).await?;
    noted.retain(FormerCompanion::is_namesake);
    paths.extend(noted.iter().map(|file| file.path.clone()));
    for part in noted.iter().filter(|file| file.is_part) {
        paths.remove(&part.path);
    }
    Ok(paths)
}
