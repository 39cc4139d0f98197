//! `althing file put`.

use super::{
    batch::{Batch, Done, Ended, Progress, naming},
    copy::replacement_notes,
    select::{Item, check_is_no_folder, folder, placed, stat},
    source,
};
use crate::{commands::camera, prelude::*, values::file_error};
use althing_capsules::{
    Attributes, FilePath, FileTime,
    api::{CAPSULE_PUT, CameraPutInput, PutInput},
    camera::CameraFolder,
    path,
};
use althing_client::{Bytes, Upload};
use althing_ingest::camera_folders;
use althing_protocol::Hash;
use glob::{MatchOptions, Pattern};
use std::{
    cell::RefCell,
    collections::{BTreeMap, HashSet},
    fs,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
};
use walkdir::{DirEntry, WalkDir};

/// Put files, folders or stdin into the realm
#[derive(Debug, clap::Args)]
#[command(after_help = "\
If the connection breaks, the upload resumes by itself. If the command ends early, run it again: it
continues each file where it left off. Links and devices in a folder are skipped.

A file that has the same path is replaced. The trash keeps it, unless a policy turns the trash off.
A camera folder keeps both files instead, and leaves out what it has received before.

Examples:
  althing file put photo.jpg /photos/beach.jpg --meta place=Vik
  althing file put *.jpg /photos/
  althing file put Documents /backup/
  althing file put Pictures /photos/ --exclude @eaDir --exclude '.*'
  tar c Documents | althing file put - /backup/documents.tar")]
pub(crate) struct Args {
    /// Local files and folders; - for stdin
    #[arg(required = true, value_name = "FILE")]
    files: Vec<String>,
    /// The path in the realm; with a trailing slash, the folder in which each FILE keeps its name
    path: String,
    /// Skip the on-write transforms; requires the grant sys/put_raw
    #[arg(long)]
    raw: bool,
    /// In a camera folder, also add the files that it has received before
    #[arg(long)]
    again: bool,
    /// The media type [default: detected from the first bytes, or else from the file extension]
    #[arg(long = "type", value_name = "TYPE")]
    content_type: Option<String>,
    /// A name and a value to store with each file; may be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = pair)]
    meta: Vec<(String, String)>,
    /// Skip files and folders by name, like '*.tmp', or by path inside FILE; may be repeated
    #[arg(long, value_name = "PATTERN", value_parser = Exclusion::parse)]
    exclude: Vec<Exclusion>,
}

impl Args {
    fn excludes(&self, relative: &Path) -> bool {
        self.exclude.iter().any(|exclusion| exclusion.matches(relative))
    }
}

#[derive(Clone, Debug)]
struct Exclusion(Pattern);

impl Exclusion {
    /// As in rsync, a pattern matches at any depth unless it starts with a slash.
    fn parse(text: &str) -> Result<Self, String> {
        let text = text.trim_start_matches("./").trim_end_matches('/');
        let pattern = text.strip_prefix('/').map_or_else(|| format!("**/{text}"), str::to_owned);
        let reason = match Pattern::new(&pattern) {
            Ok(_) if text.is_empty() => "the pattern is empty",
            Ok(pattern) => return Ok(Self(pattern)),
            Err(error) => error.msg,
        };
        Err(format!("{reason}; write it like '*.tmp' or 2019/drafts"))
    }

    fn matches(&self, relative: &Path) -> bool {
        let options = MatchOptions { require_literal_separator: true, ..MatchOptions::new() };
        self.0.matches_with(&relative.to_string_lossy(), options)
    }
}

pub(crate) fn pair(text: &str) -> Result<(String, String), String> {
    let pair = text.split_once('=').filter(|(name, _)| !name.is_empty());
    let (name, value) = pair.ok_or("expected NAME=VALUE, like place=Vik")?;
    Ok((name.to_owned(), value.to_owned()))
}

