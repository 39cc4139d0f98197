//! A photo that moves into a private folder takes its companions along, in the same transaction. If one of them
//! would stay visible, nothing moves.
//!
//! A client that moves a folder file by file will ask for those companions later. Such a request succeeds if the file
//! is where the client wants it.

use super::{Route, copies::may_write, hides, recent::RecentDestinations};
use crate::{Capsules, Change, FilePath, Found, access::may, path};
use althing_media_kinds::MediaKind;
use althing_operations::{Context, text::shell_word};
use althing_protocol::{Error, PublicKey, Result, SYS, limits::TXN_OPS_MAX};
use althing_realm::{Freshness, kv};
use futures::{FutureExt, future::BoxFuture};
use parking_lot::Mutex;
use std::{collections::HashMap, iter, sync::Arc};
use tokio::sync::{OwnedRwLockReadGuard, OwnedRwLockWriteGuard, RwLock};

/// The highest number that is tried for a companion whose name is taken.
const NUMBER_MAX: usize = 100;

/// What a node keeps in memory about moves into private folders.
#[derive(Default)]
pub(crate) struct HidingState {
    /// A caller's parallel requests take turns, or those for a photo and for its preview would conflict.
    turns: Mutex<HashMap<PublicKey, Arc<RwLock<()>>>>,
    /// By the companion's old path.
    pub(super) taken_along: RecentDestinations,
}

impl HidingState {
    pub(crate) fn turn_of(&self, caller: PublicKey) -> Arc<RwLock<()>> {
        let mut turns = self.turns.lock();
        turns.retain(|_, turn| Arc::strong_count(turn) > 1);
        Arc::clone(turns.entry(caller).or_default())
    }
}

/// A caller's turn, which lasts until this is dropped.
pub(crate) enum Turn {
    /// For a photo that takes other files along.
    Alone { _held: OwnedRwLockWriteGuard<()> },
    /// Ordinary deletes and moves run together, but not while a photo takes their files along.
    Shared { _held: OwnedRwLockReadGuard<()> },
}

/// One file's move, which may hide it. Keep this until the change is committed.
pub struct FileMove {
    pub(super) capsules: Arc<Capsules>,
    pub(super) context: Context,
    pub(super) route: Route,
    /// The move of the folder around the file, if this is a part of it.
    pub(super) folder: Option<Route>,
    /// Whether the file is being unhidden, and so takes back all that was hidden with it.
    pub(super) is_return: bool,
    pub(super) turn: Option<Turn>,
}

/// A change that also moves a photo's companions.
pub(super) struct Accompanied {
    pub(super) change: Change,
    /// The companions, at their old paths.
    pub(super) companions: Vec<Found>,
}

