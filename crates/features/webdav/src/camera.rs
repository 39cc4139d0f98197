//! A phone's view of its camera folder: what it has sent, as if nothing had left, and nobody else's photos.
//!
//! The rules are those of [`althing_capsules::camera`]. All paths must be in their stored spelling.

use crate::{drive::Drive, saves};
use althing_capsules::{
    Attributes, FolderPath, Found, Received, Selection,
    camera::{Delivery, Listed, Seen, Sender, SyncClient, is_transient},
    limits::PAGE_ITEMS_MAX,
    need,
};
use althing_protocol::Result;
use std::collections::BTreeMap;

/// One request of a phone.
#[derive(Clone)]
pub(crate) struct Phone {
    drive: Drive,
    device: String,
    client: SyncClient,
    pub(crate) folder: FolderPath,
}

/// One page of a listing. It may be empty although another follows.
pub(crate) struct Page {
    /// By path. A real folder has no [`Found`].
    pub(crate) items: BTreeMap<String, Listed<Option<Found>>>,
    pub(crate) next: Option<String>,
}

impl Phone {
    /// Begins a request. Any request shows that the phone's backup still runs.
    pub(crate) async fn check_in(drive: &Drive, device: &str, folder: &FolderPath) -> Result<Self> {
        let client = SyncClient::new(&drive.context, Some(device));
        drive.capsules.check_in_phone(&client, folder).await?;
        Ok(Self { drive: drive.clone(), device: device.into(), client, folder: folder.clone() })
    }

    /// Refuses a path that the phone may not read. Its app would take a 404 to mean that the photos were deleted.
    pub(crate) async fn check_reach(&self, path: &str) -> Result<()> {
        let is_on_the_way = FolderPath::new(path).contains(&self.folder);
        let path: &str = if is_on_the_way { &self.folder } else { path };
        self.drive.context.allow(&need("list", path)).await?;
        self.drive.context.allow(&need("get", path)).await
    }

    pub(crate) async fn note_failed_upload(&self) {
        self.drive.capsules.note_failed_upload(&self.client, &self.folder).await;
    }

    /// What a stat of a file must report.
    pub(crate) async fn sees(&self, path: &str) -> Result<Seen> {
        self.drive.capsules.seen_by_client(&self.client, path).await
    }

    /// Whether the phone sees `file` without a receipt for it. An app that compares only names would take another
    /// sender's photo for its own, and skip the upload.
    pub(crate) fn sees_without_receipt(&self, file: &Found) -> Result<bool> {
        let Drive { capsules, context, .. } = &self.drive;
        // These never get a receipt, so they may be the phone's own.
        Ok(is_transient(file.path())
            || file.show(context).size == 0
            || !capsules.is_in_camera_folder(file.path())?)
    }

    /// Whether `folder` exists for the phone, even if all its files have left.
    pub(crate) async fn has_folder(&self, folder: &FolderPath) -> Result<bool> {
        if *folder == self.folder {
            return Ok(true);
        }
        let selection = Selection { prefix: folder.to_string(), limit: 1, ..Selection::default() };
        let Drive { capsules, context, .. } = &self.drive;
        Ok(!capsules.list(context, selection.clone()).await?.capsules.is_empty()
            || capsules.receipts_of_client(&self.client, selection).await?.is_some())
    }

    pub(crate) async fn has_sent_photos(&self) -> Result<bool> {
        let selection =
            Selection { prefix: self.folder.to_string(), limit: 1, ..Selection::default() };
        Ok(self.drive.capsules.receipts_of_client(&self.client, selection).await?.is_some())
    }

    pub(crate) async fn list(&self, selection: Selection) -> Result<Page> {
        let Drive { capsules, context, .. } = &self.drive;
        let listing = capsules.list(context, selection.clone()).await?;
        let receipts = capsules.receipts_of_client(&self.client, selection).await?;
        let mut actual: Vec<_> = listing.folders.into_iter().map(|folder| (folder, None)).collect();
        for file in listing.capsules {
            if self.sees_without_receipt(&file)? {
                actual.push((file.path().to_owned(), Some(file)));
            }
        }
        let Some(receipts) = receipts else {
            let items =
                actual.into_iter().map(|(path, file)| (path, Listed::Actual(file))).collect();
            return Ok(Page { items, next: listing.next });
        };
        let page = receipts.merge(actual, listing.next);
        Ok(Page { items: page.items, next: page.next })
    }

    pub(crate) async fn put(&self, received: &Received, attributes: Attributes) -> Result<()> {
        let Drive { capsules, context, .. } = &self.drive;
        let change = capsules.seal(context, received, attributes).await?.noting_litter(received)?;
        let sender = Sender::SyncClient { device: Some(self.device.clone()), spelled: None };
        capsules
            .deliver(context, change, Delivery { sender, ..Delivery::default() })
            .await
            .map(drop)
    }

    /// Changes the metadata in the receipt for `path`, if there is one.
    pub(crate) async fn set_metadata(
        &self,
        path: &str,
        metadata: BTreeMap<String, String>,
    ) -> Result<()> {
        self.drive.capsules.copy_receipt(&self.client, path, path, Some(metadata)).await.map(drop)
    }

    /// Replaces no photo, so the file at `to` need not be deleted first.
    pub(crate) async fn move_file(&self, from: &str, to: &str) -> Result<()> {
        self.drive.capsules.rename_for_client(&self.client, from, to).await
    }

    pub(crate) async fn delete_file(&self, path: &str) -> Result<()> {
        match self.drive.capsules.delete_for_client(&self.client, path).await? {
            Some(litter) => saves::delete_file(&self.drive, &litter, None).await,
            None => Ok(()),
        }
    }

    pub(crate) async fn delete_folder(&self, folder: &FolderPath) -> Result<()> {
        let mut selection =
            Selection { prefix: folder.to_string(), limit: PAGE_ITEMS_MAX, ..Selection::default() };
        loop {
            let Page { items, next } = self.list(selection.clone()).await?;
            for path in items.into_keys() {
                self.delete_file(&path).await?;
            }
            if next.is_none() {
                return Ok(());
            }
            selection.after = next;
        }
    }
}
