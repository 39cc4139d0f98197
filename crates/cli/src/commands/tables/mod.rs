//! `althing program import` and `export`: move the rows of a contract's table from and to a file.

mod csv_rows;
pub(super) mod export;
pub(super) mod import;

use crate::prelude::*;
use althing_node::{
    api::realm::{DescribeInput, PROGRAM_DESCRIBE},
    outputs::programs::StoredTable,
};
use althing_protocol::tables::unknown;

#[derive(Debug, clap::Args)]
struct TableName {
    /// The contract
    program: String,
    /// One of the tables that `althing describe` shows
    table: String,
}

impl TableName {
    async fn find(&self, remote: &Remote) -> Result<StoredTable> {
        let input = DescribeInput { program: self.program.clone() };
        let tables = remote.send(PROGRAM_DESCRIBE, &input).await?.tables;
        let found = tables.iter().find(|table| table.declaration.name == self.table).cloned();
        found.ok_or_else(|| {
            let error = unknown("table", &self.table, tables.iter().map(|it| &it.declaration.name));
            Error::not_found(error.message).at(format_args!("program {}", self.program))
        })
    }
}

/// A row of a file, with the line on which it begins.
struct Line {
    number: u64,
    row: serde_json::Map<String, Value>,
}

/// Formats a table's declaration for `althing describe`.
pub(super) fn describe(StoredTable { declaration: table, rows, .. }: &StoredTable) -> String {
    let columns = table.columns.iter().map(|column| {
        let optional = if column.optional { ", optional" } else { "" };
        (column.name.as_str(), format!("{}{optional}", column.r#type))
    });
    let indexes = table.indexes.iter().map(|index| {
        let kind = if index.unique { "unique index" } else { "index" };
        format!("    {kind} {}: {}", index.name, index.columns.join(", "))
    });
    let mut lines = vec![format!("  {}, {}", table.name, counted(*rows, "row"))];
    lines.extend(fields(&Vec::from_iter(columns)).lines().map(|line| format!("      {line}")));
    lines.push(format!("    key: {}", table.key.join(", ")));
    lines.extend(indexes);
    lines.join("\n")
}
