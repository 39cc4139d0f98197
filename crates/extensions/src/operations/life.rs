//! Activating, reloading, rolling back, disabling and removing an extension.

use super::Named;
use crate::{
    Extension, Extensions, Permit,
    desk::Question,
    record::{Progress, Record, Version},
};
use althing_neighbours::credentials;
use althing_operations::{Context, Freshness, Nothing, Operation};
use althing_protocol::{Error, Kind, Result};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::json;
use std::{collections::BTreeMap, sync::Arc, time::Duration};
use tokio::time::timeout;

/// An action waits this long for the word of a node. After that, it answers with the state `starting`.
const SWAP_WAIT: Duration = Duration::from_secs(15);
/// Digits of an id that name a version.
const ID_DIGITS_MIN: usize = 8;

pub(super) fn operations(extensions: &Arc<Extensions>) -> Vec<Operation> {
    let notes = || json!({"name": "notes"});
    vec![
        extensions.action("action:extension.activate.v1", "Runs the staged version. If it does not start, the active version stays.", notes(), activate),
        extensions.action("action:extension.reload.v1", "Replaces the instance, perhaps with other settings. If that fails, the old instance stays.", notes(), reload),
        extensions.action("action:extension.rollback.v1", "Runs an earlier version. The grants stay as they are.", notes(), rollback),
        extensions.action("action:extension.disable.v1", "Stops an extension. Its events wait in the log.", notes(), |extensions, context, named| switch(extensions, context, named, true)),
        extensions.action("action:extension.enable.v1", "Lets a disabled extension run again.", notes(), |extensions, context, named| switch(extensions, context, named, false)),
        extensions.action("action:extension.remove.v1", "Deletes a disabled extension, with its versions, grants, subscriptions and own credentials, and cancels its open jobs. Its entries and sidecars stay.", notes(), remove),
    ]
}

impl Extensions {
    /// Gives `new` its own run. If an instance may be running, its node must first start the next one beside it.
    async fn try_run(&self, name: &str, old: &Record, new: Record) -> Result<Record> {
        let new = Record { run: rand::random(), ..new };
        if old.running().is_some() && new.running().is_some() {
            self.ask::<()>(name, Question::Trial(Box::new(new.clone()))).await.map_err(|error| {
                Error::new(error.kind, format!("extension {name}: stays as it was, because the new instance did not start: {}", error.message))
            })?;
        }
        Ok(new)
    }

    /// Writes the record, and waits until a node has drained, swapped and cleaned up.
    async fn begin_run(
        &self,
        context: &Context,
        name: &str,
        old: &Record,
        new: Record,
    ) -> Result<Extension> {
        let mut applied = self.realm().applied();
        self.capsules.commit(context, new.replacing(old, name)).await?;
        let shown = self.show(name).await?;
        // No member runs it or can run it, so no word will come.
        if shown.instances.is_empty() && shown.state != crate::State::Starting {
            return Ok(shown);
        }
        let swapped = async {
            while applied.changed().await.is_ok() {
                let name = name.to_owned();
                let progress = self
                    .capsules
                    .look(Freshness::Local, move |_, view| Progress::resumed(view, &name, None));
                if matches!(progress.await, Ok(Some(progress)) if progress.run == new.run) {
                    break;
                }
            }
        };
        timeout(SWAP_WAIT, swapped).await.unwrap_or_default();
        self.show(name).await
    }

    /// `init` may need the `grants`, so they come first. If the old version stays, they go again.
    async fn upgrade(
        &self,
        context: &Context,
        name: &str,
        old: &Record,
        new: Record,
        grants: &[Permit],
    ) -> Result<Extension> {
        let given = self.grant(context, name, grants).await?;
        let refusal = match self.try_run(name, old, new).await {
            Ok(new) => match self.begin_run(context, name, old, new).await {
                // After `unavailable`, the record may be written yet.
                Err(error) if error.kind != Kind::Unavailable => error,
                begun => return begun,
            },
            Err(error) => error,
        };
        self.revoke(context, name, |held| given.contains(held)).await.and(Err(refusal))
    }

    async fn change(
        &self,
        context: &Context,
        name: &str,
        edit: impl FnOnce(&mut Record) -> Result<()>,
    ) -> Result<Extension> {
        let old = self.record(name).await?;
        if old.active.is_none() {
            return Err(Error::conflict(format!(
                "extension {name}: waits for its owner; run: althing extension grant {name}"
            )));
        }
        let mut new = old.clone();
        edit(&mut new)?;
        self.begin_run(context, name, &old, self.try_run(name, &old, new).await?).await
    }
}

