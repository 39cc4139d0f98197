//! Commits the upload of a person or a phone, on any route, so that none bypasses a camera folder.

use super::{
    LeftOut, SyncClient,
    contents::{Slot, Verdict, is_memorable, is_transient},
    folders::Memory,
    names::{Name, NameReceipt},
};
use crate::{
    Capsules, Change, Concluded, Found,
    access::{may, need},
    attached,
    record::Record,
    target::Target,
    trash::tidied,
};
use althing_operations::Context;
use althing_protocol::{Error, PublicKey, Result};
use althing_realm::Freshness;
use futures::{FutureExt, future::BoxFuture};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Who sends an upload.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Sender {
    /// Sees the real files, and must be told if the upload was left out.
    #[default]
    Person,
    /// Sees the real files too, but cannot be told of another name. It would take the file at the requested path for
    /// its own, and rclone deletes that one if the size is wrong.
    Drive,
    /// Sees the upload under its name from now on, whatever becomes of it.
    SyncClient {
        /// As in [`SyncClient::new`].
        device: Option<String>,
        /// The path in the client's Unicode form, if listings must show that one.
        spelled: Option<String>,
    },
}

/// How to commit an upload.
#[derive(Clone, Debug, Default)]
pub struct Delivery {
    /// Who sends it.
    pub sender: Sender,
    /// Leave a photo out, in any folder, if the sender has hidden, deleted or moved the same one.
    pub once: bool,
    /// Store it even if it would be left out.
    pub again: bool,
    /// The revision that the path must have. A person who names a file's revision edits that file, and so replaces it
    /// in a camera folder too.
    pub if_revision: Option<u64>,
    /// Return the transaction for the client to sign.
    pub client_signs: bool,
}

/// What became of an upload.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct Delivered {
    /// Set if the upload was not stored, because the realm has received it before.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub left_out: Option<LeftOut>,
    /// Where the file is, if that is not the requested path.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// The result of the transaction.
    #[serde(flatten)]
    pub change: Concluded,
}

impl Delivered {
    /// For routes whose answer cannot say that an upload to `wanted` was left out.
    ///
    /// # Errors
    /// `conflict` if it was left out, unless that very path has it.
    pub fn require_stored(self, wanted: &str) -> Result<Concluded> {
        let reason = match (self.left_out, self.path) {
            (None, _) | (Some(LeftOut::Present), None) => return Ok(self.change),
            (Some(LeftOut::Present), Some(path)) => format!("has it already, as {path}"),
            (Some(LeftOut::Removed), _) => {
                "leaves it out, because it was moved, hidden or deleted".into()
            }
        };
        Err(Error::conflict(format!(
            "file {wanted} was not stored: its camera folder {reason}; to add it anyway, use `althing file put --again`"
        )))
    }
}

/// An upload that may be left out.
struct Arrival {
    context: Context,
    delivery: Delivery,
    target: Target,
    record: Record,
    sent_bytes: u64,
}

struct Plan {
    verdict: Verdict,
    /// The copy for whose sake the upload is left out.
    kept: Option<Found>,
    /// Whether the caller may learn the verdict.
    is_told: bool,
    /// Removes the empty file with which the client announced an upload that is left out.
    cleanup: Change,
    receipts: Change,
}

impl Capsules {
    /// Concludes `change`, which comes from [`seal`](Self::seal) or a copy, unless its file is left out.
    ///
    /// # Errors
    /// As [`commit`](Self::commit).
    pub async fn deliver(
        self: &Arc<Self>,
        context: &Context,
        change: Change,
        delivery: Delivery,
    ) -> Result<Delivered> {
        let path = change.target.as_ref().ok_or_else(no_record)?.path.clone();
        // A worker prepares writes that it may not read, and a missing transaction would tell it of a receipt.
        let only_prepares = delivery.client_signs && !may(context, "get", &path);
        if delivery.once
            && let Some(left_out) =
                self.leave_out_tidied(context, &change, &delivery).boxed().await?
        {
            return Ok(left_out);
        }
        if !path.is_folder_marker() && !only_prepares && self.is_in_camera_folder(&path)? {
            return self.deliver_to_camera(context, change, delivery).await;
        }
        let change = change.expect(&path, delivery.if_revision);
        let change = self.conclude(context, change, delivery.client_signs).await?;
        Ok(Delivered { change, ..Delivered::default() })
    }

