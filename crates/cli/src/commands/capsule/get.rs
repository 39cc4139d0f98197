//! `althing file get`.

use super::{
    batch::{Batch, Done, Progress, naming},
    corrections::Corrections,
    select::{Item, Selected, name, placed, select},
    sink,
};
use crate::{
    commands::confirm,
    local_files::{Writer, inside},
    prelude::*,
    values::file_error,
};
use althing_client::Download;
use std::{
    fs,
    io::{IsTerminal as _, stdout},
    path::{Path, PathBuf},
};

/// Read a file or a folder, through the transforms of its policy
#[derive(Debug, clap::Args)]
#[command(after_help = "\
A file appears whole or not at all, and replaces a file of the same name. If that file is newer,
the command asks first, and a script needs --yes. On stdout, only the exit code says whether the
bytes are complete.

A file gets back the modification time that was uploaded with it. The corrected date of a.jpg is
written beside it, as a.jpg.xmp.

Examples:
  althing file get /photos/beach.jpg small.jpg
  althing file get /photos originals --raw
  althing file get /logs/today.txt --range -1000
  althing file get /backup/documents.tar | tar x")]
pub(crate) struct Args {
    /// Path or UUID of a file, or a folder
    path: String,
    /// The local file or folder to write, replacing any file that is there; - for stdout
    #[arg(default_value = "-")]
    file: String,
    /// Read the original, without the on-read transforms; requires the grant sys/get_raw
    #[arg(long)]
    raw: bool,
    /// Only these bytes: 0-99 are the first hundred, 100- the rest, -100 the last hundred
    #[arg(long, value_name = "FIRST-LAST", allow_hyphen_values = true, value_parser = range)]
    range: Option<String>,
    /// Do not ask before replacing a newer local file
    #[arg(long)]
    yes: bool,
}

/// Validates a byte range locally, because HTTP servers ignore a malformed range and send the whole file.
fn range(text: &str) -> Result<String, &'static str> {
    let number = |text: &str| text.parse::<u64>().ok();
    let is_range = match text.split_once('-') {
        Some(("", length)) => number(length) > Some(0),
        Some((first, "")) => number(first).is_some(),
        Some((first, last)) => number(first).is_some() && number(first) <= number(last),
        None => false,
    };
    is_range.then(|| text.to_owned()).ok_or("expected a range like 0-99, 100- or -100")
}

pub(super) async fn run(context: &Context, args: &Args) -> Outcome {
    let remote = context.remote().await?;
    let selected = select(&remote, &args.path).await?;
    if !args.yes && args.file != "-" {
        confirm_replacing(args, &selected)?;
    }
    let corrections = match args.file == "-" {
        true => Corrections::default(),
        false => Corrections::of(&remote, &selected).await?,
    };
    let get = Get { context, args, remote, corrections, writer: Writer::default() };
    let all = async {
        match selected {
            Selected::One(item) if args.file == "-" => get.print(&item).await,
            Selected::One(item) => get.one(&item).await,
            Selected::Folder(folder, items) => get.folder(&folder, &items).await,
        }
    };
    // A clean exit removes partial files.
    tokio::select! {
        outcome = all => outcome,
        Ok(()) = tokio::signal::ctrl_c() => {
            Err(Error::unavailable("download: was interrupted; run the command again").into())
        }
    }
}

/// Asks before overwriting newer local files, which may contain edits that were never uploaded and cannot be recovered.
fn confirm_replacing(args: &Args, selected: &Selected) -> Outcome {
    let target = Path::new(&args.file);
    let files = match selected {
        Selected::One(item) if target.is_dir() => vec![(item, target.join(name(&item.path)))],
        Selected::One(item) => vec![(item, target.to_owned())],
        Selected::Folder(folder, items) => {
            let root = PathBuf::from(placed(&args.path, &args.file));
            let file = |item: &Item| Some(root.join(item.path.strip_prefix(folder)?));
            items.iter().filter_map(|item| Some((item, file(item)?))).collect()
        }
    };
    let mut newer = files.iter().filter(|(item, file)| has_newer_content(file, item));
    let Some((_, first)) = newer.next() else { return Ok(()) };
    let question = match newer.count() as u64 {
        0 => format!("{first:?} is newer than the file in the realm. Replace it?"),
        more => format!(
            "{first:?} and {more} more are newer than the files in the realm. Replace them?"
        ),
    };
    confirm(false, &question)
}

