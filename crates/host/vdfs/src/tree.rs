//! Resolves the entry that a caller refers to, and changes it safely among concurrent writers.

use crate::{
    entry::Loaded,
    ids::Ids,
    mirror::Mirror,
    names::{Blocks, Names},
    operations::Reads,
    similar::Vectors,
    words::{Papers, Reader},
};
use althing_capsules::{Capsules, Change, FilePath, mount, need, path};
use althing_context::Retries;
use althing_operations::Context;
use althing_protocol::{Error, Kind, Result};
use althing_realm::{Freshness, View, blocking, kv};
use std::sync::{
    Arc, OnceLock, Weak,
    atomic::{AtomicBool, Ordering},
};
use tokio::sync::Mutex;
use uuid::Uuid;

/// A realm's tree entries. Create one per node, since it caches ids, names and embeddings in memory.
pub struct Tree {
    pub(crate) capsules: Arc<Capsules>,
    ids: Mirror<Ids>,
    names: Mirror<Names>,
    /// Whether the name index has been built.
    has_names: AtomicBool,
    pub(crate) vectors: Mirror<Vectors>,
    pub(crate) papers: Mirror<Papers>,
    pub(crate) reader: OnceLock<Weak<dyn Reader>>,
    /// Unread index for the most recently queried folder only, so that callers cannot exhaust memory.
    pub(crate) reads: Mutex<Mirror<Reads>>,
}

/// A path that the caller is authorised for. If it was resolved from an id, only the entry with that id matches.
#[derive(Clone)]
pub(crate) struct Place {
    pub(crate) path: FilePath,
    id: Option<Uuid>,
}

impl Tree {
    /// Creates a tree whose indexes are built lazily.
    pub fn new(capsules: &Arc<Capsules>) -> Arc<Self> {
        Arc::new(Self {
            capsules: Arc::clone(capsules),
            ids: Mirror::of("/"),
            names: Mirror::of("/"),
            has_names: AtomicBool::new(false),
            vectors: Mirror::of("/"),
            papers: Mirror::of("/"),
            reader: OnceLock::new(),
            reads: Mutex::new(Mirror::of("/")),
        })
    }

    /// Builds the index of names, or brings it up to date. Until it is built, a search reads each path in its folder.
    ///
    /// # Errors
    /// When this node cannot read its state or its log.
    pub async fn index_names(&self) -> Result<()> {
        drop(self.names.facts(&self.capsules, Freshness::Local).await?);
        self.has_names.store(true, Ordering::Relaxed);
        Ok(())
    }

    /// Returns the name index at the requested freshness, or `None` if it is not built yet.
    pub(crate) async fn names(&self, read: Freshness) -> Result<Option<Arc<Blocks>>> {
        if !self.has_names.load(Ordering::Relaxed) {
            return Ok(None);
        }
        let mut names = self.names.facts(&self.capsules, read).await?;
        blocking(move || names.snapshot().map(Some)).await
    }

    /// Resolves a UUID or path, and checks that the caller has `sys/get` and `methods` on it.
    pub(crate) async fn place(
        &self,
        context: &Context,
        entry: &str,
        methods: &[&str],
    ) -> Result<Place> {
        let Ok(id) = entry.parse::<uuid::fmt::Hyphenated>().map(Uuid::from) else {
            return Place::at(context, entry, methods).await;
        };
        let grantee = self.capsules.realm().grantee(&context.caller.key)?;
        // Do not let a caller with no grants trigger a full tree scan.
        if grantee.grants().next().is_none() {
            context.allow(&need("get", "/")).await?;
        }
        let path = self.ids.facts(&self.capsules, context.read).await?.path(id);
        let path = path.ok_or_else(|| missing(entry))?;
        // Replace the standard `denied` error, which would reveal the path.
        context.allow(&need("get", &path)).await.map_err(|error| match error.kind {
            Kind::Denied => Error::denied(format!(
                "entry {id}: the caller lacks a grant for sys/get at its path; give the path instead of the UUID"
            )),
            _ => error,
        })?;
        Ok(Place { id: Some(id), ..Place::at(context, &path, methods).await? })
    }

