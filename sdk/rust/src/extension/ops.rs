//! Inputs and outputs of operations, for [`Client::send`](super::Client::send).
//!
//! Outputs pass over fields that a later node adds. End an input with `..Default::default()`, because a
//! later SDK may add fields.

// @generated from the registry's schemas: ALTHING_BLESS=1 cargo test --workspace --test sdk

use super::Operation;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use uuid::Uuid;

/// A value of the field `on_conflict`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum OnConflict {
    /// Fail with a `conflict` error.
    Fail,
    /// Add a numeric suffix, as in `new-2.eml`.
    Rename,
}

/// A value of the field `upload`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Upload {
    /// The name that the caller gave the upload.
    pub name: String,
    /// The number of bytes that were sent.
    pub size: u64,
}

/// Creates an entry at a free path. Its content is a capsule, which may be empty.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CreateEntry {
    /// The media type. Default: inferred from the file extension.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub content_type: Option<String>,
    /// The content, as text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data: Option<String>,
    /// The content, in base64.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data_base64: Option<String>,
    /// A type of the caller's choice. Default: `file`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub entry_type: Option<String>,
    /// Metadata fields, grouped by namespace.
    #[serde(default)]
    pub metadata: BTreeMap<String, BTreeMap<String, Value>>,
    /// The display name. Default: the last part of the path.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// What to do if the path exists. Default: `fail`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub on_conflict: Option<OnConflict>,
    /// The path. A leading slash is added if missing.
    pub path: String,
    /// The content, as an upload for `path`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub upload: Option<Upload>,
}

impl Operation for CreateEntry {
    const NAME: &'static str = "action:vdfs.create_entry.v1";
    type Output = Changed;
}

/// An entry after a change.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Changed {
    /// The UUID.
    pub id: Uuid,
    /// Index of the log entry that made the change.
    pub index: u64,
    /// The final path, which may have a numeric suffix added by `on_conflict`.
    pub path: String,
}

/// Sets and removes fields in one namespace of an entry's metadata.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct UpdateMetadata {
    /// The UUID or the path of the entry.
    pub entry: String,
    /// The fields to set. `null` removes a field.
    pub fields: BTreeMap<String, Value>,
    /// Write only if the entry's content is at this revision.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub if_revision: Option<u64>,
    /// The namespace. It is removed along with its last field.
    pub namespace: String,
    /// Remove all other fields of the namespace.
    #[serde(default)]
    pub replace: bool,
}

impl Operation for UpdateMetadata {
    const NAME: &'static str = "action:vdfs.update_metadata.v1";
    type Output = Changed;
}

/// Moves an entry to a free path, with its UUID, its metadata and its sidecars.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MoveEntry {
    /// The UUID or the path of the entry.
    pub entry: String,
    /// What to do if the destination exists. Default: `fail`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub on_conflict: Option<OnConflict>,
    /// The new path.
    pub to: String,
}

impl Operation for MoveEntry {
    const NAME: &'static str = "action:vdfs.move_entry.v1";
    type Output = Changed;
}

/// Deletes an entry, with its metadata and its sidecars.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DeleteEntry {
    /// The entry's UUID or path.
    pub entry: String,
}

impl Operation for DeleteEntry {
    const NAME: &'static str = "action:vdfs.delete_entry.v1";
    type Output = Changed;
}

/// Writes the caller's sidecar of this name. Sidecars of other writers are not changed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct WriteSidecar {
    /// The bytes, as text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data: Option<String>,
    /// The bytes, in base64.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data_base64: Option<String>,
    /// The UUID or the path of the entry.
    pub entry: String,
    /// Write only if the entry's content is at this revision.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub if_revision: Option<u64>,
    /// The sidecar's name.
    pub name: String,
    /// The content, as an upload to the entry's path plus `/.vdfs`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub upload: Option<Upload>,
}

impl Operation for WriteSidecar {
    const NAME: &'static str = "action:vdfs.write_sidecar.v1";
    type Output = Changed;
}

/// Describes an entry of the tree.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GetEntry {
    /// The entry's UUID or path.
    pub entry: String,
}

impl Operation for GetEntry {
    const NAME: &'static str = "query:vdfs.get_entry.v1";
    type Output = Entry;
}

/// A file or value in the tree, with its metadata.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Entry {
    /// The media type of a capsule. Absent for plain bytes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub content_type: Option<String>,
    /// The type set by the creator. Default: `file` for a capsule, `value` for plain bytes.
    pub entry_type: String,
    /// Identifies the bytes that a read returns.
    pub hash: String,
    /// The UUID, which is stable across content changes and `move_entry`.
    pub id: Uuid,
    /// Metadata fields, grouped by namespace.
    pub metadata: BTreeMap<String, BTreeMap<String, Value>>,
    /// The time at which a capsule was put, in microseconds since the Unix epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub modified_us: Option<u64>,
    /// The display name. Default: the last part of the path.
    pub name: String,
    /// The path.
    pub path: String,
    /// Index of the log entry that wrote the content.
    pub revision: u64,
    /// The content size in bytes.
    pub size: u64,
}

/// Lists the entries and folders in a folder, in order, a page at a time.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ListEntries {
    /// The `next` value of the previous page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub after: Option<String>,
    /// The maximum number of entries and folders to return, up to 1,000. Default: 100.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub limit: Option<u64>,
    /// The folder. Default: `/`.
    #[serde(default)]
    pub path: String,
    /// List the entries in subfolders instead of the subfolders themselves.
    #[serde(default)]
    pub recursive: bool,
}

impl Operation for ListEntries {
    const NAME: &'static str = "query:vdfs.list_entries.v1";
    type Output = EntryPage;
}

