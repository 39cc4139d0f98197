//! The search for a photo's companions. It ignores the caller's rights: a preview gives a photo away, whoever hid it.

use super::{Kinship, Route, Tie};
use crate::{Capsules, Change, FileFacts, Selection, attached, limits::PAGE_ITEMS_MAX, mount};
use althing_operations::Context;
use althing_protocol::{Kind, Result};
use althing_realm::Freshness;
use futures::future::BoxFuture;
use std::sync::{Arc, OnceLock, Weak};

/// Knows which files would give a hidden photo away.
pub trait CompanionFinder: Send + Sync {
    /// Returns the moves of all existing companions, given the move of their photo. Fails if it cannot tell.
    fn routes<'a>(
        &'a self,
        context: &'a Context,
        photo: &'a Route,
    ) -> BoxFuture<'a, Result<Vec<Route>>>;

    /// Like [`Self::routes`], but only for those that earlier moves have left outside `folder`, which moves as a whole.
    fn routes_outside<'a>(
        &'a self,
        context: &'a Context,
        photo: &'a Route,
        folder: &'a str,
    ) -> BoxFuture<'a, Result<Vec<Route>>>;

    /// Like [`Self::routes`], but only for the previews and sidecars that belong to no other file. Reads no content.
    fn own_routes<'a>(
        &'a self,
        context: &'a Context,
        photo: &'a Route,
    ) -> BoxFuture<'a, Result<Vec<Route>>>;

    /// Returns the ties that a new name for the photo at `path` would cut. Reads no content.
    fn ties<'a>(&'a self, context: &'a Context, path: &'a str) -> BoxFuture<'a, Result<Vec<Tie>>>;

    /// Whether `namesake` is or may be the raw twin or the video of `photo`. Reads no content. Blocks.
    fn kinship(&self, photo: FileFacts, namesake: FileFacts) -> Option<Kinship>;

    /// Whether two files are known to be of different shots. Reads no content. Blocks.
    fn are_different_shots(&self, one: FileFacts, other: FileFacts) -> bool;

    /// Returns the prefixes below which all companions of `photo` lie.
    fn name_prefixes(&self, photo: &str) -> Vec<String>;

    /// Whether `path` is named like a companion of `photo`.
    fn is_named_after(&self, photo: &str, path: &str) -> bool;

    /// Returns the folders that may have previews of the photo or folder at `path`, which cannot follow it.
    fn preview_caches(&self, path: &str) -> Vec<String>;

    /// If `path` is named like a companion, returns the path of its photo, which ends after the last dot if the name
    /// leaves the extension open.
    fn photo_of(&self, path: &str) -> Option<String>;

    /// Returns the change that lets a moved companion keep its entry's UUID.
    fn keep_id(&self, companion: Route) -> BoxFuture<'_, Result<Change>>;
}

/// Holds the finder once the media feature has started.
#[derive(Default)]
pub(crate) struct AttachedFinder(OnceLock<Weak<dyn CompanionFinder>>);

impl AttachedFinder {
    pub(crate) fn get(&self) -> Option<Arc<dyn CompanionFinder>> {
        self.0.get().and_then(Weak::upgrade)
    }
}

impl Capsules {
    /// Registers the finder of companions. Without one, files move alone.
    pub fn attach_companion_finder(&self, finder: Weak<dyn CompanionFinder>) {
        self.trash.finder.0.get_or_init(|| finder);
    }

    pub(crate) fn finder(&self) -> Option<Arc<dyn CompanionFinder>> {
        self.trash.finder.get()
    }

    /// Returns the first 1,000 file paths that start with `prefix`. The caller may not be allowed to see them.
    pub async fn paths_starting_with(
        self: &Arc<Self>,
        context: &Context,
        prefix: &str,
    ) -> Result<Vec<String>> {
        self.records.catch_up(Freshness::Local).await?;
        let start = prefix.to_owned();
        let in_catalog = self.inspect(Freshness::Local, move |this, view| {
            if mount::is_mounted(view, &start)? {
                return Ok(None);
            }
            let index = this.records.index();
            let paths = index.from(&start).take_while(|path| path.starts_with(&start));
            let files = paths.filter(|path| attached::split(path).is_none());
            Ok(Some(Vec::from_iter(files.take(PAGE_ITEMS_MAX).map(|path| path.to_string()))))
        });
        if let Some(paths) = in_catalog.await? {
            return Ok(paths);
        }
        let selection =
            Selection { prefix: prefix.into(), limit: PAGE_ITEMS_MAX, ..Selection::default() };
        match self.list(context, selection).await {
            Err(error) if error.kind == Kind::Denied => Ok(Vec::new()),
            listing => Ok(listing?.capsules.iter().map(|file| file.path.clone()).collect()),
        }
    }
}
