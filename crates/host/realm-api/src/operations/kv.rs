//! Key-value queries on the `sys` keyspace.

use super::{page_limit, reading_in};
use crate::{api, errors::internal};
use althing_machine::sys::decode_pair;
use althing_operations::{Context, GrantTemplate, Operation, RequiredGrant, text};
use althing_protocol::{Error, Result, SYS, limits};
use althing_realm::{
    Realm, View,
    access::{ReadCheck, Visible, check_record_of_nodes},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

pub(super) fn operations(realm: &Arc<Realm>) -> Vec<Operation> {
    vec![
        Operation::query(
            api::KV_GET,
            "Reads a key.",
            GrantTemplate::new(SYS, "get").at("key"),
            |input: &GetInput| Ok(RequiredGrant::new(SYS, "get").at(input.bytes()?)),
            reading_in(realm, get),
        )
        .example(json!({"key": "/notes/first"})),
        Operation::query(
            api::KV_LIST,
            "Lists keys under a prefix, in order, a page at a time.",
            GrantTemplate::new(SYS, "list").at("prefix"),
            |input: &ListInput| Ok(RequiredGrant::new(SYS, "list").at(input.prefix_bytes()?)),
            reading_in(realm, list),
        )
        .example(json!({"prefix": "/notes/", "limit": 10})),
    ]
}

/// The key to read.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct GetInput {
    /// The key, as text. Exactly one of key and key_base64.
    pub key: Option<String>,
    /// The key, in base64.
    pub key_base64: Option<String>,
}

impl GetInput {
    fn bytes(&self) -> Result<Vec<u8>> {
        text::bytes("key", self.key.clone(), self.key_base64.clone())
    }
}

/// Options for listing keys.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ListInput {
    /// Only keys that start with this prefix, as text. Default: all keys.
    pub prefix: Option<String>,
    /// The prefix, in base64.
    pub prefix_base64: Option<String>,
    /// Only keys after this one, as text. For the next page, give the last key of this page.
    pub after: Option<String>,
    /// Like `after`, but in base64.
    pub after_base64: Option<String>,
    /// Maximum number of keys to return, up to 1,000. Default: 100.
    pub limit: Option<u64>,
    /// Return the keys without their values.
    #[serde(default)]
    pub keys_only: bool,
}

impl ListInput {
    fn prefix_bytes(&self) -> Result<Vec<u8>> {
        let prefix = (self.prefix.clone(), self.prefix_base64.clone());
        Ok(text::optional_bytes("prefix", prefix.0, prefix.1)?.unwrap_or_default())
    }
}

/// A key with its value.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Item {
    /// The key. Present if the key is text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The key in base64. Present if the key is not text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key_base64: Option<String>,
    /// The value. Present if the value is text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    /// The value in base64. Present if the value is not text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value_base64: Option<String>,
    /// The capsule's size in bytes, if the value is a capsule record.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub capsule_bytes: Option<u64>,
    /// Index of the entry that created the key.
    pub create: u64,
    /// Index of the entry that last changed the key.
    pub modify: u64,
}

impl Item {
    /// The key's bytes.
    ///
    /// # Errors
    /// `invalid` if the key is missing or is not valid base64.
    pub fn key_bytes(&self) -> Result<Vec<u8>> {
        text::bytes("key", self.key.clone(), self.key_base64.clone())
    }

    /// The value's bytes.
    ///
    /// # Errors
    /// `invalid` if the value is missing or is not valid base64.
    pub fn value_bytes(&self) -> Result<Vec<u8>> {
        text::bytes("value", self.value.clone(), self.value_base64.clone())
    }
}

/// A page of keys.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Page {
    /// The keys, in order.
    pub items: Visible<Item>,
    /// Whether there are more keys after this page.
    pub more: bool,
    /// Index of the state that was read.
    pub index: u64,
}

fn item(realm: &Realm, view: &View, key: Vec<u8>, stored: &[u8], keys_only: bool) -> Result<Item> {
    let pair = decode_pair(stored).map_err(internal)?;
    let create = pair.create;
    let modify = pair.modify;
    let (value, value_base64) = match keys_only {
        true => (None, None),
        false => text::text_or_base64(pair.value.to_vec()),
    };
    let capsule_bytes = realm.bulk_size(view, &key, pair.value);
    let (key, key_base64) = text::text_or_base64(key);
    Ok(Item { key, key_base64, value, value_base64, capsule_bytes, create, modify })
}

fn get(realm: &Realm, context: &Context, view: &View, input: GetInput) -> Result<Item> {
    let key = input.bytes()?;
    check_record_of_nodes(realm, context, &key)?;
    match realm.machine().kv_get(view, &key).map_err(internal)? {
        Some(stored) => item(realm, view, key, &stored, false),
        None => Err(Error::not_found(format!("key {}: does not exist", key.escape_ascii()))),
    }
}

fn list(realm: &Realm, context: &Context, view: &View, input: ListInput) -> Result<Page> {
    let prefix = input.prefix_bytes()?;
    let limit = page_limit(input.limit, limits::SCAN_PAIRS_MAX)?;
    let mut after = text::optional_bytes("after", input.after, input.after_base64)?;
    let check = ReadCheck::of_list(realm, context, prefix.clone())?;
    // Skip fully hidden pages, since clients need a last key to resume from.
    loop {
        let page = realm.machine().kv_list(view, &prefix, after.as_deref(), limit);
        let page = page.map_err(internal)?;
        after = page.pairs.last().map(|(key, _)| key.clone());
        let pairs = page.pairs.into_iter().filter_map(|it| Some((check.present(&it.0)?, it)));
        let items = Visible::from_iter(pairs)
            .try_map(|(key, stored)| item(realm, view, key, &stored, input.keys_only))?;
        if !items.is_empty() || !page.more {
            return Ok(Page { items, more: page.more, index: view.applied().index });
        }
    }
}
