//! Photos that must be sent again: those whose chunks are lost, and deleted ones that a person wants back.

use super::{
    contents::{ContentReceipt, Slot, Verdict, is_transient},
    folders::Memory,
    manage::no_camera_folder,
    names::NameReceipt,
    naming,
};
use crate::{
    Capsules, Change, FolderPath, Found, WHOLE, access::may, path, record::Record, sealed,
};
use althing_operations::Context;
use althing_protocol::{Error, Hash, Kind, Result};
use althing_realm::{Freshness, blocking_with, kv};
use futures::{TryStreamExt, future::ready};
use std::{collections::HashSet, ops::ControlFlow, sync::Arc};
use uuid::Uuid;

impl Capsules {
    /// Reads all of `file`, since its sender may delete the only other copy.
    pub(super) async fn is_readable(&self, file: &Found) -> Result<bool> {
        let id = file.record.details.id;
        let read = file.original(&self.store, WHOLE).try_for_each(|_| ready(Ok(()))).await;
        let judged = blocking_with(&self.records, move |records| {
            let census = &mut records.index().census;
            match read {
                Ok(()) => {
                    census.note_readable(id);
                    Ok(true)
                }
                Err(error) if error.kind == Kind::Internal || census.is_lost(id) => Ok(false),
                Err(error) => Err(error),
            }
        });
        judged.await
    }

    /// Whether this node knows that the file at `path` cannot be read. Checks no grants.
    pub(crate) async fn is_lost_at(self: &Arc<Self>, path: String) -> Result<bool> {
        let is_lost = self.inspect(Freshness::Local, move |this, view| {
            Ok(this.find(view, &path)?.is_some_and(|file| this.is_lost(&file)))
        });
        is_lost.await
    }

    /// Blocks.
    pub(super) fn is_lost(&self, file: &Found) -> bool {
        self.records.index().census.is_lost(file.record.details.id)
    }

    /// Asks again for everything that `folder` has received, and that is now nowhere in the realm.
    pub(crate) async fn ask_for_resend(
        self: &Arc<Self>,
        context: &Context,
        folder: FolderPath,
    ) -> Result<()> {
        if !self.has_cameras(Freshness::Linearizable).await? {
            return Err(no_camera_folder(&folder));
        }
        self.trash.fill(Freshness::Linearizable).await?;
        let context = context.clone();
        let batches = self.recall(Freshness::Local, move |it| it.want_deleted(&context, &folder));
        for batch in batches.await? {
            self.commit_as_node(batch).await?;
        }
        Ok(())
    }
}

impl Memory<'_> {
    /// The files with this UUID, also those that the caller must not learn of.
    pub(super) fn files_of(&self, id: Uuid) -> Result<Vec<Found>> {
        let paths = self.capsules.records.index().paths_of(id);
        let mut files = Vec::new();
        for path in paths.iter().filter(|it| !path::is_reserved(it)) {
            files.extend(
                self.capsules.find(self.view, path)?.filter(|it| it.record.details.id == id),
            );
        }
        Ok(files)
    }

    /// Whether the file was asked for, and has not come back from the trash since.
    pub(super) fn is_awaited(&self, receipt: &ContentReceipt) -> Result<bool> {
        Ok(receipt.is_wanted && self.files_of(receipt.id)?.is_empty())
    }

    /// Whether a client should send its upload `path` again.
    pub(super) fn is_due(&self, path: &str, sent: &NameReceipt) -> Result<bool> {
        let receipts = self.content_receipts(path, &sent.hash)?;
        let Some(receipt) = receipts.first() else { return Ok(false) };
        let is_lost = self.capsules.records.index().census.is_lost(receipt.id);
        Ok(self.is_awaited(receipt)? || (is_lost && !self.files_of(receipt.id)?.is_empty()))
    }

    /// The realm's copy of an upload that is left out.
    pub(super) fn kept_copy(
        &self,
        wanted: &str,
        hash: &str,
        verdict: &Verdict,
    ) -> Result<Option<Found>> {
        match verdict {
            Verdict::Store(_) => Ok(None),
            Verdict::Present(path) => self.capsules.find(self.view, path),
            Verdict::Removed => match self.content_receipts(wanted, hash)?.first() {
                Some(receipt) => Ok(self.files_of(receipt.id)?.pop()),
                None => Ok(None),
            },
        }
    }

    /// Where to store an upload that would be left out, although its copy `lost` cannot be read.
    pub(super) fn slot_for_lost(
        &self,
        wanted: &str,
        lost: &Found,
        verdict: &Verdict,
    ) -> Result<Slot> {
        let hash = lost.record.sent_hash();
        if let Some(path) = verdict.path() {
            return self.slot(path, hash);
        }
        if self.is_private(&lost.path)? {
            return Err(Error::conflict(format!(
                "file {wanted} was not stored: it has left its camera folder, and that copy is damaged; keep yours, and add it to another folder"
            )));
        }
        // Under a temporary name, it would be left out at its rename.
        match self.cameras.of(wanted).filter(|_| is_transient(wanted)) {
            Some(camera) => {
                self.slot(&format!("{}{}", camera.folder, path::name(&lost.path)), hash)
            }
            None => self.slot(wanted, hash),
        }
    }

    fn want_deleted(&self, context: &Context, folder: &FolderPath) -> Result<Vec<Change>> {
        let id = naming::segment(&self.keys, folder);
        let camera = self.cameras.folders.iter().find(|camera| camera.id == id);
        let prefix = format!("{}contents/", camera.ok_or_else(|| no_camera_folder(folder))?.base());
        let present = self.present_contents()?;
        let mut batches = Vec::new();
        let mut batch = Change::default();
        kv::each(self.view, &prefix, None, |key, stored| {
            if let Some(receipt) = sealed::open::<ContentReceipt>(&self.keys, &key, &stored.value)?
                && !present.contains(&Hash::of(receipt.hash.as_bytes()))
                && may(context, "put", &receipt.path)
            {
                if batch.is_full() {
                    batches.push(std::mem::take(&mut batch));
                }
                let wanted = ContentReceipt { is_wanted: true, ..receipt };
                let change = sealed::put(&self.keys, &String::from_utf8_lossy(&key), &wanted)?;
                batch = std::mem::take(&mut batch).and(change);
            }
            Ok(ControlFlow::Continue(()))
        })?;
        batches.push(batch);
        Ok(batches)
    }

    /// Goes by content, because a photo may have got a new UUID on its way into a private folder.
    fn present_contents(&self) -> Result<HashSet<Hash>> {
        let mut present = HashSet::new();
        kv::each(self.view, "/", None, |key, stored| {
            if let Ok(Some(record)) = Record::open(&self.keys, &key, &stored.value) {
                present.insert(Hash::of(record.sent_hash().as_bytes()));
            }
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(present)
    }
}
