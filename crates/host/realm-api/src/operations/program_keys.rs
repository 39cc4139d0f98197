//! Lists the keys that a contract stores.
//!
//! A contract may store what it read in a private folder, and its keys have no paths that a `ReadCheck` could judge. So
//! the caller also needs `sys/log_read`, which already reveals private values. The grants are those of `sys`, because
//! `PROGRAM/*` is commonly given to a contract's users.

use super::{catalog, need_sys, page_limit, reading_in};
use crate::{api, errors::internal};
use althing_operations::{Context, GrantTemplate, Operation, text};
use althing_protocol::{Error, Result, SYS, limits, v1::image_info::Kind};
use althing_realm::{Realm, View};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::{ops::Bound, sync::Arc};

pub(super) const METHOD: &str = "program_keys";

pub(super) fn operation(realm: &Arc<Realm>) -> Operation {
    Operation::query(
        api::PROGRAM_KEYS,
        "Lists a contract's keys and values, a page at a time; also needs sys/log_read.",
        GrantTemplate::new(SYS, METHOD).at("program"),
        |input: &ProgramKeysInput| Ok(need_sys(METHOD).at(input.program.as_str())),
        reading_in(realm, list),
    )
    .example(json!({"program": "counter"}))
}

/// Selects keys of a contract.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ProgramKeysInput {
    /// The program's id.
    pub program: String,
    /// Only keys that start with this text. Default: all keys.
    pub prefix: Option<String>,
    /// Only keys after this one, in base64. For the next page, give the `next` of this page.
    pub after_base64: Option<String>,
    /// Maximum number of keys to return, up to 1,000. Default: 100.
    pub limit: Option<u64>,
}

/// A contract's key with its value.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ProgramKey {
    /// The key, if it is text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The key in base64, if it is not text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key_base64: Option<String>,
    /// The value, if it is text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    /// The value in base64, if it is not text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value_base64: Option<String>,
}

/// A page of a contract's keys.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ProgramKeys {
    /// The keys, in order.
    pub items: Vec<ProgramKey>,
    /// The `after_base64` of the next page, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
    /// Index of the state that was read.
    pub index: u64,
}

fn list(
    realm: &Realm,
    context: &Context,
    view: &View,
    input: ProgramKeysInput,
) -> Result<ProgramKeys> {
    context.allow_now(&need_sys("log_read"))?;
    let program = &input.program;
    // The lookup also keeps callers out of the machine's own keyspaces.
    let info = catalog::find(realm.machine(), view, program)?;
    if info.active.is_some_and(|image| image.kind() == Kind::Actor) {
        return Err(Error::invalid(format!(
            "program {program}: has actors instead of keys; `althing actor list {program}` lists them"
        )));
    }
    let limit = page_limit(input.limit, limits::SCAN_PAIRS_MAX)?;
    let prefix = input.prefix.unwrap_or_default();
    let after = text::optional_bytes("after", None, input.after_base64)?;
    let start = after.as_deref().map_or(Bound::Unbounded, Bound::Excluded);
    let page = view.scan(program, start, prefix.as_bytes(), limit, limits::SCAN_BYTES_MAX);
    let page = page.map_err(internal)?;
    let next = page.pairs.last().filter(|_| page.more).map(|(key, _)| text::encode_base64(key));
    let items = page.pairs.into_iter().map(|(key, value)| {
        let (key, key_base64) = text::text_or_base64(key);
        let (value, value_base64) = text::text_or_base64(value.to_vec());
        ProgramKey { key, key_base64, value, value_base64 }
    });
    Ok(ProgramKeys { items: items.collect(), next, index: view.applied().index })
}
