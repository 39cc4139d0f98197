//! Keeps the grant tables of the last few versions, because readers lag a little behind the apply thread.

use super::{GrantTable, Read, touch, version_key};
use crate::{Fault, Halt};
use althing_state::{Scope, Value};
use std::{
    collections::VecDeque,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

/// Enough for the changes of a usual entry, such as a new token.
const TABLES_MAX: usize = 8;

/// Tables by their version, the newest first.
#[derive(Debug, Default)]
pub(crate) struct GrantCache(Mutex<VecDeque<(Value, Arc<GrantTable>)>>);

impl GrantCache {
    pub(crate) fn get(&self, state: &impl Read) -> Result<Arc<GrantTable>, Halt> {
        let version = state.read_often(&version_key())?.unwrap_or_default();
        if let Some((_, table)) = self.tables().iter().find(|(of, _)| *of == version) {
            return Ok(Arc::clone(table));
        }
        Ok(self.keep(version, GrantTable::load(state)?))
    }

    /// Marks the table as changed by `change`, and derives the new table with `amend`. The caller then writes the same
    /// change to `scope`.
    pub(crate) fn change(
        &self,
        scope: &mut Scope,
        change: &[u8],
        amend: impl FnOnce(&mut GrantTable) -> Result<(), Halt>,
    ) -> Result<Arc<GrantTable>, Fault> {
        let mut table = GrantTable::clone(&*self.get(&*scope)?);
        let version = touch(scope, change)?.new;
        amend(&mut table)?;
        Ok(self.keep(version, table))
    }

    fn keep(&self, version: Value, table: GrantTable) -> Arc<GrantTable> {
        let table = Arc::new(table);
        let mut tables = self.tables();
        // A change that was rolled back may come again, and give its grant another id.
        tables.retain(|(of, _)| *of != version);
        tables.truncate(TABLES_MAX - 1);
        tables.push_front((version, Arc::clone(&table)));
        table
    }

    fn tables(&self) -> MutexGuard<'_, VecDeque<(Value, Arc<GrantTable>)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
