//! Host functions for accessing the program's keyspace.

use super::{
    Bytes, Entered, Function,
    entered::{Shown, offer},
    error::Tried,
    world::althing::contract::db::Deleted,
};
use crate::{
    fuel,
    host::{Order, Page, Range},
    state::State,
};
use althing_protocol::limits;
use std::sync::Arc;
use wasmtime::{
    Result,
    component::{ComponentType, Lift, LinkerInstance},
};

pub(super) const NAME: &str = "althing:contract/db@0.1.0";

pub(super) const FUNCTIONS: &[Function] = &[
    ("get", "func(list<u8>) -> result<option<list<u8>>, error>"),
    ("put", "func(list<u8>, list<u8>) -> result<_, error>"),
    ("delete", "func(list<u8>) -> result<bool, error>"),
    (
        "scan",
        "func(record { prefix: list<u8>, after: option<list<u8>>, before: option<list<u8>> }, enum { \
         ascending, descending }, u32) -> result<record { pairs: list<record { key: list<u8>, value: \
         list<u8> }>, more: bool }, error>",
    ),
    ("delete-prefix", "func(list<u8>, u32) -> result<record { keys: u32, more: bool }, error>"),
];

/// The WIT `range` record, with its lists still in guest memory.
#[derive(ComponentType, Lift)]
#[component(record)]
struct WitRange {
    prefix: Bytes,
    after: Option<Bytes>,
    before: Option<Bytes>,
}

pub(super) fn define(db: &mut LinkerInstance<'_, State>) -> Result<()> {
    let value = |value: &Option<Arc<[u8]>>| match value {
        Some(value) => Shown(value).to_string(),
        None => "none".to_owned(),
    };
    let pairs = |page: &Page| format!("{} pairs{}", page.pairs.len(), and_more(page.more));
    let keys = |deleted: &Deleted| format!("{} keys{}", deleted.keys, and_more(deleted.more));
    offer(db, "db.get", fuel::DB_READ, value, get)?;
    offer(db, "db.put", fuel::DB_WRITE, |()| String::new(), put)?;
    offer(db, "db.delete", fuel::DB_WRITE, bool::to_string, delete)?;
    offer(db, "db.scan", fuel::DB_READ, pairs, scan)?;
    offer(db, "db.delete-prefix", fuel::DB_READ, keys, delete_prefix)
}

fn and_more(more: bool) -> &'static str {
    if more { ", more" } else { "" }
}

fn get(on: &mut Entered<'_>, (key,): (Bytes,)) -> Tried<Option<Arc<[u8]>>> {
    let key = on.key(&key)?;
    let value = on.store.data_mut().host.db_get(&key)?;
    on.charge_bytes(value.as_ref().map_or(0, |value| value.len()), fuel::COPY_PER_BYTE)?;
    Ok(value)
}

fn put(on: &mut Entered<'_>, (key, value): (Bytes, Bytes)) -> Tried<()> {
    on.writes()?;
    let key = on.key(&key)?;
    let value = on.bytes("value", &value, limits::VALUE_BYTES_MAX, fuel::WRITE_PER_BYTE)?.into();
    Ok(on.store.data_mut().host.db_put(&key, value)?)
}

fn delete(on: &mut Entered<'_>, (key,): (Bytes,)) -> Tried<bool> {
    on.writes()?;
    let key = on.key(&key)?;
    let value_bytes = on.store.data_mut().host.db_delete(&key)?;
    on.charge_bytes(value_bytes.unwrap_or(0), fuel::COPY_PER_BYTE)?;
    Ok(value_bytes.is_some())
}

fn scan(on: &mut Entered<'_>, (range, order, limit): (WitRange, Order, u32)) -> Tried<Page> {
    let prefix = end(on, "prefix", Some(&range.prefix))?.unwrap_or_default();
    let after = end(on, "after", range.after.as_ref())?;
    let before = end(on, "before", range.before.as_ref())?;
    on.tell("order", order);
    on.tell("limit", limit);
    let limit = (limit as usize).min(limits::SCAN_PAIRS_MAX);
    let range = Range { prefix: &prefix, after: after.as_deref(), before: before.as_deref() };
    let page = on.store.data_mut().host.db_scan(range, order, limit)?;
    assert!(page.pairs.len() <= limit, "the host gave more pairs than asked for");
    on.charge(fuel::DB_SCAN_PAIR * page.pairs.len() as u64)?;
    let bytes = page.pairs.iter().map(|pair| pair.key.len() + pair.value.len()).sum();
    on.charge_bytes(bytes, fuel::COPY_PER_BYTE)?;
    Ok(page)
}

fn end(on: &mut Entered<'_>, what: &'static str, end: Option<&Bytes>) -> Tried<Option<Vec<u8>>> {
    let Some(end) = end else { return Ok(None) };
    let bytes = on.bytes(what, end, limits::KEY_BYTES_MAX, fuel::COPY_PER_BYTE)?;
    Ok(Some(bytes.to_vec()))
}

/// Deletes in batches and charges after each, so that at most one batch goes unpaid.
fn delete_prefix(on: &mut Entered<'_>, (prefix, limit): (Bytes, u32)) -> Tried<Deleted> {
    on.writes()?;
    let prefix = end(on, "prefix", Some(&prefix))?.unwrap_or_default();
    on.tell("limit", limit);
    let limit = (limit as usize).min(limits::DELETE_PREFIX_KEYS_MAX);
    let mut keys = 0;
    loop {
        let step = (limit - keys).min(limits::SCAN_PAIRS_MAX);
        let deleted = on.store.data_mut().host.db_delete_prefix(&prefix, step)?;
        assert!(deleted.keys <= step, "the host deleted more keys than asked for");
        on.charge(fuel::DB_WRITE * deleted.keys as u64)?;
        on.charge_bytes(deleted.bytes, fuel::COPY_PER_BYTE)?;
        keys += deleted.keys;
        // Stops after an empty batch too, or the loop might never end.
        if !deleted.more || keys == limit || deleted.keys == 0 {
            return Ok(Deleted { keys: keys as u32, more: deleted.more });
        }
    }
}
