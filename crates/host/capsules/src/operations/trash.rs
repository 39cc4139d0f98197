//! Operations on the trash. An action changes as much as one transaction holds, and names the place to go on.

use super::{of_owner, on_sys, with};
use crate::{
    Capsules, Change, Concluded, Selection,
    access::{need, write_need},
    api,
    limits::PATHS_SHOWN_MAX,
    path::{RESERVED, rooted},
    trash::{Choice, Filter, Snapshots},
};
use althing_operations::{Context, Operation};
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, access::Visible, kv};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::{collections::HashSet, sync::Arc};

pub(super) fn operations(capsules: &Arc<Capsules>) -> Vec<Operation> {
    vec![
        Operation::query(
            api::TRASH_LIST,
            "Lists the deleted and replaced versions of a file or a folder, a page at a time.",
            on_sys("list").at("path"),
            |input: &TrashListInput| Ok(need("list", &rooted(&input.path))),
            with(capsules, list),
        )
        .example(json!({"path": "/photos"})),
        Operation::local_action(
            api::TRASH_UNDELETE,
            "Brings a file or a folder back from the trash, or from a snapshot. Also needs sys/get.",
            on_sys("put").at("path"),
            |input: &UndeleteInput| Ok(write_need(&rooted(&input.path), input.sign)),
            with(capsules, undelete),
        )
        .example(json!({"path": "/photos/a.jpg"})),
        Operation::local_action(
            api::TRASH_EMPTY,
            "Destroys the versions of a file or a folder that lie in the trash.",
            of_owner(),
            |input: &EmptyInput| Ok(write_need(RESERVED, input.sign)),
            with(capsules, empty),
        )
        .example(json!({"path": "/photos"})),
    ]
}

/// A page of the trash.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TrashListInput {
    /// A file or a folder. Default: `/`.
    #[serde(default)]
    pub path: String,
    /// Leave out the paths below `path`.
    #[serde(default)]
    pub exact: bool,
    /// List the files of this snapshot that have lost their paths since.
    pub snapshot: Option<String>,
    /// The `next` of the page before.
    pub after: Option<String>,
    /// Most versions to return, up to 1,000. Default: 100.
    pub limit: Option<usize>,
}

/// A capsule that has lost its path. Times are microseconds since the Unix epoch.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct TrashedVersion {
    /// The old path.
    pub path: String,
    /// The UUID, which names the version.
    pub id: String,
    /// Bytes of the original.
    pub size: u64,
    /// The time of the put.
    pub modified_us: u64,
    /// The time at which the version was deleted or replaced.
    pub deleted_us: u64,
    /// The end of its time in the trash. A snapshot may keep it for longer.
    pub until_us: u64,
    /// Whether the path has another value now.
    pub replaced: bool,
}

/// Versions in the order of their paths, the newest first.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct TrashPage {
    /// The versions whose paths the caller may list.
    pub versions: Visible<TrashedVersion>,
    /// If there is another page, its `after`.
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
    let page = capsules.look(Freshness::Local, move |this, view| {
        let (mut versions, mut last, mut listed) = (Visible::default(), None, HashSet::new());
        let all = this.trash.restorable(view, &filter, input.snapshot.as_deref(), &check)?;
        for (clearance, version) in all {
            let present = this.find(view, &version.path)?.map(|found| found.record.details.id);
            // A version that came back may have lost its path again.
            if present == Some(version.id)
                || !listed.insert((Arc::clone(&version.path), version.id))
            {
                continue;
            }
            if versions.len() == limit {
                return Ok(TrashPage { versions, next: last });
            }
            last = Some(version.cursor());
            let shown = TrashedVersion {
                path: version.path.to_string(),
                id: version.id.to_string(),
                size: version.size,
                modified_us: version.modified_us,
                deleted_us: version.dropped_us,
                until_us: version.until_us,
                replaced: present.is_some() || kv::get(view, &version.path)?.is_some(),
            };
            versions.push(clearance, shown);
        }
        Ok(TrashPage { versions, next: None })
    });
    page.await
}

/// One transaction on the trash.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct TrashStep {
    /// Capsules that came back, or that were destroyed.
    pub capsules: u64,
    /// The sum of their sizes.
    pub bytes: u64,
    /// Capsules that stay: their paths are taken, or a snapshot has them.
    pub skipped: u64,
    /// The paths that came back.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub paths: Vec<String>,
    /// The first 100 paths that are taken.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub taken: Vec<String>,
    /// If work may be left, call again with this as `after`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
    /// The fate of the transaction.
    #[serde(flatten)]
    pub change: Concluded,
}