/// Entries and folders, each sorted by path.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct EntryPage {
    /// The entries.
    pub entries: Vec<Entry>,
    /// The folders, each with a trailing slash.
    pub folders: Vec<String>,
    /// The `after` value for the next page, if there is one. A short or empty page may have one, too.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// Finds entries below a folder by text, type and metadata, a page at a time.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Search {
    /// The `next` value of the previous page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub after: Option<String>,
    /// The required entry type.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub entry_type: Option<String>,
    /// The maximum number of entries to return, up to 1,000. Default: 100.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub limit: Option<u64>,
    /// Required metadata namespaces, each with field values that must match.
    #[serde(default)]
    pub metadata: BTreeMap<String, BTreeMap<String, Value>>,
    /// The folder to search, including subfolders. Default: `/`.
    #[serde(default)]
    pub path: String,
    /// Text to find in the name, path or metadata strings, ignoring case and Unicode normalisation.
    #[serde(default)]
    pub text: String,
}

impl Operation for Search {
    const NAME: &'static str = "query:vdfs.search.v1";
    type Output = EntryPage;
}

/// Reads a sidecar, a piece at a time.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReadSidecar {
    /// The UUID or the path of the entry.
    pub entry: String,
    /// The maximum number of bytes to return, up to 1 MiB, which is the default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub length: Option<u64>,
    /// The name of the sidecar.
    pub name: String,
    /// The byte offset to start at. Default: 0.
    #[serde(default)]
    pub offset: u64,
    /// `extension:NAME` or `key:HEX`. Default: the caller.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub writer: Option<String>,
}

impl Operation for ReadSidecar {
    const NAME: &'static str = "query:vdfs.read_sidecar.v1";
    type Output = Piece;
}

/// Data read from a capsule or sidecar.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Piece {
    /// The bytes, in base64.
    pub data_base64: String,
    /// Identifies the full content. If it differs between two reads, the content changed in between.
    pub hash: String,
    /// The `offset` for the next read, if more data follows.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<u64>,
}

/// Lists the sidecars of an entry, of all writers.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ListSidecars {
    /// The entry's UUID or path.
    pub entry: String,
}

impl Operation for ListSidecars {
    const NAME: &'static str = "query:vdfs.list_sidecars.v1";
    type Output = Sidecars;
}

/// A value of the field `sidecars`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Sidecar {
    /// The time of the write, in microseconds since the Unix epoch.
    pub modified_us: u64,
    /// The name chosen by the writer.
    pub name: String,
    /// The sidecar's storage key, for use with `althing kv del`.
    pub path: String,
    /// The number of bytes.
    pub size: u64,
    /// The writer: `extension:NAME` or `key:HEX`.
    pub writer: String,
}

/// The sidecars of an entry.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Sidecars {
    /// The sidecars, by writer and name.
    pub sidecars: Vec<Sidecar>,
}

/// Reads a piece of a file, after the transforms of its policy.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReadCapsule {
    /// The maximum number of bytes to return, up to 1 MiB, which is the default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub length: Option<u64>,
    /// The byte offset to start at. Default: 0.
    #[serde(default)]
    pub offset: u64,
    /// The path of the capsule.
    pub path: String,
}

impl Operation for ReadCapsule {
    const NAME: &'static str = "query:capsule.read.v1";
    type Output = Piece;
}

/// Adds a piece to an upload, as PUT /v1/capsules/PATH?upload=NAME does.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Append {
    /// The bytes, in base64.
    pub data_base64: String,
    /// The number of bytes already sent. The default, 0, restarts the upload.
    #[serde(default)]
    pub offset: u64,
    /// The destination path.
    pub path: String,
    /// An upload name chosen by the caller.
    pub upload: String,
}

impl Operation for Append {
    const NAME: &'static str = "action:capsule.append.v1";
    type Output = Uploaded;
}

/// The progress of an upload.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Uploaded {
    /// The number of bytes received so far, or 0 for an unknown upload.
    pub offset: u64,
}

/// Creates a file from the bytes sent with PUT /v1/capsules/PATH?upload=NAME.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PutCapsule {
    /// The media type. Default: detected from the content, or else from the file extension.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub content_type: Option<String>,
    /// Write only if the path is at this revision. Use 0 to require that it does not exist.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub if_revision: Option<u64>,
    /// User-defined metadata to store with the capsule.
    #[serde(default)]
    pub metadata: BTreeMap<String, String>,
    /// The upload's destination path.
    pub path: String,
    /// The number of bytes sent. Nothing is written if it differs from the number received.
    pub size: u64,
    /// The name of the upload.
    pub upload: String,
}

impl Operation for PutCapsule {
    const NAME: &'static str = "action:capsule.put.v1";
    type Output = Concluded;
}

/// The result of a change. One field is present, or none if there was nothing to change.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Concluded {
    /// Index of the entry that made the change.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub index: Option<u64>,
}

/// A value of the field `pages`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OcrPages {
    /// The first page to read. Default: 1.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub first: Option<u32>,
    /// The last page to read. If this is absent or beyond the end, OCR reads to the end.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last: Option<u32>,
}

/// Reads the text of a picture or PDF, in rows as printed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Ocr {
    /// The bytes, in base64.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data_base64: Option<String>,
    /// The pages to read, at most 50. Default: all pages.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pages: Option<OcrPages>,
    /// The path of a file. Requires `sys/get` there. The policy's transforms run first.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// Data that the caller has uploaded to `/.althing/scratch`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub upload: Option<Upload>,
}

impl Operation for Ocr {
    const NAME: &'static str = "query:ai.ocr.v1";
    type Output = OcrOutput;
}

/// A value of the field `attachments`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct OcrAttachment {
    /// The attachment's file name.
    pub name: String,
    /// The content.
    pub text: String,
}

