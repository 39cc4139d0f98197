//! Detects commands that would expose private data to more people than the user expects.

use super::{
    elsewhere::{self, Hiding},
    reserves_reads,
};
use crate::{commands::rights::Rights, context::Remote, prelude::printable};
use althing_capsules::{
    Capsule,
    api::{
        CAPSULE_LIST, FOLDER_SNAPSHOTS, ListInput, SnapshotListInput, TRASH_LIST, TrashListInput,
    },
    limits::PAGE_ITEMS_MAX,
};
use althing_ingest::camera_folders;
use althing_node::api::realm::{ACCESS_KEY, KeyInput};
use althing_operations::{Freshness, text::shell_word};
use althing_protocol::{PublicKey, RequiredGrant, SYS, is_prefix};
use std::collections::BTreeSet;

/// Returns the caller's private folders.
pub(super) async fn own(remote: &Remote) -> BTreeSet<String> {
    let access = remote.send(ACCESS_KEY, &KeyInput { key: None }).await;
    access.map(|access| access.private).unwrap_or_default()
}

pub(super) fn has(folder: &str, path: &str) -> bool {
    is_prefix(folder.as_bytes(), path.as_bytes())
}

/// Warns if a copy leaves a private folder.
pub(crate) async fn of_copy(remote: &Remote, from: &str, to: &str) -> Option<String> {
    let own = own(remote).await;
    let from = from.trim_end_matches('/');
    let to = to.trim_end_matches('/');
    if own.iter().any(|folder| has(folder, to)) {
        return None;
    }
    let folder = own.iter().find(|folder| has(folder, from) || has(from, folder))?;
    Some(format!("{folder} is private, but {to} is not"))
}

/// Lists what stays visible when `from` moves into a private folder.
pub(crate) async fn of_private_move(remote: &Remote, from: &str) -> Vec<String> {
    let input = TrashListInput { path: from.into(), limit: Some(1), ..Default::default() };
    let trash = remote.send(TRASH_LIST, &input).await;
    // A file's own versions are hidden with it.
    let has_others = trash.is_ok_and(|page| page.versions.iter().any(|it| it.path != from));
    let mut notes = Vec::from_iter(has_others.then(|| trash_note(from)));
    notes.extend(of_hiding(remote, from).await);
    notes
}

/// Lists what stays visible when `from` is hidden, which takes a folder's deleted files along.
pub(crate) async fn of_hiding(remote: &Remote, from: &str) -> Vec<String> {
    let mut notes = Vec::from_iter(snapshot_note(remote, from).await);
    let files = first_files(remote, from).await;
    let cameras = camera_folders(&remote.client, Freshness::Local).await.unwrap_or_default();
    let may_return = files.iter().any(|file| {
        file.metadata.contains_key("mtime") && !cameras.iter().any(|it| it.contains(&file.path))
    });
    notes.extend(may_return.then(|| source_note(from)));
    notes.extend(elsewhere::notes(remote, from, Hiding::ByMove).await);
    notes
}

/// Returns the file at `path`, or the first page of the files in that folder.
async fn first_files(remote: &Remote, path: &str) -> Vec<Capsule> {
    let input = ListInput {
        prefix: path.into(),
        recursive: true,
        limit: Some(PAGE_ITEMS_MAX),
        ..ListInput::default()
    };
    let listing = remote.send(CAPSULE_LIST, &input).await;
    listing.into_iter().flat_map(|it| it.capsules).filter(|file| has(path, &file.path)).collect()
}

/// Sync tools other than `ingest` will consider a moved file missing.
fn source_note(path: &str) -> String {
    format!(
        "if you upload the original folder again, with `althing file put` or an app, {} comes back, where \
         others see it; to prevent that, move the original out of that folder",
        printable(path)
    )
}

/// Returns a note about the newest snapshot that covers `path`.
async fn snapshot_note(remote: &Remote, path: &str) -> Option<String> {
    let input = SnapshotListInput { path: path.into() };
    let snapshots = remote.send(FOLDER_SNAPSHOTS, &input).await.ok()?.snapshots;
    let newest = snapshots.iter().max_by_key(|snapshot| snapshot.index)?;
    let older = match snapshots.len() - 1 {
        0 => String::new(),
        count => format!(" (and {count} more)"),
    };
    let note = format!(
        "the snapshot {} of {}{older} keeps what {path} had then. Owners can bring that back \
         until the snapshot is removed; see: althing file snapshot list",
        newest.name, newest.folder
    );
    Some(printable(&note).into())
}

fn trash_note(path: &str) -> String {
    format!(
        "any files that were deleted there stay open to others in the trash; an owner destroys them \
         with: althing file empty-trash {}",
        shell_word(path)
    )
}

/// Warns if `key` can read private values through the log.
pub(crate) async fn of_log_reader(remote: &Remote, key: &PublicKey) -> Option<String> {
    let rights = Rights::of(remote).await.ok()?;
    let has_private = rights.grants.iter().any(|(_, it)| it.exclusive && reserves_reads(it));
    let reads_log =
        rights.with_roles(key).any(|it| it.covers(&RequiredGrant::new(SYS, "log_read")));
    (has_private && reads_log).then(|| READS_LOG.into())
}

const READS_LOG: &str = "with sys/log_read, it sees the names and values of private folders too; \
                         the role household does not";
