//! `ingest --contents`: uploads a folder's files as capsules.
//!
//! Phones and other ingests may write under the same prefix, so an ingest marks its own capsules ([`held`]) and
//! modifies only those. [`plan`] computes the differences, and this module applies them.

mod camera;
mod folders;
mod held;
mod local;
mod plan;

pub use camera::camera_folders;

use crate::{Event, Listener, Options, Problem, Reach, Summary, Touched, guard};
use althing_capsules::{
    api::{CameraPutInput, PutInput, RemoveInput},
    camera::LeftOut,
};
use althing_client::{Client, Upload};
use althing_operations::shown::printable;
use althing_protocol::{Cause, Error, Kind, Result, without_subject};
use futures::{StreamExt as _, stream};
use held::{Marks, StoredCapsule};
use local::Stamp;
use parking_lot::Mutex;
use plan::{Plan, Put};
use std::{
    collections::{HashMap, HashSet},
    path::{Path, PathBuf},
    time::Instant,
};

/// Concurrent uploads. Their records share log flushes.
const UPLOADS_MAX: usize = 8;
const REPLACED: &str = "is not the same folder as at the last ingest, and its files are missing";

/// The result for one file.
#[derive(Clone, Copy)]
enum Done {
    Added,
    Changed,
    Deleted,
    /// The file is still being written.
    Unfinished,
    /// The file's capsule was moved to a private folder.
    Hidden,
    /// A camera folder has received the file before.
    LeftOut(LeftOut),
    Nothing,
}

/// Writes capsules on behalf of the caller, whose key may have to sign each change.
pub trait CapsuleWriter {
    /// Uploads `file` and returns the number of bytes.
    fn send_file(&self, upload: &mut Upload, file: &Path) -> impl Future<Output = Result<u64>>;
    /// Turns an upload into a capsule.
    fn put(&self, input: PutInput) -> impl Future<Output = Result<()>>;
    /// Turns an upload into a capsule, unless its camera folder leaves it out.
    fn deliver(&self, input: CameraPutInput) -> impl Future<Output = Result<Option<LeftOut>>>;
    /// Removes a capsule.
    fn remove(&self, input: RemoveInput) -> impl Future<Output = Result<()>>;
}

/// Syncs a folder's file contents to the realm.
pub struct Contents<'a, W> {
    options: &'a Options,
    client: &'a Client,
    writer: &'a W,
    marks: Marks,
    /// The files that the node did not want, so that watch mode does not read them again on every rescan.
    declined: Mutex<HashMap<PathBuf, (Stamp, Done)>>,
}

impl<'a, W: CapsuleWriter> Contents<'a, W> {
    /// Creates the ingest without contacting the node.
    pub fn new(options: &'a Options, client: &'a Client, writer: &'a W) -> Self {
        let marks = Marks::new(&options.root, &options.prefix.to_string());
        Self { options, client, writer, marks, declined: Mutex::default() }
    }

    /// Brings the capsules of the touched files up to date.
    pub async fn touched(&self, touched: Touched, listener: Listener<'_>) -> Result<Summary> {
        let start = Instant::now();
        let root = &self.options.root;
        local::check_folder(root)?;
        let identity = guard::identity(root);
        let is_whole = touched == Touched::Everything;
        let mut tally = Tally { summary: self.options.summary(), listener, done: 0, is_whole };
        let plan = self.guarded_plan(touched).await?;
        (tally.summary.scanned, tally.summary.unchanged) = (plan.scanned, plan.unchanged);
        plan.problems.iter().for_each(|(file, reason)| tally.problem(file, reason));
        plan.others.iter().for_each(|file| listener(Event::Irregular(file)));
        let open = self.settle(&plan.puts).await;
        let puts = plan.puts.iter().map(async |put| (&put.file, self.put(put, &open).await));
        tally.all(puts).await?;
        // Delete last, so that a renamed file's contents are never missing from the realm.
        let missing = plan.missing.iter().filter(|_| self.options.delete);
        let deletions = missing.map(async |(file, path, held)| {
            // Recheck the root, because the uploads may have taken hours.
            if guard::identity(root) != identity {
                return (file, Err(guard::refusal(root, REPLACED)));
            }
            (file, self.delete(file, path, held).await)
        });
        tally.all(deletions).await?;
        tally.summary.took(start.elapsed());
        Ok(tally.summary)
    }

