//! A photo that moves into a private folder takes its companions along, in the same transaction.
//!
//! A client that moves a folder file by file will ask for those companions later. Such a request succeeds if the file
//! is where the client wants it.

use super::{Route, recent::RecentDestinations};
use crate::{
    Capsules, Change, FilePath, Found,
    access::{SEAL, may},
    path,
};
use althing_media_kinds::MediaKind;
use althing_operations::Context;
use althing_protocol::{Error, PublicKey, Result, limits::TXN_OPS_MAX};
use althing_realm::{Freshness, access::is_private, kv};
use futures::{FutureExt, future::BoxFuture};
use parking_lot::Mutex;
use std::{
    collections::HashMap,
    sync::{Arc, OnceLock, Weak},
};
use tokio::sync::{Mutex as AsyncMutex, OwnedMutexGuard};

/// The highest number that is tried for a companion whose name is taken.
const NUMBER_MAX: usize = 100;

/// Knows which files would give a hidden photo away.
pub trait CompanionFinder: Send + Sync {
    /// Returns the moves of the companions that the caller may read, given the move of their photo.
    fn routes<'a>(
        &'a self,
        context: &'a Context,
        photo: &'a Route,
    ) -> BoxFuture<'a, Result<Vec<Route>>>;

    /// Returns the change that lets a moved companion keep its entry's UUID.
    fn keep_id(&self, companion: Route) -> BoxFuture<'_, Result<Change>>;
}

/// What a node keeps in memory about moves into private folders.
#[derive(Default)]
pub(crate) struct HidingState {
    finder: OnceLock<Weak<dyn CompanionFinder>>,
    /// A caller's parallel requests take turns, or those for a photo and for its preview would conflict.
    turns: Mutex<HashMap<PublicKey, Arc<AsyncMutex<()>>>>,
    /// By the companion's old path.
    taken_along: RecentDestinations,
    /// By the source's UUID, which a multipart or rewritten copy does not share.
    copied: RecentDestinations,
}

impl HidingState {
    fn turn_of(&self, caller: PublicKey) -> Arc<AsyncMutex<()>> {
        let mut turns = self.turns.lock();
        turns.retain(|_, turn| Arc::strong_count(turn) > 1);
        Arc::clone(turns.entry(caller).or_default())
    }
}

/// One file's move, which may hide it. Keep this until the change is committed.
pub struct FileMove {
    capsules: Arc<Capsules>,
    context: Context,
    route: Route,
    _turn: Option<OwnedMutexGuard<()>>,
}

/// A change that also moves a photo's companions.
#[non_exhaustive]
pub struct Accompanied {
    /// The whole change.
    pub change: Change,
    /// The companions, at their old paths.
    pub companions: Vec<Found>,
}

impl Capsules {
    /// Registers the finder of companions. Without one, files move alone.
    pub fn attach_companion_finder(&self, finder: Weak<dyn CompanionFinder>) {
        self.hiding.finder.get_or_init(|| finder);
    }

    /// Begins a move, or a copy that may become one. If it hides the file, this waits for the caller's other such moves.
    pub async fn begin_move(
        self: &Arc<Self>,
        context: &Context,
        from: &str,
        to: &str,
    ) -> Result<FileMove> {
        let route = Route { from: path::rooted(from), to: path::rooted(to) };
        let mut turn = None;
        if self.would_hide(&route.from, &route.to)? {
            turn = Some(self.hiding.turn_of(context.caller.key).lock_owned().await);
        }
        let context = Context { read: Freshness::Local, ..context.clone() };
        Ok(FileMove { capsules: Arc::clone(self), context, route, _turn: turn })
    }

    /// Remembers a copy for [`Self::move_ended_by_delete`].
    pub fn note_private_copy(&self, context: &Context, source: &Found, to: &str) -> Result<()> {
        if self.would_hide(&source.path, to)? {
            self.hiding.copied.insert(context, &source.record.details.id.to_string(), to);
        }
        Ok(())
    }

    /// Returns the move that deleting `path` completes, if the caller has a private copy of the file. This is for
    /// protocols that have no move. Reads the local state, so call it after [`Self::remove`].
    pub async fn move_ended_by_delete(
        self: &Arc<Self>,
        context: &Context,
        path: &str,
    ) -> Result<Option<FileMove>> {
        if !self.has_reservations()? {
            return Ok(None);
        }
        let context = &Context { read: Freshness::Local, ..context.clone() };
        let Some(file) = self.records.fetch(context.read, path).await? else { return Ok(None) };
        let id = file.record.details.id;
        let mut copies = Vec::new();
        copies.extend(self.hiding.copied.get(context, &id.to_string()));
        if MediaKind::of_name(path).is_some() {
            copies.extend(self.paths_of(context, id).await?);
        }
        for copy in copies {
            if self.would_hide(path, &copy)?
                && may(context, "put", &copy)
                && self.records.fetch(context.read, &copy).await?.is_some()
            {
                return self.begin_move(context, path, &copy).await.map(Some);
            }
        }
        Ok(None)
    }