/// The owner's answer to a staged version.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct ActivateInput {
    /// The name of the extension.
    name: String,
    /// The `id` of the staged version, to say that the owner has seen its `waits_for`.
    accept: Option<String>,
    /// The grants to add, from the `requests` of the version.
    #[serde(default)]
    grants: Vec<Permit>,
    /// The settings to change. `null` brings a default back.
    #[serde(default)]
    settings: BTreeMap<String, Option<String>>,
}

async fn activate(
    extensions: Arc<Extensions>,
    context: Context,
    input: ActivateInput,
) -> Result<Extension> {
    let ActivateInput { name, accept, grants, settings } = input;
    let old = extensions.record(&name).await?;
    let mut new = old.clone();
    let staged =
        new.staged.take().filter(|staged| accept.as_ref().is_none_or(|id| *id == staged.id()));
    let staged = staged.ok_or_else(|| {
        Error::conflict(format!("extension {name}: that version is not staged; install it again"))
    })?;
    let news = staged.news(old.active.as_ref()).join(" ");
    if accept.is_none() && !news.is_empty() {
        return Err(Error::conflict(format!(
            "extension {name}: the new version waits for `althing extension grant {name}`. {news}"
        )));
    }
    new.activate(staged);
    new.set(settings)?;
    // A task, because a client that hangs up must not leave the new grants with the old version.
    let (tasks, stopping) = (extensions.tasks.clone(), extensions.stopping.clone());
    let upgrade = async move { extensions.upgrade(&context, &name, &old, new, &grants).await };
    let ended =
        tasks.spawn(stopping.run_until_cancelled_owned(Box::pin(upgrade))).await.ok().flatten();
    ended.ok_or_else(|| {
        Error::unavailable("node: is stopping; later, look at `althing extension list`")
    })?
}

/// An extension, and changes of its settings.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct ReloadInput {
    /// The name of the extension.
    name: String,
    /// The settings to change. `null` brings a default back.
    #[serde(default)]
    settings: BTreeMap<String, Option<String>>,
}

async fn reload(
    extensions: Arc<Extensions>,
    context: Context,
    input: ReloadInput,
) -> Result<Extension> {
    extensions.change(&context, &input.name, |record| record.set(input.settings)).await
}

/// An earlier version.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct RollbackInput {
    /// The name of the extension.
    name: String,
    /// Its `version`, or at least 8 digits of its `id`. Default: the version that was active last.
    to: Option<String>,
}

async fn rollback(
    extensions: Arc<Extensions>,
    context: Context,
    input: RollbackInput,
) -> Result<Extension> {
    let RollbackInput { name, to } = input;
    let is_meant = |kept: &&Version| {
        to.as_ref().is_none_or(|to| {
            *to == kept.manifest.version || (to.len() >= ID_DIGITS_MIN && kept.id().starts_with(to))
        })
    };
    let unknown = || {
        Error::not_found(format!(
            "extension {name}: has no such earlier version; `althing extension list {name}` shows its versions"
        ))
    };
    let edit = |record: &mut Record| {
        record.activate(record.earlier.iter().find(is_meant).ok_or_else(unknown)?.clone());
        Ok(())
    };
    extensions.change(&context, &name, edit).await
}

async fn switch(
    extensions: Arc<Extensions>,
    context: Context,
    Named { name }: Named,
    is_disabled: bool,
) -> Result<Extension> {
    let edit = |record: &mut Record| {
        record.is_disabled = is_disabled;
        Ok(())
    };
    extensions.change(&context, &name, edit).await
}

async fn remove(
    extensions: Arc<Extensions>,
    context: Context,
    Named { name }: Named,
) -> Result<Nothing> {
    let old = extensions.record(&name).await?;
    if old.running().is_some() {
        return Err(Error::conflict(format!(
            "extension {name}: is enabled; first run: althing extension disable {name}"
        )));
    }
    // The grants go first, so an instance that is still ending can add no job and no credential.
    extensions.retire(&context, &name).await?;
    extensions.cancel_jobs(&context, &name).await?;
    credentials::remove_of(&extensions.site, &name).await?;
    // The record goes last. If a step fails, the owner can repeat the command.
    let removal = Record::default().replacing(&old, &name);
    extensions.capsules.commit(&context, removal).await.map(|_| Nothing {})
}