    /// Returns the answer to an upload of a photo that its sender has tidied away.
    async fn leave_out_tidied(
        self: &Arc<Self>,
        context: &Context,
        change: &Change,
        delivery: &Delivery,
    ) -> Result<Option<Delivered>> {
        let Arrival { context, target, record, .. } =
            Arrival::of(context.clone(), change, delivery.clone())?;
        // The photo may have been hidden a moment ago, on another node.
        self.trash.catch_up(Freshness::Linearizable).await?;
        if delivery.again {
            let forgetting = self.inspect(Freshness::Local, move |_, view| {
                tidied::forget(view, &target.keys, &context.caller.key, record.sent_hash())
            });
            return self.commit_as_node(forgetting.await?).await.map(|()| None);
        }
        let found = self.inspect(Freshness::Local, move |this, view| {
            this.tidied(view, &target.keys, &context, &target.path, record.sent_hash())
        });
        let left_out = Some(LeftOut::Removed);
        Ok(found.await?.map(|it| Delivered { left_out, path: it.path, ..Delivered::default() }))
    }

    /// Boxed, to keep it out of the future of every put.
    fn deliver_to_camera(
        self: &Arc<Self>,
        context: &Context,
        change: Change,
        delivery: Delivery,
    ) -> BoxFuture<'_, Result<Delivered>> {
        let context = context.clone();
        let delivered = async move {
            let arrival = Arc::new(Arrival::of(context, &change, delivery)?);
            // A file that came by another way gets its receipt when it leaves, which may be a moment ago.
            self.trash.fill(Freshness::Linearizable).await?;
            self.records.catch_up(Freshness::Local).await?;
            let planned = Arc::clone(&arrival);
            let mut plan = self.recall(Freshness::Local, move |it| planned.plan(it, None)).await?;
            // With dedupe, receiving the upload has already put lost chunks back.
            if let Some(kept) = plan.kept.take()
                && !self.is_readable(&kept).await?
            {
                let planned = Arc::clone(&arrival);
                plan =
                    self.recall(Freshness::Local, move |it| planned.plan(it, Some(&kept))).await?;
            }
            arrival.commit(self, change, plan).await
        };
        delivered.boxed()
    }

    /// Predicts what a camera folder would do with the content `hash` at `path`.
    pub(crate) async fn predict_delivery(
        self: &Arc<Self>,
        context: &Context,
        path: String,
        hash: String,
    ) -> Result<Option<LeftOut>> {
        self.realm.view(context.read).await?;
        if is_transient(&path) || !self.is_in_camera_folder(&path)? {
            return Ok(None);
        }
        let context = context.clone();
        let predicted = self.recall(Freshness::Local, move |memory| {
            if !memory.may_know(&context, &path)? {
                return Ok(None);
            }
            let verdict = memory.judge(&context, Some(context.caller.key), &path, &hash)?;
            let kept = memory.kept_copy(&path, &hash, &verdict)?;
            let is_lost = kept.is_some_and(|file| memory.capsules.is_lost(&file));
            Ok(verdict.left_out().filter(|_| !is_lost))
        });
        predicted.await
    }
}

fn no_record() -> Error {
    Error::internal("upload: the change has no record")
}

impl Arrival {
    fn of(context: Context, change: &Change, delivery: Delivery) -> Result<Self> {
        let target = change.target.as_deref().ok_or_else(no_record)?.clone();
        let value = change.txn.writes.get(target.path.as_str()).and_then(Option::as_ref);
        let value = value.ok_or_else(no_record)?;
        let record = Record::open(&target.keys, target.path.as_bytes(), value)?;
        let record = record.ok_or_else(no_record)?;
        let sent_bytes = change.sent_bytes.unwrap_or_else(|| record.size());
        Ok(Self { context, delivery, target, record, sent_bytes })
    }

    fn person(&self) -> Option<PublicKey> {
        match &self.delivery.sender {
            Sender::Person | Sender::Drive => Some(self.context.caller.key),
            Sender::SyncClient { device, .. } => {
                SyncClient::new(&self.context, device.as_deref()).person()
            }
        }
    }

    fn plan(&self, memory: &Memory<'_>, lost: Option<&Found>) -> Result<Plan> {
        let wanted = self.target.path.as_str();
        let mut verdict = match self.delivery.sender {
            Sender::Person | Sender::Drive => self.judge_for_person(memory)?,
            Sender::SyncClient { .. } => self.judge_for_sync_client(memory)?,
        };
        if let Some(lost) = lost {
            verdict = Verdict::Store(memory.slot_for_lost(wanted, lost, &verdict)?);
        }
        if let Verdict::Store(slot) = &verdict
            && slot.path != wanted
            && self.delivery.sender == Sender::Drive
        {
            return Err(Error::conflict(format!(
                "file {wanted} was not stored: a camera folder replaces no file; choose another name, or use \
                 `althing file put`, which keeps both there"
            )));
        }
        let kept = memory.kept_copy(wanted, self.record.sent_hash(), &verdict)?;
        let mut receipts = memory.content_receipt(self.person(), wanted, &self.record, &verdict)?;
        if let Sender::SyncClient { device, spelled } = &self.delivery.sender {
            let client = SyncClient::new(&self.context, device.as_deref());
            let receipt = NameReceipt { size: self.sent_bytes, ..NameReceipt::of(&self.record) };
            let name = Name { spelled: spelled.clone(), ..Name::new(wanted, Some(receipt)) };
            receipts = receipts.and(memory.name_receipt(&client, name, &verdict)?);
            // A copy on purpose is tidying, and no backup.
            if !self.delivery.again {
                receipts = receipts.and(memory.claim_directory(&client, wanted)?);
            }
            if self.sent_bytes > 0 {
                receipts = receipts.and(memory.end_failure(&client, wanted)?);
            }
        }
        let is_told = may(&self.context, "get", wanted);
        Ok(Plan { verdict, kept, is_told, cleanup: self.cleanup(memory)?, receipts })
    }

