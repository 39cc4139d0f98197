//! A directory tree's file metadata in the realm, kept as the tree is.
//!
//! [`walk`] gives the tree and [`kept`] what the realm has of it, both in key order; [`diff`] merges
//! them; [`send`] takes what differs to tagger and `sys`. [`watch`] says which parts to do again.
//! [`contents`] sends the files themselves instead. [`guard`] keeps a missing disk from deleting anything.

mod contents;
mod diff;
mod guard;
mod kept;
mod name;
mod send;
mod summary;
mod walk;
mod watch;

pub(crate) use contents::Contents;
pub(crate) use name::Prefix;
pub(crate) use send::TAGGER;
pub(crate) use summary::Summary;
pub(crate) use watch::{Touched, Watch};

use crate::{context::Remote, output::Output};
use althing_protocol::{Error, Result};
use diff::{Change, Diff, Kept};
use futures::{Stream, StreamExt as _};
use indicatif::ProgressBar;
use send::{Batch, Done, Sender};
use std::{
    path::{Path, PathBuf},
    sync::Arc,
    time::{Duration, Instant},
};
use walk::{Problem, Walk, Walked};
use watch::Reach;

const BAR: &str = "{spinner} {human_pos} files  {per_sec}  {elapsed}";

/// What to ingest, and how.
#[derive(Debug)]
pub(crate) struct Options {
    /// Absolute, without symlinks.
    pub root: PathBuf,
    pub prefix: Prefix,
    /// Left out: the data of a node on this machine.
    pub without: Option<PathBuf>,
    /// Tagger gets its batches.
    pub tags: bool,
    /// Tagger gets all files, also those that did not change.
    pub retag: bool,
    pub dry_run: bool,
    /// Name every change.
    pub list: bool,
    /// With contents: the capsules of files that are gone are deleted.
    pub delete: bool,
    /// With contents: a file replaces a capsule that came from elsewhere.
    pub replace: bool,
    /// Deletions go on although they look like a disk that is not mounted.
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

/// An ingest under way.
pub(crate) struct Ingest {
    options: Options,
    remote: Arc<Remote>,
    sender: Sender,
    out: Output,
    bar: ProgressBar,
}

impl Ingest {
    pub(crate) fn new(options: Options, remote: Arc<Remote>, out: Output) -> Self {
        let sender = Sender::new(Arc::clone(&remote), options.tags);
        Self { options, remote, sender, out, bar: out.bar(BAR) }
    }

    /// Makes the realm's records those of the whole tree.
    async fn everything(&mut self) -> Result<Summary> {
        let mut summary = self.options.summary();
        let start = Instant::now();
        // After an error the comparison below finds what was not done.
        self.sender.forget();
        self.bar.reset();
        self.bar.enable_steady_tick(Duration::from_millis(200));
        let root = self.options.root.clone();
        let result = self.path(&root, Reach::Below, &mut summary).await;
        let result = match result {
            Ok(()) => self.settle_all(&mut summary).await,
            refused => refused,
        };
        self.bar.disable_steady_tick();
        self.bar.finish_and_clear();
        summary.took(start.elapsed());
        result.map(|()| summary)
    }

    /// Does what was touched once more.
    pub(crate) async fn touched(&mut self, touched: Touched) -> Result<Summary> {
        let Touched::Paths(paths) = touched else { return self.everything().await };
        let mut summary = self.options.summary();
        let start = Instant::now();
        for (path, reach) in paths {
            self.path(&path, reach, &mut summary).await?;
        }
        self.settle(&mut summary).await?;
        summary.took(start.elapsed());
        Ok(summary)
    }

    /// Refuses the deletions below `path` if most of the whole tree is gone, or their disk is.
    async fn check_deletions(&self, path: &Path, reach: Reach) -> Result<()> {
        let root = &self.options.root;
        if self.options.allows_mass_delete {
            return Ok(());
        }
        // The comparison refuses a folder that has lost its disk.
        for folder in path.ancestors().skip(1).take_while(|folder| folder.starts_with(root)) {
            self.count(folder, Reach::Alone).await?;
        }
        if path != root && self.count(path, reach).await?.deleted <= guard::FEW {
            return Ok(());
        }
        let whole = self.count(root, Reach::Below).await?;
        // The root itself is always there.
        guard::check_share(root, whole.deleted, whole.scanned.saturating_sub(1))
    }

