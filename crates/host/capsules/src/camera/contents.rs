//! Receipts by content, which decide whether an upload is new.

use super::{
    folders::{Camera, Cameras, Memory},
    naming,
};
use crate::{
    Change, FilePath, Rule,
    access::{GET_RAW, may},
    path,
    record::Record,
    sealed,
    trash::tidied::Tidying,
};
use althing_context::records;
use althing_keys::Keys;
use althing_media_kinds::{MediaKind, is_clutter, litter::Litter};
use althing_operations::Context;
use althing_protocol::{Error, PublicKey, Result};
use althing_realm::{View, kv};
use althing_transforms::Trigger;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The highest number that is tried for a taken name. Some apps call every photo `image.jpg`, so a hash comes next.
const NUMBER_MAX: usize = 100;
const TEMPORARY_ENDINGS: [&str; 6] =
    [".filepart", ".part", ".partial", ".tacitpart", ".temp", ".upload"];

/// Why an upload was not stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum LeftOut {
    /// The folder has this file already.
    Present,
    /// The file has been moved, hidden or deleted. The realm may have no copy.
    Removed,
}

/// Whether `path` names litter or an unfinished upload. A camera folder neither remembers nor protects those.
pub fn is_transient(path: &str) -> bool {
    let name = path::name(path).to_lowercase();
    name.starts_with('.')
        || is_clutter(path)
        || Litter::of(path).is_some()
        || TEMPORARY_ENDINGS.iter().any(|ending| name.ends_with(ending))
}

pub(super) fn is_memorable(path: &str, record: &Record) -> bool {
    record.size() > 0 && !is_transient(path)
}

#[derive(PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ContentReceipt {
    /// Where the file was stored.
    pub(super) path: String,
    pub(super) id: uuid::Uuid,
    pub(super) hash: String,
    /// Whether somebody has asked for the deleted file to be sent again.
    pub(super) is_wanted: bool,
    /// The keys of the people who have sent it. Empty if they are not known, and then it counts as everybody's.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) senders: BTreeSet<String>,
}

impl ContentReceipt {
    pub(super) fn new(path: &str, record: &Record) -> Self {
        Self {
            path: path.into(),
            id: record.details.id,
            hash: record.sent_hash().into(),
            is_wanted: false,
            senders: BTreeSet::new(),
        }
    }

    fn may_be_from(&self, person: Option<PublicKey>) -> bool {
        self.senders.is_empty() || person.is_none_or(|key| self.senders.contains(&key.to_string()))
    }
}

impl records::Record for ContentReceipt {
    const NOUN: &str = "receipt of a camera folder";
    const VERSION: u32 = 1;
}

impl Camera {
    pub(super) fn content_key(&self, keys: &Keys, hash: &str, path: Option<&str>) -> String {
        let identity = format!("{} {hash} {}", self.id, path.unwrap_or_default());
        format!("{}contents/{}", self.base(), naming::segment(keys, &identity))
    }
}

impl Cameras {
    /// Phones rename photos, so any name counts for those. Other files, like two photos' equal sidecars, are known by
    /// their path too.
    fn receipt_key(&self, keys: &Keys, path: &str, record: &Record) -> Option<String> {
        let camera = self.of(path).filter(|_| is_memorable(path, record))?;
        let is_media = MediaKind::of(path, &record.details.content_type).is_some();
        Some(camera.content_key(keys, record.sent_hash(), (!is_media).then_some(path)))
    }

    /// Builds the receipt for a file that is or was at `path`, if it needs one and has none. Blocks.
    pub(crate) fn adopt(
        &self,
        view: &View,
        keys: &Keys,
        path: &str,
        record: &Record,
    ) -> Result<Change> {
        match self.receipt_key(keys, path, record) {
            Some(key) if kv::revision(view, &key)? == 0 => {
                sealed::put(keys, &key, &ContentReceipt::new(path, record))
            }
            _ => Ok(Change::default()),
        }
    }
}

/// What becomes of a file that arrives in a camera folder.
pub(super) enum Verdict {
    Store(Slot),
    /// The same content is at this path.
    Present(String),
    Removed,
}

/// A path that can be written without losing a file, as long as it has this revision.
pub(super) struct Slot {
    pub(super) path: String,
    pub(super) revision: u64,
}

impl Verdict {
    /// Where the content is afterwards.
    pub(super) fn path(&self) -> Option<&str> {
        match self {
            Self::Store(Slot { path, .. }) | Self::Present(path) => Some(path),
            Self::Removed => None,
        }
    }

    pub(super) fn left_out(&self) -> Option<LeftOut> {
        match self {
            Self::Store(_) => None,
            Self::Present(_) => Some(LeftOut::Present),
            Self::Removed => Some(LeftOut::Removed),
        }
    }
}