/// A value of the field `box`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct OcrBox {
    /// The height.
    pub height: f64,
    /// The width.
    pub width: f64,
    /// The distance from the left edge of the page.
    pub x: f64,
    /// The distance from the top edge of the page.
    pub y: f64,
}

/// A value of the field `lines`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct OcrLine {
    /// The bounding box, after rotating the page upright.
    pub r#box: OcrBox,
    /// From 0 to 1: the mean probability of the characters.
    pub confidence: f64,
    /// The 1-based page number.
    pub page: u32,
    /// The 0-based row index in the full text.
    pub row: u32,
    /// The words, without control characters.
    pub text: String,
}

/// A value of the field `source`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum OcrSource {
    /// The text layer of a PDF.
    Text,
    /// Recognised from the image by the OCR model.
    Pixels,
    /// A value that this version of the SDK does not know.
    #[default]
    #[serde(other)]
    Unknown,
}

/// A value of the field `pages`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct OcrPage {
    /// The height of the upright page's bounding box.
    pub height: f64,
    /// The 1-based page number.
    pub number: u32,
    /// The clockwise rotation that OCR applied, in degrees, relative to how a viewer displays the page.
    pub rotation: f64,
    /// The origin of the text.
    pub source: OcrSource,
    /// The width of the upright page's bounding box, in the same unit as the text boxes.
    pub width: f64,
}

/// The text of a picture or PDF.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct OcrOutput {
    /// XML files embedded in a PDF, such as ZUGFeRD or Factur-X invoices.
    pub attachments: Vec<OcrAttachment>,
    /// The individual text segments, in the same order as in `text`.
    pub lines: Vec<OcrLine>,
    /// The OCR model used, or `none` if all text comes from a text layer.
    pub model: String,
    /// The number of pages in the file.
    pub page_count: u32,
    /// The pages that were read.
    pub pages: Vec<OcrPage>,
    /// `local`: the node read the file itself.
    pub provider: String,
    /// The text, row by row as printed. Segments in a row are joined by a space, and pages are separated by a blank
    /// line.
    pub text: String,
}

/// Reads a key.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KvGet {
    /// The key, as text. Exactly one of key and key_base64.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The key, in base64.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key_base64: Option<String>,
}

impl Operation for KvGet {
    const NAME: &'static str = "query:kv.get.v1";
    type Output = KvItem;
}

/// A key with its value.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct KvItem {
    /// The capsule's size in bytes, if the value is a capsule record.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub capsule_bytes: Option<u64>,
    /// Index of the entry that created the key.
    pub create: u64,
    /// The key. Present if the key is text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The key in base64. Present if the key is not text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key_base64: Option<String>,
    /// Index of the entry that last changed the key.
    pub modify: u64,
    /// The value. Present if the value is text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    /// The value in base64. Present if the value is not text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value_base64: Option<String>,
}

/// Lists keys under a prefix, in order, a page at a time.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KvList {
    /// Only keys after this one, as text. For the next page, give the last key of this page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub after: Option<String>,
    /// Like `after`, but in base64.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub after_base64: Option<String>,
    /// Return the keys without their values.
    #[serde(default)]
    pub keys_only: bool,
    /// Maximum number of keys to return, up to 1,000. Default: 100.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub limit: Option<u64>,
    /// Only keys that start with this prefix, as text. Default: all keys.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub prefix: Option<String>,
    /// The prefix, in base64.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub prefix_base64: Option<String>,
}

impl Operation for KvList {
    const NAME: &'static str = "query:kv.list.v1";
    type Output = KvPage;
}

/// A page of keys.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct KvPage {
    /// Index of the state that was read.
    pub index: u64,
    /// The keys, in order.
    pub items: Vec<KvItem>,
    /// Whether there are more keys after this page.
    pub more: bool,
}

/// Writes a key.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KvPut {
    /// The key, as text. Exactly one of key and key_base64.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The key, in base64.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key_base64: Option<String>,
    /// The value, as text. Exactly one of value and value_base64.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    /// The value, in base64.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value_base64: Option<String>,
}

impl Operation for KvPut {
    const NAME: &'static str = "action:kv.put.v1";
    type Output = KvWritten;
}

/// The log indices at which the key was created and last modified.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct KvWritten {
    /// Index of the entry that created the key.
    pub create: u64,
    /// Index of the entry that wrote this value.
    pub modify: u64,
}

/// Deletes a key, if it exists.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KvDelete {
    /// The key, as text. Exactly one of key and key_base64.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The key, in base64.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key_base64: Option<String>,
}

impl Operation for KvDelete {
    const NAME: &'static str = "action:kv.delete.v1";
    type Output = KvDeleted;
}

/// The result of a delete.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct KvDeleted {
    /// Whether the key existed.
    pub existed: bool,
    /// Index of the log entry.
    pub index: u64,
}

/// A value of the field `expected`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KvExpected {
    /// Expect the key not to exist. Must be true if set.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub absent: Option<bool>,
    /// The entry with this index was the last to change the key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub modify: Option<u64>,
    /// The key has this value, as text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    /// The key has this value, in base64.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value_base64: Option<String>,
}

/// Writes a key if it is in the expected state, else fails with a conflict.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KvCas {
    /// The key's expected current state.
    pub expected: KvExpected,
    /// The key, as text. Exactly one of key and key_base64.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The key, in base64.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key_base64: Option<String>,
    /// The new value, as text. Exactly one of value and value_base64.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    /// The new value, in base64.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value_base64: Option<String>,
}

impl Operation for KvCas {
    const NAME: &'static str = "action:kv.cas.v1";
    type Output = KvWritten;
}