impl Capsules {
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
            turn = Some(Turn::Alone {
                _held: self.hiding.turn_of(context.caller.key).write_owned().await,
            });
        }
        let context = Context { read: Freshness::Local, ..context.clone() };
        Ok(FileMove {
            capsules: Arc::clone(self),
            context,
            route,
            folder: None,
            is_return: false,
            turn,
        })
    }

    /// Adds to `removal`, which takes the file from `path`, all that a deletion entails. Reads the local state, which must
    /// be as new as `removal`.
    pub(crate) async fn as_deletion(
        self: &Arc<Self>,
        context: &Context,
        path: &str,
        mut removal: Change,
    ) -> Result<Change> {
        if !self.has_private_folders()? {
            return Ok(removal);
        }
        let Some(copy) = self.hidden_copy(context, path).await? else {
            removal.turns.push(Turn::Shared {
                _held: self.hiding.turn_of(context.caller.key).read_owned().await,
            });
            return Ok(removal);
        };
        let file = self.begin_move(context, path, &copy).await?;
        let mut change = file.with_companions(removal).await?.change;
        change.turns.extend(file.turn);
        Ok(change)
    }

    /// The caller's private copy of the photo at `path`. Deleting the photo then completes a move.
    pub(crate) async fn hidden_copy(
        self: &Arc<Self>,
        context: &Context,
        path: &str,
    ) -> Result<Option<String>> {
        if MediaKind::of_name(path).is_none() || !self.has_private_folders()? {
            return Ok(None);
        }
        match self.private_copy(context, path).boxed().await? {
            None => self.earlier_hidden_copy(context, path).boxed().await,
            copy => Ok(copy),
        }
    }

    /// Begins the move of one `file` of a `folder`. It takes no turn, because a step has many of these at once.
    pub(super) fn move_with_folder(
        self: &Arc<Self>,
        context: &Context,
        file: Route,
        folder: &Route,
    ) -> FileMove {
        FileMove {
            capsules: Arc::clone(self),
            context: Context { read: Freshness::Local, ..context.clone() },
            route: file,
            folder: Some(folder.clone()),
            is_return: false,
            turn: None,
        }
    }

    pub(crate) fn has_private_folders(&self) -> Result<bool> {
        let privacy = self.realm.privacy()?;
        Ok(privacy.exclusive_grants().any(|it| it.is_for(SYS, "get") || it.is_for(SYS, "list")))
    }

    pub(super) fn would_hide(&self, from: &str, to: &str) -> Result<bool> {
        let privacy = self.realm.privacy()?;
        Ok(hides(&privacy, from, to))
    }

    /// Whether the file at `path` would give away a photo that is hidden at `to`. A file in somebody else's private
    /// folder is theirs, and the caller must not learn of it.
    pub(super) fn gives_away(&self, context: &Context, path: &str, to: &str) -> Result<bool> {
        let privacy = self.realm.privacy()?;
        Ok(!privacy.is_closed(context, path) && hides(&privacy, path, to))
    }

    /// Refuses to hide a photo, or a folder of photos, while previews that cannot follow may show it.
    pub(super) async fn check_preview_caches(
        self: &Arc<Self>,
        context: &Context,
        Route { from, to }: &Route,
    ) -> Result<()> {
        let Some(finder) = self.finder() else { return Ok(()) };
        let privacy = self.realm.privacy()?;
        for cache in finder.preview_caches(from) {
            // Timelines and links leave caches out anyway, so only other people could find the photo there.
            if !privacy.shuts_out(&cache, to) || !self.gives_away(context, &cache, to)? {
                continue;
            }
            let prefix = cache.clone();
            let files = self.search(move |it, view| it.paths_starting_with(view, &prefix)).await?;
            if files.iter().any(|path| MediaKind::of_name(path).is_some()) {
                return Err(Error::conflict(format!(
                    "{from} was not hidden, because the previews in {cache} may show it to others; first move \
                     them to a private folder: althing file mv {} FOLDER/",
                    shell_word(cache.trim_end_matches('/'))
                )));
            }
        }
        Ok(())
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
    /// If a companion cannot follow, or it is unknown whether a file is one.
    pub(super) fn with_companions(&self, change: Change) -> BoxFuture<'_, Result<Accompanied>> {
        // Boxed, to keep this rare path out of the future of every move and delete.
        self.add_companions(change).boxed()
    }

    async fn add_companions(&self, change: Change) -> Result<Accompanied> {
        let Self { capsules, context, route: photo, .. } = self;
        let mut all = Accompanied { change, companions: Vec::new() };
        let Some(finder) = capsules.finder() else { return Ok(all) };
        if MediaKind::of_name(&photo.from).is_none()
            || !capsules.would_hide(&photo.from, &photo.to)?
        {
            return Ok(all);
        }
        let routes = match &self.folder {
            Some(folder) => finder.routes_outside(context, photo, &folder.from).await?,
            None => {
                capsules.check_preview_caches(context, photo).await?;
                finder.routes(context, photo).await?
            }
        };
        let refuse = |error: Error| {
            error.at(format!(
                "file {} was not hidden, because a file that belongs to it cannot follow",
                photo.from
            ))
        };
        for Route { from, to } in routes {
            let is_planned = all.change.txn.writes.contains_key(&from);
            if is_planned || !capsules.gives_away(context, &from, &photo.to)? {
                continue;
            }
            let to = capsules.resolve(context, &to).await?;
            self.check_can_follow(&from, &to).map_err(refuse)?;
            let Some(file) = capsules.records.fetch(context.read, &from).await? else { continue };
            let moved = self.move_companion(&file, &to, &all.change).await.map_err(refuse)?;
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

    fn check_can_follow(&self, from: &str, to: &str) -> Result<()> {
        let Self { capsules, context, .. } = self;
        if !may(context, "get", from) {
            return Err(Error::denied(
                "you may not read it; ask somebody who may to hide the photo",
            ));
        }
        if !capsules.would_hide(from, to)? {
            return Err(Error::conflict(format!(
                "others would still see it at {to}; choose a folder that is private as a whole"
            )));
        }
        if !may_write(context, "delete", from) || !may_write(context, "put", to) {
            return Err(Error::denied(format!(
                "you may not move {from} to {to}; ask an owner for a grant, or to destroy that file"
            )));
        }
        Ok(())
    }

    /// Never replaces a file: if another one is at `wanted`, the companion gets a numbered name.
    pub(super) async fn move_companion(
        &self,
        file: &Found,
        wanted: &str,
        planned: &Change,
    ) -> Result<Change> {
        let Self { capsules, context, .. } = self;
        let wanted = FilePath::parse(wanted)?;
        for to in numbered(&wanted) {
            let change = match capsules.records.fetch(context.read, &to).await? {
                Some(copy) => {
                    if !is_copy(&copy, file)
                        && !capsules.adopt_private_twin(context, file, &copy).await?
                    {
                        continue;
                    }
                    let removal = capsules.unlink(context, &file.path).await?;
                    removal.expect(&file.path, Some(file.revision)).expect(&to, Some(copy.revision))
                }
                None => {
                    if planned.txn.writes.contains_key(&to) || self.is_taken(&to).await? {
                        continue;
                    }
                    capsules.rename(context, &file.path, &to).await?.expect(&to, Some(0))
                }
            };
            capsules.hiding.taken_along.insert(context, &file.path, &to);
            return Ok(change);
        }
        Err(all_taken(&wanted))
    }

    /// Whether `path` holds a value, or will get a file of the moving folder.
    async fn is_taken(&self, path: &str) -> Result<bool> {
        let awaited = self.folder.as_ref().and_then(|Route { from, to }| {
            path.strip_prefix(to).map(|rest| format!("{from}{rest}"))
        });
        let path = path.to_owned();
        let is_taken = self.capsules.inspect(Freshness::Local, move |_, view| {
            let has_value = |key: &String| kv::revision(view, key).map(|revision| revision > 0);
            Ok(has_value(&path)? || awaited.as_ref().map_or(Ok(false), has_value)?)
        });
        is_taken.await
    }
}

/// `wanted`, and then the names to try if that is taken.
pub(super) fn numbered(wanted: &FilePath) -> impl Iterator<Item = String> + Send {
    let (stem, extension) = wanted.split_extension();
    let others = (2..=NUMBER_MAX).map(move |number| format!("{stem} ({number}){extension}"));
    iter::once(wanted.to_string()).chain(others)
}

pub(super) fn all_taken(wanted: &str) -> Error {
    Error::conflict(format!("{wanted} is taken, also with numbers; choose another folder"))
}

fn is_copy(copy: &Found, original: &Found) -> bool {
    let descends = copy.identity().sources.iter().any(|source| source.file == original.file());
    copy.record.details.id == original.record.details.id
        || (descends && copy.record.is_made_from(&original.record))
}
