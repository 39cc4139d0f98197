//! The search for a photo's companions. It ignores the caller's rights: a preview gives a photo away, whoever hid it.

use super::{Kinship, Route, Tie};
use crate::{
    Capsules, FileFacts, Selection, attached, halted,
    limits::PAGE_ITEMS_MAX,
    mount::{self, Mounted},
};
use althing_operations::Context;
use althing_protocol::Result;
use althing_realm::{Freshness, View};
use futures::future::BoxFuture;
use std::{
    collections::BTreeSet,
    sync::{Arc, OnceLock, Weak},
};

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
    fn own_routes<'a>(&'a self, photo: &'a Route) -> BoxFuture<'a, Result<Vec<Route>>>;

    /// Returns the ties that a new name for the photo at `path` would cut. Reads no content. Blocks.
    fn ties(&self, view: &View, context: &Context, path: &str) -> Result<Vec<Tie>>;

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

    /// Runs `reader` on a blocking thread, once the catalog has caught up with the local state.
    pub async fn search<T: Send + 'static>(
        self: &Arc<Self>,
        reader: impl FnOnce(&Self, &View) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        self.records.catch_up(Freshness::Local).await?;
        self.inspect(Freshness::Local, reader).await
    }

    /// Returns the first 1,000 file paths that start with `prefix`, whoever may see them. For use in [`Self::search`].
    pub fn paths_starting_with(&self, view: &View, prefix: &str) -> Result<Vec<String>> {
        if !mount::is_mounted(view, prefix)? {
            let index = self.records.index();
            let paths = index.from(prefix).take_while(|path| path.starts_with(prefix));
            let files = paths.filter(|path| attached::split(path).is_none());
            return Ok(files.take(PAGE_ITEMS_MAX).map(|path| path.to_string()).collect());
        }
        let selection =
            Selection { prefix: prefix.into(), limit: PAGE_ITEMS_MAX, ..Selection::default() };
        let mut mounted = Mounted::new(&self.records, view, &selection)?;
        let mut paths = Vec::new();
        while paths.len() < PAGE_ITEMS_MAX
            && !mounted.is_late()
            && let Some((_, item)) = mounted.next_before(None)?
        {
            paths.push(item.path);
        }
        Ok(paths)
    }

    /// Returns those of the `paths` that hold a file. For use in [`Self::search`].
    pub fn existing(&self, view: &View, paths: Vec<String>) -> Result<BTreeSet<String>> {
        let mounts = althing_machine::capsules::mounts(view).map_err(halted)?;
        let mut existing = BTreeSet::new();
        for path in paths {
            let is_listed = self.records.index().has(&path);
            let may_be_mounted = mounts.iter().any(|mount| path.starts_with(&mount.path));
            if (is_listed || may_be_mounted) && self.find(view, &path)?.is_some() {
                existing.insert(path);
            }
        }
        Ok(existing)
    }
}
