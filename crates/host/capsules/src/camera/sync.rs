//! A sync client's requests for single files. They act on its receipts, and remove nothing from the realm.

use super::{
    SyncClient,
    contents::{Verdict, is_memorable, is_transient},
    folders::Memory,
    names::{Name, NameReceipt},
};
use crate::{Capsule, Capsules, Change, FilePath, Found, need};
use althing_protocol::{Error, Result};
use althing_realm::Freshness;
use futures::FutureExt;
use std::{collections::BTreeMap, sync::Arc};

/// What a sync client sees at a path.
pub enum Seen {
    /// Whatever really is there.
    Actual,
    /// Nothing, because the client has deleted the file.
    Deleted,
    /// What the client has sent.
    Sent(Box<Sent>),
}

/// A sync client's upload.
pub struct Sent {
    /// The upload as it was sent. It has a `hash` and a `result`, but no UUID or revision.
    pub capsule: Capsule,
    /// The file, if it is still where the camera folder put it. Reading it checks the caller's grants.
    pub file: Option<Found>,
}

impl Seen {
    /// Returns the file that a download of `path` must serve, or `None` for whatever really is there.
    ///
    /// # Errors
    /// `not-found` if the file has left. It is not followed, since it may have been hidden.
    pub fn into_file(self, path: &str) -> Result<Option<Found>> {
        let file = match self {
            Self::Actual => return Ok(None),
            Self::Deleted => None,
            Self::Sent(sent) => sent.file,
        };
        file.map(Some).ok_or_else(|| {
            Error::not_found(format!(
                "file {path} was moved or deleted; a camera folder is for uploads, so set the app to upload only"
            ))
        })
    }
}

/// The steps of a delete.
struct Deletion {
    /// The file that really goes.
    removed: Option<String>,
    receipts: Change,
}

/// The steps of a rename.
struct Renaming {
    /// What becomes of the real file, if anything.
    verdict: Option<Verdict>,
    receipts: Change,
}

impl Capsules {
    /// Returns what the caller, a sync client, sees at `path`. This counts as a check-in.
    ///
    /// # Errors
    /// `denied` in a camera folder that the caller may not read.
    pub async fn seen_by_client(self: &Arc<Self>, client: &SyncClient, path: &str) -> Result<Seen> {
        if !self.is_in_camera_folder(path)? {
            return Ok(Seen::Actual);
        }
        client.allow(&need("get", path)).await?;
        self.renew_check_in(client, path).boxed().await;
        let client = client.clone();
        let path = path.to_owned();
        self.recall(client.read, move |memory| memory.seen(&client, &path)).await
    }

    /// Takes `path` out of a sync client's view. Returns the file that the route must really delete, if any: one
    /// outside camera folders, litter, or the source of a move.
    ///
    /// # Errors
    /// `denied`, also if the caller is no sync client of the folder, and so would believe that the file is gone.
    pub async fn delete_for_client(
        self: &Arc<Self>,
        client: &SyncClient,
        path: &str,
    ) -> Result<Option<String>> {
        if !self.is_in_camera_folder(path)? {
            return Ok(Some(path.into()));
        }
        client.allow(&need("delete", path)).await?;
        self.records.catch_up(Freshness::Linearizable).await?;
        let client = client.clone();
        let path = path.to_owned();
        let plan = self.recall(Freshness::Local, move |it| it.deletion(&client, &path));
        let Deletion { removed, receipts } = plan.await?;
        self.commit_as_node(receipts).boxed().await?;
        Ok(removed)
    }

    /// Shows a sync client its upload `from` at `to` as well, optionally with other metadata. The paths may be equal.
    /// Returns false if it has no such receipt, or if `to` is not in the same camera folder.
    pub async fn copy_receipt(
        self: &Arc<Self>,
        client: &SyncClient,
        from: &str,
        to: &str,
        metadata: Option<BTreeMap<String, String>>,
    ) -> Result<bool> {
        let to = FilePath::parse(to)?;
        if !self.share_camera_folder(from, &to)? {
            return Ok(false);
        }
        client.allow(&need("get", from)).await?;
        client.allow(&need("put", &to)).await?;
        let client = client.clone();
        let from = from.to_owned();
        let change = self.recall(Freshness::Linearizable, move |memory| {
            let Some(Name { spelled, receipt: Some(mut receipt), .. }) =
                memory.name(&client, &from)?
            else {
                return Ok(Change::default());
            };
            receipt.metadata = metadata.unwrap_or(receipt.metadata);
            let spelled = spelled.filter(|_| from == to.as_str());
            memory.write_name(&client, &Name { spelled, ..Name::new(&to, Some(receipt)) })
        });
        let change = change.await?;
        let has_receipt = !change.is_empty();
        self.commit_as_node(change).await.map(|()| has_receipt)
    }

    /// Renames a file within a camera folder, for a sync client. A file with a temporary name arrives only now.
    ///
    /// # Errors
    /// `denied`; `not-found` if the client sees no file at `from`; `invalid` if `to` is outside the folder.
    pub async fn rename_for_client(
        self: &Arc<Self>,
        client: &SyncClient,
        from: &str,
        to: &str,
    ) -> Result<()> {
        let to = FilePath::parse(to)?;
        for needed in [need("get", from), need("delete", from), need("put", &to)] {
            client.allow(&needed).await?;
        }
        if from == to.as_str() || to.is_folder_marker() || !self.share_camera_folder(from, &to)? {
            return Err(Error::invalid(format!(
                "file {from} cannot become {to}; choose another name in the same camera folder"
            )));
        }
        self.trash.fill(Freshness::Linearizable).await?;
        let planner = client.clone();
        let source = from.to_owned();
        let plan = self.recall(Freshness::Local, move |memory| {
            let file = memory.capsules.find(memory.view, &source)?;
            Ok((
                file.as_ref().map(|it| it.revision),
                memory.renaming(&planner, &source, file, &to)?,
            ))
        });
        let (revision, Renaming { verdict, receipts }) = plan.await?;
        let change = match verdict {
            Some(Verdict::Store(slot)) => {
                let renamed = self.rename(client, from, &slot.path).boxed().await?;
                renamed.expect(&slot.path, Some(slot.revision))
            }
            Some(Verdict::Present(_) | Verdict::Removed) => self.remove(client, from).await?,
            None => Change::default(),
        };
        self.conclude(client, change.expect(from, revision), false).await?;
        self.commit_as_node(receipts).await
    }

