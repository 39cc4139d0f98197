//! The subset of the extension's stored documents that the commands read.
//!
//! A realm may run a different version of the extension, so every field is optional, and amounts, dates and states are
//! kept as strings. The documents are written by `packages/extensions/receipts/src`.

use crate::answer::Answer;
use althing_protocol::{Error, Result};
use althing_vdfs::Entry;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::{Map, Value};
use std::collections::BTreeMap;

/// A receipt summary, stored in its file's metadata.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Summary {
    pub path: String,
    pub status: Option<String>,
    pub merchant: Option<String>,
    pub date: Option<String>,
    pub total: Option<String>,
    pub tax: Option<String>,
    pub currency: Option<String>,
    pub category: Option<String>,
    pub review: bool,
    pub needs_review: Vec<Doubt>,
    /// The correction already applied to these values.
    pub correction: Option<Map<String, Value>>,
    /// Hash of the file content that the extension processed.
    pub content: String,
}

impl Summary {
    /// Parses the summary of `entry`. Malformed metadata counts as unprocessed, as it does in the extension.
    pub(super) fn of(entry: &Entry) -> Option<Answer<Self>> {
        let mut fields = entry.metadata.get(super::SUMMARY)?.clone();
        fields.insert("path".into(), entry.path.as_str().into());
        serde_json::from_value(fields.into()).ok()
    }
}

/// Whether the extension has processed the current content of `entry`.
pub(super) fn is_read(entry: &Entry) -> bool {
    Summary::of(entry).is_some_and(|summary| summary.content == entry.hash)
}

/// A field that needs manual review.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Doubt {
    pub field: String,
    pub reason: String,
    pub candidates: Vec<String>,
}

/// The sidecar `receipt.json`.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Receipt {
    pub status: String,
    pub same_as: Option<String>,
    pub merchant: Option<Field>,
    pub date: Option<Field>,
    pub total: Option<Field>,
    pub tax: Option<Field>,
    pub currency: Option<Field>,
    pub category: Option<Field>,
    pub items: Vec<Item>,
    pub needs_review: Vec<Doubt>,
    /// Name of the mail attachment that the values were extracted from.
    pub attachment: Option<String>,
    pub model: Option<Advice>,
}

/// What a model contributed to reading a receipt.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Advice {
    pub provider: String,
    pub model: String,
    pub refused: Vec<Doubt>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Field {
    pub value: String,
    pub source: Source,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Item {
    pub name: String,
    pub amount: String,
    pub source: Source,
}

/// Where a value was extracted from, usually a line of `ocr.txt`.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Source {
    pub line: Option<u64>,
    pub text: String,
}

/// The capsule `totals.json`.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Report {
    pub needs_review: u64,
    /// Why some files have not been processed yet.
    pub waiting: Option<String>,
    pub months: Vec<Answer<Month>>,
}

/// The totals of one month in one currency.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Month {
    pub month: Option<String>,
    pub currency: Option<String>,
    pub total: Option<String>,
    pub tax: Option<String>,
    pub receipts: u64,
    pub needs_review: u64,
    pub categories: BTreeMap<String, String>,
}

/// Parses a stored JSON document. `name` is used in errors.
pub(super) fn parse<T: DeserializeOwned>(name: &str, bytes: &[u8]) -> Result<T> {
    serde_json::from_value(althing_protocol::json::read(name, bytes)?).map_err(|error| {
        let remedy = "`althing extension install receipts` installs the matching extension";
        Error::invalid(format!("{name}: has an unknown format ({error}); {remedy}"))
    })
}