/// Requests a job. The caller also needs sys/get on each input.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DispatchJob {
    /// The job waits until these jobs are done.
    #[serde(default)]
    pub after: Vec<u64>,
    /// The arguments, matching the job type's schema.
    #[serde(default)]
    pub arguments: BTreeMap<String, Value>,
    /// Number of failed attempts after which the job becomes a dead letter. Default: 3.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub attempts: Option<u32>,
    /// Maximum retry delay after the first failed attempt, in microseconds. Doubles with each further attempt. Default:
    /// 10 seconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub backoff_us: Option<u64>,
    /// Deadline at which an unfinished job becomes a dead letter, in microseconds since the Unix epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deadline_at_us: Option<u64>,
    /// Relative deadline, in microseconds after the job's earliest start time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deadline_in_us: Option<u64>,
    /// Subfolder for output files within the first of `places`, like `2026/june`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub folder: Option<String>,
    /// Name of a group whose jobs are counted together.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// Deduplicates requests: if the caller's earlier job with this key is still retained, that job is returned.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub idempotency_key: Option<String>,
    /// Paths of the files that the job reads.
    #[serde(default)]
    pub inputs: Vec<String>,
    /// Paths at or below which the job may write results. Output files go to the first one.
    #[serde(default)]
    pub places: Vec<String>,
    /// Higher numbers run first. Default: 0.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub priority: Option<i32>,
    /// Required worker labels, like `gpu=yes`, `memory>=8GiB` or `member=desktop`.
    #[serde(default)]
    pub requires: Vec<String>,
    /// The job waits until this time, in microseconds since the Unix epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub start_at_us: Option<u64>,
    /// Start delay, in microseconds after the job is created.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub start_in_us: Option<u64>,
    /// A job type from `query:jobs.types.v1`, or the path of a task package.
    pub r#type: String,
}

impl Operation for DispatchJob {
    const NAME: &'static str = "action:jobs.dispatch.v1";
    type Output = JobStatus;
}

/// A value of the field `state`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum JobState {
    /// A worker may claim the job.
    Queued,
    /// The job is waiting for its start time or its next attempt.
    Delayed,
    /// The job waits for other jobs.
    Blocked,
    /// A worker has claimed the job.
    Running,
    /// The realm has accepted the result.
    Done,
    /// The job is a dead letter, and runs again only if retried explicitly.
    Dead,
    /// A client has cancelled the job.
    Cancelled,
    /// A value that this version of the SDK does not know.
    #[default]
    #[serde(other)]
    Unknown,
}

/// A job's status after an action.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct JobStatus {
    /// Whether the idempotency key matched an existing job.
    pub existed: bool,
    /// The job id.
    pub id: u64,
    /// Index of the log entry.
    pub index: u64,
    /// The state of the job.
    pub state: JobState,
}

/// Cancels an open job, or dismisses a dead letter.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CancelJob {
    /// The job id.
    pub id: u64,
}

impl Operation for CancelJob {
    const NAME: &'static str = "action:jobs.cancel.v1";
    type Output = JobStatus;
}

/// Gives a dead or cancelled job all its attempts again, or ends a job's delay.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RetryJob {
    /// The job id.
    pub id: u64,
}

impl Operation for RetryJob {
    const NAME: &'static str = "action:jobs.retry.v1";
    type Output = JobStatus;
}

/// Shows a job, and says why it is waiting.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ShowJob {
    /// The job id.
    pub id: u64,
}

impl Operation for ShowJob {
    const NAME: &'static str = "query:jobs.show.v1";
    type Output = Job;
}

/// A value of the field `progress`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct JobProgress {
    /// Finished steps.
    pub done: u64,
    /// The worker's description of the current step.
    pub note: String,
    /// Total steps, or 0 if unknown.
    pub total: u64,
}

/// A value of the field `waits`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct JobWait {
    /// Whether the job needs manual intervention.
    pub is_stuck: bool,
    /// `no-worker`, `type`, `label`, `grant`, `away`, `behind`, `paused`, `limit`, `serial`, `busy`,
    /// `next`, `silent`, `start`, `backoff` or `after`.
    pub reason: String,
    /// A suggested shell command to unblock the job.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub remedy: Option<String>,
    /// A human-readable reason, like `no worker has the label gpu=yes`.
    pub text: String,
}

/// A job. Times are microseconds since the Unix epoch, by the log's clock.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Job {
    /// The jobs that this job still waits for.
    pub after: Vec<u64>,
    /// The arguments, matching the job type's schema.
    #[serde(default)]
    pub arguments: BTreeMap<String, Value>,
    /// Number of attempts started so far.
    pub attempt: u32,
    /// Number of failed attempts after which the job becomes a dead letter. Default: 3.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub attempts: Option<u32>,
    /// The key that requested the job.
    pub author: String,
    /// Maximum retry delay after the first failed attempt, in microseconds. Doubles with each further attempt. Default:
    /// 10 seconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub backoff_us: Option<u64>,
    /// Index of the entry that last changed the job's state.
    pub changed: u64,
    /// When the job's state last changed.
    pub changed_us: u64,
    /// Time of the last claim.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub claimed_us: Option<u64>,
    /// Deadline at which an unfinished job becomes a dead letter, in microseconds since the Unix epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deadline_at_us: Option<u64>,
    /// Relative deadline, in microseconds after the job's earliest start time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deadline_in_us: Option<u64>,
    /// Why the last attempt failed, or why the job is dead.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// Subfolder for output files within the first of `places`, like `2026/june`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub folder: Option<String>,
    /// The group of the job.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// Whether the next attempt resumes from a checkpoint.
    pub has_checkpoint: bool,
    /// The job id.
    pub id: u64,
    /// The idempotency key of the request.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub idempotency_key: Option<String>,
    /// Paths of the files that the job reads.
    #[serde(default)]
    pub inputs: Vec<String>,
    /// Number of attempts whose lease expired.
    pub lost: u32,
    /// Paths at or below which the job may write results. Output files go to the first one.
    #[serde(default)]
    pub places: Vec<String>,
    /// Higher numbers run first. Default: 0.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub priority: Option<i32>,
    /// The progress last reported by the worker.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub progress: Option<JobProgress>,
    /// Index of the entry that created the job.
    pub requested: u64,
    /// When the job was created.
    pub requested_us: u64,
    /// Required worker labels, like `gpu=yes`, `memory>=8GiB` or `member=desktop`.
    #[serde(default)]
    pub requires: Vec<String>,
    /// The schedule that created the job.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub schedule: Option<String>,
    /// When a delayed job becomes ready to run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub start_us: Option<u64>,
    /// The state of the job.
    pub state: JobState,
    /// A job type from `query:jobs.types.v1`, or the path of a task package.
    pub r#type: String,
    /// The return value of a completed job.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    /// Why the job is queued, delayed or blocked.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub waits: Option<JobWait>,
    /// The worker that last claimed the job.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub worker: Option<String>,
    /// The first keys written by the job's result. Keys that are not valid text are counted but not listed.
    pub written: Vec<String>,
    /// Total number of keys written by the job's result.
    pub written_count: u32,
}

