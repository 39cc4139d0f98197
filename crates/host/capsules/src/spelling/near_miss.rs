//! Refuses a write that is probably meant for the writer's private folder, but would land where others see it.
//!
//! A path misses a folder if it differs only in letter case or slashes. In `/home`, any other name does too, because people
//! guess what their folder is called. A place that exists already, or that a grant names, is no mistake.

use crate::{HOMES, need, path};
use althing_protocol::{Cause, Error, PublicKey, Result, is_prefix};
use althing_realm::{Realm, View, access::Privacy, kv};

/// A path that a writer may have mistaken for one in a private folder of theirs.
pub(super) struct NearMiss {
    path: String,
    /// The start of `path` that stands in the place of `folder`.
    place: String,
    folder: String,
}

impl NearMiss {
    /// Goes by the grants alone, so it is cheap enough for every write.
    pub(super) fn of(
        realm: &Realm,
        privacy: &Privacy,
        writer: &PublicKey,
        path: &str,
    ) -> Option<Self> {
        let may_write = |path: &str| realm.allow(writer, &need("put", path)).is_ok();
        let mut missed =
            privacy.folders().filter_map(|it| Some((it, place_of(it, path)?))).peekable();
        missed.peek()?;
        // What is attached to a file is as visible as that file.
        if privacy.is_private(path.as_bytes()) || path::is_reserved(path) || !may_write(path) {
            return None;
        }
        let (folder, place) = missed.find(|(folder, _)| may_write(&format!("{folder}/")))?;
        Some(Self { path: path.into(), place: place.into(), folder: folder.into() })
    }

    /// Fails unless somebody has set the place up. Blocks.
    pub(super) fn check(&self, realm: &Realm, view: &View) -> Result<()> {
        let Self { path, place, folder } = self;
        let below = format!("{place}/");
        if kv::first(view, &below, below.as_bytes())?.is_some()
            || kv::get(view, place)?.is_some()
            || realm.grant_list(view)?.iter().any(|(_, it)| is_prefix(place.as_bytes(), &it.prefix))
        {
            return Ok(());
        }
        let message = format!(
            "path {path}: is not in your private folder {folder}, so others would see it; store it in {folder}, or \
             share it in a folder like /shared"
        );
        Err(Error::denied(message).because(Cause::PrivateFolder))
    }
}

/// The start of `path` that could be taken for `folder`.
fn place_of<'a>(folder: &str, path: &'a str) -> Option<&'a str> {
    let is_home = folder.rsplit_once('/').is_some_and(|(parent, _)| parent == HOMES);
    // Programs have keys like `home/temperature`, which nobody takes for a folder.
    let may_be_guessed = is_home && path.starts_with('/');
    let mut rest = path;
    for (depth, wanted) in folder.split('/').skip(1).enumerate() {
        rest = rest.trim_start_matches('/');
        let name;
        (name, rest) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
        if name.is_empty() || !(is_same(name, wanted) || (may_be_guessed && depth == 1)) {
            return None;
        }
    }
    (may_be_guessed || !rest.is_empty()).then(|| &path[..path.len() - rest.len()])
}

fn is_same(one: &str, other: &str) -> bool {
    one.chars().flat_map(char::to_lowercase).eq(other.chars().flat_map(char::to_lowercase))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn letter_case_slashes_and_other_names_in_home_resemble_a_folder() {
        for (folder, path, place) in [
            ("/home/ann", "/home/anna/a.jpg", Some("/home/anna")),
            ("/home/ann", "/home/anna/", Some("/home/anna")),
            ("/home/ann", "/home/a.jpg", Some("/home/a.jpg")),
            ("/home/ann", "/Home//Ann/a/b", Some("/Home//Ann")),
            ("/home/ann", "home/ann/diary", Some("home/ann")),
            ("/papers/Änne", "/Papers/änne/tax", Some("/Papers/änne")),
            ("/home/ann", "/home/", None),
            ("/home/ann", "/homes/ann/a", None),
            ("/home/ann", "home/temperature/hall", None),
            ("/home/ann/album", "/home/ben/album/a", None),
            ("/papers/ann", "/papers/ben/tax", None),
            ("/papers", "papers", None),
        ] {
            assert_eq!(place_of(folder, path), place, "{folder} {path}");
        }
    }
}
