//! Operations on folder snapshots. To restore files from a snapshot, see the [trash](super::trash) operations.

pub use crate::trash::{FolderSnapshot, SnapshotSchedule};

use super::{of_owner, on_sys, with};
use crate::{
    Capsules, Change, Concluded, FolderPath,
    access::{may, need, write_need},
    api,
    limits::SNAPSHOTS_MAX,
    mount,
    path::{self, RESERVED, rooted},
    trash::Snapshots,
};
use althing_context::json;
use althing_operations::{Among, Context, Operation, Paths};
use althing_protocol::{Error, Result, grant, is_prefix, limits::within};
use althing_realm::{
    Freshness, View,
    access::{ReadCheck, Visible},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

const NAME_BYTES_MAX: usize = 128;
const KEEP_DEFAULT: usize = 30;

/// A removal takes its folder as it is spelled, so that the snapshots of a twin stay removable after its files have moved.
pub(super) fn operations(capsules: &Arc<Capsules>) -> Vec<Operation> {
    vec![
        Operation::local_action(
            api::FOLDER_SNAPSHOT,
            "Takes a named snapshot of the current files of a folder. The folder is not changed.",
            of_owner(),
            |input: &TakeInput| Ok(write_need(RESERVED, input.sign)),
            with(capsules, take),
        )
        .paths(&["folder"])
        .example(json!({"folder": "/photos", "name": "monday"})),
        Operation::local_action(
            api::FOLDER_REMOVE_SNAPSHOT,
            "Removes a snapshot of a folder, and the old versions that only this snapshot keeps.",
            of_owner(),
            |input: &RemoveInput| Ok(write_need(RESERVED, input.sign)),
            with(capsules, remove),
        )
        .example(json!({"folder": "/photos", "name": "monday"})),
        Operation::local_action(
            api::FOLDER_SCHEDULE_SNAPSHOTS,
            "Sets or removes the schedule for the snapshots of a folder.",
            of_owner(),
            |input: &ScheduleInput| Ok(write_need(RESERVED, input.sign)),
            with(capsules, schedule),
        )
        .paths(
            Paths::of(&["folder"])
                .among(|input| input["every_seconds"].is_u64().then_some(Among::Present)),
        )
        .example(json!({"folder": "/photos", "every_seconds": 86_400})),
        Operation::query(
            api::FOLDER_SNAPSHOTS,
            "Lists the snapshots and schedules of the folders at, above and below a path.",
            on_sys("list").at("path"),
            |input: &ListInput| Ok(need("list", &rooted(&input.path))),
            with(capsules, list),
        )
        .paths(&["path"])
        .example(json!({"path": "/photos"})),
    ]
}

/// Runs `plan` for `folder` on an up-to-date state.
async fn plan_change(
    capsules: &Arc<Capsules>,
    folder: &str,
    plan: impl FnOnce(&Capsules, &View, String) -> Result<Change> + Send + 'static,
) -> Result<Change> {
    let folder = path::prefix(folder)?;
    capsules.records.catch_up(Freshness::Linearizable).await?;
    capsules.inspect(Freshness::Local, |this, view| plan(this, view, folder)).await
}

/// Rejects a folder whose snapshots would protect nothing, such as a mistyped one. Blocks.
fn check_folder(capsules: &Capsules, view: &View, folder: &str) -> Result<()> {
    path::check_is_free(folder)?;
    let inside = FolderPath::trimmed(folder);
    if mount::is_mounted(view, &inside)? {
        return Err(Error::invalid(format!(
            "folder {folder}: is inside a dataset; use `althing zfs snapshot`"
        )));
    }
    match capsules.records.index().from(&inside).next() {
        Some(first) if inside.contains(&first) => Ok(()),
        _ => Err(Error::not_found(format!(
            "folder {folder}: has no files; `althing file list` shows the folders"
        ))),
    }
}

/// A snapshot to take.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TakeInput {
    /// The folder.
    pub folder: String,
    /// The snapshot name. Default: the current time.
    pub name: Option<String>,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

fn is_valid_name(name: &str) -> bool {
    let has_forbidden_char = name.contains(|c: char| c == '/' || c.is_control());
    (1..=NAME_BYTES_MAX).contains(&name.len()) && !has_forbidden_char
}

async fn take(capsules: Arc<Capsules>, context: Context, input: TakeInput) -> Result<Concluded> {
    if input.name.as_deref().is_some_and(|name| !is_valid_name(name)) {
        return Err(Error::invalid(format!(
            "name: expected 1 to {NAME_BYTES_MAX} bytes without a slash, like monday"
        )));
    }
    let change = plan_change(&capsules, &input.folder, |this, view, folder| {
        check_folder(this, view, &folder)?;
        Snapshots::of(view)?.add(&FolderSnapshot::manual(folder, input.name))
    });
    capsules.conclude(&context, change.await?, input.sign).await
}

/// The snapshot to remove.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RemoveInput {
    /// The folder.
    pub folder: String,
    /// The name.
    pub name: String,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

async fn remove(
    capsules: Arc<Capsules>,
    context: Context,
    input: RemoveInput,
) -> Result<Concluded> {
    let change =
        plan_change(&capsules, &input.folder, move |_, view, folder| {
            match Snapshots::of(view)?.of_folder(&folder).find(|it| it.name == input.name) {
                Some(snapshot) => Ok(Change::default().delete(&snapshot.key())),
                None => Err(Snapshots::missing(&folder, &input.name)),
            }
        });
    capsules.conclude(&context, change.await?, input.sign).await
}

/// A folder's snapshot schedule.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ScheduleInput {
    /// The folder.
    pub folder: String,
    /// The time between two snapshots. If omitted, the schedule is removed, and its snapshots are kept.
    pub every_seconds: Option<u64>,
    /// How many scheduled snapshots to retain. Default: the previous setting, or 30.
    pub keep: Option<usize>,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

async fn schedule(
    capsules: Arc<Capsules>,
    context: Context,
    input: ScheduleInput,
) -> Result<Concluded> {
    let change = plan_change(&capsules, &input.folder, move |this, view, folder| {
        let key = SnapshotSchedule::key(&folder);
        let all = SnapshotSchedule::all(view)?;
        let previous_keep = all.iter().find(|it| it.folder == folder).map(|it| it.keep);
        let Some(every_seconds) = input.every_seconds else {
            if previous_keep.is_none() {
                return Err(Error::not_found(format!(
                    "folder {folder}: has no schedule; see `althing file snapshot list`"
                )));
            }
            return Ok(Change::default().delete(&key));
        };
        check_folder(this, view, &folder)?;
        let every_seconds = within("every_seconds", every_seconds, 1..=u32::MAX.into())?;
        let kept_by_others: usize =
            all.iter().filter(|it| it.folder != folder).map(|it| it.keep).sum();
        let keep = input.keep.or(previous_keep).unwrap_or(KEEP_DEFAULT);
        let keep = within("keep", keep, 1..=SNAPSHOTS_MAX.saturating_sub(kept_by_others))?;
        let schedule = SnapshotSchedule { folder, every_seconds, keep };
        Ok(Change::default().put(&key, json::encode(&schedule)))
    });
    capsules.conclude(&context, change.await?, input.sign).await
}

/// The path whose snapshots to list.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ListInput {
    /// A file or a folder. Default: `/`.
    #[serde(default)]
    pub path: String,
}

