//! Operations on the trash. An action does as much as fits in one transaction, and returns a cursor for the rest.

use super::{of_owner, on_sys, with};
use crate::{
    Capsules, Concluded, FolderPath, Selection,
    access::{need, write_need},
    api,
    limits::PATHS_SHOWN_MAX,
    path::{RESERVED, rooted},
    trash::{Choice, Emptying, Filter, FolderDeletion, Version},
};
use althing_operations::{Context, Operation, Paths};
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, access::Visible, kv};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::{
    collections::{BTreeSet, HashSet},
    iter,
    sync::Arc,
};

pub(super) fn operations(capsules: &Arc<Capsules>) -> Vec<Operation> {
    vec![
        Operation::query(
            api::TRASH_LIST,
            "Lists the deleted and replaced versions of a file or a folder, a page at a time.",
            on_sys("list").at("path"),
            |input: &TrashListInput| Ok(need("list", &rooted(&input.path))),
            with(capsules, list),
        ).paths(Paths::in_history(&["path"]))
        .example(json!({"path": "/photos"})),
        Operation::local_action(
            api::TRASH_UNDELETE,
            "Restores a file or a folder from the trash, or from a snapshot. Also requires sys/get.",
            on_sys("put").at("path"),
            |input: &UndeleteInput| Ok(write_need(&rooted(&input.path), input.sign)),
            with(capsules, undelete),
        ).paths(Paths::in_history(&["path"]).resumed_at("after"))
        .example(json!({"path": "/photos/a.jpg"})),
        Operation::local_action(
            api::TRASH_EMPTY,
            "Permanently deletes the versions of a file or a folder that are in the trash.",
            of_owner(),
            |input: &EmptyInput| Ok(write_need(RESERVED, input.sign)),
            with(capsules, empty),
        ).paths(Paths::in_history(&["path"]).resumed_at("after"))
        .example(json!({"path": "/photos"})),
    ]
}

/// Options for listing the trash.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TrashListInput {
    /// A file or a folder. Default: `/`.
    #[serde(default)]
    pub path: String,
    /// Leave out the paths below `path`.
    #[serde(default)]
    pub exact: bool,
    /// List the files of this snapshot that have since been deleted or replaced.
    pub snapshot: Option<String>,
    /// List a subfolder that was deleted as a whole in `folders`, instead of its versions.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub by_folder: bool,
    /// The `next` value of the previous page.
    pub after: Option<String>,
    /// The maximum number of versions to return, up to 1,000. Default: 100.
    pub limit: Option<usize>,
}

/// A deleted or replaced version of a file. Times are microseconds since the Unix epoch.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct TrashedVersion {
    /// The old path.
    pub path: String,
    /// The UUID, which identifies the version.
    pub id: String,
    /// The size of the original, in bytes.
    pub size: u64,
    /// When the file was written.
    pub modified_us: u64,
    /// The time at which the version was deleted or replaced.
    pub deleted_us: u64,
    /// When the version expires from the trash. A snapshot may keep it for longer.
    pub until_us: u64,
    /// Whether the path has another value now.
    pub replaced: bool,
}

/// A folder that was deleted as a whole.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct TrashedFolder {
    /// Its path, with a trailing slash.
    pub path: String,
    /// How many files it held.
    pub files: u64,
    /// Their total size.
    pub bytes: u64,
    /// When it was deleted, in microseconds since the Unix epoch.
    pub deleted_us: u64,
}

/// Trashed versions, sorted by path, then newest first.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct TrashPage {
    /// The versions whose paths the caller may list.
    pub versions: Visible<TrashedVersion>,
    /// Only with `by_folder`.
    #[serde(default, skip_serializing_if = "<[_]>::is_empty")]
    pub folders: Visible<TrashedFolder>,
    /// The `after` value for the next page, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

