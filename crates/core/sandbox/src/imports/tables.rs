//! Host functions for a contract's tables.

use super::{
    Entered, Function,
    entered::{Shown, offer},
    error::Tried,
};
use crate::{
    fuel,
    host::{HostResult, TableEffort, Tables},
    state::State,
};
use althing_protocol::limits::{NAME_BYTES_MAX, ROW_BYTES_MAX};
use wasmtime::{
    Result,
    component::{LinkerInstance, WasmStr},
};

pub(crate) const NAME: &str = "althing:contract/tables@0.1.0";

pub(super) const FUNCTIONS: &[Function] = &[
    ("get", "func(string, string) -> result<option<string>, error>"),
    ("insert", "func(string, string) -> result<string, error>"),
    ("put", "func(string, string) -> result<string, error>"),
    ("update", "func(string, string, string) -> result<string, error>"),
    ("delete", "func(string, string) -> result<bool, error>"),
    ("page", "func(string, string) -> result<string, error>"),
];

/// A table's name, and JSON.
type Args = (WasmStr, WasmStr);

pub(super) fn define(tables: &mut LinkerInstance<'_, State>) -> Result<()> {
    let shown = |json: &String| Shown(json.as_bytes()).to_string();
    let found = move |row: &Option<String>| row.as_ref().map_or_else(|| "none".into(), shown);
    offer(tables, "tables.get", fuel::TABLE, found, |on, args: Args| {
        run(on, "key", &args, |host, table, key, effort| host.get(table, key, effort))
    })?;
    offer(tables, "tables.insert", fuel::TABLE, shown, |on, args: Args| {
        on.writes()?;
        run(on, "row", &args, |host, table, row, effort| host.insert(table, row, effort))
    })?;
    offer(tables, "tables.put", fuel::TABLE, shown, |on, args: Args| {
        on.writes()?;
        run(on, "row", &args, |host, table, row, effort| host.put(table, row, effort))
    })?;
    offer(tables, "tables.update", fuel::TABLE, shown, update)?;
    offer(tables, "tables.delete", fuel::TABLE, bool::to_string, |on, args: Args| {
        on.writes()?;
        run(on, "key", &args, |host, table, key, effort| host.delete(table, key, effort))
    })?;
    offer(tables, "tables.page", fuel::TABLE, shown, |on, args: Args| {
        run(on, "range", &args, |host, table, range, effort| host.page(table, range, effort))
    })
}

fn update(
    on: &mut Entered<'_>,
    (table, key, changes): (WasmStr, WasmStr, WasmStr),
) -> Tried<String> {
    on.writes()?;
    let changes = on.json("changes", &changes, ROW_BYTES_MAX)?;
    run(on, "key", &(table, key), |host, table, key, effort| {
        host.update(table, key, &changes, effort)
    })
}

/// Charges for the host's effort even if it refuses.
fn run<T>(
    on: &mut Entered<'_>,
    what: &'static str,
    (table, json): &Args,
    ask: impl FnOnce(&mut dyn Tables, &str, &str, &mut TableEffort) -> HostResult<T>,
) -> Tried<T> {
    let table = on.text_at_most("table", table, NAME_BYTES_MAX)?;
    let json = on.json(what, json, ROW_BYTES_MAX)?;
    let mut effort = TableEffort::default();
    let answer = ask(on.store.data_mut().host.tables()?, &table, &json, &mut effort);
    on.charge(effort.fuel())?;
    Ok(answer?)
}
