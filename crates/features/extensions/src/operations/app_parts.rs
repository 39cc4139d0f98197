//! Keeps an application's contract and tasks in step with its record.

use super::Edit;
use crate::{
    Parts,
    application::{contract::Program, tasks},
    record::{Record, Version},
};
use althing_protocol::{Error, Kind, Result};
use althing_realm::blocking;

impl Edit {
    /// Replaces the record and the tasks in one entry, after the contract has switched. That is the step that can be
    /// refused, by a migration for instance, so a failure leaves every part as it was.
    pub(super) async fn write_with_parts(&self, new: &Record) -> Result<()> {
        let Self { extensions, context, name, old } = self;
        if !old.has_contract() && !new.has_contract() {
            return self.write(new).await;
        }
        let program = Program { realm: extensions.realm(), context, name };
        let is_stopping = new.running().is_none()
            && old.active.as_ref().map(Version::id) == new.active.as_ref().map(Version::id);
        // Stopping must work even if the package is lost.
        if is_stopping {
            self.write(new).await?;
            return program.set_disabled(true).await;
        }
        let version = new.active.as_ref().filter(|version| version.contract.is_some());
        let parts = match version {
            Some(version) => {
                let mut package = extensions.package(version).await?;
                blocking(move || Parts::detach(&mut package)).await?
            }
            None => Parts::default(),
        };
        let old_tasks = old.active.as_ref().map_or(&[][..], |old| &old.tasks);
        let tasks = tasks::replacing(&extensions.capsules, context, old_tasks, parts.tasks).await?;
        let mut has_replaced = false;
        if let Some(version) = version {
            has_replaced =
                program.activate(version, parts.contract).await.map_err(|it| self.unchanged(it))?;
        }
        match extensions.capsules.commit(context, new.replacing(old, name).and(tasks)).await {
            Ok(_) if version.is_some() => program.set_disabled(new.is_disabled).await,
            Ok(_) => Ok(()),
            // After `unavailable`, the write may still succeed. If the contract cannot go back, that becomes a problem.
            Err(error) if has_replaced && error.kind != Kind::Unavailable => {
                let _ = program.roll_back().await;
                Err(error)
            }
            Err(error) => Err(error),
        }
    }

    fn unchanged(&self, error: Error) -> Error {
        let name = &self.name;
        match error.kind {
            Kind::Unavailable => error,
            _ => error.reworded(format!(
                "application {name}: is unchanged, because of its contract: {}",
                error.message
            )),
        }
    }
}
