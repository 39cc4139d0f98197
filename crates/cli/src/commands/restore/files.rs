//! `althing restore --path`: extracts capsules from a backup as plain files, without modifying any realm.

use crate::{
    commands::{build::blocking, capsule::select::name},
    local_files::{Writer, inside, refused, remove_leftover},
    prelude::*,
    values::file_error,
};
use althing_backup::{
    Extraction,
    archive::{Backup, Place},
};
use althing_capsules::{Archived, Wanted};
use althing_protocol::{Cause, SecretKey};
use serde::Serialize;
use std::{
    fs::{self, File, Metadata},
    io::{Read as _, Write as _},
    path::{Path, PathBuf},
};

pub(super) struct Job {
    pub place: Place,
    pub backup: Backup,
    pub key: Option<SecretKey>,
    /// The path of a capsule or a folder.
    pub top: String,
    pub wanted: Wanted,
    pub to: PathBuf,
}

#[derive(Default, Serialize)]
struct Summary {
    files: u64,
    bytes: u64,
    /// Whether the files come from the backup's trash.
    deleted: bool,
    /// The message of each failure.
    failures: Vec<String>,
}

pub(super) async fn run(context: &Context, job: Job) -> Outcome {
    let to = job.to.display().to_string();
    let summary = blocking(move || job.restore()).await?;
    summary.failures.iter().for_each(|failure| context.out.note(failure));
    context.out.show(&summary, || {
        let files = counted(summary.files, "file");
        let bytes = size(summary.bytes);
        let source = if summary.deleted { " from the backup's trash" } else { "" };
        format!("restored {files}{source}, {bytes}, into {}", printable(&to))
    })?;
    if summary.failures.is_empty() {
        return Ok(());
    }
    let left = counted(summary.failures.len() as u64, "file");
    Err(Error::invalid(format!("{left}: not restored; see the failures above")).into())
}

impl Job {
    fn restore(&self) -> Result<Summary> {
        let Self { place, backup, key, top, wanted, to } = self;
        let scratch = althing_node::scratch_dir(to)?;
        let found = Extraction::open(place, backup, key.as_ref(), top, *wanted, scratch.path())
            .map_err(|error| super::with_remedy(error, place, backup, key.as_ref()))?;
        drop(scratch);
        if found.capsules.is_empty() {
            let files = match wanted {
                Wanted::Present => "files",
                Wanted::Deleted => "deleted or replaced files",
            };
            return Err(Error::not_found(format!(
                "{top}: has no {files} in backup {}; check the path, or name an older backup with --id. Files of \
                 datasets come back only with the whole realm",
                backup.id
            )));
        }
        fs::create_dir_all(to).map_err(|error| file_error(to, &error))?;
        // Lock the folder, since concurrent restores would use the same temporary names. Best effort: some file systems
        // lack locks.
        let _alone = File::open(to).inspect(|folder| drop(folder.lock()));
        let deleted = found.capsules.iter().any(|capsule| capsule.is_deleted);
        let mut summary = Summary { deleted, ..Summary::default() };
        let writer = Writer::default();
        for (at, capsule) in found.capsules.iter().enumerate() {
            let below = &capsule.path[top.len() - name(top).len()..];
            match inside(to, below).and_then(|file| write(&writer, &found, capsule, &file)) {
                Ok(None) => {}
                Ok(Some(bytes)) => {
                    (summary.files, summary.bytes) = (summary.files + 1, summary.bytes + bytes)
                }
                Err(error) if stops_all_files(&error) => {
                    let left = counted((found.capsules.len() - at) as u64, "file");
                    return Err(error.at(format!("{left} from {} on: not restored", capsule.path)));
                }
                Err(error) => {
                    let path = printable(&capsule.path);
                    summary.failures.push(format!("file {path}: {}", error.message));
                }
            }
        }
        Ok(summary)
    }
}

/// Whether the disk is full or the backup is out of reach, so that the remaining files would fail too.
fn stops_all_files(error: &Error) -> bool {
    error.kind == Kind::Exhausted
        || (error.kind == Kind::Unavailable && !error.is(Cause::LocalFile))
}

/// Writes `file`, and returns its size. `None` for a folder marker.
fn write(
    writer: &Writer,
    found: &Extraction,
    capsule: &Archived,
    file: &Path,
) -> Result<Option<u64>> {
    if capsule.path.ends_with('/') {
        return Ok(None);
    }
    remove_leftover(file);
    if file.symlink_metadata().is_ok() {
        let shown = file.display();
        let other = || {
            Error::conflict(format!(
                "{shown}: already exists, and was not overwritten; name another folder with --to"
            ))
        };
        return size_if_equal(found, capsule, file).map(Some).ok_or_else(other);
    }
    let failed = refused(file);
    let unfinished = writer.begin(file)?;
    let mut bytes = 0;
    for chunk in found.read(capsule) {
        let chunk = chunk?;
        unfinished.file().write_all(&chunk).map_err(&failed)?;
        bytes += chunk.len() as u64;
    }
    unfinished.file().sync_data().map_err(failed)?;
    unfinished.finish(capsule.time).map(|()| Some(bytes))
}

/// Returns the size of `file` if it already matches `capsule`, which lets an interrupted restore resume.
fn size_if_equal(found: &Extraction, capsule: &Archived, file: &Path) -> Option<u64> {
    let size = file.symlink_metadata().ok().filter(Metadata::is_file)?.len();
    let mut file = File::open(file).ok()?;
    let mut compared = 0;
    for chunk in found.read(capsule) {
        let chunk = chunk.ok()?;
        let mut there = vec![0; chunk.len()];
        file.read_exact(&mut there).ok().filter(|()| there[..] == chunk[..])?;
        compared += chunk.len() as u64;
    }
    (compared == size).then_some(size)
}
