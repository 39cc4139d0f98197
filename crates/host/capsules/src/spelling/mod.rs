//! Makes all Unicode forms of a name lead to one file or folder.
//!
//! Keys, grants and seals compare bytes, and released semantics cannot change that. So a name keeps the spelling that
//! it was first stored with, and each route resolves a client's path to it before checking grants. [`guard`] rejects
//! the writes that bypass this, and [`twins`] finds the names that are stored in two spellings nevertheless.

mod guard;
mod memory;
mod names;
mod near_miss;
mod twins;

pub(crate) use guard::{check_file, check_is_meant};
pub use guard::{check_keys, may_miss_private_folder, may_reject_keys};
pub use memory::{Deletion, SPELLINGS_MAX, Spellings};
pub use twins::Twin;
pub(crate) use twins::{Candidates, PROBLEM, problems};

use crate::{
    Capsules, Selection,
    access::{self, SEAL},
    limits::PATH_BYTES_MAX,
    mount::{self, Mounted},
    path::{self, POLICIES},
    records::Records,
};
use althing_operations::{Among, Context};
use althing_protocol::{Result, SYS, v1::Grant};
use althing_realm::{Freshness, Realm, View};
use futures::FutureExt;
use names::{Keys, Names, Union, respell};
use std::{collections::BTreeSet, sync::Arc};

/// A caller with one of these methods at a path may learn how it is spelled.
const METHODS: [&str; 6] = ["get", "list", "put", "delete", SEAL, "grant"];

impl Capsules {
    /// Returns `path` with each name spelled as the realm stores it. New names stay as they are.
    ///
    /// # Errors
    /// When the state cannot be read.
    pub async fn resolve(self: &Arc<Self>, context: &Context, path: &str) -> Result<String> {
        self.resolve_among(context, path, Among::Present).await
    }

    /// Like [`Self::resolve`], but can also find the names in the trash.
    pub async fn resolve_among(
        self: &Arc<Self>,
        context: &Context,
        path: &str,
        among: Among,
    ) -> Result<String> {
        if !is_resolvable(path) {
            return Ok(path.to_owned());
        }
        if among == Among::History {
            // Filling writes to the log. A node that cannot do so must still find the earlier deletions.
            _ = self.trash.fill(context.read).boxed().await;
            self.records.catch_up(context.read).await?;
        }
        let (caller, path) = (context.clone(), path.to_owned());
        self.inspect(context.read, move |this, view| {
            this.stored_spelling(&caller, view, &this.granted(view)?, path, among)
        })
        .await
    }

    /// Like [`Self::resolve`] for each of the `paths`, in the local state.
    pub(crate) async fn resolve_each(
        self: &Arc<Self>,
        context: &Context,
        paths: Vec<String>,
    ) -> Result<Vec<String>> {
        if !paths.iter().any(|path| is_resolvable(path)) {
            return Ok(paths);
        }
        let caller = context.clone();
        let stored = self.inspect(Freshness::Local, move |this, view| {
            let granted = this.granted(view)?;
            let resolve =
                |path| this.stored_spelling(&caller, view, &granted, path, Among::Present);
            paths.into_iter().map(resolve).collect()
        });
        stored.await
    }

    /// A grant for a folder that does not exist yet decides how it will be spelled. Blocks.
    fn granted(&self, view: &View) -> Result<BTreeSet<String>> {
        Ok(prefixes(self.realm.grant_list(view)?.iter().map(|(_, grant)| grant)))
    }

    /// Blocks.
    fn stored_spelling(
        &self,
        context: &Context,
        view: &View,
        granted: &BTreeSet<String>,
        path: String,
        among: Among,
    ) -> Result<String> {
        if !is_resolvable(&path) {
            return Ok(path);
        }
        let typed = path::rooted(&path);
        let used = used(&self.records, view)?;
        let stored = match among {
            Among::Present => respell(&typed, &[&used, granted])?,
            Among::History => respell(&typed, &[&Union(used, Trashed(&self.records)), granted])?,
        };
        Ok(if stored != typed && may_know(context, view, &stored) { stored } else { path })
    }

    /// Returns the other spellings in which the absolute `path` is in use.
    pub(crate) async fn twins_of(
        self: &Arc<Self>,
        context: &Context,
        path: String,
    ) -> Result<Vec<String>> {
        if !is_resolvable(&path) {
            return Ok(Vec::new());
        }
        let caller = context.clone();
        let twins = self.inspect(context.read, move |this, view| {
            let mut all = used(&this.records, view)?.spellings("", &path)?;
            all.retain(|other| *other != path && may_know(&caller, view, other));
            Ok(all)
        });
        twins.await
    }
}

fn is_resolvable(path: &str) -> bool {
    !path.is_ascii() && path.len() <= PATH_BYTES_MAX && !path::is_reserved(path)
}

/// A denial quotes the path, so respelling it for everybody would confirm a guessed name in a private folder. Blocks.
fn may_know(context: &Context, view: &View, path: &str) -> bool {
    let Ok(mount) = mount::of(view, path) else { return false };
    // A grant may name a folder with a trailing slash.
    let folder = format!("{path}/");
    let live = mount.and_then(|mount| mount::live(&mount, &folder));
    let has_access = |path: &str| METHODS.iter().any(|method| access::may(context, method, path));
    has_access(&folder) && live.as_deref().is_none_or(has_access)
}

/// The paths whose spelling is settled, because they hold something or are protected.
fn used<'a>(records: &'a Records, view: &'a View) -> Result<impl Names + use<'a>> {
    let rules = Union(Keys { view, base: POLICIES }, reserved(&records.realm)?);
    Ok(Union(Occupied { records, view }, rules))
}

/// The non-ASCII paths of exclusive grants.
fn reserved(realm: &Realm) -> Result<BTreeSet<String>> {
    let privacy = realm.privacy()?;
    Ok(prefixes(privacy.exclusive_grants()))
}

fn prefixes<'a>(grants: impl Iterator<Item = &'a Grant>) -> BTreeSet<String> {
    grants.filter_map(non_ascii_path).map(str::to_owned).collect()
}

/// Returns the prefix of `grant`, if it applies to files and may have other spellings.
fn non_ascii_path(grant: &Grant) -> Option<&str> {
    if grant.prefix.is_ascii() || ![SYS, "*"].contains(&grant.program.as_str()) {
        return None;
    }
    str::from_utf8(&grant.prefix).ok().filter(|prefix| prefix.starts_with('/'))
}

/// The paths that hold a file or a plain value.
struct Occupied<'a> {
    records: &'a Records,
    view: &'a View,
}

impl Names for Occupied<'_> {
    fn first(&self, prefix: &str) -> Result<Option<String>> {
        let Self { records, view } = *self;
        if !mount::is_mounted(view, prefix)? {
            return Keys { view, base: "" }.first(prefix);
        }
        let selection = Selection { prefix: prefix.into(), ..Selection::default() };
        let first = Mounted::new(records, view, &selection)?.next_before(None)?;
        Ok(first.map(|(_, item)| item.path))
    }
}

/// The paths that have a version in the trash.
struct Trashed<'a>(&'a Records);

impl Names for Trashed<'_> {
    fn first(&self, prefix: &str) -> Result<Option<String>> {
        let next = self.0.index().trash.first_path(prefix);
        Ok(next.filter(|path| path.starts_with(prefix)).map(|path| path.to_string()))
    }
}
