//! Activating, reloading, rolling back, disabling and removing an extension.

use super::{Edit, NameInput, Owner};
use crate::{
    Extension, Extensions, Permit, api,
    peer_service::Question,
    record::{Progress, Record, Version},
};
use althing_operations::{Freshness, Nothing, Operation};
use althing_outbound::credentials;
use althing_protocol::{Error, Kind, Result};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::{collections::BTreeMap, sync::Arc, time::Duration};
use tokio::time::timeout;

/// How long an action waits for a node to report, before returning the state `starting`.
const SWAP_WAIT: Duration = Duration::from_secs(15);
/// The shortest id prefix that identifies a version.
const ID_DIGITS_MIN: usize = 8;

pub(super) fn operations(extensions: &Arc<Extensions>) -> Vec<Operation> {
    let notes = || json!({"name": "notes"});
    vec![
        extensions.action(api::EXTENSION_ACTIVATE, "Runs the staged version. If it does not start, the active version stays.", notes(), activate),
        extensions.action(api::EXTENSION_RELOAD, "Replaces the instance, optionally with new settings. If that fails, the old instance stays.", notes(), reload),
        extensions.action(api::EXTENSION_ROLLBACK, "Runs an earlier version. Its grants stay as they are; an app gets that version's visitors, contract and tasks.", notes(), rollback),
        extensions.action(api::EXTENSION_DISABLE, "Stops an extension. Its events wait in the log.", notes(), |owner, named| switch(owner, named, true)),
        extensions.action(api::EXTENSION_ENABLE, "Lets a disabled extension run again.", notes(), |owner, named| switch(owner, named, false)),
        extensions.action(api::EXTENSION_REMOVE, "Deletes a disabled extension, with its versions, grants, visitors, subscriptions and own credentials, and cancels its open jobs. Its entries, sidecars and stored data stay.", notes(), remove),
    ]
}

impl Edit {
    /// Assigns `new` a fresh run id. If the extension is running, first test-starts the new version alongside it.
    async fn try_run(&self, new: Record) -> Result<Record> {
        let Self { extensions, name, old, .. } = self;
        let new = Record { run: rand::random(), ..new };
        self.reserve_uploads(&new).await?;
        // Even the `init` of a trial that fails may store something.
        if new.running().is_some_and(|version| version.has_storage) {
            self.reserve_data().await?;
        }
        if old.running().is_some() && new.running().is_some() {
            extensions.ask::<()>(name, None, Question::Trial(Box::new(new.clone()))).await.map_err(|error| {
                error.reworded(format!("extension {name}: is unchanged, because the new instance did not start: {}", error.message))
            })?;
        }
        Ok(new)
    }

    /// Writes the record, and waits until a node has drained, swapped and cleaned up.
    async fn begin_run(&self, new: Record) -> Result<Extension> {
        let mut applied = self.extensions.realm().applied();
        self.write_with_access(&new).await?;
        let shown = self.show().await?;
        // Without an instance to swap, no member will report.
        let runs_nowhere = shown.instances.is_empty() && shown.state != crate::State::Starting;
        if runs_nowhere || new.only_serves() {
            return Ok(shown);
        }
        let swapped = async {
            while applied.changed().await.is_ok() {
                let newest = |_: &_, view: &_, name: &_| Progress::resumed(view, name, None);
                let progress = self.extensions.inspect(Freshness::Local, &self.name, newest);
                if matches!(progress.await, Ok(Some(progress)) if progress.run == new.run) {
                    break;
                }
            }
        };
        timeout(SWAP_WAIT, swapped).await.unwrap_or_default();
        self.show().await
    }

    /// Adds the `grants` first, because `init` may need them. Revokes them if the upgrade fails, and else those
    /// that are no longer asked for.
    async fn upgrade(&self, new: Record, grants: &[Permit]) -> Result<Extension> {
        let given = self.grant(grants).await?;
        let unused = self.no_longer_asked(&new);
        let refusal = match self.try_run(new).await {
            Ok(new) => match self.begin_run(new).await {
                Ok(_) if !unused.is_empty() => {
                    self.revoke(|held| unused.contains(held)).await?;
                    return self.show().await;
                }
                // After `unavailable`, the write may still succeed.
                Err(error) if error.kind != Kind::Unavailable => error,
                begun => return begun,
            },
            Err(error) => error,
        };
        self.revoke(|held| given.contains(held)).await.and(Err(refusal))
    }

    /// The grants that only the old version has asked for. Those that the owner gave unasked are not among them.
    fn no_longer_asked(&self, new: &Record) -> Vec<Permit> {
        let asked = |record: &Record| {
            Vec::from_iter(
                record.active.iter().flat_map(Version::permits).flat_map(Permit::singles),
            )
        };
        let (mut old, new) = (asked(&self.old), asked(new));
        // A wider or a narrower request may still rely on the old grant.
        old.retain(|old| !new.iter().any(|new| new.includes(old) || old.includes(new)));
        old
    }