/// Sends GET or HEAD to a web server.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HttpQuery {
    /// The body, as text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub body: Option<String>,
    /// The body, in base64.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub body_base64: Option<String>,
    /// Only for the action: if the status is 2xx, the body is stored as a file at this path.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub capsule: Option<String>,
    /// The name of a credential. The node adds its header, and the caller never sees the secret.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub credential: Option<String>,
    /// With `false`, a redirect is returned instead of followed. Default: `true`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub follow_redirects: Option<bool>,
    /// Names and values of headers.
    #[serde(default)]
    pub headers: BTreeMap<String, String>,
    /// Default: `GET`. The query accepts only `GET` and `HEAD`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub method: Option<String>,
    /// Total timeout, including redirects and the body. Default: 30,000. Maximum: 300,000.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timeout_ms: Option<u64>,
    /// The address, like `https://api.example.com/v1/rates?of=EUR`.
    pub url: String,
}

impl Operation for HttpQuery {
    const NAME: &'static str = "query:http.request.v1";
    type Output = HttpAnswer;
}

/// The response of a web server, whatever its status.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct HttpAnswer {
    /// The body, if it is UTF-8.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub body: Option<String>,
    /// The body in base64, if it is not UTF-8.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub body_base64: Option<String>,
    /// The path of the file, if the body was stored in one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub capsule: Option<String>,
    /// The headers, with names in lower case. Several values of one name are separated by `, `; those of
    /// `set-cookie` by a line break.
    pub headers: BTreeMap<String, String>,
    /// The status, like 200.
    pub status: u16,
    /// The final URL after redirects.
    pub url: String,
}

/// Sends a request with any method to a web server. The response can be stored as a file.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HttpAction {
    /// The body, as text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub body: Option<String>,
    /// The body, in base64.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub body_base64: Option<String>,
    /// Only for the action: if the status is 2xx, the body is stored as a file at this path.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub capsule: Option<String>,
    /// The name of a credential. The node adds its header, and the caller never sees the secret.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub credential: Option<String>,
    /// With `false`, a redirect is returned instead of followed. Default: `true`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub follow_redirects: Option<bool>,
    /// Names and values of headers.
    #[serde(default)]
    pub headers: BTreeMap<String, String>,
    /// Default: `GET`. The query accepts only `GET` and `HEAD`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub method: Option<String>,
    /// Total timeout, including redirects and the body. Default: 30,000. Maximum: 300,000.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timeout_ms: Option<u64>,
    /// The address, like `https://api.example.com/v1/rates?of=EUR`.
    pub url: String,
}

impl Operation for HttpAction {
    const NAME: &'static str = "action:http.request.v1";
    type Output = HttpAnswer;
}

/// A value of the field `format`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum WebhookFormat {
    /// The value.
    Ntfy,
    /// The value.
    Gotify,
    /// The value.
    Discord,
    /// The value.
    Slack,
}

/// Stores the address of a webhook, a password or an API key, encrypted with the realm keys.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StoreCredential {
    /// Treat the secret as an API key, sent as `Authorization: Bearer KEY`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub api_key: Option<bool>,
    /// The webhook's payload format. By default, the full notice is sent as JSON.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub format: Option<WebhookFormat>,
    /// Treat the secret as an API key, sent verbatim in this header.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub header: Option<String>,
    /// The credential name: 1 to 64 characters from `a-z 0-9 - _`. Extensions prefix it with their own name and `/`.
    pub name: String,
    /// An additional entry for `receivers`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub receiver: Option<String>,
    /// The only addresses that may receive the secret, such as `https://api.example.com` or `imaps://nas:993`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub receivers: Option<Vec<String>>,
    /// Start afresh. Otherwise, omitted fields keep their values.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replace: Option<bool>,
    /// Refuse the change unless the setting still has this revision. Empty if it must not exist yet.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub revision: Option<String>,
    /// A password or API key if receivers are given, otherwise a webhook URL. Default: the stored one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub secret: Option<String>,
    /// The user name for the password.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
}

impl Operation for StoreCredential {
    const NAME: &'static str = "action:credentials.store.v1";
    type Output = Concluded;
}

/// Deletes a credential.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DeleteCredential {
    /// The credential's name.
    pub name: String,
}

impl Operation for DeleteCredential {
    const NAME: &'static str = "action:credentials.delete.v1";
    type Output = Concluded;
}

