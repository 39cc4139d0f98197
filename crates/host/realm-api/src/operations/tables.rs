//! Reads the tables of a contract. Rows take the same grants as [its keys](super::program_keys).

use super::{need_sys, program_keys::METHOD, reading_in};
use crate::{api, errors::internal};
use althing_machine::{Fault, Machine, RowRange};
use althing_operations::{Context, GrantTemplate, Operation};
use althing_protocol::{Result, SYS, v1};
use althing_realm::{Realm, View};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::sync::Arc;

pub(super) fn operation(realm: &Arc<Realm>) -> Operation {
    Operation::query(
        api::PROGRAM_ROWS,
        "Lists the rows of a contract's table by key, a page at a time; also needs sys/log_read.",
        GrantTemplate::new(SYS, METHOD).at("program"),
        |input: &TableRowsInput| Ok(need_sys(METHOD).at(input.program.as_str())),
        reading_in(realm, rows),
    )
    .example(json!({"program": "rules", "table": "notes"}))
}

/// A table, and how much it holds.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct StoredTable {
    /// Its columns, key and indexes.
    pub declaration: v1::Table,
    /// The number of rows.
    pub rows: u64,
    /// The highest number that a row has had as its key.
    pub last_id: u64,
}

pub(super) fn stored(machine: &Machine, view: &View, program: &str) -> Result<Vec<StoredTable>> {
    let tables = machine.tables(view, program).map_err(internal)?.into_iter();
    let shown = tables.map(|(declaration, v1::TableCount { rows, last_id, .. })| StoredTable {
        declaration,
        rows,
        last_id,
    });
    Ok(shown.collect())
}

/// Selects rows of a table.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TableRowsInput {
    /// The program's id.
    pub program: String,
    /// The table's name.
    pub table: String,
    /// The `next` of the previous page.
    pub after: Option<String>,
    /// Maximum number of rows to return, up to 1,000. Default: 100.
    pub limit: Option<usize>,
}

/// A page of a table's rows.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct TableRows {
    /// JSON objects.
    pub rows: Vec<Value>,
    /// The `after` of the next page, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
    /// Index of the state that was read.
    pub index: u64,
}

fn rows(realm: &Realm, context: &Context, view: &View, input: TableRowsInput) -> Result<TableRows> {
    context.allow_now(&need_sys("log_read"))?;
    let TableRowsInput { program, table, after, limit } = input;
    super::catalog::find(realm.machine(), view, &program)?;
    let range = RowRange { after, limit, ..RowRange::default() };
    let page =
        realm.machine().rows(view, &program, &table, &range).map_err(|fault| match fault {
            Fault::Outcome(error) => error,
            Fault::Halt(halt) => internal(halt),
        })?;
    let rows = page
        .rows
        .iter()
        .map(|row| row.parse::<Value>().map_err(internal))
        .collect::<Result<_>>()?;
    Ok(TableRows { rows, next: page.next, index: view.applied().index })
}