async fn list(
    capsules: Arc<Capsules>,
    context: Context,
    input: TrashListInput,
) -> Result<TrashPage> {
    let limit = Selection::limit(input.limit)?;
    let filter = Filter { path: rooted(&input.path), exact: input.exact, after: input.after };
    capsules.trash.catch_up(context.read).await?;
    let check = capsules.trash.read_check(&context, "list", &filter.path).await?;
    let page = capsules.inspect(Freshness::Local, move |this, view| {
        let mut page = TrashPage::default();
        let clock = this.realm.age_clock();
        let deletions = match input.by_folder && input.snapshot.is_none() {
            true => this.trash.deleted_folders(view, &FolderPath::new(&filter.path))?,
            false => Vec::new(),
        };
        let mut last_cursor = None;
        let mut listed = HashSet::new();
        let mut all =
            this.trash.restorable(view, &filter, input.snapshot.as_deref(), &check)?.peekable();
        while let Some((clearance, version)) = all.next() {
            let present = this.find(view, &version.path)?.map(|found| found.record.details.id);
            // A restored version may have been deleted again, and is then in the trash twice.
            if present == Some(version.id)
                || !listed.insert((Arc::clone(&version.path), version.id))
            {
                continue;
            }
            if page.versions.len() + page.folders.len() == limit {
                return Ok(TrashPage { next: last_cursor, ..page });
            }
            if let Some(deletion) = deletions.iter().find(|it| version.path.starts_with(&it.folder))
            {
                let rest =
                    iter::from_fn(|| all.next_if(|(_, it)| it.path.starts_with(&deletion.folder)));
                let versions = iter::once(version).chain(rest.map(|(_, version)| version));
                let versions = versions.inspect(|version| last_cursor = Some(version.cursor()));
                page.folders.push(clearance, summarise(deletion, versions));
                continue;
            }
            last_cursor = Some(version.cursor());
            let shown = TrashedVersion {
                path: version.path.to_string(),
                id: version.id.to_string(),
                size: version.size,
                modified_us: version.modified_us,
                deleted_us: version.dropped_us,
                until_us: version.ends_us(&clock),
                replaced: present.is_some() || kv::get(view, &version.path)?.is_some(),
            };
            page.versions.push(clearance, shown);
        }
        Ok(page)
    });
    page.await
}

/// Counts what restoring the folder would give: the newest version of each path, if that went with the folder.
fn summarise(deletion: &FolderDeletion, versions: impl Iterator<Item = Version>) -> TrashedFolder {
    let mut folder = TrashedFolder { path: deletion.folder.clone(), ..TrashedFolder::default() };
    let mut last_path = None;
    for version in versions {
        folder.deleted_us = folder.deleted_us.max(version.dropped_us);
        let is_newest = last_path.as_ref() != Some(&version.path);
        if is_newest && !deletion.follows(&version) {
            folder.files += 1;
            folder.bytes += version.size;
        }
        last_path = Some(version.path);
    }
    folder
}

/// The result of one batch of restores or permanent deletions.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct TrashStep {
    /// Files that were restored or permanently deleted.
    pub capsules: u64,
    /// Total size of the restored or deleted files.
    pub bytes: u64,
    /// Files that were skipped because their paths are taken or a snapshot contains them.
    pub skipped: u64,
    /// The paths that were restored.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub paths: Vec<String>,
    /// The first 100 paths skipped because they already exist.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub taken: Vec<String>,
    /// Files that were not restored because they have become private. `widen` restores them too.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub hidden: u64,
    /// The first 100 of their paths.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub hidden_paths: Vec<String>,
    /// Files that were not restored because they had left the folder before it was deleted. `all` restores them too.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub earlier: u64,
    /// The first 100 private folders skipped because the caller may not read them. To empty one, pass its path
    /// explicitly.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub spared: BTreeSet<String>,
    /// The first 100 older names of the destroyed files under which earlier versions remain. Only with `snapshots`.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub earlier_paths: BTreeSet<String>,
    /// Set if more work may remain. Pass it as `after` in the next call.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
    /// The result of the transaction.
    #[serde(flatten)]
    pub change: Concluded,
}

fn is_zero(count: &u64) -> bool {
    *count == 0
}