/// Whether `file` is newer than `item` and differs from it.
fn has_newer_content(file: &Path, item: &Item) -> bool {
    let is_newer = |it: fs::Metadata| it.is_file() && it.modified().is_ok_and(|at| at > item.time);
    let hash = || {
        let mut hasher = blake3::Hasher::new();
        Some(*hasher.update_reader(fs::File::open(file).ok()?).ok()?.finalize().as_bytes())
    };
    fs::metadata(file).is_ok_and(is_newer) && item.hash.is_none_or(|it| hash() != Some(it.0))
}

struct Get<'a> {
    context: &'a Context,
    args: &'a Args,
    remote: Remote,
    corrections: Corrections,
    writer: Writer,
}

impl Get<'_> {
    async fn open(&self, item: &Item) -> Result<Download<'_>> {
        let Args { raw, range, .. } = self.args;
        let read = self.context.globals.read;
        self.remote.client.download(&item.path, *raw, range.as_deref(), read).await
    }

    /// Warns if files are transformed on read, so that the user does not re-upload them as originals.
    fn note_transforms(&self, items: &[Item]) {
        if !self.args.raw && items.iter().any(|item| item.is_transformed) {
            self.context.out.note("transforms change these bytes; --raw gives the originals");
        }
    }

    async fn print(&self, item: &Item) -> Outcome {
        let download = self.open(item).await?;
        if stdout().is_terminal() {
            return sink::to_terminal(download).await;
        }
        // The program reading the pipe may use the terminal itself.
        let progress = match Path::new("/dev/stdout").is_file() {
            true => Batch::new(self.context.out, download.length()).progress(),
            false => Progress::hidden(),
        };
        sink::to_stdout(download, &progress).await
    }

    async fn save(
        &self,
        item: &Item,
        download: Download<'_>,
        file: &Path,
        progress: &Progress,
    ) -> Result<u64> {
        let bytes = sink::to_file(download, &self.writer, file, item.time, progress).await?;
        self.corrections.export(item, file)?;
        Ok(bytes)
    }

    async fn one(&self, item: &Item) -> Outcome {
        self.note_transforms(std::slice::from_ref(item));
        let download = self.open(item).await?;
        let target = Path::new(&self.args.file);
        let batch = Batch::new(self.context.out, download.length());
        let all = batch.run("fetched", vec![download], async |download, progress| {
            let bytes = if self.args.file.ends_with('/') || target.is_dir() {
                fs::create_dir_all(target).map_err(|error| file_error(target, &error))?;
                self.save(item, download, &inside(target, name(&item.path))?, progress).await?
            } else {
                let bytes =
                    sink::to_named(download, &self.writer, target, item.time, progress).await?;
                self.corrections.export(item, target)?;
                bytes
            };
            Ok(Done { bytes, index: None })
        });
        all.await
    }

    async fn folder(&self, folder: &str, items: &[Item]) -> Outcome {
        let Args { path, file, raw, range, .. } = self.args;
        if file == "-" || range.is_some() {
            let remedy = match range {
                Some(_) => "--range only works on a single file",
                None => "give a local folder as the target",
            };
            return Err(Error::invalid(format!("{folder}: is a folder; {remedy}")).into());
        }
        self.note_transforms(items);
        let root = placed(path, file);
        fs::create_dir_all(&root).map_err(|error| file_error(&root, &error))?;
        let bytes = items.iter().map(|item| if *raw { Some(item.size) } else { item.read_size });
        let batch = Batch::new(self.context.out, bytes.sum());
        let mut jobs: Vec<&Item> = Vec::new();
        for item in
            items.iter().filter(|item| item.path != folder && !self.corrections.supersedes(item))
        {
            // As in `put`, keep a folder marker only if the folder is empty.
            jobs.pop_if(|last| last.path.ends_with('/') && item.path.starts_with(&last.path));
            jobs.push(item);
        }
        let all = batch.run("fetched", jobs, async |item, progress| {
            check_is_no_folder(item, items)?;
            let below = item.path.strip_prefix(folder).unwrap_or(&item.path);
            let file = inside(Path::new(&root), below).map_err(|e| naming(&item.path, e))?;
            let bytes = match item.path.ends_with('/') {
                true => 0,
                false => self.save(item, self.open(item).await?, &file, progress).await?,
            };
            Ok(Done { bytes, index: None })
        });
        all.await
    }
}

/// Rejects a file that has the same name as a folder. The realm allows both `a` and `a/b`, but file systems do not.
fn check_is_no_folder(item: &Item, sorted: &[Item]) -> Result<()> {
    let folder = format!("{}/", item.path);
    let next = sorted.get(sorted.partition_point(|other| other.path < folder));
    if !item.path.ends_with('/') && next.is_some_and(|next| next.path.starts_with(&folder)) {
        return Err(Error::conflict(format!(
            "file {}: a folder has the same name; get this file by itself",
            item.path
        )));
    }
    Ok(())
}