    /// Plans a pass and checks for an unmounted disk before any upload, because a stray file in the mount point could
    /// overwrite a real one of the same name.
    async fn guarded_plan(&self, touched: Touched) -> Result<Plan> {
        let root = &self.options.root;
        let is_whole = touched == Touched::Everything;
        let deletes = self.options.delete;
        let check = |plan: &Plan| match folders::replaced(root, plan)
            .iter()
            .find(|(_, it)| it.is_at_risk(deletes))
        {
            Some((folder, _)) => Err(guard::refusal(folder, REPLACED)),
            None if deletes => guard::check_share(root, plan.missing.len() as u64, plan.scanned),
            None => Ok(()),
        };
        let plan = self.plan(touched).await?;
        let may_be_stray = || folders::replaced(root, &plan).values().any(|it| it.changed > 0);
        match check(&plan) {
            _ if self.options.allows_mass_delete => Ok(plan),
            // Counting the remaining files needs a scan of the whole tree.
            checked if !is_whole && (checked.is_err() || may_be_stray()) => {
                check(&self.plan(Touched::Everything).await?).map(|()| plan)
            }
            checked => checked.map(|()| plan),
        }
    }

    async fn plan(&self, touched: Touched) -> Result<Plan> {
        let mut tops = match touched {
            Touched::Everything => [(self.options.root.clone(), Reach::Below)].into(),
            Touched::Paths(paths) => paths,
        };
        tops.retain(|top, reach| *reach == Reach::Below || !top.is_dir());
        let cameras = camera_folders(self.client, self.options.read).await?;
        let mut plan = Plan { cameras, ..Plan::default() };
        for top in tops.into_keys() {
            match plan::path_of(self.options, &top) {
                Ok(path) => {
                    let held = self.marks.list(self.client, self.options.read, &path).await?;
                    plan.add(self.options, &top, held);
                }
                Err(error) => plan.problems.push((top, error.message)),
            }
        }
        plan.keep_replaced();
        Ok(plan)
    }

    /// Waits out the newest file's quiet period. Returns the files that are still open for writing.
    async fn settle(&self, puts: &[Put]) -> HashSet<PathBuf> {
        let Some(wait) = puts.iter().map(|put| put.stamp.wait()).max() else {
            return HashSet::new();
        };
        if !self.options.dry_run {
            tokio::time::sleep(wait).await;
        }
        local::being_written(&self.options.root)
    }

    async fn put(&self, put: &Put, open: &HashSet<PathBuf>) -> Result<Done> {
        let known = self.declined.lock().get(&put.file).cloned();
        if let Some((_, done)) = known.filter(|(stamp, _)| *stamp == put.stamp) {
            return Ok(done);
        }
        let done = self.send(put, open).await?;
        if matches!(done, Done::Hidden | Done::LeftOut(_)) {
            self.declined.lock().insert(put.file.clone(), (put.stamp.clone(), done));
        }
        Ok(done)
    }