    fn share_camera_folder(&self, one: &str, other: &str) -> Result<bool> {
        let cameras = self.cameras(&self.realm.local_view())?;
        Ok(cameras.of(one).zip(cameras.of(other)).is_some_and(|(one, other)| one.id == other.id))
    }
}

/// Whether a client may really delete `file`. An empty folder may be an album that somebody has just made.
fn is_scratch(file: &Found) -> bool {
    match file.path.strip_suffix('/') {
        Some(folder) => is_transient(folder),
        None => !is_memorable(&file.path, &file.record),
    }
}

impl Memory<'_> {
    fn seen(&self, client: &SyncClient, path: &str) -> Result<Seen> {
        let Some(name) = self.name(client, path)? else { return Ok(Seen::Actual) };
        let Some(receipt) = name.receipt else { return Ok(Seen::Deleted) };
        if self.is_due(path, &receipt)? {
            let capsule = receipt.unfinished().show(path);
            return Ok(Seen::Sent(Box::new(Sent { capsule, file: None })));
        }
        let mut file = None;
        for place in receipt.stored.as_deref().into_iter().chain([path]) {
            let found = self.capsules.find(self.view, place)?;
            file = found.filter(|it| it.is_upload_of(&receipt.hash)).or(file);
        }
        Ok(Seen::Sent(Box::new(Sent { capsule: receipt.show(path), file })))
    }

    fn deletion(&self, client: &SyncClient, path: &str) -> Result<Deletion> {
        let actual = self.capsules.find(self.view, path)?;
        let meant = match self.seen(client, path)? {
            Seen::Actual => actual.clone(),
            Seen::Deleted => None,
            Seen::Sent(sent) => sent.file,
        };
        let mut removed = None;
        if let Some(file) = meant
            && (is_scratch(&file) || self.was_copied(client, &file)?)
        {
            removed = Some(file.path);
        }
        let Some(kept) = actual.filter(|_| removed.as_deref() != Some(path)) else {
            return Ok(Deletion { removed, receipts: self.forget_name(client, path)? });
        };
        // Nobody knows who sent a file that is older than the camera folder.
        if let Some(camera) = self.home(client, path)?
            && kept.revision > camera.since
            && self.client(camera, &client.identity())?.is_none()
        {
            return Err(Error::denied(format!(
                "file {path} is in a camera folder, where sync tools delete nothing; use the page or `althing file rm`"
            )));
        }
        Ok(Deletion { removed, receipts: self.hide(client, path)? })
    }

    fn hide(&self, client: &SyncClient, path: &str) -> Result<Change> {
        let spelled = self.name(client, path)?.and_then(|name| name.spelled);
        self.write_name(client, &Name { spelled, ..Name::new(path, None) })
    }

    /// `actual` is the real file at `from`, which need not be the one that the client means.
    fn renaming(
        &self,
        client: &SyncClient,
        from: &str,
        actual: Option<Found>,
        to: &str,
    ) -> Result<Renaming> {
        let receipt = match (self.name(client, from)?, &actual) {
            (Some(name), _) => name.receipt,
            (None, Some(file)) if self.may_know(client, from)? => {
                Some(NameReceipt { stored: Some(from.into()), ..NameReceipt::of(&file.record) })
            }
            (None, _) => None,
        };
        let receipt = receipt.ok_or_else(|| {
            Error::not_found(format!("file {from} is not there to rename; upload it as {to}"))
        })?;
        if let Some(file) = actual.as_ref().filter(|it| it.is_upload_of(&receipt.hash))
            && let Some(verdict) = self.judge_rename(client, file, to, &receipt.hash)?
        {
            let receipts = self
                .forget_name(client, from)?
                .and(self.claim_directory(client, to)?)
                .and(self.content_receipt(client.person(), to, &file.record, &verdict)?)
                .and(self.name_receipt(client, Name::new(to, Some(receipt)), &verdict)?);
            return Ok(Renaming { verdict: Some(verdict), receipts });
        }
        let old = match actual {
            Some(_) => self.hide(client, from)?,
            None => self.forget_name(client, from)?,
        };
        let new = self.write_name(client, &Name::new(to, Some(receipt)))?;
        Ok(Renaming { verdict: None, receipts: old.and(new) })
    }

    /// Returns `None` if the file stays where it is.
    fn judge_rename(
        &self,
        client: &SyncClient,
        file: &Found,
        to: &str,
        hash: &str,
    ) -> Result<Option<Verdict>> {
        let verdict = if !is_memorable(&file.path, &file.record) {
            self.judge(client, client.person(), to, hash)?
        } else if is_transient(to) {
            // Android deletes a photo by renaming it to `.trashed-…`, and litter has no protection.
            return Ok(None);
        } else {
            Verdict::Store(self.slot(to, hash)?)
        };
        Ok(Some(verdict).filter(|it| it.path() != Some(file.path())))
    }
}