/// One file to upload.
struct Job {
    /// `None` for the marker of an empty folder.
    file: Option<PathBuf>,
    path: String,
    /// File size, or `None` for a pipe.
    bytes: Option<u64>,
}

pub(super) async fn run(context: &Context, args: &Args) -> Outcome {
    let metadata = BTreeMap::from_iter(args.meta.clone());
    let attributes = Attributes { content_type: args.content_type.clone(), metadata, etag: None };
    attributes.check()?;
    let remote = context.remote().await?;
    let jobs = plan(args)?;
    if let [Ok(Job { file: Some(_), path, .. })] = &jobs[..] {
        check_is_no_folder(&remote, path).await?;
    }
    let cameras = camera_folders(&remote.client, context.globals.read).await?;
    let batch = Batch::new(context.out, jobs.iter().flatten().map(|job| job.bytes).sum());
    let replaced = RefCell::default();
    let all = batch.run("put", jobs, async |job, progress| {
        put(&remote, job?, args, &cameras, &attributes, progress, &replaced).await
    });
    let outcome = all.await;
    for note in replacement_notes("the upload", &replaced.take()) {
        context.out.note(&note);
    }
    outcome
}

async fn put(
    remote: &Remote,
    job: Job,
    args: &Args,
    cameras: &[CameraFolder],
    attributes: &Attributes,
    progress: &Progress,
    replaced: &RefCell<Vec<String>>,
) -> Result<Ended> {
    let mut upload = Upload::new(&FilePath::parse(&job.path)?, args.raw);
    let said = [
        // Files in /proc report a size of zero.
        ("size", job.bytes.filter(|bytes| *bytes > 0).map(|bytes| bytes.to_string())),
        ("type", attributes.content_type.clone()),
        ("metadata", Some(json!(attributes.metadata).to_string()).filter(|all| all != "{}")),
    ];
    for (name, value) in said {
        if let Some(value) = value {
            upload.announce(name, &value);
        }
    }
    let put = async {
        let bytes = match &job.file {
            Some(file) => source::send(&remote.client, &mut upload, file, progress).await?,
            None => source::send_part(&remote.client, &upload, 0, Bytes::new()).await?,
        };
        let Attributes { content_type, metadata, .. } =
            with_file_time(attributes, &job).unwrap_or_else(|| attributes.clone());
        let path = upload.path;
        let upload = upload.name;
        let input =
            PutInput { path, upload, size: bytes, content_type, metadata, ..PutInput::default() };
        if args.again || cameras.iter().any(|camera| camera.contains(&job.path)) {
            return deliver(remote, CameraPutInput { again: args.again, ..input.into() }).await;
        }
        let old = content_at(remote, &job.path).await;
        let index = remote.transact(CAPSULE_PUT, &input).await?;
        if old.is_some() && old != content_at(remote, &job.path).await {
            replaced.borrow_mut().push(job.path.clone());
        }
        Ok(Ended::Done(Done { bytes, index }))
    };
    put.await.map_err(|error| naming(&job.path, error))
}

/// The hash of the file at `path`, if the caller may know it. It serves only a note, which JSON output lacks.
async fn content_at(remote: &Remote, path: &str) -> Option<Hash> {
    if remote.out.json() {
        return None;
    }
    Item::from(stat(remote, path).await.ok()?.capsule).hash
}

async fn deliver(remote: &Remote, input: CameraPutInput) -> Result<Ended> {
    let path = input.path.clone();
    let bytes = input.size;
    let delivered = camera::deliver(remote, input).await?;
    if let Some(reason) = delivered.left_out {
        return Ok(Ended::LeftOut { path, reason });
    }
    if let Some(beside) = &delivered.path {
        remote.out.note(&format!("{path} is another file, so this one was stored as {beside}"));
    }
    Ok(Ended::Done(Done { bytes, index: delivered.change.index }))
}