/// The versions to restore. Defaults to the newest version of each path that no longer exists.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct UndeleteInput {
    /// A file or a folder.
    pub path: String,
    /// Overwrite existing values. Overwritten files are moved to the trash.
    #[serde(default)]
    pub replace: bool,
    /// Also restore the files that have become private, so that the readers of their old paths see them again.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub widen: bool,
    /// For a folder, also restore what it had lost before it was deleted, and the old versions of renamed files.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub all: bool,
    /// Restore only the version of `path` with this UUID prefix.
    pub version: Option<String>,
    /// For each path, the first version that was deleted or replaced at this time or later.
    pub since_us: Option<u64>,
    /// Restore the versions in this snapshot.
    pub snapshot: Option<String>,
    /// The `next` value of the previous call.
    pub after: Option<String>,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

async fn undelete(
    capsules: Arc<Capsules>,
    context: Context,
    input: UndeleteInput,
) -> Result<TrashStep> {
    let UndeleteInput { path, replace, widen, all, version, since_us, snapshot, after, sign } =
        input;
    let filter = Filter { path: rooted(&path), exact: version.is_some(), after };
    context.allow(&need("get", &filter.path)).await?;
    let choice = Choice { snapshot, version, since_us, replace, widen, all };
    let plan = capsules.trash.undelete(&context, filter, choice).await?;
    let change = capsules.conclude(&context, plan.change, sign).await?;
    // A leftover version is harmless: listings hide it while the same capsule is at its path.
    if change.index.is_some()
        && let Err(error) = capsules.trash.remove(&plan.spent).await
    {
        tracing::debug!(%error, "trash: could not remove the versions that were restored");
    }
    Ok(TrashStep {
        capsules: plan.paths.len() as u64,
        bytes: plan.bytes,
        skipped: plan.occupied.len() as u64,
        paths: plan.paths,
        taken: plan.occupied.into_iter().take(PATHS_SHOWN_MAX).collect(),
        hidden: plan.hidden.len() as u64,
        hidden_paths: plan.hidden.into_iter().take(PATHS_SHOWN_MAX).collect(),
        earlier: plan.earlier,
        spared: BTreeSet::new(),
        earlier_paths: BTreeSet::new(),
        next: plan.next,
        change,
    })
}

/// The versions to delete permanently.
#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EmptyInput {
    /// A file or a folder; `/` for the whole trash.
    pub path: String,
    /// Leave out the paths below `path`.
    #[serde(default)]
    pub exact: bool,
    /// Also delete the versions in folder snapshots, including those under earlier paths of these files.
    #[serde(default)]
    pub snapshots: bool,
    /// Count the versions without deleting them.
    #[serde(default)]
    pub dry_run: bool,
    /// The `next` value of the previous call.
    pub after: Option<String>,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

async fn empty(capsules: Arc<Capsules>, context: Context, input: EmptyInput) -> Result<TrashStep> {
    // An unset variable in a script must not select the whole trash.
    if input.path.is_empty() {
        return Err(Error::invalid("path: is empty; use / for the whole trash"));
    }
    let request = Emptying {
        filter: Filter { path: rooted(&input.path), exact: input.exact, after: input.after },
        includes_snapshots: input.snapshots,
        is_dry_run: input.dry_run,
    };
    capsules.trash.require_migration(&request.filter.path).await?;
    capsules.trash.catch_up(Freshness::Linearizable).await?;
    let caller = context.clone();
    let plan = capsules.inspect(Freshness::Local, move |this, view| {
        this.trash.plan_destruction(view, &caller, &request)
    });
    let plan = plan.await?;
    capsules.trash.keep_hidden(plan.positions()).await?;
    Ok(TrashStep {
        capsules: plan.files,
        bytes: plan.bytes,
        skipped: plan.in_snapshots,
        spared: plan.spared,
        earlier_paths: plan.earlier_paths,
        next: plan.next,
        change: capsules.conclude(&context, plan.change, input.sign).await?,
        ..TrashStep::default()
    })
}
