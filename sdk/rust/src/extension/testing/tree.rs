//! The mock's in-memory tree and operation dispatch.

use super::{error, household::record};
use crate::{
    Kind, Result,
    extension::{Change, ChangeKind, Entry, Operation, ops},
};
use serde::{Serialize, de::DeserializeOwned};
use serde_json::Value;
use std::collections::BTreeMap;
use uuid::Uuid;

/// The clock starts at 2026-01-01, and each action takes a millisecond.
const START_US: u64 = 1_767_225_600_000_000;

#[derive(Default)]
pub(super) struct Tree {
    pub(super) files: BTreeMap<String, File>,
    /// Pending uploads, keyed by path and upload name.
    pub(super) uploads: BTreeMap<(String, String), Vec<u8>>,
    /// Published events, as (topic, payload) pairs.
    pub(super) published: Vec<(String, Value)>,
    pub(super) notices: Vec<ops::Notify>,
    pub(super) mqtt_messages: Vec<ops::PublishMqtt>,
    pub(super) demands: Vec<ops::Demand>,
    /// The number of actions so far.
    pub(super) index: u64,
    /// The caller of the running operation.
    pub(super) writer: String,
    /// Changes made by the current operation.
    changes: Vec<Change>,
}

#[derive(Default)]
pub(super) struct File {
    /// An empty name or type stands for the default.
    pub(super) entry: Entry,
    pub(super) created: u64,
    pub(super) bytes: Vec<u8>,
    /// Sidecar data and timestamp, keyed by writer and name.
    pub(super) sidecars: BTreeMap<(String, String), (Vec<u8>, u64)>,
}

impl Tree {
    pub(super) fn run(
        &mut self,
        writer: &str,
        method: &str,
        input: Value,
    ) -> Result<(Value, Vec<Change>)> {
        self.writer = writer.into();
        self.index += u64::from(method.starts_with("action:"));
        let output = match method {
            ops::CreateEntry::NAME => self.typed(input, Self::create),
            ops::UpdateMetadata::NAME => self.typed(input, Self::update),
            ops::MoveEntry::NAME => self.typed(input, Self::rename),
            ops::DeleteEntry::NAME => self.typed(input, Self::delete),
            ops::GetEntry::NAME => self.typed(input, Self::get),
            ops::ListEntries::NAME => self.typed(input, Self::list),
            ops::Search::NAME => self.typed(input, Self::search),
            ops::WriteSidecar::NAME => self.typed(input, Self::write_sidecar),
            ops::ReadSidecar::NAME => self.typed(input, Self::read_sidecar),
            ops::ListSidecars::NAME => self.typed(input, Self::list_sidecars),
            ops::Append::NAME => self.typed(input, Self::append),
            ops::PutCapsule::NAME => self.typed(input, Self::put_capsule),
            ops::ReadCapsule::NAME => self.typed(input, Self::read_capsule),
            ops::KvGet::NAME => self.typed(input, Self::kv_get),
            ops::KvList::NAME => self.typed(input, Self::kv_list),
            ops::KvPut::NAME => self.typed(input, Self::kv_put),
            ops::KvDelete::NAME => self.typed(input, Self::kv_delete),
            ops::Publish::NAME => self.typed(input, Self::publish),
            ops::Notify::NAME => record(&mut self.notices, input),
            ops::PublishMqtt::NAME => record(&mut self.mqtt_messages, input),
            ops::Demand::NAME => record(&mut self.demands, input),
            // Avoid `not-found`, which the extension would treat as a deleted entry, letting the test pass.
            _ => Err(error(
                Kind::Internal,
                format!("{method}: is not in the mock; use MockHost::answer"),
            )),
        };
        Ok((output?, std::mem::take(&mut self.changes)))
    }

    fn publish(&mut self, input: ops::Publish) -> Result<ops::EventLogged> {
        self.published.push((input.topic, input.payload.unwrap_or_default()));
        Ok(ops::EventLogged { index: self.index })
    }

