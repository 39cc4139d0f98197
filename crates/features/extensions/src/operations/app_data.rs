//! Lets owners inspect and erase what an app has stored through `wasi:keyvalue`, even after its removal.

use super::{NameInput, Owner};
use crate::{
    Extensions, api,
    http::keyvalue::layout::{self, ItemName, SealedItem},
    manifest::check_name,
    record::{RECORDS, Record, encode},
};
use althing_capsules::Capsules;
use althing_context::Transaction;
use althing_operations::{
    Freshness, Nothing, Operation, RequiredGrant, text::text_or_base64, with,
};
use althing_protocol::{Error, Result, SYS, limits::TXN_OPS_MAX};
use althing_realm::{View, kv};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::{ops::ControlFlow, sync::Arc};

const PAGE_ITEMS_MAX: usize = 100;
/// A page ends once its values reach this size.
const PAGE_BYTES: usize = 64 << 10;

pub(super) fn operations(extensions: &Arc<Extensions>) -> Vec<Operation> {
    vec![
        // Whoever may grant could open the data to themselves anyway, and no extension may grant.
        Operation::needing(
            api::EXTENSION_DATA,
            "Lists what an app has stored through wasi:keyvalue, even after its removal.",
            RequiredGrant::new(SYS, "grant"),
            with(extensions, |this, context, input: AppDataInput| async move {
                this.capsules.inspect(context.read, move |it, view| page(it, view, &input)).await
            }),
        )
        .example(json!({"name": "shopping"})),
        extensions.action(
            api::EXTENSION_ERASE,
            "Deletes what a disabled or removed app has stored through wasi:keyvalue. The log and backups keep their copies.",
            json!({"name": "shopping"}),
            erase,
        ),
    ]
}

/// How much an app has stored through `wasi:keyvalue`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AppDataUsage {
    /// The number of keys in all its buckets.
    pub keys: u64,
    /// The size of the keys and values, as they are stored.
    pub bytes: u64,
}

/// The app whose data to list.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AppDataInput {
    /// The name of the extension.
    pub name: String,
    /// The `next` of the previous page.
    pub from: Option<String>,
}

/// A page of an app's data.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct AppDataPage {
    /// The totals of all pages.
    pub stored: AppDataUsage,
    /// Grouped by bucket, and otherwise in no particular order.
    pub items: Vec<AppDataItem>,
    /// Where the next page starts, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// A key of an app, with its value.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct AppDataItem {
    /// The name under which the app opens the bucket.
    pub bucket: String,
    /// The key.
    pub key: String,
    /// The value, if it is text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    /// The value in base64, if it is not text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value_base64: Option<String>,
}

fn page(
    capsules: &Capsules,
    view: &View,
    AppDataInput { name, from }: &AppDataInput,
) -> Result<AppDataPage> {
    check_name(name)?;
    let prefix = layout::items_prefix(name);
    let start = from.as_ref().map(|from| format!("{prefix}{from}"));
    let mut page =
        AppDataPage { stored: layout::usage(view, name)?, items: Vec::new(), next: None };
    let mut bytes = 0;
    kv::each(view, &prefix, start.as_deref(), |realm_key, stored| {
        if page.items.len() >= PAGE_ITEMS_MAX || bytes >= PAGE_BYTES {
            page.next = Some(String::from_utf8_lossy(&realm_key[prefix.len()..]).into_owned());
            return Ok(ControlFlow::Break(()));
        }
        bytes += stored.value.len();
        // A realm without items may have no keys either.
        let sealer = capsules.keyring.sealer(view)?;
        let item = SealedItem::parse(&realm_key, &stored.value)?;
        let ItemName { bucket, key } = item.name(&sealer)?;
        let (value, value_base64) = text_or_base64(item.value(&sealer)?);
        page.items.push(AppDataItem { bucket, key, value, value_base64 });
        Ok(ControlFlow::Continue(()))
    })?;
    Ok(page)
}

async fn erase(
    Owner { extensions, context }: Owner,
    NameInput { name }: NameInput,
) -> Result<Nothing> {
    check_name(&name)?;
    let plan = |_: &_, view: &_, name: &_| next_erasure(view, name);
    while let Some(step) = extensions.inspect(Freshness::Linearizable, &name, plan).await? {
        step.conclude(extensions.realm(), &context, false).await?;
    }
    Ok(Nothing {})
}

/// Plans the deletion of some keys, if any are left. Each step keeps the usage right, in case it is the last. Blocks.
fn next_erasure(view: &View, name: &str) -> Result<Option<Transaction>> {
    let record = Record::get(view, name)?.unwrap_or_default();
    if record.running().is_some() {
        return Err(Error::conflict(format!(
            "extension {name} is enabled, and may be using its data; first run: althing extension disable {name}"
        )));
    }
    let mut step =
        Transaction::default().expect(&format!("{RECORDS}{name}"), Some(record.revision));
    let mut usage = layout::usage(view, name).unwrap_or_default();
    kv::each(view, &layout::items_prefix(name), None, |realm_key, stored| {
        usage.keys = usage.keys.saturating_sub(1);
        usage.bytes = usage.bytes.saturating_sub((realm_key.len() + stored.value.len()) as u64);
        // An app writes only ASCII keys.
        step.writes.extend(String::from_utf8(realm_key).ok().map(|key| (key, None)));
        let has_room = step.writes.len() + 1 < TXN_OPS_MAX;
        Ok(if has_room { ControlFlow::Continue(()) } else { ControlFlow::Break(()) })
    })?;
    let usage_key = layout::usage_key(name);
    if step.writes.is_empty() {
        return Ok(kv::get(view, &usage_key)?.map(|_| step.delete(&usage_key)));
    }
    Ok(Some(step.put(&usage_key, encode(&usage))))
}