    fn has_reservations(&self) -> Result<bool> {
        let (grants, now_us) = self.realm.grants()?;
        Ok(grants.exclusive_grants(now_us).next().is_some())
    }

    fn would_hide(&self, from: &str, to: &str) -> Result<bool> {
        let (grants, now_us) = self.realm.grants()?;
        Ok(is_private(&grants, to.as_bytes(), now_us)
            && !is_private(&grants, from.as_bytes(), now_us))
    }
}

impl FileMove {
    /// If the file has already made this move along with its photo, returns its revision at the new path.
    pub async fn done_at(&self) -> Result<Option<u64>> {
        let Route { from, to } = &self.route;
        if self.capsules.hiding.taken_along.get(&self.context, from).as_ref() != Some(to) {
            return Ok(None);
        }
        let records = &self.capsules.records;
        if records.fetch(Freshness::Linearizable, from).await?.is_some() {
            return Ok(None);
        }
        Ok(records.fetch(Freshness::Local, to).await?.map(|file| file.revision))
    }

    /// Adds the moves of the file's companions to `change`, if the file becomes private.
    ///
    /// # Errors
    /// If the private folder's policy rejects a companion, or they do not fit into one transaction.
    pub fn with_companions(&self, change: Change) -> BoxFuture<'_, Result<Accompanied>> {
        // Boxed, to keep this rare path out of the future of every move and delete.
        self.add_companions(change).boxed()
    }

    async fn add_companions(&self, change: Change) -> Result<Accompanied> {
        let Self { capsules, context, route: photo, .. } = self;
        let mut all = Accompanied { change, companions: Vec::new() };
        let finder = capsules.hiding.finder.get().and_then(Weak::upgrade);
        let hides = capsules.would_hide(&photo.from, &photo.to)?;
        let Some(finder) = finder.filter(|_| hides) else { return Ok(all) };
        let refuse = |error: Error| {
            error.at(format!(
                "file {} was not hidden, because a file that belongs to it cannot follow",
                photo.from
            ))
        };
        for Route { from, to } in finder.routes(context, photo).await? {
            let to = capsules.resolve(context, &to).await?;
            if !capsules.would_hide(&from, &to)?
                || !self.may("delete", &from)
                || !self.may("put", &to)
            {
                continue;
            }
            let Some(file) = capsules.records.fetch(context.read, &from).await? else { continue };
            let moved =
                self.move_companion(&*finder, &file, &to, &all.change).await.map_err(refuse)?;
            all.change = all.change.and(moved);
            all.companions.push(file);
            if all.change.txn.writes.len().max(all.change.txn.expected.len()) > TXN_OPS_MAX {
                return Err(refuse(Error::conflict(format!(
                    "there are too many for one step; move {from} and the others like it first"
                ))));
            }
        }
        Ok(all)
    }

    fn may(&self, method: &str, path: &str) -> bool {
        may(&self.context, method, path) || may(&self.context, SEAL, path)
    }

    /// Never replaces a file: if another one is at `wanted`, the companion gets a numbered name.
    async fn move_companion(
        &self,
        finder: &dyn CompanionFinder,
        file: &Found,
        wanted: &str,
        planned: &Change,
    ) -> Result<Change> {
        let Self { capsules, context, .. } = self;
        let wanted = FilePath::parse(wanted)?;
        let (stem, extension) = wanted.split_extension();
        for number in 1..=NUMBER_MAX {
            let to = match number {
                1 => wanted.to_string(),
                _ => format!("{stem} ({number}){extension}"),
            };
            let change = match capsules.records.fetch(context.read, &to).await? {
                Some(copy) if is_copy(&copy, file) => {
                    let removal = capsules.remove(context, &file.path).await?;
                    removal.expect(&file.path, Some(file.revision)).expect(&to, Some(copy.revision))
                }
                Some(_) => continue,
                None => {
                    if planned.txn.writes.contains_key(&to) || self.has_value(to.clone()).await? {
                        continue;
                    }
                    let renamed = capsules.rename(context, &file.path, &to).await?;
                    let route = Route { from: file.path.clone(), to: to.clone() };
                    renamed.and(finder.keep_id(route).await?).expect(&to, Some(0))
                }
            };
            capsules.hiding.taken_along.insert(context, &file.path, &to);
            return Ok(change);
        }
        Err(Error::conflict(format!("{wanted} is taken, also with numbers; choose another folder")))
    }

    async fn has_value(&self, key: String) -> Result<bool> {
        self.capsules
            .inspect(Freshness::Local, move |_, view| Ok(kv::revision(view, &key)? > 0))
            .await
    }
}

fn is_copy(copy: &Found, original: &Found) -> bool {
    copy.record.details.ids().any(|id| id == original.record.details.id)
}