    fn typed<O>(
        &mut self,
        input: Value,
        run: fn(&mut Self, O) -> Result<O::Output>,
    ) -> Result<Value>
    where
        O: Operation<Output: Serialize> + DeserializeOwned,
    {
        Ok(serde_json::to_value(run(self, serde_json::from_value(input)?)?)?)
    }

    pub(super) fn now_us(&self) -> u64 {
        START_US + self.index * 1_000
    }

    /// The file with this UUID or path.
    pub(super) fn find(&mut self, entry: &str) -> Result<&mut File> {
        let file = match entry.parse::<uuid::fmt::Hyphenated>().map(Uuid::from) {
            Ok(id) => self.files.values_mut().find(|file| file.entry.id == id),
            Err(_) => self.files.get_mut(&rooted(entry)),
        };
        file.ok_or_else(|| error(Kind::NotFound, format!("entry {entry}: does not exist")))
    }

    /// Writes `bytes` to `path`, as a capsule if a media type is given.
    pub(super) fn write(
        &mut self,
        path: &str,
        bytes: Vec<u8>,
        content_type: Option<String>,
    ) -> ops::Changed {
        let (index, now_us) = (self.index, self.now_us());
        let file = self.files.entry(path.into()).or_insert_with(|| File {
            entry: Entry { id: Uuid::from_u128(index.into()), ..Entry::default() },
            created: index,
            ..File::default()
        });
        file.entry = Entry {
            path: path.into(),
            size: bytes.len() as u64,
            hash: blake3::hash(&bytes).to_string(),
            revision: index,
            modified_us: content_type.is_some().then_some(now_us),
            content_type,
            ..std::mem::take(&mut file.entry)
        };
        file.bytes = bytes;
        let entry = file.show();
        self.note(entry, ChangeKind::Written, None)
    }

    pub(super) fn remove(&mut self, path: &str) -> Option<File> {
        let file = self.files.remove(path)?;
        self.note(file.show(), ChangeKind::Deleted, None);
        Some(file)
    }

    /// Records a change. Keys without a leading slash are outside the tree and produce no events.
    pub(super) fn note(
        &mut self,
        entry: Entry,
        kind: ChangeKind,
        sidecar: Option<String>,
    ) -> ops::Changed {
        let (Entry { id, path, .. }, index, writer) = (entry, self.index, self.writer.clone());
        if path.starts_with('/') {
            self.changes.push(Change {
                id: Some(id),
                path: path.clone(),
                kind,
                writer,
                index,
                sidecar,
            });
        }
        ops::Changed { id, path, index }
    }
}

impl File {
    pub(super) fn show(&self) -> Entry {
        let mut entry = self.entry.clone();
        if entry.name.is_empty() {
            entry.name = entry.path.rsplit('/').next().unwrap_or_default().into();
        }
        if entry.entry_type.is_empty() {
            entry.entry_type = if entry.content_type.is_some() { "file" } else { "value" }.into();
        }
        entry
    }
}

pub(super) fn check_revision(revision: u64, expected: Option<u64>) -> Result<()> {
    match expected.filter(|expected| *expected != revision) {
        Some(expected) => {
            Err(error(Kind::Conflict, format!("entry: has revision {revision}, not {expected}")))
        }
        None => Ok(()),
    }
}

pub(super) fn rooted(path: &str) -> String {
    format!("/{}", path.strip_prefix('/').unwrap_or(path))
}

/// `path` with a slash at each end.
pub(super) fn folder(path: &str) -> String {
    format!("{}/", rooted(path).trim_end_matches('/'))
}

/// Validates the page size, which defaults to 100.
pub(super) fn page_length(limit: Option<u64>) -> Result<usize> {
    match limit.unwrap_or(100) {
        limit @ 1..=1_000 => Ok(limit as usize),
        limit => Err(error(Kind::Invalid, format!("limit {limit}: use 1 to 1000"))),
    }
}
