//! Writes receipts for what a folder received before it became a camera folder.

use super::{contents::ContentReceipt, folders::Memory};
use crate::{
    Capsules, Change, FolderPath,
    record::Record,
    sealed,
    trash::{Trash, VERSIONS},
};
use althing_media_kinds::MediaKind;
use althing_protocol::Result;
use althing_realm::{Freshness, kv};
use std::{ops::ControlFlow, sync::Arc};

#[derive(Clone, Copy)]
enum Source {
    Folder,
    Trash,
    /// Ingested photos that went to a private folder. Nothing says from where, so they stay out of any shared one.
    Hidden,
}

/// One transaction of receipts.
#[derive(Default)]
struct Adoption {
    change: Change,
    next: Option<String>,
}

impl Capsules {
    pub(super) async fn adopt_files(self: &Arc<Self>, folder: &FolderPath) -> Result<()> {
        self.trash.fill(Freshness::Linearizable).await?;
        for source in [Source::Folder, Source::Trash, Source::Hidden] {
            let mut start: Option<String> = None;
            loop {
                let folder = folder.clone();
                let batch = self.recall(Freshness::Linearizable, move |memory| {
                    memory.adopt(&folder, source, start.as_deref())
                });
                let Adoption { change, next } = batch.await?;
                self.commit_as_node(change).await?;
                if next.is_none() {
                    break;
                }
                start = next;
            }
        }
        Ok(())
    }
}

impl Memory<'_> {
    fn adopt(&self, folder: &str, source: Source, start: Option<&str>) -> Result<Adoption> {
        let mut batch = Adoption::default();
        let prefix = match source {
            Source::Folder => folder,
            Source::Trash => VERSIONS,
            Source::Hidden if Trash::has_hidden(self.view)? && !self.is_private(folder)? => "/",
            Source::Hidden => return Ok(batch),
        };
        kv::each(self.view, prefix, start, |key, stored| {
            let Ok(path) = str::from_utf8(&key) else { return Ok(ControlFlow::Continue(())) };
            if batch.change.is_full() {
                batch.next = Some(path.into());
                return Ok(ControlFlow::Break(()));
            }
            if let Ok(Some(record)) = Record::open_any(&self.keys, &key, &stored.value) {
                let receipt = match source {
                    Source::Folder => self.cameras.adopt(self.view, &self.keys, path, &record)?,
                    Source::Trash => self.adopt_trashed(folder, &record)?,
                    Source::Hidden => self.adopt_hidden(folder, path, &record)?,
                };
                batch.change = std::mem::take(&mut batch.change).and(receipt);
            }
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(batch)
    }

    fn adopt_trashed(&self, folder: &str, record: &Record) -> Result<Change> {
        match record.tidied_from(self.view)?.filter(|path| path.starts_with(folder)) {
            Some(path) => self.cameras.adopt(self.view, &self.keys, path, record),
            None => Ok(Change::default()),
        }
    }

    fn adopt_hidden(&self, folder: &str, path: &str, record: &Record) -> Result<Change> {
        let is_hidden = record.was_hidden(self.view)?
            && self.is_private(path)?
            && MediaKind::of(path, &record.details.content_type).is_some();
        let camera = self.cameras.of(folder).filter(|_| is_hidden);
        match camera.map(|camera| camera.content_key(&self.keys, record.sent_hash(), None)) {
            Some(key) if kv::revision(self.view, &key)? == 0 => {
                sealed::put(&self.keys, &key, &ContentReceipt::new(folder, record))
            }
            _ => Ok(Change::default()),
        }
    }
}