/// Lists the names, kinds and states of the credentials, without their secrets.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ListCredentials {
    /// List only the credentials that this extension has stored.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub extension: Option<String>,
}

impl Operation for ListCredentials {
    const NAME: &'static str = "query:credentials.list.v1";
    type Output = Credentials;
}

/// A value of the field `client`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct OauthClient {
    /// The provider's authorization endpoint, which the browser opens.
    pub auth_url: String,
    /// The client id that the provider issued.
    pub client_id: String,
    /// The loopback port, if the provider redirects only to a registered port.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub port: Option<u16>,
    /// The permissions to ask for.
    #[serde(default)]
    pub scopes: Vec<String>,
    /// The provider's token endpoint, which the nodes call.
    pub token_url: String,
}

/// A value of the field `kind`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CredentialKind {
    /// The value.
    Webhook,
    /// The value.
    Password,
    /// The value.
    ApiKey,
    /// The value.
    Oauth,
    /// The value.
    Unreadable,
    /// A value that this version of the SDK does not know.
    #[default]
    #[serde(other)]
    Unknown,
}

/// A value of the field `state`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CredentialState {
    /// The value.
    Connected,
    /// The value.
    Failing,
    /// The value.
    Reconnect,
    /// A value that this version of the SDK does not know.
    #[default]
    #[serde(other)]
    Unknown,
}

/// A value of the field `credentials`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Credential {
    /// For `oauth`: the settings with which the account was connected.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client: Option<OauthClient>,
    /// The CLI command to reconnect the account, if the state is `reconnect`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub command: Option<String>,
    /// When the access token expires, in microseconds since the Unix epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expires_us: Option<u64>,
    /// `webhook`, `password`, `api-key`, `oauth`, or `unreadable` if the seal is not valid.
    pub kind: CredentialKind,
    /// The credential's unique name, in the form `EXTENSION/NAME` if an extension stored it.
    pub name: String,
    /// Why the last refresh failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The first of the `receivers`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub receiver: Option<String>,
    /// The only addresses that may receive the secret.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub receivers: Option<Vec<String>>,
    /// Identifies this version of its settings, for a later change.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub revision: Option<String>,
    /// The last refresh if `connected`, otherwise when the state began. In microseconds since the Unix epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since_us: Option<u64>,
    /// For `oauth`: `connected`, `failing` while refreshes are retried, or `reconnect` if the user must log in again.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub state: Option<CredentialState>,
    /// The user name for the password or token.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
}

/// The credentials of the realm.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Credentials {
    /// The credentials, sorted by name.
    pub credentials: Vec<Credential>,
}

/// Returns the secret of a credential. An access token that is about to expire is refreshed first.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GetCredential {
    /// The name of the credential.
    pub name: String,
}

impl Operation for GetCredential {
    const NAME: &'static str = "query:credentials.get.v1";
    type Output = CredentialSecret;
}

/// A credential's secret. Deliberately not `Debug`, to keep it out of logs.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct CredentialSecret {
    /// When the access token expires, in microseconds since the Unix epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expires_us: Option<u64>,
    /// The header to send the API key in. Absent for a bearer token.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub header: Option<String>,
    /// `password`, `api-key` or `oauth`.
    pub kind: CredentialKind,
    /// The name of the credential.
    pub name: String,
    /// The password, the key or the access token. No operation returns a refresh token.
    pub secret: String,
    /// The user name for the password or token.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
}

/// A value of the field `source`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MailServer {
    /// `imaps://HOST[:PORT]` for TLS, or `imap://HOST[:PORT]` for STARTTLS.
    pub address: String,
    /// The CA certificates to trust, in PEM. Default: those of each machine.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ca: Option<String>,
    /// The credential with the password, or with the OAuth grant. It must be stored for `address`.
    pub credential: String,
    /// The server folders to fetch, at least one. Only the first gets new-mail notifications.
    #[serde(default)]
    pub folders: Vec<String>,
    /// Mark the fetched messages as read. Otherwise, nothing changes in the mailbox.
    #[serde(default)]
    pub mark_read: bool,
    /// The folder in which the messages are stored. Default: `/receipts/mail/ACCOUNT`.
    #[serde(default)]
    pub path: String,
    /// Store the inbox, or mail that was private, although `path` is not. It lapses when `folders` or `path` change.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shared: Option<bool>,
    /// Skip messages that arrived before this day: `YYYY-MM-DD`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since: Option<String>,
    /// The connection counts as dead if the server does not respond for this many seconds: 1 to 300.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timeout_s: Option<u32>,
}

/// Stores the new messages of an IMAP mailbox as files, each only once.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FetchMail {
    /// A name for the mailbox, 1 to 64 of `a-z 0-9 - _`. Each fetch resumes after the previous one with this name.
    pub account: String,
    /// The maximum number of new messages to process: 1 to 1000. Default: 1000.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub limit: Option<u32>,
    /// The mailbox, and the folder in which its messages are stored.
    pub source: MailServer,
    /// If no message is new, wait this many seconds for one: 0 to 300.
    #[serde(default)]
    pub wait_s: u32,
}

impl Operation for FetchMail {
    const NAME: &'static str = "action:mail.fetch.v1";
    type Output = FetchedMail;
}

/// The result of a fetch.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct FetchedMail {
    /// Messages with a new UID that were already stored in the destination folder.
    pub known: u64,
    /// Whether the fetch has stopped at its limit. The next fetch continues from there.
    pub more: bool,
    /// The paths of the new files.
    pub stored: Vec<String>,
    /// Messages that were skipped because of their size.
    pub too_large: u64,
}

/// A value of the field `piece`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MailPiece {
    /// The maximum number of bytes to return, up to 8 MiB, which is the default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub length: Option<u64>,
    /// The number of the attachment.
    pub number: u32,
    /// The start offset in bytes. Default: 0.
    #[serde(default)]
    pub offset: u64,
}

