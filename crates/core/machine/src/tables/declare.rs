//! Takes over a version's declarations, and brings the stored tables into line with them.
//!
//! Outside an upgrade, every row fits its table's columns. So no reader meets a missing value, and no export omits one.

use super::{Table, declarations, keyspace, layout, read::encode, write::named_values};
use crate::{
    Fault,
    family::{check_size, rows},
    grants::Read,
};
use althing_protocol::{Error, Result, json, limits, tables::check_names, v1};
use althing_sandbox::TableEffort;
use althing_state::{Key, Scope};
use prost::Message;
use std::ops::Bound;
use v1::table_change::Kind;

/// The rows that one step indexes. It takes about as long as a flush, so other calls hardly wait.
const STEP_ROWS: usize = 256;

/// Stores the tables that a contract has declared as JSON. Returns the work on their rows and indexes, in order.
pub(crate) fn declare(
    scope: &mut Scope,
    program: &str,
    json: &[u8],
) -> Result<Vec<v1::TableChange>, Fault> {
    let space = keyspace(program);
    let mut stored = declarations(scope, program)?;
    let mut changes = Vec::new();
    let tables = parse(json)?;
    for table in &tables {
        let old = stored.extract_if(.., |old| old.name == table.name).next();
        if let Some(old) = old.filter(|old| old != table)
            && has_rows(scope, &space, &old)?
        {
            changes.extend(changes_between(&old, table)?);
        }
        scope.put(Key::new(&space, &layout::declaration(&table.name)), table.encode_to_vec())?;
    }
    // A table that is no longer declared keeps its rows, since a rollback may need them.
    let mut count = tables.len();
    for old in stored {
        if has_rows(scope, &space, &old)? {
            count += 1;
        } else {
            scope.delete(Key::new(&space, &layout::declaration(&old.name)))?;
        }
    }
    check_size("contract", count, "tables, with those of earlier versions", limits::TABLES_MAX)?;
    Ok(changes)
}

fn parse(text: &[u8]) -> Result<Vec<v1::Table>> {
    // The library's message may change with its version, so it stays out of the outcome.
    let tables: Vec<v1::Table> =
        serde_json::from_value(json::parse("tables", text)?).map_err(|_| {
            Error::invalid("tables: their declaration is malformed; see wit/contract/tables.wit")
        })?;
    check_names("table", tables.iter().map(|table| &table.name), limits::TABLES_MAX)?;
    for table in &tables {
        table.check().map_err(|error| error.at(format_args!("table {}", table.name)))?;
    }
    Ok(tables)
}

fn has_rows(scope: &Scope, space: &str, table: &v1::Table) -> Result<bool, Fault> {
    Ok(!scope.pairs(space, &layout::row(&table.name, &[]), 1)?.is_empty())
}

fn changes_between(old: &v1::Table, new: &v1::Table) -> Result<Vec<v1::TableChange>> {
    let key_of = |table: &v1::Table| {
        Vec::from_iter(table.key.iter().map(|name| table.column(name).ok().cloned()))
    };
    if key_of(old) != key_of(new) {
        return Err(Error::conflict(format!(
            "table {}: has rows, so its key cannot change; declare a table of another name too, and move \
             the rows in `migrate`",
            new.name
        )));
    }
    let change = |kind: Kind, index: &str| v1::TableChange {
        table: new.name.clone(),
        index: index.to_owned(),
        kind: kind.into(),
        after: Vec::new(),
    };
    let mut changes = Vec::from_iter(may_misfit(old, new).then(|| change(Kind::CheckRows, "")));
    for (from, to, kind) in [(old, new, Kind::DropIndex), (new, old, Kind::BuildIndex)] {
        let indexes = from.indexes.iter().filter(|index| !to.indexes.contains(index));
        changes.extend(indexes.map(|index| change(kind, &index.name)));
    }
    Ok(changes)
}

/// Whether the columns differ by more than new optional ones.
fn may_misfit(old: &v1::Table, new: &v1::Table) -> bool {
    old.columns.iter().any(|column| !new.columns.contains(column))
        || new.columns.iter().any(|column| !column.optional && !old.columns.contains(column))
}

/// Does one step of `changes`, and removes those that it completes. Returns the fuel that a guest would have paid.
pub(crate) fn change(
    scope: &mut Scope,
    program: &str,
    changes: &mut Vec<v1::TableChange>,
    migrates: bool,
) -> Result<u64, Fault> {
    let mut effort = TableEffort::default();
    let mut rows_left = STEP_ROWS;
    while rows_left > 0
        && let Some(change) = changes.first_mut()
    {
        let mut table = Table::open(scope, program, &change.table, &mut effort)?;
        let prefix = match change.kind() {
            Kind::DropIndex => layout::index(&change.table, &change.index),
            Kind::BuildIndex | Kind::CheckRows => layout::row(&change.table, &[]),
        };
        let start = Bound::Excluded(change.after.as_slice());
        let page = scope.scan(&table.space, start, &prefix, rows_left, limits::SCAN_BYTES_MAX)?;
        let position = table.declared.indexes.iter().position(|index| index.name == change.index);
        for (key, value) in &page.pairs {
            match (change.kind(), position) {
                (Kind::CheckRows, _) => table.check_stored(scope, key, value, migrates)?,
                (Kind::BuildIndex, Some(at)) => {
                    let row = table.decode(value)?;
                    table.add_entry(scope, at, &row, &key[prefix.len()..])?;
                }
                (Kind::BuildIndex, None) => return Err(rows::missing("a new index").into()),
                (Kind::DropIndex, _) => table.write(scope, key, None)?,
            }
        }
        rows_left -= page.pairs.len();
        match page.pairs.last() {
            Some((last, _)) if page.more => {
                change.after.clone_from(last);
                break;
            }
            _ => drop(changes.remove(0)),
        }
    }
    Ok(effort.fuel())
}

/// Fails if a migration has left rows that do not fit their table.
pub(crate) fn check_migrated(scope: &Scope, program: &str) -> Result<(), Fault> {
    for v1::Table { name, .. } in declarations(scope, program)? {
        let count: Option<v1::TableCount> =
            rows::get(scope, &keyspace(program), &layout::count(&name))?;
        if let Some(v1::TableCount { misfits: misfits @ 1.., rows, .. }) = count {
            return Err(Error::conflict(format!(
                "table {name}: `migrate` has left {misfits} of its {rows} rows unfit for the new columns; \
                 put or delete each, and go on in steps until a page has no `next`"
            ))
            .into());
        }
    }
    Ok(())
}

impl Table<'_> {
    /// Counts a row that does not fit the new columns, if `migrate` can still convert it.
    fn check_stored(
        &mut self,
        scope: &mut Scope,
        key: &[u8],
        stored: &[u8],
        migrates: bool,
    ) -> Result<(), Fault> {
        let mut row = self.decode(stored)?;
        let columns = row.len();
        // A dropped column loses nothing where it is null.
        row.retain(|name, value| !value.is_null() || self.declared.column(name).is_ok());
        if row.len() < columns {
            self.write(scope, key, Some(encode(&row)?.as_bytes()))?;
        }
        match self.declared.check_row(&row) {
            Ok(()) => Ok(()),
            Err(_) if migrates => self.recount(scope, |count| count.misfits += 1),
            Err(error) => Err(self
                .blame(Error::conflict(format!(
                    "the stored row with {} does not fit the new columns, so convert the rows in the \
                     `migrate` of a new version: {}",
                    named_values(&row, &self.declared.key),
                    error.message
                )))
                .into()),
        }
    }
}