    fn judge(&self, memory: &Memory<'_>) -> Result<Verdict> {
        let hash = self.record.sent_hash();
        // A person who may not read cannot be told that the upload was left out.
        let is_plain = !matches!(self.delivery.sender, Sender::SyncClient { .. })
            && (is_transient(&self.target.path) || !may(&self.context, "get", &self.target.path));
        if self.delivery.again || is_plain || self.record.size() == 0 {
            return memory.slot(&self.target.path, hash).map(Verdict::Store);
        }
        memory.judge(&self.context, self.person(), &self.target.path, hash)
    }

    fn judge_for_person(&self, memory: &Memory<'_>) -> Result<Verdict> {
        let path = self.target.path.to_string();
        let verdict = self.judge(memory)?;
        let Some(revision) = self.delivery.if_revision else { return Ok(verdict) };
        let present = memory.capsules.find(memory.view, &path)?;
        let is_edit = revision > 0 && present.is_none_or(|it| is_memorable(&path, &it.record));
        if is_edit || verdict.left_out().is_none() {
            return Ok(Verdict::Store(Slot { path, revision }));
        }
        Ok(verdict)
    }

    fn judge_for_sync_client(&self, memory: &Memory<'_>) -> Result<Verdict> {
        let verdict = self.judge(memory)?;
        // An empty put only announces the real one, so it is not worth a numbered name.
        if self.record.size() == 0 && verdict.path() != Some(self.target.path.as_str()) {
            return Ok(Verdict::Removed);
        }
        Ok(verdict)
    }

    fn cleanup(&self, memory: &Memory<'_>) -> Result<Change> {
        let path = self.target.path.as_str();
        let is_allowed = ["get", "delete"].iter().all(|method| may(&self.context, method, path));
        match memory.capsules.find(memory.view, path)? {
            Some(file) if is_allowed && file.record.size() == 0 => {
                let removal = attached::removal(memory.view, path)?.delete(path);
                Ok(removal.expect(path, Some(file.revision)))
            }
            _ => Ok(Change::default()),
        }
    }

    async fn commit(
        &self,
        capsules: &Arc<Capsules>,
        upload: Change,
        plan: Plan,
    ) -> Result<Delivered> {
        let Self { context, delivery, target, .. } = self;
        let Plan { verdict, is_told, cleanup, receipts, .. } = plan;
        if delivery.if_revision.is_some() {
            // The condition would need this grant, and the answer must not depend on the verdict.
            context.allow(&need("get", &target.path)).await?;
        }
        let change = match &verdict {
            Verdict::Store(slot) => self.place(capsules, upload, slot).await?,
            Verdict::Present(_) | Verdict::Removed => cleanup,
        };
        let mut change = capsules.conclude(context, change, delivery.client_signs).await?;
        // A client that signs may never commit the file.
        if !delivery.client_signs {
            capsules.commit_as_node(receipts).await?;
        }
        if !is_told {
            change.index =
                Some(capsules.realm.view(Freshness::Linearizable).await?.applied().index);
            return Ok(Delivered { change, ..Delivered::default() });
        }
        let path = verdict.path().filter(|path| *path != target.path.as_str()).map(str::to_owned);
        Ok(Delivered { left_out: verdict.left_out(), path, change })
    }

    /// Redirects `upload` to `slot`.
    async fn place(&self, capsules: &Capsules, mut upload: Change, slot: &Slot) -> Result<Change> {
        let wanted = &self.target;
        if slot.path != wanted.path.as_str() {
            let beside = capsules.target(&self.context, &slot.path, false).await?;
            if beside.rule.prefix != wanted.rule.prefix {
                return Err(Error::conflict(format!(
                    "{} is taken, and {} has another policy; choose another name",
                    wanted.path, beside.path
                )));
            }
            upload.txn.writes.remove(wanted.path.as_str());
            // It is no next version of the file that it goes beside.
            let mut record = self.record.clone();
            record.details.identity = None;
            upload = upload.put(&slot.path, record.seal(&beside.keys, &slot.path)?);
        }
        // A condition needs a grant to read.
        let revision = may(&self.context, "get", &slot.path).then_some(slot.revision);
        Ok(upload.expect(&slot.path, revision))
    }
}
