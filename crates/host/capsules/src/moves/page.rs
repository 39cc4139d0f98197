//! Moves or copies as many files of a folder as fit into one transaction.

use super::{Accompanied, Route, route::Page};
use crate::{
    Capsules, Change, Concluded, FolderPath, Found,
    copy::{Notes, Plan, Transfer, Verb},
};
use althing_operations::Context;
use althing_protocol::{
    Error, Kind, Result,
    limits::{ENVELOPE_BYTES_MAX, TXN_OPS_MAX},
};
use althing_realm::Freshness;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{
    sync::Arc,
    time::{Duration, Instant},
};

/// A step takes no further file after this time, since the new policy may have to rewrite each one.
const STEP_TIME: Duration = Duration::from_secs(2);

/// A folder to copy.
#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "FolderCopyInput")]
pub struct CopyFolderInput {
    /// The folder.
    pub from: String,
    /// The path of the copy. Files that exist there are replaced.
    pub to: String,
    /// The `next` value of the previous call.
    pub after: Option<String>,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

/// One transaction of moving, copying or deleting.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct MoveStep {
    /// The old paths of the files, including those that follow a photo.
    pub paths: Vec<String>,
    /// Their total size.
    pub bytes: u64,
    /// The files of a folder that stay, for example because the new policy rejects them.
    pub failures: Vec<MoveFailure>,
    /// Set if more work may remain. Pass it as `after` in the next call.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
    /// The result of the transaction.
    #[serde(flatten)]
    pub change: Concluded,
}

impl MoveStep {
    pub(super) fn count(&mut self, file: &Found) {
        self.paths.push(file.path.clone());
        self.bytes += file.record.size();
    }

    /// Counts a `file` of a folder, so that the next step begins behind it.
    pub(crate) fn advance(&mut self, file: &Found) {
        self.count(file);
        self.next = Some(file.path.clone());
    }

    /// Passes over a `file` of a folder, which must not hold up those behind it for ever. An outage would fail them all.
    pub(crate) fn skip(&mut self, file: &Found, error: Error) -> Result<()> {
        if error.kind == Kind::Unavailable {
            return Err(error);
        }
        let (path, kind) = (file.path.clone(), error.kind.to_string());
        self.next = Some(path.clone());
        self.failures.push(MoveFailure { path, kind, message: error.message });
        Ok(())
    }
}

/// A file that could not be moved, copied or deleted.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct MoveFailure {
    /// Its path.
    pub path: String,
    /// The kind of the error, like `denied`.
    pub kind: String,
    /// The reason.
    pub message: String,
}

impl Capsules {
    /// Runs the next step of copying a folder. Other people's private folders are not listed, so they are left out.
    ///
    /// # Errors
    /// `denied` unless the caller may list the folder; `not-found` if it has no files.
    pub async fn copy_folder(
        self: &Arc<Self>,
        context: &Context,
        CopyFolderInput { from, to, after, sign }: CopyFolderInput,
    ) -> Result<MoveStep> {
        // A stale read could see a more permissive policy for the source.
        let context = &Context { read: Freshness::Linearizable, ..context.clone() };
        // An empty path must stay so, to be refused.
        let from = if from.is_empty() { from } else { FolderPath::new(&from).into() };
        let route = self.resolve_route(context, &Route { from, to }, after.as_deref()).await?;
        let is_first = after.is_none();
        let Page { transfers, next } = self.transfers(context, &route, after, TXN_OPS_MAX).await?;
        if transfers.is_empty() {
            return match next {
                None if is_first => Err(no_files(&route.from)),
                next => Ok(MoveStep { next, ..MoveStep::default() }),
            };
        }
        let (mut step, change) =
            self.transfer_page(context, &route, &transfers, Verb::Copy(None), true).await?;
        step.change = self.conclude(context, change, sign).await?;
        Ok(step)
    }

    /// Builds the change for the first of the `transfers`, which are files of `folder`.
    pub(super) async fn transfer_page(
        self: &Arc<Self>,
        context: &Context,
        folder: &Route,
        transfers: &[Transfer],
        verb: Verb,
        replace: bool,
    ) -> Result<(MoveStep, Change)> {
        let began = Instant::now();
        // The listing has brought this node up to date.
        let context = &Context { read: Freshness::Local, ..context.clone() };
        let plans = self
            .plan_transfers(context, transfers.into(), verb.clone(), Some(folder.clone()))
            .await?;
        let (mut step, mut change, mut notes) = <(MoveStep, Change, Notes)>::default();
        for (transfer @ Transfer { source, to }, plan) in transfers.iter().zip(plans) {
            match self.transfer_part(context, folder, transfer, &verb, plan).await {
                Ok((part, noted)) => {
                    let vacant = (!replace && !to.is_folder_marker()).then_some(0);
                    let moved = part.change.expect(to, vacant);
                    if !change.is_empty() && !fit_together(&change, &moved) {
                        break;
                    }
                    change = change.and(moved);
                    notes.append(noted);
                    step.advance(source);
                    part.companions.iter().for_each(|companion| step.count(companion));
                }
                Err(error) => step.skip(source, error)?,
            }
            if began.elapsed() > STEP_TIME {
                break;
            }
        }
        notes.store(self).await?;
        Ok((step, change))
    }

    /// A folder contains the companions of its photos, except for those that an earlier move has left elsewhere.
    async fn transfer_part(
        self: &Arc<Self>,
        context: &Context,
        folder: &Route,
        Transfer { source, to }: &Transfer,
        verb: &Verb,
        plan: Result<Plan>,
    ) -> Result<(Accompanied, Notes)> {
        let (change, notes) = self.carry_out(context, plan?).await?;
        if let Verb::Copy(_) = verb {
            return Ok((Accompanied { change, companions: Vec::new() }, notes));
        }
        let file = Route { from: source.path.clone(), to: to.to_string() };
        Ok((self.move_with_folder(context, file, folder).with_companions(change).await?, notes))
    }
}

pub(crate) fn no_files(folder: &str) -> Error {
    Error::not_found(format!(
        "{folder}: does not exist, or has no files; `althing file list` shows the files and folders"
    ))
}

/// Whether two changes can share a transaction.
pub(crate) fn fit_together(one: &Change, other: &Change) -> bool {
    let writes = || one.txn.writes.iter().chain(&other.txn.writes);
    let bytes: usize =
        writes().map(|(key, value)| key.len() + value.as_ref().map_or(0, Vec::len)).sum();
    writes().count() <= TXN_OPS_MAX
        && one.txn.expected.len() + other.txn.expected.len() <= TXN_OPS_MAX
        && bytes <= ENVELOPE_BYTES_MAX / 4
        && !other.txn.writes.keys().any(|key| one.txn.writes.contains_key(key))
}