/// Returns the headers, the text and the attachments of a mail.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ParseMail {
    /// The folder in which the attachments are stored as files. The caller needs `sys/get` and `sys/put` there.
    /// The call never replaces a file, so a repeated call changes nothing.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub attachments_to: Option<String>,
    /// The bytes, in base64.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data_base64: Option<String>,
    /// Only the attachments with these numbers are stored. Default: all.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub only: Option<Vec<u32>>,
    /// The path of a file. The caller needs `sys/get` there. The policy's transforms run first.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// Requests a byte range of one attachment. The response then omits the text and other attachments.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub piece: Option<MailPiece>,
    /// Data that the caller has uploaded to `/.althing/scratch`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub upload: Option<Upload>,
}

impl Operation for ParseMail {
    const NAME: &'static str = "query:mail.parse.v1";
    type Output = ParsedMail;
}

/// A value of the field `attachments`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct MailAttachment {
    /// The name by which HTML refers to the file, after `cid:`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub content_id: Option<String>,
    /// The media type. PDF, JPEG, PNG, WebP, HEIC and TIFF are detected from the content.
    pub content_type: String,
    /// With `piece`: the bytes, in base64.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data_base64: Option<String>,
    /// Whether the mail shows the file inside its text.
    pub inline: bool,
    /// The file name, without folders.
    pub name: String,
    /// The attachment's position, starting at 1.
    pub number: u32,
    /// With `attachments_to`: the path of the stored file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// The number of bytes.
    pub size: u64,
}

/// A value of the field `cc`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Mailbox {
    /// The address.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
    /// The display name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
}

/// A value of the field `headers`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct MailHeader {
    /// The name.
    pub name: String,
    /// The value.
    pub value: String,
}

/// A parsed email.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ParsedMail {
    /// All attachments, including inline files and those inside attached emails and `winmail.dat`.
    pub attachments: Vec<MailAttachment>,
    /// The Cc recipients.
    pub cc: Vec<Mailbox>,
    /// The sender's time and zone, as in RFC 3339. None if the mail has no valid date.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub date: Option<String>,
    /// Corruption found and limits exceeded while parsing. Everything else was parsed.
    pub faults: Vec<String>,
    /// The senders, unverified.
    pub from: Vec<Mailbox>,
    /// All headers in their order, unfolded and decoded.
    pub headers: Vec<MailHeader>,
    /// The Message-ID, without its angle brackets.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message_id: Option<String>,
    /// The subject.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub subject: Option<String>,
    /// The body text, including attached emails. HTML tables become one line per row, with two spaces between cells.
    pub text: String,
    /// The recipients.
    pub to: Vec<Mailbox>,
}

/// Chooses a label for a text, or has a language model answer a prompt about it in JSON.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClassifyText {
    /// 2 to 64 words or phrases. The text stays on the realm's nodes. Requires `node/ai_labels`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub labels: Option<Vec<String>>,
    /// If false, the call fails rather than send the text to an endpoint on another machine. Default: true.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub may_leave: Option<bool>,
    /// The task for the language model. The text goes to the endpoint. Requires `node/ai_prompt`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub prompt: Option<String>,
    /// With a prompt: the JSON schema that the answer must match.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub schema: Option<Value>,
    /// The text, up to 256 KiB.
    pub text: String,
}

impl Operation for ClassifyText {
    const NAME: &'static str = "query:ai.classify_text.v1";
    type Output = Classified;
}

/// The result of classifying a text.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Classified {
    /// The member that ran the model, or that asked the endpoint.
    pub member: u64,
    /// The name of the model.
    pub model: String,
    /// `local`, or scheme, host and port of the endpoint.
    pub provider: String,
    /// With labels: `{label, scores: [{label, score}], truncated}`. With a prompt: the model's JSON.
    pub result: Value,
}

/// Turns a text into numbers. Texts of similar meaning get similar numbers.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GenerateEmbedding {
    /// The text, up to 256 KiB. The model reads the first 256 tokens, which are about 190 English words.
    pub text: String,
}

impl Operation for GenerateEmbedding {
    const NAME: &'static str = "query:ai.generate_embedding.v1";
    type Output = Embedding;
}

/// The embedding of a text.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Embedding {
    /// 384 numbers. Their squares add up to 1, so the dot product of two embeddings is their cosine similarity.
    pub embedding: Vec<f64>,
    /// The member that ran the model.
    pub member: u64,
    /// The name of the model.
    pub model: String,
    /// Always `local`.
    pub provider: String,
    /// Whether the model read only the beginning of the text.
    pub truncated: bool,
}

/// Finds the indexed entries below a folder that are nearest in meaning to a text.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SearchSimilar {
    /// A vector returned by `query:ai.generate_embedding.v1`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub embedding: Option<Vec<f64>>,
    /// The UUID or the path of an indexed entry. That entry is not among the results.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub like: Option<String>,
    /// The maximum number of entries to return, up to 100. Default: 10.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub limit: Option<u64>,
    /// The folder, including its subfolders. Default: `/`.
    #[serde(default)]
    pub path: String,
    /// A description of the entries to find.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
}

impl Operation for SearchSimilar {
    const NAME: &'static str = "query:vdfs.search_similar.v1";
    type Output = Similar;
}

/// A value of the field `results`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct SimilarEntry {
    /// The entry.
    pub entry: Entry,
    /// The cosine similarity, from -1 to 1. Unrelated texts are near 0.
    pub score: f64,
}

/// Semantic search results.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Similar {
    /// The number of matches omitted because their content changed after being embedded.
    pub outdated: u64,
    /// The entries that the caller may read, the nearest first.
    pub results: Vec<SimilarEntry>,
}