/// Adds the file's own time to `attributes`. Returns `None` for a pipe, or if the metadata has no room for it.
fn with_file_time(attributes: &Attributes, job: &Job) -> Option<Attributes> {
    let file = job.file.as_ref().filter(|_| job.bytes.is_some())?;
    let (name, value) = FileTime::from_seconds(fs::metadata(file).ok()?.mtime())?.field();
    let mut attributes = attributes.clone();
    attributes.metadata.entry(name).or_insert(value);
    attributes.check().is_ok().then_some(attributes)
}

/// Builds the list of uploads. Inner errors are files inside a folder that cannot be uploaded.
fn plan(args: &Args) -> Result<Vec<Result<Job>>> {
    // Otherwise `put *.jpg` would treat the last photo as the destination folder.
    if args.files.len() > 1 && !args.path.ends_with('/') {
        return Err(Error::invalid(format!(
            "path {}: several files need a folder; end the path with a slash",
            args.path
        )));
    }
    let mut jobs = Vec::new();
    for file in &args.files {
        if Path::new(file).file_name().is_some_and(|name| args.excludes(name.as_ref())) {
            continue;
        }
        let path = path::rooted(&placed(file, &args.path));
        let found = (file != "-").then(|| fs::metadata(file)).transpose();
        match found.map_err(|error| file_error(file, &error))? {
            None if args.path.ends_with('/') => {
                return Err(Error::invalid(
                    "stdin: has no name; give the whole path, like /backup/a.tar",
                ));
            }
            Some(found) if found.is_dir() => {
                jobs.extend(walk(args, Path::new(file), &folder(&path)))
            }
            found => {
                let bytes = found.filter(fs::Metadata::is_file).map(|found| found.len());
                jobs.push(Ok(Job { file: Some(file.into()), path, bytes }));
            }
        }
    }
    let mut seen = HashSet::new();
    if let Some(twice) = jobs.iter().flatten().find(|job| !seen.insert(path::composed(&job.path))) {
        return Err(Error::invalid(format!(
            "path {:?}: two files would get this path, in one Unicode form or another; \
             put them into separate folders",
            twice.path
        )));
    }
    Ok(jobs)
}

fn walk(args: &Args, root: &Path, folder: &str) -> impl Iterator<Item = Result<Job>> {
    let entries = WalkDir::new(root).min_depth(1).sort_by_file_name().into_iter();
    // A pattern may also begin with the folder as it was typed, which is what a shell completes.
    let entries = entries.filter_entry(move |entry| {
        let relative = entry.path().strip_prefix(root).unwrap_or(entry.path());
        let typed = entry.path().strip_prefix("/").unwrap_or(entry.path());
        !args.excludes(relative) && !args.excludes(typed)
    });
    entries.filter_map(move |entry| {
        entry.map_err(unreadable).and_then(|entry| job(root, folder, entry)).transpose()
    })
}

fn job(root: &Path, folder: &str, entry: DirEntry) -> Result<Option<Job>> {
    let below = entry.path().strip_prefix(root).ok().and_then(Path::to_str).ok_or_else(|| {
        Error::invalid(format!("{:?}: its name is not UTF-8; rename it", entry.path()))
    })?;
    let path = format!("{folder}{below}");
    if entry.file_type().is_dir() {
        let is_empty = fs::read_dir(entry.path()).is_ok_and(|mut all| all.next().is_none());
        return Ok(is_empty.then(|| Job { file: None, path: path + "/", bytes: Some(0) }));
    }
    if !entry.file_type().is_file() {
        eprintln!("skipped {}: is not a regular file", printable(&entry.path().to_string_lossy()));
        return Ok(None);
    }
    let bytes = Some(entry.metadata().map_err(unreadable)?.len());
    Ok(Some(Job { file: Some(entry.into_path()), path, bytes }))
}

fn unreadable(error: walkdir::Error) -> Error {
    match error.path().zip(error.io_error()) {
        Some((path, error)) => file_error(path, error),
        None => Error::invalid(error.to_string()),
    }
}
