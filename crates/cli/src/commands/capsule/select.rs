//! Resolves a path on the command line to capsules.

use crate::prelude::*;
use althing_capsules::{
    Capsule, FileTime, FolderPath,
    api::{CAPSULE_LIST, CAPSULE_STAT, ListInput, Stat, StatInput},
    limits::PAGE_ITEMS_MAX,
};
use althing_media::MediaKind;
use althing_protocol::Hash;
use std::time::SystemTime;

/// Minimal capsule metadata for folder operations, which may involve millions of capsules.
pub(crate) struct Item {
    pub path: String,
    pub size: u64,
    /// The file's own time, or else that of its upload.
    pub time: SystemTime,
    pub is_media: bool,
    pub revision: u64,
    /// BLAKE3 hash of the original, if the caller has permission to see it.
    pub hash: Option<Hash>,
    /// Size after the `on-read` transforms, if known.
    pub read_size: Option<u64>,
    pub is_transformed: bool,
    /// The prefix of the policy that applies.
    pub policy: Option<String>,
}

impl From<Capsule> for Item {
    fn from(capsule: Capsule) -> Self {
        let Capsule { path, size, modified_us, hash, result, transforms, policy, .. } = capsule;
        let read_size = result.map(|result| result.size);
        let hash = hash.and_then(|hash| hash.parse().ok());
        Self {
            time: FileTime::or_upload(&capsule.metadata, modified_us),
            is_media: MediaKind::of(&path, &capsule.content_type).is_some(),
            path,
            revision: capsule.revision,
            size,
            hash,
            read_size,
            is_transformed: !transforms.is_empty(),
            policy,
        }
    }
}

pub(crate) enum Selected {
    One(Item),
    /// A folder path with a trailing slash, and all capsules below it, sorted by path.
    Folder(String, Vec<Item>),
}

/// Resolves `path` to a capsule, or to a folder if there is no such capsule or `path` ends with a slash.
pub(crate) async fn select(remote: &Remote, path: &str) -> Result<Selected> {
    let missing = match path.ends_with('/') {
        true => empty(path),
        false => match stat(remote, path).await {
            Ok(stat) => return Ok(Selected::One(stat.capsule.into())),
            Err(error) if error.kind == Kind::NotFound => error,
            Err(error) => return Err(error),
        },
    };
    let folder = folder(path);
    match starting_with(remote, &folder).await {
        Ok(items) if items.is_empty() => Err(missing),
        Err(error) if error.kind == Kind::Denied && !path.ends_with('/') => Err(Error::not_found(
            format!("{}. If {path} is a folder: {}", missing.message, error.message),
        )),
        items => Ok(Selected::Folder(folder, items?)),
    }
}

pub(crate) async fn stat(remote: &Remote, path: &str) -> Result<Stat> {
    remote.send(CAPSULE_STAT, &StatInput { path: path.into() }).await
}

/// Lists all capsules whose paths start with `prefix`.
pub(crate) async fn starting_with(remote: &Remote, prefix: &str) -> Result<Vec<Item>> {
    let limit = Some(PAGE_ITEMS_MAX);
    let mut input = ListInput { prefix: prefix.into(), recursive: true, after: None, limit };
    let mut items = Vec::new();
    loop {
        let page = remote.send(CAPSULE_LIST, &input).await?;
        items.extend(page.capsules.into_iter().map(Item::from));
        let Some(next) = page.next else { return Ok(items) };
        input.after = Some(next);
    }
}

/// Whether there are capsules under `path`. `None` if the request fails.
pub(crate) async fn is_folder(remote: &Remote, path: &str) -> Option<bool> {
    let input = ListInput { prefix: folder(path), recursive: true, after: None, limit: Some(1) };
    let page = remote.send(CAPSULE_LIST, &input).await.ok()?;
    Some(!page.capsules.is_empty())
}

/// Rejects a new file named like an existing folder. This usually means a missing slash, and repeating the mistake
/// would overwrite the file.
pub(super) async fn check_is_no_folder(remote: &Remote, path: &str) -> Result<()> {
    if is_folder(remote, path).await != Some(true) || stat(remote, path).await.is_ok() {
        return Ok(());
    }
    Err(Error::invalid(format!(
        "{path}: is a folder; to put a file into it, end the path with a slash"
    )))
}

pub(crate) fn empty(folder: &str) -> Error {
    Error::not_found(format!(
        "folder {folder}: has no files; `althing file list` shows the folders"
    ))
}

/// Ensures that `path` has leading and trailing slashes.
pub(crate) fn folder(path: &str) -> String {
    FolderPath::new(path).into()
}

/// Returns the last segment of `path`, or an empty string if it refers to a folder's contents.
pub(crate) fn name(path: &str) -> &str {
    path.rsplit('/').next().filter(|name| !matches!(*name, "." | "..")).unwrap_or_default()
}

/// Returns the destination path for `source`, appending its name if `target` ends with a slash.
pub(crate) fn placed(source: &str, target: &str) -> String {
    if target.ends_with('/') { format!("{target}{}", name(source)) } else { target.to_owned() }
}