    async fn send(&self, put: &Put, open: &HashSet<PathBuf>) -> Result<Done> {
        let Put { file, path, stamp, revision } = put;
        let has_changed = || Stamp::of(file).as_ref() != Ok(stamp);
        if open.contains(file) || has_changed() {
            return Ok(Done::Unfinished);
        }
        if revision.is_none()
            && let Some(reason) = camera::check(self.client, self.options.read, put).await?
        {
            return Ok(Done::LeftOut(reason));
        }
        if !self.options.dry_run {
            let mut upload = Upload::new(path, false);
            upload.announce("size", &stamp.size.to_string());
            let sent = self.writer.send_file(&mut upload, file).await;
            if has_changed() {
                return Ok(Done::Unfinished);
            }
            let mark = folders::mark(&self.options.root, file);
            let input = PutInput {
                path: path.clone(),
                upload: upload.name,
                size: sent?,
                metadata: self.marks.metadata(path, stamp, &mark),
                if_revision: *revision,
                ..PutInput::default()
            };
            let left_out = match revision {
                Some(_) => self.writer.put(input).await.map(|()| None),
                None => self.writer.deliver(input.into()).await,
            };
            match left_out {
                Err(error) if error.kind == Kind::Conflict && error.is(Cause::PrivateFolder) => {
                    return Ok(Done::Hidden);
                }
                Err(error) => return Err(error),
                Ok(Some(reason)) => return Ok(Done::LeftOut(reason)),
                Ok(None) => {}
            }
        }
        Ok(if revision.unwrap_or(0) == 0 { Done::Added } else { Done::Changed })
    }

    async fn delete(&self, file: &Path, path: &str, held: &StoredCapsule) -> Result<Done> {
        if !local::is_gone(file) {
            return Ok(Done::Nothing);
        }
        if !self.options.dry_run {
            let if_revision = Some(held.revision);
            self.writer.remove(RemoveInput { path: path.into(), if_revision, sign: false }).await?;
        }
        Ok(Done::Deleted)
    }
}

/// Counts and reports the results of one pass.
struct Tally<'a> {
    summary: Summary,
    listener: Listener<'a>,
    done: u64,
    /// Whether this is a full pass. Partial passes come from watch mode, which is notified when an unfinished file is
    /// complete.
    is_whole: bool,
}

impl Tally<'_> {
    async fn all<'a>(
        &mut self,
        work: impl Iterator<Item: Future<Output = (&'a PathBuf, Result<Done>)>>,
    ) -> Result<()> {
        let mut results = stream::iter(work).buffer_unordered(UPLOADS_MAX);
        while let Some((file, result)) = results.next().await {
            self.done += 1;
            (self.listener)(Event::Progress(self.done));
            match result {
                Ok(done) => self.count(file, &done),
                Err(error) if is_node_wide(file, &error) => return Err(error),
                Err(error) => self.problem(file, &error.message),
            }
        }
        Ok(())
    }

    fn count(&mut self, file: &Path, done: &Done) {
        let (counter, sign) = match done {
            Done::Added => (&mut self.summary.added, '+'),
            Done::Changed => (&mut self.summary.changed, '~'),
            Done::Deleted => (&mut self.summary.deleted, '-'),
            Done::Hidden => (&mut self.summary.hidden, '!'),
            Done::LeftOut(LeftOut::Removed) => (&mut self.summary.left_out, '!'),
            Done::LeftOut(LeftOut::Present) => {
                self.summary.unchanged += 1;
                return;
            }
            Done::Unfinished if self.is_whole => {
                return self.problem(
                    file,
                    "a program is still writing to it; a later run will pick it up",
                );
            }
            Done::Unfinished | Done::Nothing => return,
        };
        *counter += 1;
        (self.listener)(Event::Changed(sign, &printable(&file.to_string_lossy())));
    }

    fn problem(&mut self, file: &Path, reason: &str) {
        let path = file.display().to_string();
        let reason = without_subject(reason, &path).to_owned();
        (self.listener)(Event::Skipped(&printable(&path), &printable(&reason)));
        self.summary.problem(Problem { path, reason });
    }
}

/// Returns whether `error` is node-wide, so that the other files would fail too.
fn is_node_wide(file: &Path, error: &Error) -> bool {
    let is_of_file = error.is(Cause::PrivateFolder)
        || error.is(Cause::LocalFile) && error.mentions(&file.to_string_lossy());
    matches!(error.kind, Kind::Unavailable | Kind::Exhausted | Kind::Denied) && !is_of_file
}
