//! Keeps an app's visitors, and the privacy of its data, in step with its record.

use super::{Edit, grants::submit};
use crate::{
    http::{
        keyvalue::layout,
        visitors::{Rights, VisitorChange},
    },
    record::{APPS, Record},
    uploads_folder,
};
use althing_operations::Freshness;
use althing_protocol::{Error, Kind, Result, sys, v1};
use futures::FutureExt;

impl Edit {
    /// Replaces the record. The grants change first, so that repeating an interrupted action completes it.
    pub(super) async fn write_with_access(&self, new: &Record) -> Result<()> {
        let (old_version, new_version) = (self.old.active.as_ref(), new.active.as_ref());
        if self.old.http() == new.http() && !self.old.has_contract() && !new.has_contract() {
            return self.write(new).await;
        }
        let change = self
            .with_rights(|it| VisitorChange::between(&self.name, old_version, new_version, it))
            .await?;
        let refusal = match self.change_visitors(&change).await {
            Ok(()) => match self.write_with_parts(new).boxed().await {
                // After `unavailable`, the write may still succeed.
                Err(error) if error.kind != Kind::Unavailable => error,
                written => return written,
            },
            Err(error) => error,
        };
        // A concurrent action may have made the same change, and then relies on these grants.
        let read = |_: &_, view: &_, name: &_| Record::get(view, name);
        let current = self.extensions.inspect(Freshness::Linearizable, &self.name, read).await?;
        let access = |record: &Record| {
            (record.http().cloned(), record.active.as_ref().and_then(|it| it.contract.clone()))
        };
        if access(&current.unwrap_or_default()) != access(new) {
            self.change_visitors(&change.reversed()).await?;
        }
        Err(refusal)
    }

    async fn change_visitors(&self, change: &VisitorChange) -> Result<()> {
        let instructions = self.with_rights(|rights| change.instructions(rights)).await?;
        submit(&self.context, &instructions).await
    }

    /// The reservation stays when the app is removed, like its data.
    pub(super) async fn reserve_data(&self) -> Result<()> {
        self.reserve(layout::reservation()).await
    }

    /// Closes the folder for uploads when the app begins to take them, or all who may read its parent would see them.
    /// It stays closed when the app is removed, like its data.
    pub(super) async fn reserve_uploads(&self, new: &Record) -> Result<()> {
        let [took, takes] = [&self.old, new].map(|it| it.http().is_some_and(|http| http.uploads));
        let (name, folder) = (&self.name, uploads_folder(&self.name));
        if took
            || !takes
            || self.extensions.capsules.reserve_if_empty(&self.context, &folder).await?
        {
            return Ok(());
        }
        Err(Error::conflict(format!(
            "app {name}: is unchanged, because its uploads need the private folder {folder}, which has shared files; \
             move those elsewhere, and install it again"
        )))
    }

    /// Closes the components and settings of all apps. It stays too, for the sake of deleted versions.
    pub(super) async fn reserve_packages(&self) -> Result<()> {
        let method = "get|get_raw|list".into();
        self.reserve(v1::Grant { method, prefix: APPS.into(), ..layout::reservation() }).await
    }

    async fn reserve(&self, reservation: v1::Grant) -> Result<()> {
        if self.with_rights(|rights| rights.has(&reservation)).await? {
            return Ok(());
        }
        submit(&self.context, &[sys::grant(&reservation)]).await
    }

    async fn with_rights<T>(&self, read: impl FnOnce(&Rights<'_>) -> T) -> Result<T> {
        let capsules = &self.extensions.capsules;
        let grants = capsules
            .inspect(Freshness::Linearizable, |it, view| it.realm().grant_list(view))
            .await?;
        let (table, now_us) = capsules.realm().grants()?;
        Ok(read(&Rights { grants: &grants, table: &table, now_us }))
    }
}
