//! Operations that create download URLs.

use crate::{
    Downloads,
    limits::{ADDRESS_LIFE_US, SELECTION_BYTES_MAX, SELECTION_PATHS_MAX},
    ticket::{Target, Ticket},
    zip::Contents,
};
use althing_capsules::{FilePath, FolderPath, need};
use althing_operations::{Context, GrantTemplate, Operation, RequiredGrant, with};
use althing_protocol::{Error, Result, SYS};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

/// All operations of this crate.
pub fn operations(downloads: &Arc<Downloads>) -> Vec<Operation> {
    vec![
        Operation::query(
            "query:download.address.v1",
            "Makes an address that opens one file without a token, for an hour.",
            GrantTemplate::new(SYS, "get").at("path"),
            |input: &DownloadFileInput| Ok(need("get", &FilePath::parse(&input.path)?)),
            with(downloads, file),
        ).paths(&["path"])
        .example(json!({"path": "/photos/clip.mp4", "inline": true})),
        Operation::query(
            "query:download.zip.v1",
            "Makes an address that streams a folder or chosen files as one ZIP, for an hour. Each file requires sys/get.",
            GrantTemplate::new(SYS, "list").at("folder"),
            // The listing checks access, because a guest with a link to selected files has no grant for their folder.
            |_: &DownloadZipInput| Ok(None::<RequiredGrant>),
            with(downloads, zip),
        ).paths(&["folder", "paths"])
        .example(json!({"folder": "/photos/2026/"})),
    ]
}

/// An address for `GET` and `HEAD`. It stops working when the caller's token does.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct DownloadAddress {
    /// The path of the URL, like `/v1/downloads/TICKET/clip.mp4`.
    pub address: String,
    /// When the address expires, in microseconds since the Unix epoch. A download that has begun continues.
    pub expires_us: u64,
}

/// A file to download.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct DownloadFileInput {
    /// Its path.
    path: String,
    /// Return the original. Under `on-read` transforms, this requires `sys/get_raw`.
    #[serde(default)]
    raw: bool,
    /// Let the browser display video, audio, raster images and PDFs inline. Other files are always downloaded.
    #[serde(default)]
    inline: bool,
}

async fn file(
    downloads: Arc<Downloads>,
    context: Context,
    input: DownloadFileInput,
) -> Result<DownloadAddress> {
    let DownloadFileInput { path, raw, inline } = input;
    let found = downloads.capsules.open(&context, &path, raw).await?;
    downloads.capsules.check_positions(&context, &found).await?;
    let version = found.version();
    issue(&downloads, &context, Target::File { path, version, raw, inline }).await
}

/// Files to download as one archive.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct DownloadZipInput {
    /// The folder. The names in the archive are relative to it.
    folder: String,
    /// Full paths below `folder`, up to 10,000: files, or folders with a final slash. Default: the whole folder.
    paths: Option<Vec<String>>,
}

async fn zip(
    downloads: Arc<Downloads>,
    context: Context,
    input: DownloadZipInput,
) -> Result<DownloadAddress> {
    let folder = FolderPath::new(&input.folder);
    let chosen = input.paths.map(|paths| parse_selection(&folder, &paths)).transpose()?;
    // Validate now, while the page can show an error. Later it would only appear in the browser's download list.
    Contents::list(&downloads, &context, &folder, chosen.as_deref()).await?;
    let selection = chosen.map(|paths| downloads.selections.remember(context.caller.key, paths));
    issue(&downloads, &context, Target::Zip { folder: folder.into(), selection }).await
}

/// Validates and sorts `paths`, dropping those covered by another.
fn parse_selection(folder: &FolderPath, paths: &[String]) -> Result<Vec<String>> {
    let bytes: usize = paths.iter().map(String::len).sum();
    if !(1..=SELECTION_PATHS_MAX).contains(&paths.len()) || bytes > SELECTION_BYTES_MAX {
        return Err(Error::invalid(format!(
            "paths: expected 1 to {SELECTION_PATHS_MAX} paths of at most {SELECTION_BYTES_MAX} bytes together; \
             leave the field out to get the whole folder"
        )));
    }
    let mut paths = paths.iter().map(|it| FilePath::parse(it)).collect::<Result<Vec<_>>>()?;
    if let Some(outside) = paths.iter().find(|path| !folder.contains(path)) {
        return Err(Error::invalid(format!(
            "path {outside}: is not inside the folder; give full paths, and a folder that contains them all"
        )));
    }
    paths.sort_unstable();
    paths.dedup_by(|path, kept| {
        path == kept || (kept.is_folder_marker() && path.starts_with(&**kept))
    });
    Ok(paths.into_iter().map(String::from).collect())
}

async fn issue(
    downloads: &Downloads,
    context: &Context,
    target: Target,
) -> Result<DownloadAddress> {
    let realm = downloads.capsules.realm();
    // Downloads require a caller with a token, so an extension's URL would never work.
    if realm.grantee(&context.caller.key)?.extension().is_some() {
        return Err(Error::denied(
            "download address: an extension cannot make one; read the file with query:capsule.read.v1",
        ));
    }
    let expires_us = realm.log_time_us() + ADDRESS_LIFE_US;
    let ticket = Ticket::new(&context.caller, target, expires_us);
    Ok(DownloadAddress { address: ticket.address(&downloads.capsules).await?, expires_us })
}
