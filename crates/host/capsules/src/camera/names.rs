//! Receipts by name. Each sync client has its own, since two phones may both send an `IMG_0001.JPG`.

use super::{
    SyncClient,
    clients::Identity,
    contents::{Verdict, is_transient},
    folders::{Camera, Memory},
    naming,
};
use crate::{Capsule, Change, Measure, record::Record, sealed};
use althing_context::records;
use althing_protocol::Result;
use althing_realm::kv;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// What a sync client believes to be at a path.
#[derive(Serialize, Deserialize)]
pub(super) struct Name {
    pub(super) path: String,
    /// The path in the client's Unicode form.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) spelled: Option<String>,
    /// `None` if the client has deleted the file, which the folder keeps.
    pub(super) receipt: Option<NameReceipt>,
}

impl records::Record for Name {
    const NOUN: &str = "receipt of a camera folder";
    const VERSION: u32 = 1;
}

impl Name {
    pub(super) fn new(path: &str, receipt: Option<NameReceipt>) -> Self {
        Self { path: path.into(), spelled: None, receipt }
    }

    pub(super) fn shown(&self) -> &str {
        self.spelled.as_ref().unwrap_or(&self.path)
    }
}

/// An upload as the client sent it.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct NameReceipt {
    pub(super) size: u64,
    pub(super) hash: String,
    pub(super) etag: String,
    pub(super) content_type: String,
    pub(super) metadata: BTreeMap<String, String>,
    pub(super) modified_us: u64,
    /// Where the folder had the content at that time.
    pub(super) stored: Option<String>,
}

impl NameReceipt {
    pub(super) fn of(record: &Record) -> Self {
        let details = &record.details;
        Self {
            size: record.size(),
            hash: record.sent_hash().into(),
            etag: details.sent.as_ref().map_or(&details.etag, |(_, etag)| etag).clone(),
            content_type: details.content_type.clone(),
            metadata: details.metadata.clone(),
            modified_us: details.modified_us,
            stored: None,
        }
    }

    /// Makes the client send the file again. If the name vanished, an app that syncs both ways would delete its copy.
    pub(super) fn unfinished(self) -> Self {
        Self {
            size: self.size / 2,
            hash: "0".repeat(64),
            etag: "0".repeat(32),
            metadata: BTreeMap::new(),
            modified_us: 0,
            ..self
        }
    }

    /// Describes the upload as if it were a file at `path`.
    pub(super) fn show(self, path: &str) -> Capsule {
        Capsule {
            path: path.into(),
            id: uuid::Uuid::nil().to_string(),
            size: self.size,
            hash: Some(self.hash),
            content_type: self.content_type,
            metadata: self.metadata,
            modified_us: self.modified_us,
            revision: 0,
            encrypted: false,
            policy: None,
            transforms: Vec::new(),
            result: Some(Measure { size: self.size, etag: self.etag }),
            failure: None,
            notes: serde_json::Value::Null,
        }
    }
}

impl Memory<'_> {
    /// The prefix of a client's names in `camera`.
    pub(super) fn names_prefix(&self, camera: &Camera, client: &Identity) -> String {
        format!("{}names/{}/", camera.base(), self.client_id(camera, client))
    }

    fn name_key(&self, camera: &Camera, client: &SyncClient, path: &str) -> String {
        self.names_prefix(camera, &client.identity()) + &naming::segment(&self.keys, path)
    }

    pub(super) fn name(&self, client: &SyncClient, path: &str) -> Result<Option<Name>> {
        let Some(camera) = self.home(client, path)? else { return Ok(None) };
        sealed::get(self.view, &self.keys, &self.name_key(camera, client, path))
    }

    /// Also checks the client in. Listings rely on that to notice the new name.
    pub(super) fn write_name(&self, client: &SyncClient, name: &Name) -> Result<Change> {
        let Some(camera) = self.home(client, &name.path)? else { return Ok(Change::default()) };
        let written = sealed::put(&self.keys, &self.name_key(camera, client, &name.path), name)?;
        Ok(written.and(self.check_in(camera, client)?))
    }

    /// Builds the change after which the client sees whatever really is at `path`.
    pub(super) fn forget_name(&self, client: &SyncClient, path: &str) -> Result<Change> {
        match self.home(client, path)?.map(|camera| self.name_key(camera, client, path)) {
            Some(key) if kv::revision(self.view, &key)? > 0 => Ok(Change::default().delete(&key)),
            _ => Ok(Change::default()),
        }
    }

    /// Builds the change that records an upload. Commit it only after the file.
    pub(super) fn name_receipt(
        &self,
        client: &SyncClient,
        mut name: Name,
        verdict: &Verdict,
    ) -> Result<Change> {
        let is_plain_file = verdict.path() == Some(name.path.as_str()) && is_transient(&name.path);
        match &mut name.receipt {
            Some(receipt) if receipt.size > 0 && !is_plain_file => {
                receipt.stored = verdict.path().map(str::to_owned);
                self.write_name(client, &name)
            }
            _ => self.forget_name(client, &name.path),
        }
    }
}
