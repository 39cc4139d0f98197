//! A contract's access to its tables.

use super::host::ContractHost;
use crate::{
    Fault,
    family::atomically,
    tables::{RowRange, Table},
};
use althing_sandbox::{HostResult, TableEffort, Tables};
use althing_state::Scope;

impl ContractHost {
    /// A refused write changes nothing, so the contract may go on after it.
    fn with_table<T>(
        &mut self,
        name: &str,
        effort: &mut TableEffort,
        work: impl FnOnce(&mut Table<'_>, &mut Scope) -> Result<T, Fault>,
    ) -> HostResult<T> {
        let mut table = Table::open(&self.work.scope, &self.call.program, name, effort)?;
        Ok(atomically(&mut self.work.scope, |scope| work(&mut table, scope))?)
    }
}

impl Tables for ContractHost {
    fn get(
        &mut self,
        table: &str,
        key: &str,
        effort: &mut TableEffort,
    ) -> HostResult<Option<String>> {
        self.with_table(table, effort, |table, scope| table.get(scope, key))
    }

    fn insert(&mut self, table: &str, row: &str, effort: &mut TableEffort) -> HostResult<String> {
        self.with_table(table, effort, |table, scope| table.insert(scope, row))
    }

    fn put(&mut self, table: &str, row: &str, effort: &mut TableEffort) -> HostResult<String> {
        self.with_table(table, effort, |table, scope| table.put(scope, row))
    }

    fn update(
        &mut self,
        table: &str,
        key: &str,
        changes: &str,
        effort: &mut TableEffort,
    ) -> HostResult<String> {
        self.with_table(table, effort, |table, scope| table.update(scope, key, changes))
    }

    fn delete(&mut self, table: &str, key: &str, effort: &mut TableEffort) -> HostResult<bool> {
        self.with_table(table, effort, |table, scope| table.delete(scope, key))
    }

    fn page(&mut self, table: &str, range: &str, effort: &mut TableEffort) -> HostResult<String> {
        let range = RowRange::parse(range)?;
        self.with_table(table, effort, |table, scope| Ok(table.page(scope, &range)?.to_json()))
    }
}
