//! The tables of contracts. The node keeps them, so every language stores the same bytes, and an import or a new index
//! runs no guest.
//!
//! ```text
//!   layout    the keys of the keyspace `PROGRAM.tables`
//!   read      a row, or a page of them
//!   write     rows with their index entries
//!   declare   a version's declarations, and what they mean for stored rows and indexes
//!   import    the method `sys/tables.import`
//! ```

mod declare;
mod import;
mod layout;
mod read;
mod write;

pub(crate) use declare::{change, check_migrated, declare};
pub(crate) use import::Import;
pub(crate) use layout::{keyspace, program_of};
pub use read::{RowPage, RowRange};

use crate::{
    Fault, Halt, Machine,
    family::rows,
    grants::{Read, decode_stored},
};
use althing_protocol::{Error, tables::unknown, v1};
use althing_sandbox::TableEffort;
use althing_state::{Key, Range, View};
use serde_json::{Map, Value};

type Row = Map<String, Value>;

/// An open table.
pub(crate) struct Table<'a> {
    space: String,
    declared: v1::Table,
    effort: &'a mut TableEffort,
}

impl<'a> Table<'a> {
    pub(crate) fn open(
        state: &impl Read,
        program: &str,
        name: &str,
        effort: &'a mut TableEffort,
    ) -> Result<Self, Fault> {
        let space = keyspace(program);
        let Some(bytes) = state.read(&Key::new(&space, &layout::declaration(name)))? else {
            let known = declarations(state, program)?;
            return Err(unknown("table", name, known.iter().map(|table| &table.name)).into());
        };
        effort.decoded_bytes += bytes.len() as u64;
        Ok(Self { space, declared: decode_stored("table", &bytes)?, effort })
    }

    /// Names the table in `error`.
    fn blame(&self, error: Error) -> Error {
        error.at(format_args!("table {}", self.declared.name))
    }

    fn count(&mut self, state: &impl Read) -> Result<v1::TableCount, Halt> {
        self.effort.reads += 1;
        Ok(rows::get(state, &self.space, &layout::count(&self.declared.name))?.unwrap_or_default())
    }
}

/// The tables of `program`, by name. Those that its active version no longer declares keep their rows.
fn declarations(state: &impl Read, program: &str) -> Result<Vec<v1::Table>, Halt> {
    let prefix = layout::declaration("");
    let all = rows::list(state, &keyspace(program), Range::of_prefix(&prefix), usize::MAX)?;
    Ok(all.into_iter().map(|(_, table)| table).collect())
}

/// Whether a table of `program` has a row.
pub(crate) fn has_rows(state: &impl Read, program: &str) -> Result<bool, Halt> {
    Ok(!state.pairs(&keyspace(program), &[layout::ROW], 1)?.is_empty())
}

impl Machine {
    /// The tables of `program`, by name.
    ///
    /// # Errors
    /// When this node's disk fails.
    pub fn tables(
        &self,
        view: &View,
        program: &str,
    ) -> Result<Vec<(v1::Table, v1::TableCount)>, Halt> {
        let counted = |table: v1::Table| {
            let count = rows::get(view, &keyspace(program), &layout::count(&table.name))?;
            Ok((table, count.unwrap_or_default()))
        };
        declarations(view, program)?.into_iter().map(counted).collect()
    }

    /// A page of a table's rows.
    ///
    /// # Errors
    /// `invalid` for an unknown table or a malformed range, and `conflict` during an upgrade.
    pub fn rows(
        &self,
        view: &View,
        program: &str,
        table: &str,
        range: &RowRange,
    ) -> Result<RowPage, Fault> {
        crate::programs::check_is_whole(view, program)?;
        Table::open(view, program, table, &mut TableEffort::default())?.page(view, range)
    }
}
