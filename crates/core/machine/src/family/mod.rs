//! Code shared by the families and by later work: row access, deadlines and state editing.

mod deadlines;
pub(crate) mod rows;

pub(crate) use deadlines::Deadlines;

use crate::{
    Budget, Call, Context, Fault, GrantTable, Halt, Tick, context::Events, grants::GrantCache,
};
use althing_protocol::{Error, Result, SYS, limits};
use althing_state::{Key, Scope};
use prost::Message;
use std::sync::Arc;

/// Write access to the state at a fixed time. Lets instructions and ticks share the code that ends jobs and leases.
pub(crate) struct Editor<'a> {
    pub(crate) scope: &'a mut Scope,
    pub(crate) index: u64,
    pub(crate) now_us: u64,
    pub(crate) seed: [u8; 32],
    events: &'a mut Events,
    grants: &'a GrantCache,
}

impl Call<'_> {
    pub(crate) fn editor(&mut self) -> Editor<'_> {
        let Context { index, timestamp_us, seed, .. } = *self.context;
        Editor::new(
            self.scope,
            (index, timestamp_us, seed),
            self.events,
            &self.guests.contracts.grants,
        )
    }
}

impl Tick<'_> {
    /// Repeats `step` until the step finds no work, or the budget is used up.
    pub(crate) fn repeat(
        &mut self,
        step: impl Fn(&mut Editor<'_>) -> Result<bool, Fault>,
    ) -> Result<(), Fault> {
        let Budget { steps, bytes, .. } = self.budget;
        let bytes_max = self.upkeep.scope.writes().bytes() + bytes;
        let mut editor = Editor {
            scope: self.upkeep.scope,
            index: self.upkeep.index,
            now_us: self.upkeep.timestamp_us,
            seed: self.seed,
            events: &mut self.events,
            grants: &self.upkeep.contracts.grants,
        };
        for _ in 0..steps {
            if !step(&mut editor)? || editor.scope.writes().bytes() >= bytes_max {
                break;
            }
        }
        Ok(())
    }
}

/// Undoes the writes of `change` if it fails.
pub(crate) fn atomically<T>(
    scope: &mut Scope,
    change: impl FnOnce(&mut Scope) -> Result<T, Fault>,
) -> Result<T, Fault> {
    let savepoint = scope.savepoint();
    let changed = change(scope);
    match changed {
        Ok(_) => scope.release(savepoint),
        Err(_) => scope.rollback(savepoint),
    }
    changed
}

impl<'a> Editor<'a> {
    pub(crate) fn new(
        scope: &'a mut Scope,
        (index, now_us, seed): (u64, u64, [u8; 32]),
        events: &'a mut Events,
        grants: &'a GrantCache,
    ) -> Self {
        Self { scope, index, now_us, seed, events, grants }
    }

    pub(crate) fn get<M: Message + Default>(
        &self,
        space: &str,
        key: &[u8],
    ) -> Result<Option<M>, Halt> {
        rows::get(self.scope, space, key)
    }

    /// Stores a row. Pass `()` for an empty value.
    pub(crate) fn put(&mut self, space: &str, key: &[u8], row: &impl Message) -> Result<(), Fault> {
        Ok(self.scope.put(Key::new(space, key), row.encode_to_vec())?)
    }

    pub(crate) fn delete(&mut self, space: &str, key: &[u8]) -> Result<(), Fault> {
        Ok(self.scope.delete(Key::new(space, key))?)
    }

    /// Updates a row, and returns the new value. An absent row starts from the default.
    pub(crate) fn update<M: Message + Default>(
        &mut self,
        space: &str,
        key: &[u8],
        change: impl FnOnce(&mut M),
    ) -> Result<M, Fault> {
        let mut row = self.get(space, key)?.unwrap_or_default();
        change(&mut row);
        self.put(space, key, &row)?;
        Ok(row)
    }

    pub(crate) fn grants(&self) -> Result<Arc<GrantTable>, Halt> {
        self.grants.get(self.scope)
    }

    pub(crate) fn emit(&mut self, topic: &str, data: &[u8]) -> Result<(), Fault> {
        Ok(self.events.emit(SYS, topic, data)?)
    }

    /// Returns whether these events fit the limits. Ticks must check this before each step, because a failed tick stays
    /// due.
    pub(crate) fn can_emit(&self, events: usize, bytes: usize) -> bool {
        self.events.has_room(events, bytes)
    }
}

/// Upper bound on the bytes of topic and JSON for an event with one name and a few numbers.
pub(crate) fn event_bytes(name_bytes: usize) -> usize {
    // JSON doubles a quote or a backslash. A name has no control characters.
    96 + 2 * name_bytes
}

/// Validates a name that may be empty. Row keys rely on names not containing a zero byte.
pub(crate) fn check_note(what: &str, text: &str) -> Result<()> {
    check_size(what, text.len(), "bytes", limits::NAME_BYTES_MAX)?;
    if text.contains(char::is_control) {
        return Err(Error::invalid(format!("{what}: has a control character; leave it out")));
    }
    Ok(())
}

pub(crate) fn check_name(what: &str, name: &str) -> Result<()> {
    if name.is_empty() {
        return Err(Error::invalid(format!("{what}: is empty; give one")));
    }
    check_note(what, name)
}

pub(crate) fn check_size(what: &str, size: usize, unit: &str, max: usize) -> Result<()> {
    if size > max {
        return Err(Error::invalid(format!("{what}: {size} {unit}; use at most {max}")));
    }
    Ok(())
}
