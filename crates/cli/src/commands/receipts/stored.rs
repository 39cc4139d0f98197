//! The documents that the extension keeps in the tree, as far as the commands read them.
//!
//! The extension is a guest, and a realm may run another version of it. So every field may be
//! missing, and amounts, dates and states stay text. `packages/extensions/receipts/src` has the writers.

use crate::answer::Answer;
use althing_protocol::{Error, Result};
use althing_vdfs::Entry;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::{Map, Value};
use std::collections::BTreeMap;

/// The short form of a receipt, from the metadata of its file.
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
    /// The correction that the values include.
    pub correction: Option<Map<String, Value>>,
    /// The hash of the bytes that the extension has read.
    pub content: String,
}

impl Summary {
    /// The summary of `entry`. If the metadata has another shape, the file counts as not read. The
    /// extension follows the same rule.
    pub(super) fn of(entry: &Entry) -> Option<Answer<Self>> {
        let mut fields = entry.metadata.get(super::SUMMARY)?.clone();
        fields.insert("path".into(), entry.path.as_str().into());
        serde_json::from_value(fields.into()).ok()
    }
}

/// Whether the extension has read the present bytes of `entry`.
pub(super) fn is_read(entry: &Entry) -> bool {
    Summary::of(entry).is_some_and(|summary| summary.content == entry.hash)
}

/// A question for a person.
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
    /// The name of the mail's attachment that has the values.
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

/// The origin of a value, mostly a line of `ocr.txt`.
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
    /// The reason why some files are not read yet.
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

/// Reads the document `name`.
pub(super) fn parse<T: DeserializeOwned>(name: &str, bytes: &[u8]) -> Result<T> {
    serde_json::from_value(althing_protocol::json::read(name, bytes)?).map_err(|error| {
        let remedy = "`althing extension install receipts` installs the matching extension";
        Error::invalid(format!("{name}: has an unknown format ({error}); {remedy}"))
    })
}