impl Memory<'_> {
    /// Builds the receipt for a file that was sent to `wanted`. Commit it only after the file.
    pub(super) fn content_receipt(
        &self,
        person: Option<PublicKey>,
        wanted: &str,
        record: &Record,
        verdict: &Verdict,
    ) -> Result<Change> {
        let Some(path) = verdict.path() else { return Ok(Change::default()) };
        let key_at = |path: &str| self.cameras.receipt_key(&self.keys, path, record);
        let Some(key) = key_at(wanted).or_else(|| key_at(path)) else {
            return Ok(Change::default());
        };
        let mut receipt = ContentReceipt::new(path, record);
        if verdict.left_out().is_some()
            && let Some(present) = self.capsules.find(self.view, path)?
        {
            receipt.id = present.record.details.id;
        }
        let known = sealed::get::<ContentReceipt>(self.view, &self.keys, &key)?;
        receipt.senders = known.as_ref().map(|known| known.senders.clone()).unwrap_or_default();
        match person {
            None => receipt.senders.clear(),
            Some(key) if known.as_ref().is_none_or(|known| !known.may_be_from(person)) => {
                receipt.senders.insert(key.to_string());
            }
            Some(_) => {}
        }
        if known.as_ref() == Some(&receipt) {
            return Ok(Change::default());
        }
        sealed::put(&self.keys, &key, &receipt)
    }

    /// Whether the caller may learn which content was at `path`. That would confirm a guess about a redacted file.
    pub(super) fn may_know(&self, context: &Context, path: &str) -> Result<bool> {
        let is_redacted = Rule::of(self.view, path)?.has(Trigger::OnRead);
        Ok(may(context, "get", path) && (!is_redacted || may(context, GET_RAW, path)))
    }

    /// Decides about the content `hash`, sent to `wanted`. `person` is the sender, if one is known.
    pub(super) fn judge(
        &self,
        context: &Context,
        person: Option<PublicKey>,
        wanted: &str,
        hash: &str,
    ) -> Result<Verdict> {
        let slot = self.slot(wanted, hash)?;
        if !is_transient(wanted) && self.holds(&slot.path, hash)? {
            return Ok(Verdict::Present(slot.path));
        }
        let tidied = self.capsules.tidied(self.view, &self.keys, context, wanted, hash)?;
        for receipt in self.content_receipts(wanted, hash)? {
            if self.is_awaited(&receipt)? {
                break;
            }
            // What arrived in somebody else's private subfolder is none of the caller's business.
            if !may(context, "get", &receipt.path) && may(context, "get", wanted) {
                continue;
            }
            if self.holds(&receipt.path, hash)? {
                return Ok(Verdict::Present(receipt.path));
            }
            // A person's first upload of a photo is not dropped because somebody else has removed theirs.
            if receipt.may_be_from(person) || tidied.is_some() {
                return Ok(Verdict::Removed);
            }
        }
        // A private camera folder is a backup, which takes every photo.
        if !self.is_private(wanted)? && tidied.is_some_and(|it| it.step == Tidying::Hidden) {
            return Ok(Verdict::Removed);
        }
        Ok(Verdict::Store(slot))
    }

    /// The receipts for this content, innermost first. A surrounding camera folder may have received it on its behalf.
    pub(super) fn content_receipts(&self, wanted: &str, hash: &str) -> Result<Vec<ContentReceipt>> {
        let mut receipts = Vec::new();
        let Some(innermost) = self.cameras.of(wanted) else { return Ok(receipts) };
        for camera in self.cameras.folders.iter().rev().filter(|it| it.contains(wanted)) {
            for path in [None, Some(wanted)] {
                let key = camera.content_key(&self.keys, hash, path);
                let receipt = sealed::get::<ContentReceipt>(self.view, &self.keys, &key)?;
                receipts.extend(receipt.filter(|it| innermost.contains(&it.path)));
            }
        }
        Ok(receipts)
    }

    pub(super) fn holds(&self, path: &str, hash: &str) -> Result<bool> {
        Ok(self.capsules.find(self.view, path)?.is_some_and(|file| file.is_upload_of(hash)))
    }

    /// Returns `wanted`, or a name beside it if a different file is there.
    pub(super) fn slot(&self, wanted: &str, hash: &str) -> Result<Slot> {
        let wanted = FilePath::parse(wanted)?;
        let (stem, extension) = wanted.split_extension();
        let marks = (2..=NUMBER_MAX).map(|it| it.to_string()).chain([format!("{hash:.16}")]);
        let beside = marks.map(|mark| format!("{stem} ({mark}){extension}"));
        for path in std::iter::once(wanted.to_string()).chain(beside) {
            let revision = kv::revision(self.view, &path)?;
            let is_free = match self.capsules.find(self.view, &path)? {
                Some(file) => file.is_upload_of(hash) || !is_memorable(&path, &file.record),
                None => revision == 0,
            };
            if is_free {
                return Ok(Slot { path, revision });
            }
        }
        Err(Error::conflict(format!("{wanted} is taken, also with numbers; choose another name")))
    }
}
