//! Names the files in other places that show the photos which are about to become private.

use super::slips::{has, own};
use crate::{context::Remote, prelude::*};
use althing_capsules::api::{CAPSULE_LIST, ListInput};
use althing_media::{
    MediaKind,
    api::{CopiesInput, MEDIA_COPIES},
};
use std::collections::BTreeSet;

const NAMED_MAX: usize = 10;
/// Well below the limit of a response, since each photo may have several companions.
const PHOTOS_ASKED_MAX: usize = 250;
const STAYS: &str = "stays open to others";
const REMEDY: &str =
    "to hide such a file too, move it to a free name in a private folder with `althing file mv`";

/// How the photos become private.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Hiding {
    /// This takes their companions along.
    ByMove,
    InPlace,
}

/// Paths that others may see.
#[derive(Default)]
struct Elsewhere {
    copies: BTreeSet<String>,
    namesakes: BTreeSet<String>,
    companions: BTreeSet<String>,
    is_one_file: bool,
    has_gaps: bool,
}

/// Returns the notes for the file or folder at `path`.
pub(super) async fn notes(remote: &Remote, path: &str, hiding: Hiding) -> Vec<String> {
    let mut found = Elsewhere::default();
    let failure = found.search(remote, path).await.err();
    let photo = if found.is_one_file { "the photo" } else { "one of its photos" };
    let staying = &found.namesakes - &found.companions;
    let mut notes = named(&format!("a copy of {photo} {STAYS}"), &found.copies);
    let namesake = format!("a file that may show the same shot as {photo}");
    notes.extend(named(&format!("{namesake} {STAYS}"), &staying));
    let companion = format!("a file that belongs to {photo}");
    if hiding == Hiding::InPlace {
        notes.extend(named(&format!("{companion} {STAYS}"), &found.companions));
    }
    if !notes.is_empty() {
        notes.push(REMEDY.into());
    }
    if hiding == Hiding::ByMove {
        notes.extend(named(&format!("{companion} goes along"), &found.companions));
    }
    notes.extend(found.has_gaps.then(|| "not all folders could be searched for copies".into()));
    // A caller without rights is refused later.
    let failure = failure.filter(|error| error.kind != Kind::Denied);
    notes.extend(failure.map(|error| format!("the search for copies failed: {}", error.message)));
    notes
}

fn named(what: &str, paths: &BTreeSet<String>) -> Vec<String> {
    let first = paths.iter().take(NAMED_MAX).map(|path| format!("{what}: {}", printable(path)));
    let rest = paths.len().saturating_sub(NAMED_MAX);
    first.chain((rest > 0).then(|| format!("the same holds for {rest} more"))).collect()
}

impl Elsewhere {
    async fn search(&mut self, remote: &Remote, path: &str) -> Result<()> {
        let own = own(remote).await;
        // The folders are those of previews, which stay with their photo.
        let is_open = |other: &String| {
            !other.ends_with('/') && !has(path, other) && !own.iter().any(|it| has(it, other))
        };
        let limit = Some(PHOTOS_ASKED_MAX);
        let mut input = ListInput { prefix: path.into(), recursive: true, limit, after: None };
        loop {
            let page = remote.send(CAPSULE_LIST, &input).await?;
            let photos = page.capsules.into_iter().filter(|file| {
                has(path, &file.path) && MediaKind::of(&file.path, &file.content_type).is_some()
            });
            let paths =
                Vec::from_iter(photos.map(|file| file.path).filter(|it| !it.ends_with('/')));
            self.is_one_file |= paths == [path];
            if !paths.is_empty() {
                let found = remote.send(MEDIA_COPIES, &CopiesInput { paths }).await?;
                self.has_gaps |= !found.complete;
                self.copies.extend(found.paths.into_iter().filter(is_open));
                self.namesakes.extend(found.namesakes.into_iter().filter(is_open));
                self.companions.extend(found.companions.into_iter().filter(is_open));
            }
            input.after = page.next;
            if input.after.is_none() {
                return Ok(());
            }
        }
    }
}
