//! Mirrors a directory tree's file metadata into the realm.
//!
//! `walk` reads the tree and `kept` reads its records in the realm, both in key order. `diff` merges them, and `send`
//! submits the differences to tagger and `sys`. `watch` reports which parts to rescan. `contents` uploads the files
//! themselves instead. `guard` prevents deletions when a disk is missing.

mod contents;
mod diff;
mod guard;
mod kept;
mod name;
mod send;
mod summary;
mod walk;
mod watch;

pub use contents::{CapsuleWriter, Contents, camera_folders};
pub use name::Prefix;
pub use send::TAGGER;
pub use summary::Summary;
pub use walk::Problem;
pub use watch::{Reach, Touched, Watch};

use althing_client::Client;
use althing_operations::Freshness;
use althing_protocol::{Error, Result};
use diff::{Change, Diff, StoredPair};
use futures::{Stream, StreamExt as _};
use send::{Batch, Sender, Untagged};
use std::{
    path::{Path, PathBuf},
    sync::Arc,
    time::Instant,
};
use walk::{Walk, Walked};

/// A progress event during a pass.
#[derive(Clone, Copy, Debug)]
pub enum Event<'a> {
    /// The number of files processed so far.
    Progress(u64),
    /// The path of a file that is added (`+`), changed (`~`), deleted (`-`) or left out (`!`).
    Changed(char, &'a str),
    /// The path of a file that cannot be ingested, and the reason.
    Skipped(&'a str, &'a str),
    /// A link, pipe or device, which has no contents to put.
    Irregular(&'a Path),
}

/// A callback for each [`Event`].
pub type Listener<'a> = &'a dyn Fn(Event<'_>);

/// What to ingest, and how.
#[derive(Debug)]
pub struct Options {
    /// Absolute, without symlinks.
    pub root: PathBuf,
    /// The destination in the realm.
    pub prefix: Prefix,
    /// A directory to exclude: the local node's data.
    pub without: Option<PathBuf>,
    /// Whether to send batches to tagger.
    pub tags: bool,
    /// Send all files to tagger, including unchanged ones.
    pub retag: bool,
    /// Report changes without applying them.
    pub dry_run: bool,
    /// Required freshness for reads from the realm.
    pub read: Freshness,
    /// With `--contents`, delete capsules whose local files no longer exist.
    pub delete: bool,
    /// With `--contents`, overwrite capsules written by other sources.
    pub replace: bool,
    /// Allows deletions even if they suggest an unmounted disk.
    pub allows_mass_delete: bool,
}

impl Options {
    fn summary(&self) -> Summary {
        Summary {
            root: name::path(&self.root),
            prefix: self.prefix.to_string(),
            dry_run: self.dry_run,
            tagged: self.tags,
            ..Summary::default()
        }
    }
}

/// Syncs a directory tree's metadata to the realm.
pub struct Ingest {
    options: Options,
    client: Arc<Client>,
    sender: Sender,
}

impl Ingest {
    /// Creates the ingest without contacting the node.
    pub fn new(options: Options, client: Arc<Client>) -> Self {
        let sender = Sender::new(Arc::clone(&client), options.tags);
        Self { options, client, sender }
    }

    /// Brings the records of the touched files up to date.
    pub async fn touched(&mut self, touched: Touched, listener: Listener<'_>) -> Result<Summary> {
        let mut summary = self.options.summary();
        let start = Instant::now();
        let Options { tags, retag, dry_run, .. } = self.options;
        let (paths, settles_rules) = match touched {
            Touched::Paths(paths) => (paths, false),
            Touched::Everything => {
                // After an error, the diff below finds any unfinished work.
                self.sender.forget();
                ([(self.options.root.clone(), Reach::Below)].into(), tags && retag && !dry_run)
            }
        };
        for (path, reach) in paths {
            self.path(&path, reach, &mut summary, listener).await?;
        }
        let untagged = self.sender.wait_until(0).await?;
        self.untagged(untagged, &mut summary, listener);
        if settles_rules {
            self.sender.settle_rules().await?;
        }
        summary.took(start.elapsed());
        Ok(summary)
    }

    /// Rejects deletions under `path` if most of the tree is missing or their disk is unmounted.
    async fn check_deletions(&self, path: &Path, reach: Reach) -> Result<()> {
        let root = &self.options.root;
        if self.options.allows_mass_delete {
            return Ok(());
        }
        // Diffing an ancestor folder fails if its disk has been unmounted.
        for folder in path.ancestors().skip(1).take_while(|folder| folder.starts_with(root)) {
            self.count(folder, Reach::Alone).await?;
        }
        if path != root && self.count(path, reach).await?.deleted <= guard::UNGUARDED_DELETES_MAX {
            return Ok(());
        }
        let whole = self.count(root, Reach::Below).await?;
        // Do not count the root, which always exists.
        guard::check_share(root, whole.deleted, whole.scanned.saturating_sub(1))
    }

    /// Counts the differences without applying them.
    async fn count(&self, path: &Path, reach: Reach) -> Result<Summary> {
        let mut diff = diff(&self.options, &self.client, path, reach);
        let mut summary = Summary::default();
        while let Some(change) = diff.next().await? {
            summary.count(&change);
        }
        Ok(summary)
    }

    /// Compares the files at `path` with their records, and sends the differences.
    async fn path(
        &mut self,
        path: &Path,
        reach: Reach,
        summary: &mut Summary,
        listener: Listener<'_>,
    ) -> Result<()> {
        // Do not delete the records of a missing tree. Its disk may just be unmounted.
        if !self.options.root.is_dir() {
            return Err(Error::not_found(format!(
                "{}: is no longer a directory; the realm keeps the records of its files",
                self.options.root.display()
            )));
        }
        let client = Arc::clone(&self.client);
        let mut diff = diff(&self.options, &client, path, reach);
        let mut batch = Batch::default();
        let mut may_delete = false;
        while let Some(change) = diff.next().await? {
            if matches!(change, Change::Deleted(_)) && !may_delete {
                self.check_deletions(path, reach).await?;
                may_delete = true;
            }
            summary.count(&change);
            self.notify(&change, listener);
            listener(Event::Progress(summary.scanned));
            if self.options.dry_run {
                continue;
            }
            match change {
                Change::Added(record) | Change::Changed(record) => batch.put(record),
                Change::Unchanged(record) if self.options.tags && self.options.retag => {
                    batch.tag(record)
                }
                Change::Deleted(key) => {
                    let path = self.options.prefix.path_of(&key);
                    batch.delete(key, path);
                }
                Change::Unchanged(_) | Change::Withheld | Change::Problem(_) => {}
            }
            if batch.is_full() {
                let untagged = self.sender.send(std::mem::take(&mut batch)).await?;
                self.untagged(untagged, summary, listener);
            }
        }
        let untagged = self.sender.send(batch).await?;
        self.untagged(untagged, summary, listener);
        Ok(())
    }

    /// Counts and reports the paths that tagger skipped.
    fn untagged(&self, paths: Untagged, summary: &mut Summary, listener: Listener<'_>) {
        for path in paths {
            let reason = "not tagged: its path is too long for tagger".to_owned();
            let problem = Change::Problem(Problem { path, reason });
            summary.count(&problem);
            self.notify(&problem, listener);
        }
    }

    fn notify(&self, change: &Change, listener: Listener<'_>) {
        match change {
            Change::Problem(Problem { path, reason }) => listener(Event::Skipped(path, reason)),
            Change::Added(record) => listener(Event::Changed('+', &record.file.path)),
            Change::Changed(record) => listener(Event::Changed('~', &record.file.path)),
            Change::Deleted(key) => {
                listener(Event::Changed('-', &self.options.prefix.path_of(key)))
            }
            Change::Unchanged(_) | Change::Withheld => {}
        }
    }
}

/// Creates a diff between the files at `path` and their records.
fn diff<'a>(
    options: &Options,
    client: &'a Client,
    path: &Path,
    reach: Reach,
) -> Diff<impl Stream<Item = Walked> + use<>, impl Stream<Item = Result<StoredPair>> + use<'a>> {
    let prefix = options.prefix.clone();
    // The path is a file or a directory, so at most one of these keys is valid.
    let file = prefix.key(path, false);
    let directory = prefix.key(path, true);
    let depth_max = if reach == Reach::Below { usize::MAX } else { 0 };
    let walk = Walk::new(prefix, path, depth_max, options.without.clone());
    // If the path is gone or no longer a directory, all records under it must go.
    let at_directory = match reach == Reach::Below || !path.is_dir() {
        true => kept::below(client, options.read, &directory).left_stream(),
        false => kept::at(client, options.read, directory).right_stream(),
    };
    let mut diff =
        Diff::new(walk.stream(), kept::at(client, options.read, file).chain(at_directory));
    diff.allows_unmounted = options.allows_mass_delete;
    diff
}