    /// Loads the entry at `place` and passes it to `reader` on a blocking thread.
    pub(crate) async fn inspect<T: Send + 'static>(
        &self,
        place: &Place,
        read: Freshness,
        reader: impl FnOnce(&Capsules, &View, Loaded) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let place = place.clone();
        let seen = self.capsules.inspect(read, move |capsules, view| {
            reader(capsules, view, place.load(capsules, view)?.ok_or_else(|| place.missing())?)
        });
        seen.await
    }

    /// Commits the change from `prepare`, and returns its log index with `prepare`'s second value. An empty change
    /// writes no entry, and has the index 0.
    pub(crate) async fn change<T, F: Future<Output = Result<(Change, T)>>>(
        &self,
        context: &Context,
        prepare: impl Fn() -> F,
    ) -> Result<(u64, T)> {
        let mut retries = Retries::default();
        loop {
            let (change, made) = prepare().await?;
            if change.is_empty() {
                return Ok((0, made));
            }
            match self.capsules.commit(context, change).await {
                Err(error) if error.kind == Kind::Conflict && retries.wait().await => {}
                committed => return Ok((committed?, made)),
            }
        }
    }
}

impl Place {
    /// Parses `path` and checks that the caller has `sys/get` and `methods` on it.
    pub(crate) async fn at(context: &Context, path: &str, methods: &[&str]) -> Result<Self> {
        let path = FilePath::parse(path)?;
        for method in methods.iter().chain(&["get"]) {
            context.allow(&need(method, &path)).await?;
        }
        path::check_is_free(&path)?;
        Ok(Self { path, id: None })
    }

    /// Loads the entry, if it exists. Blocks.
    pub(crate) fn load(&self, capsules: &Capsules, view: &View) -> Result<Option<Loaded>> {
        mount::check_may_have_entry(view, &self.path)?;
        let entry = Loaded::at(capsules, view, &self.path)?;
        Ok(entry.filter(|entry| self.id.is_none_or(|id| id == entry.head.id)))
    }

    pub(crate) fn missing(&self) -> Error {
        missing(&self.path)
    }

    /// Returns this path if unused. Otherwise, if `renames` is set, finds an unused variant such as `a-2.txt`. Blocks.
    pub(crate) fn free(&self, view: &View, renames: bool) -> Result<FilePath> {
        let path = &self.path;
        mount::check_may_have_entry(view, path)?;
        if kv::get(view, path)?.is_none() {
            return Ok(path.clone());
        }
        if !renames {
            return Err(Error::conflict(format!(
                "entry {path}: already exists; choose another path, or set on_conflict to \"rename\""
            )));
        }
        // A caller may use one path for all its entries, so use exponential and binary search instead of counting up.
        let is_taken = |number| kv::get(view, &numbered(path, number)).map(|found| found.is_some());
        let mut taken = 1_u64;
        let mut free = 2;
        while free < 1 << 62 && is_taken(free)? {
            (taken, free) = (free, free * 2);
        }
        while free - taken > 1 {
            let middle = taken.midpoint(free);
            (taken, free) = if is_taken(middle)? { (middle, free) } else { (taken, middle) };
        }
        FilePath::parse(&numbered(path, free))
    }
}

fn numbered(path: &FilePath, number: u64) -> String {
    let (stem, ending) = path.split_extension();
    format!("{stem}-{number}{ending}")
}

fn missing(entry: &str) -> Error {
    Error::not_found(format!(
        "entry {entry}: does not exist; `althing file list FOLDER` shows the files, and \
         query:vdfs.list_entries.v1 the entries"
    ))
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_number_is_inserted_before_the_extension() {
        for (path, numbered) in [
            ("/a/new.eml", "/a/new-2.eml"),
            ("/a.b/c", "/a.b/c-2"),
            ("/a/.rc", "/a/.rc-2"),
            ("/a/", "/a-2/"),
        ] {
            assert_eq!(super::numbered(&super::FilePath::parse(path).unwrap(), 2), numbered);
        }
    }
}
