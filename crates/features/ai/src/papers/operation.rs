//! The operation that has papers read at once, also those that the nodes do not read by themselves.

use super::step::{Left, Task};
use crate::{Ai, api};
use althing_capsules::{FilePath, FolderPath, need};
use althing_ocr::model::OCR;
use althing_operations::{Context, Operation, Paths, Quantifier, Requirement, with};
use althing_protocol::{Error, Kind, Result, SYS, without_subject};
use althing_vdfs::words::Formats;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

pub(crate) fn read_papers(ai: &Arc<Ai>) -> Operation {
    Operation::local_action(
        api::VDFS_READ_PAPERS,
        "Reads a file, or the next unread paper below a folder, so that a search finds its words.",
        Requirement::of(Quantifier::All, SYS, &["get", "list", "put"]).at_input("path"),
        |input: &ReadPapersInput| Ok(need("list", &FolderPath::trimmed(&input.path))),
        with(ai, page),
    )
    .paths(Paths::of(&["path"]).resumed_at("after"))
    .example(json!({"path": "/papers"}))
}

/// Selects the papers to read. Reading also requires `node/ocr`.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReadPapersInput {
    /// A folder, including its subfolders, or one file, which is read even if it was before. Default: `/`.
    #[serde(default)]
    pub path: String,
    /// In a folder, read JPEG, PNG, WebP and HEIC files as well as PDFs and TIFFs.
    #[serde(default)]
    pub pictures: bool,
    /// The `next` of the previous call.
    pub after: Option<String>,
}

/// The result of reading papers.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct PapersRead {
    /// The number of files that were read to the end.
    pub read: u64,
    /// The files that were not read, or only in part.
    pub failed: Vec<FailedPaper>,
    /// Pass as `after` to continue, if there may be more.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// A file that was not read, or only in part.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct FailedPaper {
    /// The path.
    pub path: String,
    /// The error and how to fix it.
    pub reason: String,
}

async fn page(ai: Arc<Ai>, context: Context, input: ReadPapersInput) -> Result<PapersRead> {
    context.allow(&althing_ocr::need()).await?;
    let mut done = PapersRead::default();
    let mut paths = Vec::from_iter(file_at(&ai, &context, &input.path).await?);
    if paths.is_empty() {
        let folder = FolderPath::trimmed(&input.path);
        let formats = if input.pictures { Formats::PapersAndPictures } else { Formats::Papers };
        let page = ai.tree.next_unread(&context, folder, formats, input.after).await?;
        paths.extend(page.entries.into_iter().map(|entry| entry.path));
        done.next = page.next;
    }
    for path in paths {
        match read(&ai, &context, &path).await {
            Ok(()) => done.read += 1,
            Err(error) => {
                let reason = without_subject(&error.message, &path).to_owned();
                done.failed.push(FailedPaper { path, reason });
            }
        }
    }
    Ok(done)
}

/// Returns the normalised `path` if it names a file that the caller may read.
async fn file_at(ai: &Ai, context: &Context, path: &str) -> Result<Option<String>> {
    // S3 clients store an empty file with a trailing slash for each folder.
    let Some(path) = FilePath::parse(path).ok().filter(|path| !path.ends_with('/')) else {
        return Ok(None);
    };
    match ai.capsules.open(context, &path, false).await {
        Ok(_) => Ok(Some(path.into())),
        Err(error) if matches!(error.kind, Kind::NotFound | Kind::Denied) => Ok(None),
        Err(error) => Err(error),
    }
}

/// Reads the file at `path` from its first page. If that fails, the words so far are stored.
async fn read(ai: &Ai, context: &Context, path: &str) -> Result<()> {
    context.allow(&need("put", path)).await?;
    ai.capsules.open(context, path, false).await?;
    let member = ai.papers.choose().await?;
    let mut task = Task { path: path.into(), restarts: true };
    loop {
        match ai.papers.step(member, &task).await? {
            Left::Pages | Left::Check => task.restarts = false,
            Left::Nothing => return Ok(()),
            Left::Scans => return Err(OCR.missing()),
            Left::Fault(fault) => return Err(Error::invalid(fault)),
        }
    }
}