    /// Compares, and sends nothing.
    async fn count(&self, path: &Path, reach: Reach) -> Result<Summary> {
        let mut diff = diff(&self.options, &self.remote, path, reach);
        let mut summary = Summary::default();
        while let Some(change) = diff.next().await? {
            summary.count(&change);
        }
        Ok(summary)
    }

    /// A tree that is not there, as when a disk is not mounted, is no reason to delete its records.
    fn check_root(&self) -> Result<()> {
        let root = &self.options.root;
        if root.is_dir() {
            return Ok(());
        }
        Err(Error::not_found(format!(
            "{}: is no longer a directory; the realm keeps the records of its files",
            root.display()
        )))
    }

    /// Compares the files at `path` with their records, and sends the differences.
    async fn path(&mut self, path: &Path, reach: Reach, summary: &mut Summary) -> Result<()> {
        self.check_root()?;
        let remote = Arc::clone(&self.remote);
        let mut diff = diff(&self.options, &remote, path, reach);
        let (mut batch, mut may_delete) = (Batch::default(), false);
        while let Some(change) = diff.next().await? {
            if matches!(change, Change::Deleted(_)) && !may_delete {
                self.check_deletions(path, reach).await?;
                may_delete = true;
            }
            summary.count(&change);
            self.tell(&change)?;
            self.bar.set_position(summary.scanned);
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
                let done = self.sender.send(std::mem::take(&mut batch)).await?;
                self.untagged(done, summary)?;
            }
        }
        let done = self.sender.send(batch).await?;
        self.untagged(done, summary)
    }

    async fn settle_all(&mut self, summary: &mut Summary) -> Result<()> {
        self.settle(summary).await?;
        let Options { tags, retag, dry_run, .. } = self.options;
        if tags && retag && !dry_run { self.sender.settle_rules().await } else { Ok(()) }
    }

    async fn settle(&mut self, summary: &mut Summary) -> Result<()> {
        let done = self.sender.settle().await?;
        self.untagged(done, summary)
    }

    /// Counts and names what tagger did not take.
    fn untagged(&self, done: Done, summary: &mut Summary) -> Result<()> {
        for path in done.untagged {
            let reason = "not tagged: its path is too long for tagger".to_owned();
            let problem = Change::Problem(Problem { path, reason });
            summary.count(&problem);
            self.tell(&problem)?;
        }
        Ok(())
    }

    /// Problems are always named, changes when asked for.
    fn tell(&self, change: &Change) -> Result<()> {
        let line = match change {
            Change::Problem(problem) => {
                if !self.out.json() {
                    self.bar.suspend(|| eprintln!("skipped {}: {}", problem.path, problem.reason));
                }
                return Ok(());
            }
            _ if !self.options.list || self.out.json() => return Ok(()),
            Change::Added(record) => format!("+ {}", record.file.path),
            Change::Changed(record) => format!("~ {}", record.file.path),
            Change::Deleted(key) => format!("- {}", self.options.prefix.path_of(key)),
            Change::Unchanged(_) | Change::Withheld => return Ok(()),
        };
        // A closed pipe ends the listing, not the ingest.
        let _ = self.bar.suspend(|| self.out.say(line));
        Ok(())
    }
}

/// The comparison of the files at `path` with their records.
fn diff<'a>(
    options: &Options,
    remote: &'a Remote,
    path: &Path,
    reach: Reach,
) -> Diff<impl Stream<Item = Walked> + use<>, impl Stream<Item = Result<Kept>> + use<'a>> {
    let prefix = options.prefix.clone();
    // A file or a directory: one of the two keys at most is right.
    let (file, directory) = (prefix.key(path, false), prefix.key(path, true));
    let depth_max = if reach == Reach::Below { usize::MAX } else { 0 };
    let walk = Walk::new(prefix, path, depth_max, options.without.clone());
    // A path that is gone, or no directory any more, leaves nothing below it.
    let at_directory = match reach == Reach::Below || !path.is_dir() {
        true => kept::below(remote, &directory).left_stream(),
        false => kept::at(remote, directory).right_stream(),
    };
    let mut diff = Diff::new(walk.stream(), kept::at(remote, file).chain(at_directory));
    diff.allows_unmounted = options.allows_mass_delete;
    diff
}
