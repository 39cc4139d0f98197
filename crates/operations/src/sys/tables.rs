//! Importing rows into a contract's table.

use super::only_output;
use crate::{GrantTemplate, Operation, api};
use althing_protocol::{Error, Result, SYS, tables, v1};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

pub(super) fn action() -> Operation {
    Operation::action(
        api::PROGRAM_IMPORT,
        "Adds up to 1,000 rows to a contract's table, all or none. The contract does not run.",
        GrantTemplate::new(SYS, "activate").at("program"),
        |input: TableImportInput| Ok(vec![tables::import(&import(input)?)]),
        |outcomes| {
            let (index, v1::TableImported { added, replaced, kept }) = only_output(outcomes)?;
            Ok(RowsImported { added, replaced, kept, index })
        },
    )
    .example(json!({"program": "rules", "table": "notes", "rows": [{"id": 1, "text": "hello"}]}))
}

/// Rows for a table.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TableImportInput {
    /// The program's id.
    pub program: String,
    /// The table's name.
    pub table: String,
    /// JSON objects, each with its key.
    pub rows: Vec<Value>,
    /// The line by which an error names each row. Default: 1, 2, 3 and so on.
    #[serde(default)]
    pub lines: Vec<u64>,
    /// What becomes of a stored row that has the same key and other values.
    #[serde(default)]
    pub existing: ExistingRow,
    /// The highest key of an import in several calls. The contract's own rows get numbers beyond it.
    #[serde(default)]
    pub last_id: u64,
}

/// What an import does with a stored row that has the key of a new one.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ExistingRow {
    /// The call fails.
    #[default]
    Refuse,
    /// The stored row stays.
    Keep,
    /// The new row takes its place.
    Replace,
}

/// The result of importing rows.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct RowsImported {
    /// Rows whose keys were new.
    pub added: u64,
    /// Rows that took the place of others.
    pub replaced: u64,
    /// Rows that changed nothing.
    pub kept: u64,
    /// Index of the log entry.
    pub index: u64,
}

fn import(input: TableImportInput) -> Result<v1::TableImport> {
    let TableImportInput { program, table, rows, mut lines, existing, last_id } = input;
    if lines.is_empty() {
        lines.extend((1..).take(rows.len()));
    }
    if lines.len() != rows.len() {
        return Err(Error::invalid(
            "lines: are not as many as the rows; give one for each, or none",
        ));
    }
    let lines = lines.into_iter().zip(rows);
    let lines = lines.map(|(number, row)| v1::TableLine { number, row: row.to_string() }).collect();
    let existing = match existing {
        ExistingRow::Refuse => v1::table_import::Existing::Refuse,
        ExistingRow::Keep => v1::table_import::Existing::Keep,
        ExistingRow::Replace => v1::table_import::Existing::Replace,
    };
    Ok(v1::TableImport { program, table, lines, existing: existing.into(), last_id })
}
