//! Records when a folder was deleted as a whole, so that it is one entry, and restoring it leaves out what it had lost before.

use super::{Trash, Version};
use crate::{Change, path::composed, sealed};
use althing_context::records::Record;
use althing_keys::Keys;
use althing_protocol::Result;
use althing_realm::{Freshness, View, kv};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

const DELETIONS: &str = "/.althing/nodes/folder-deletions/";

/// The latest deletion of one folder.
#[derive(Serialize, Deserialize)]
pub(crate) struct FolderDeletion {
    /// Ends with a slash.
    pub(crate) folder: String,
    /// The last log index before it began.
    since: u64,
    /// Until then, deleting the folder again continues this deletion.
    is_complete: bool,
}

impl Record for FolderDeletion {
    const NOUN: &str = "deletion of a folder";
    const VERSION: u32 = 1;
}

impl FolderDeletion {
    /// The deletions of `folder` and of the folders in it. Blocks.
    pub(super) fn within(view: &View, keys: &Keys, folder: &str) -> Result<Vec<Self>> {
        let mut all = Vec::new();
        for (name, stored) in kv::below(view, DELETIONS)? {
            let key = format!("{DELETIONS}{name}");
            all.extend(sealed::open::<Self>(keys, key.as_bytes(), &stored.value)?);
        }
        all.retain(|deletion| deletion.folder.starts_with(folder));
        Ok(all)
    }

    /// Whether the folder had lost `version` before it was deleted.
    pub(crate) fn follows(&self, version: &Version) -> bool {
        version.path.starts_with(&self.folder) && version.position.index <= self.since
    }
}

fn key(keys: &Keys, folder: &str) -> String {
    format!("{DELETIONS}{}", keys.hash("deleted folder", composed(folder).as_bytes()))
}

impl Trash {
    /// Call this before the first file of `folder` is deleted.
    pub(crate) async fn begin_deletion(&self, folder: &str) -> Result<()> {
        let folder = folder.to_owned();
        self.change_deletion(folder.clone(), move |last, since| {
            let is_new = last.is_none_or(|last| last.is_complete);
            is_new.then_some(FolderDeletion { folder, since, is_complete: false })
        })
        .await
    }

    /// Call this once `folder` is empty.
    pub(crate) async fn complete_deletion(&self, folder: &str) -> Result<()> {
        let complete = |last: Option<FolderDeletion>, _| {
            last.filter(|last| !last.is_complete)
                .map(|last| FolderDeletion { is_complete: true, ..last })
        };
        self.change_deletion(folder.to_owned(), complete).await
    }

    /// Stores what `next` makes of the last deletion of `folder` and the present log index.
    async fn change_deletion(
        &self,
        folder: String,
        next: impl FnOnce(Option<FolderDeletion>, u64) -> Option<FolderDeletion> + Send + 'static,
    ) -> Result<()> {
        let change = self.records.inspect(Freshness::Linearizable, move |records, view| {
            let Some(keys) = records.keyring.get(view)? else { return Ok(Change::default()) };
            let key = key(&keys, &folder);
            let deletion = next(sealed::get(view, &keys, &key)?, view.applied().index);
            deletion.map_or(Ok(Change::default()), |it| sealed::put(&keys, &key, &it))
        });
        self.records.commit(change.await?).await
    }

    /// The outermost folders below `parent` that were deleted as a whole, and are still empty. Blocks.
    pub(crate) fn deleted_folders(&self, view: &View, parent: &str) -> Result<Vec<FolderDeletion>> {
        let Some(keys) = self.records.keyring.get(view)? else { return Ok(Vec::new()) };
        let mut all = FolderDeletion::within(view, &keys, parent)?;
        all.retain(|it| {
            it.folder != parent && self.records.index().under(&it.folder).next().is_none()
        });
        all.sort_by(|one, other| one.folder.cmp(&other.folder));
        all.dedup_by(|inner, outer| inner.folder.starts_with(&outer.folder));
        Ok(all)
    }

    /// Forgets the deletions of which the trash has nothing left.
    pub(super) async fn expire_deletions(self: &Arc<Self>) -> Result<()> {
        let spent = self.records.inspect(Freshness::Local, |records, view| {
            let Some(keys) = records.keyring.get(view)? else { return Ok(Vec::new()) };
            let mut all = FolderDeletion::within(view, &keys, "/")?;
            all.retain(|it| records.index().trash.starting_with(&it.folder).next().is_none());
            Ok(all.iter().map(|deletion| key(&keys, &deletion.folder)).collect())
        });
        self.records.delete(spent.await?).await
    }
}