    /// Clones the record for editing. Fails if there is no active version.
    fn draft(&self) -> Result<Record> {
        let Self { name, old, .. } = self;
        if old.active.is_none() {
            return Err(Error::conflict(format!(
                "extension {name}: is waiting for its owner's approval; run: althing extension grant {name}"
            )));
        }
        Ok(old.clone())
    }

    async fn run(&self, new: Record) -> Result<Extension> {
        self.begin_run(self.try_run(new).await?).await
    }
}

/// The owner's approval of a staged version.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ActivateInput {
    /// The name of the extension.
    pub name: String,
    /// The staged version's `id`, confirming that the owner has reviewed its `waits_for`.
    pub accept: Option<String>,
    /// The grants to add, from the `requests` of the version.
    #[serde(default)]
    pub grants: Vec<Permit>,
    /// The settings to change. `null` restores the default.
    #[serde(default)]
    pub settings: BTreeMap<String, Option<String>>,
}

async fn activate(owner: Owner, input: ActivateInput) -> Result<Extension> {
    let ActivateInput { name, accept, grants, settings } = input;
    let edit = owner.edit(&name).await?;
    let mut new = edit.old.clone();
    let staged =
        new.staged.take().filter(|staged| accept.as_ref().is_none_or(|id| *id == staged.id()));
    let staged = staged.ok_or_else(|| {
        Error::conflict(format!("extension {name}: that version is not staged; install it again"))
    })?;
    let news = staged.news(&edit.old).join(" ");
    if accept.is_none() && !news.is_empty() {
        return Err(Error::conflict(format!(
            "extension {name}: the new version is waiting for `althing extension grant {name}`. {news}"
        )));
    }
    new.activate(staged);
    new.set(settings)?;
    // Run in a task, so a client disconnect cannot leave the old version with the new grants.
    let tasks = edit.extensions.node.tracker().clone();
    let stopping = edit.extensions.node.stopping().clone();
    let upgrade = async move { edit.upgrade(new, &grants).await };
    let ended =
        tasks.spawn(stopping.run_until_cancelled_owned(Box::pin(upgrade))).await.ok().flatten();
    ended.ok_or_else(|| {
        Error::unavailable(
            "this node is shutting down; check the result later with `althing extension list`",
        )
    })?
}

/// An extension, and changes to its settings.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReloadInput {
    /// The name of the extension.
    pub name: String,
    /// The settings to change. `null` restores the default.
    #[serde(default)]
    pub settings: BTreeMap<String, Option<String>>,
}

async fn reload(owner: Owner, input: ReloadInput) -> Result<Extension> {
    let edit = owner.edit(&input.name).await?;
    let mut new = edit.draft()?;
    new.set(input.settings)?;
    edit.run(new).await
}

/// The version to roll back to.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RollbackInput {
    /// The name of the extension.
    pub name: String,
    /// Its `version`, or at least 8 digits of its `id`. Default: the version that was active last.
    pub to: Option<String>,
}

async fn rollback(owner: Owner, RollbackInput { name, to }: RollbackInput) -> Result<Extension> {
    let edit = owner.edit(&name).await?;
    let mut new = edit.draft()?;
    let is_meant = |kept: &&Version| {
        to.as_ref().is_none_or(|to| {
            *to == kept.manifest.version || (to.len() >= ID_DIGITS_MIN && kept.id().starts_with(to))
        })
    };
    let version = edit.old.earlier.iter().find(is_meant).ok_or_else(|| {
        Error::not_found(format!(
            "extension {name}: has no such earlier version; `althing extension list {name}` shows its versions"
        ))
    })?;
    new.activate(version.clone());
    edit.run(new).await
}

async fn switch(owner: Owner, input: NameInput, is_disabled: bool) -> Result<Extension> {
    let edit = owner.edit(&input.name).await?;
    edit.run(Record { is_disabled, ..edit.draft()? }).await
}

async fn remove(owner: Owner, NameInput { name }: NameInput) -> Result<Nothing> {
    let edit = owner.edit(&name).await?;
    if edit.old.running().is_some() {
        return Err(Error::conflict(format!(
            "extension {name}: is enabled; first run: althing extension disable {name}"
        )));
    }
    // Revoke the grants first, so that a stopping instance cannot add a job or credential.
    edit.retire().await?;
    edit.extensions.cancel_jobs(&edit.context, &name).await?;
    credentials::remove_of(&edit.extensions.capsules, &name).await?;
    // Delete the record last, so that the owner can repeat the command if a step fails.
    edit.write_with_access(&Record::default()).await.map(|()| Nothing {})
}