/// The versions to bring back. By default, the newest one of each free path.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct UndeleteInput {
    /// A file or a folder.
    pub path: String,
    /// Replace the present values too. Capsules among them go to the trash.
    #[serde(default)]
    pub replace: bool,
    /// Only the version of the file `path` whose UUID begins so.
    pub version: Option<String>,
    /// Of each path, the first version that was deleted or replaced at this time or later.
    pub since_us: Option<u64>,
    /// The versions of this snapshot.
    pub snapshot: Option<String>,
    /// The `next` of the call before.
    pub after: Option<String>,
    /// Return the transaction for the client's own signature.
    #[serde(default)]
    pub sign: bool,
}

async fn undelete(
    capsules: Arc<Capsules>,
    context: Context,
    input: UndeleteInput,
) -> Result<TrashStep> {
    let UndeleteInput { path, replace, version, since_us, snapshot, after, sign } = input;
    let filter = Filter { path: rooted(&path), exact: version.is_some(), after };
    context.allow(&need("get", &filter.path)).await?;
    let choice = Choice { snapshot, version, since_us, replace };
    let plan = capsules.trash.undelete(&context, filter, choice).await?;
    let change = capsules.conclude(&context, plan.change, sign).await?;
    // A version that stays does no harm: lists hide it while its path has the same capsule.
    if change.index.is_some()
        && let Err(error) = capsules.trash.remove(&plan.spent).await
    {
        tracing::debug!(%error, "trash: keeps versions that are back at their paths");
    }
    Ok(TrashStep {
        capsules: plan.paths.len() as u64,
        bytes: plan.bytes,
        skipped: plan.occupied.len() as u64,
        paths: plan.paths,
        taken: plan.occupied.into_iter().take(PATHS_SHOWN_MAX).collect(),
        next: plan.next,
        change,
    })
}

/// The versions to destroy.
#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EmptyInput {
    /// A file or a folder; `/` for the whole trash.
    pub path: String,
    /// Leave out the paths below `path`.
    #[serde(default)]
    pub exact: bool,
    /// Destroy the versions that snapshots of folders have too, also under the earlier paths of these capsules.
    #[serde(default)]
    pub snapshots: bool,
    /// Only count all these versions.
    #[serde(default)]
    pub dry_run: bool,
    /// The `next` of the call before.
    pub after: Option<String>,
    /// Return the transaction for the client's own signature.
    #[serde(default)]
    pub sign: bool,
}

async fn empty(capsules: Arc<Capsules>, context: Context, input: EmptyInput) -> Result<TrashStep> {
    // An unset variable of a script must not stand for the whole trash.
    if input.path.is_empty() {
        return Err(Error::invalid("path: is empty; for the whole trash, name /"));
    }
    let filter = Filter { path: rooted(&input.path), exact: input.exact, after: input.after };
    capsules.trash.catch_up(Freshness::Linearizable).await?;
    let planned = capsules.look(Freshness::Local, move |this, view| {
        let (snapshots, mut step, mut change) =
            (Snapshots::of(view)?, TrashStep::default(), Change::default());
        for version in this.trash.versions(&filter)? {
            // Lists hide a version that is back at its path, and no file is lost with it.
            let present = this.find(view, &version.path).ok().flatten();
            let is_back = present.is_some_and(|found| found.record.details.id == version.id);
            let count = u64::from(version.is_file() && !is_back);
            if !input.snapshots && snapshots.have(&version) {
                step.skipped += count;
                continue;
            }
            if input.snapshots && !input.dry_run {
                let places = this.records.index().census.only_in_trash(version.id);
                // The version itself goes last, because it leads the next call to the rest.
                for other in places.into_iter().flatten().filter(|it| *it != version.position) {
                    if change.is_full() {
                        step.next = Some(version.cursor_of_path());
                        return Ok((step, change));
                    }
                    change = change.delete(&other.key());
                }
            }
            step.capsules += count;
            step.bytes += version.size;
            if !input.dry_run {
                change = change.delete(&version.position.key());
            }
            if change.is_full() {
                step.next = Some(version.cursor());
                break;
            }
        }
        Ok((step, change))
    });
    let (step, change) = planned.await?;
    Ok(TrashStep { change: capsules.conclude(&context, change, input.sign).await?, ..step })
}