/// Computes embeddings for new and changed files below a folder, a page at a time.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct IndexEntries {
    /// The `next` of the previous page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub after: Option<String>,
    /// The folder, including its subfolders. Default: `/`.
    #[serde(default)]
    pub path: String,
    /// Index plain values as well as files.
    #[serde(default)]
    pub values: bool,
}

impl Operation for IndexEntries {
    const NAME: &'static str = "action:vdfs.index_entries.v1";
    type Output = Indexed;
}

/// A value of the field `unread`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct UnreadEntry {
    /// The path.
    pub path: String,
    /// The error and how to fix it.
    pub reason: String,
}

/// The result of indexing one page of entries.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Indexed {
    /// Entries that got a new embedding.
    pub indexed: u64,
    /// Pass as `after` to index the next page, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
    /// Entries whose embedding was up to date.
    pub unchanged: u64,
    /// Entries whose content was not read.
    pub unread: Vec<UnreadEntry>,
}

/// A value of the field `entries`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EntryEmbedding {
    /// A vector returned by `query:ai.generate_embedding.v1`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub embedding: Option<Vec<f64>>,
    /// The UUID or the path of the entry.
    pub entry: String,
    /// The text that searches are matched against.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
}

/// Sets the embeddings of entries from texts that the caller provides.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SetEmbeddings {
    /// 1 to 64 entries.
    pub entries: Vec<EntryEmbedding>,
}

impl Operation for SetEmbeddings {
    const NAME: &'static str = "action:vdfs.set_embeddings.v1";
    type Output = Embedded;
}

/// The result of storing embeddings.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Embedded {
    /// Entries that had no embedding or a different one.
    pub changed: u64,
}

/// Writes an event into the log, for the subscribers of its topic.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Publish {
    /// Any JSON of at most 64 KiB.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub payload: Option<Value>,
    /// The topic: words of `a-z 0-9 - _ .` with `/` between them.
    pub topic: String,
}

impl Operation for Publish {
    const NAME: &'static str = "action:events.publish.v1";
    type Output = EventLogged;
}

/// The position of an event in the log.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct EventLogged {
    /// Index of the entry.
    pub index: u64,
}

/// Returns the next events of a topic and of the topics below it. It can wait for them.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Subscribe {
    /// Return events after this log index, usually the previous response's `next`. Default: only new events.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub after: Option<u64>,
    /// Stop after the log entry that brings the event count to this limit: 1 to 1,000. Default: 1,000.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub limit: Option<u64>,
    /// The topic. Default: all published events. A contract's events are at `program:NAME/TOPIC`, and require the grant
    /// `NAME/events` instead.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub topic: Option<String>,
    /// If there is no event, the call waits this long for one: 0 to 30,000. Default: 0.
    #[serde(default)]
    pub wait_ms: u64,
}

impl Operation for Subscribe {
    const NAME: &'static str = "query:events.subscribe.v1";
    type Output = EventPage;
}

/// A value of the field `events`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Published {
    /// The index of the log entry. Several events may share an entry.
    pub index: u64,
    /// The publisher's JSON.
    pub payload: Value,
    /// `node`, `extension:NAME`, `program:NAME` or `key:HEX`.
    pub publisher: String,
    /// The time of that entry, in microseconds since the Unix epoch.
    pub time_us: u64,
    /// The topic, like `orders/new`.
    pub topic: String,
}

/// A page of events.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct EventPage {
    /// The events, in the order of the log.
    pub events: Vec<Published>,
    /// Whether events between `after` and `next` may be missing, because they are no longer in the log or predate the
    /// caller's grant.
    pub gap: bool,
    /// Pass as `after` in the next call, to any member.
    pub next: u64,
}

/// Sends a notice.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Notify {
    /// An id that lets receivers detect duplicate notices.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub idempotency_key: Option<String>,
    /// Whether to publish the notice at the realm's MQTT broker.
    #[serde(default)]
    pub mqtt: bool,
    /// One line. It is truncated after 2,000 characters.
    pub text: String,
    /// The name of a credential with the address of a webhook.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub webhook: Option<String>,
}

impl Operation for Notify {
    const NAME: &'static str = "action:alarm.notify.v1";
    type Output = Nothing;
}

/// The output.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Nothing {
}

/// Sends one message to the MQTT broker, and waits for its acknowledgement. Never repeats it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PublishMqtt {
    /// The message text, up to 256 KiB. It is sent unchanged.
    pub payload: String,
    /// Whether the broker keeps the message for later subscribers.
    #[serde(default)]
    pub retain: bool,
    /// One topic, without wildcards.
    pub topic: String,
}

impl Operation for PublishMqtt {
    const NAME: &'static str = "action:mqtt.publish.v1";
    type Output = Nothing;
}

/// A value of the field `state`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SwitchState {
    /// The value.
    On,
    /// The value.
    Off,
}

/// Demands a device's state for the calling extension. The node decides as it does for a rule.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Demand {
    /// The series, among the manifest's `readings`, that must have fresh values. Default: all of them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub based_on: Option<Vec<String>>,
    /// How long the demand lasts unless it is renewed: 1 to 86,400. Default: 900. One for the safe state never expires.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub for_seconds: Option<u64>,
    /// `DEVICE/NAME`.
    pub name: String,
    /// The state. Null withdraws the demand.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub state: Option<SwitchState>,
}

impl Operation for Demand {
    const NAME: &'static str = "action:switch.demand.v1";
    type Output = Demanded;
}

/// The answer to a demand, which is now stored.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Demanded {
    /// A sentence on what overrules the demand, if anything does. Unless withdrawn, the demand may take effect later.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub overruled: Option<String>,
}
