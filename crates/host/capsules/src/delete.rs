//! Deletes a file or a folder. Every route goes through here, so none forgets a step.

use crate::{
    Capsules, Change, FilePath, FolderPath, Found, Selection,
    access::{self, may},
    attached, mount,
    moves::{MoveStep, fit_together, no_files},
    path,
};
use althing_operations::Context;
use althing_protocol::{Error, Result, limits::TXN_OPS_MAX};
use althing_realm::Freshness;
use futures::FutureExt;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A folder to delete.
#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "FolderRemoveInput")]
pub struct DeleteInput {
    /// The folder.
    pub path: String,
    /// Keep the files that have a higher revision, for instance because they came after the person agreed.
    pub up_to_revision: Option<u64>,
    /// The `next` value of the previous call.
    pub after: Option<String>,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

impl Capsules {
    /// Builds the change that moves the file at `path` to the trash. Its other paths are unaffected. If the caller has a
    /// private copy of a photo, this completes a move, and hides the photo's companions.
    ///
    /// # Errors
    /// `denied`; `not-found` when the path holds no capsule; `conflict` if a companion cannot follow.
    pub async fn remove(self: &Arc<Self>, context: &Context, path: &str) -> Result<Change> {
        let path = path::rooted(path);
        let (removal, file) = self.plan_unlinking(context, &path).await?;
        self.records.deletions.note(&file);
        self.as_deletion(context, &path, removal).await
    }

    /// Only takes the file from `path`, as one part of a move or a save.
    ///
    /// # Errors
    /// `denied`; `not-found` when the path holds no capsule.
    pub async fn unlink(self: &Arc<Self>, context: &Context, path: &str) -> Result<Change> {
        Ok(self.plan_unlinking(context, path).await?.0)
    }

    async fn plan_unlinking(
        self: &Arc<Self>,
        context: &Context,
        path: &str,
    ) -> Result<(Change, Found)> {
        let path = FilePath::parse(path)?;
        self.allow_deleting(context, &path).await?;
        let removal = self.inspect(Freshness::Linearizable, move |this, view| {
            let file = this.records.require(view, &path)?;
            mount::check_is_writable(view, &path)?;
            Ok((attached::removal(view, &path)?.delete(&path), file))
        });
        removal.await
    }

    async fn allow_deleting(&self, context: &Context, path: &str) -> Result<()> {
        path::check_is_for_capsules(path)?;
        access::allow_preparing(&self.realm, context, "delete", path).await
    }

    /// Runs the next step of a folder's deletion. Other people's private folders are not listed, so they stay.
    ///
    /// # Errors
    /// `denied` unless the caller may list the folder; `not-found` if it has no files.
    pub async fn delete_folder(
        self: &Arc<Self>,
        context: &Context,
        input: &DeleteInput,
    ) -> Result<MoveStep> {
        // An unset variable in a script must not select the root.
        if input.path.is_empty() {
            return Err(Error::invalid("path: is empty; use / for the root"));
        }
        let folder = FolderPath::new(&input.path);
        let context = &Context { read: Freshness::Linearizable, ..context.clone() };
        let page = async |after, limit| {
            let selection =
                Selection { prefix: folder.to_string(), after, limit, ..Selection::default() };
            self.list(context, selection).await.map(|listing| Vec::from(listing.capsules))
        };
        let files = page(input.after.clone(), TXN_OPS_MAX).await?;
        let is_recorded = self.allow_deleting(context, &folder).await.is_ok();
        match (files.is_empty(), &input.after) {
            (true, None) => return Err(no_files(&folder)),
            // This is a step of its own, because by now a client that signs has committed the last files.
            (true, Some(_)) => {
                if is_recorded && page(None, 1).await?.is_empty() {
                    self.trash.complete_deletion(&folder).await?;
                }
                return Ok(MoveStep::default());
            }
            // Some clients delete a folder's files one by one, and then its markers. Those files belong to this deletion.
            (false, None) if is_recorded && files.iter().any(|file| !file.path.ends_with('/')) => {
                self.trash.begin_deletion(&folder).await?
            }
            (false, _) => {}
        }
        self.delete_files(context, input, files).boxed().await
    }

    /// Deletes as many of the first `files` as fit into one transaction.
    async fn delete_files(
        self: &Arc<Self>,
        context: &Context,
        input: &DeleteInput,
        files: Vec<Found>,
    ) -> Result<MoveStep> {
        let turn = self.hiding.turn_of(context.caller.key).read_owned().await;
        let removals = self.inspect(Freshness::Local, move |_, view| {
            let removal = |file: Found| {
                let is_mounted = mount::is_mounted(view, &file.path)?;
                Ok((attached::removal(view, &file.path)?.delete(&file.path), is_mounted, file))
            };
            files.into_iter().map(removal).collect::<Result<Vec<_>>>()
        });
        let (mut step, mut change) = (MoveStep::default(), Change::default());
        for (removal, is_mounted, file) in removals.await? {
            // The condition needs a grant to read.
            let revision = input
                .up_to_revision
                .filter(|_| may(context, "get", &file.path))
                .map(|_| file.revision);
            let removal = removal.expect(&file.path, revision.filter(|_| !is_mounted));
            if let Err(error) = self.check_is_agreed(context, input, &file).await {
                step.skip(&file, error)?;
            } else if is_mounted || self.hidden_copy(context, &file.path).await?.is_some() {
                // Such a file may take others along, or be refused, so it gets a transaction of its own.
                if !change.is_empty() {
                    break;
                }
                drop(turn);
                return self.delete_alone(context, input, &file, step).await;
            } else if change.is_empty() || fit_together(&change, &removal) {
                change = change.and(removal);
                step.advance(&file);
            } else {
                break;
            }
        }
        step.change = self.conclude(context, change, input.sign).await?;
        Ok(step)
    }

    async fn check_is_agreed(
        &self,
        context: &Context,
        input: &DeleteInput,
        file: &Found,
    ) -> Result<()> {
        if input.up_to_revision.is_some_and(|last| file.revision > last) {
            return Err(Error::conflict(format!(
                "file {}: is newer than the request, so it stays; to delete it too, delete the folder again",
                file.path
            )));
        }
        self.allow_deleting(context, &file.path).await
    }

    async fn delete_alone(
        self: &Arc<Self>,
        context: &Context,
        input: &DeleteInput,
        file: &Found,
        mut step: MoveStep,
    ) -> Result<MoveStep> {
        let deleted = async {
            self.conclude(context, self.remove(context, &file.path).await?, input.sign).await
        };
        match deleted.await {
            Ok(change) => {
                step.change = change;
                step.advance(file);
            }
            Err(error) => step.skip(file, error)?,
        }
        Ok(step)
    }
}