/// Snapshots and schedules, sorted by folder.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct FolderSnapshots {
    /// The snapshots, oldest first within each folder.
    pub snapshots: Visible<FolderSnapshot>,
    /// The schedules.
    pub schedules: Visible<SnapshotSchedule>,
}

async fn list(
    capsules: Arc<Capsules>,
    context: Context,
    input: ListInput,
) -> Result<FolderSnapshots> {
    let path = path::prefix(&input.path)?;
    let listed = capsules.inspect(context.read, move |this, view| {
        let check = ReadCheck::of_list(&this.realm, &context, path.as_str())?;
        // Hide snapshots from callers restricted to the current state. `sys/*` matches both methods.
        let may_see_past =
            !may(&context, grant::PRESENT, &path) || may(&context, grant::PAST, &path);
        // A snapshot of a parent folder also contains the files below the path.
        let clearance = |folder: &str| {
            let inner = if is_prefix(folder.as_bytes(), path.as_bytes()) { &*path } else { folder };
            let is_related = is_prefix(path.as_bytes(), inner.as_bytes());
            check.present(inner).filter(|_| may_see_past && is_related)
        };
        let snapshots = Snapshots::of(view)?;
        let snapshots =
            snapshots.iter().filter_map(|it| Some((clearance(&it.folder)?, it.clone()))).collect();
        let schedules = SnapshotSchedule::all(view)?.into_iter();
        let schedules = schedules.filter_map(|it| Some((clearance(&it.folder)?, it))).collect();
        Ok(FolderSnapshots { snapshots, schedules })
    });
    listed.await
}
