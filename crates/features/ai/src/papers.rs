//! Reads papers through OCR and stores their words for the search, with the caller's grants.

use crate::{Ai, api, limits::PAPER_PAGES_MAX};
use althing_capsules::{FilePath, FolderPath, Found, need};
use althing_ocr::{OcrPages, limits::CALL_PAGES_MAX};
use althing_operations::{Context, Operation, Paths, Quantifier, Requirement, with};
use althing_protocol::{Error, Kind, Result, SYS, without_subject};
use althing_realm::blocking;
use althing_vdfs::{
    limits::WORDS_BYTES_MAX,
    words::{Formats, Words},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

pub(crate) fn operation(ai: &Arc<Ai>) -> Operation {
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

/// Stores the words of the file at `path`. If it is too long, stores those of its beginning and then fails.
async fn read(ai: &Ai, context: &Context, path: &str) -> Result<()> {
    // Check first, so that OCR does not run in vain.
    context.allow(&need("put", path)).await?;
    let found = ai.capsules.open(context, path, false).await?;
    let words = match extract(ai, context, &found).await {
        // The fault is in the file, so it must not stay on the list of papers to read.
        Err(error) if error.kind == Kind::Invalid => {
            ai.tree.set_words(context, path, &Words::unreadable(found.version())).await?;
            return Err(error);
        }
        words => words?,
    };
    ai.tree.set_words(context, path, &words).await?;
    if words.is_cut {
        return Err(Error::invalid(format!(
            "{path}: has more than {PAPER_PAGES_MAX} pages or {} KiB of different words, so a \
             search finds only its beginning; split the file",
            WORDS_BYTES_MAX >> 10
        )));
    }
    Ok(())
}

async fn extract(ai: &Ai, context: &Context, found: &Found) -> Result<Words> {
    let mut words = Words::of(found.version());
    for first in (1..=PAPER_PAGES_MAX).step_by(CALL_PAGES_MAX as usize) {
        let last = first + CALL_PAGES_MAX - 1;
        let pages = OcrPages { first: Some(first), last: Some(last) };
        let output = ai.ocr.read_capsule(context, found, pages).await?;
        let added = blocking(move || {
            words.add(&output.text);
            Ok(words)
        });
        words = added.await?;
        if words.is_cut || last >= output.page_count {
            return Ok(words);
        }
    }
    words.is_cut = true;
    Ok(words)
}
