//! An index of names by due time.

use super::{Editor, rows};
use crate::{Due, Fault, Halt};
use althing_state::View;
use std::ops::Bound;

const FLOOR: &[u8] = b"alarms";

pub(crate) struct Deadlines {
    /// time (8 bytes, big-endian) ‖ name -> nothing.
    pub(crate) space: &'static str,
    /// The keyspace of the [floor](rows::first).
    pub(crate) meta: &'static str,
}

fn key(at_us: u64, name: &[u8]) -> Vec<u8> {
    [&at_us.to_be_bytes(), name].concat()
}

impl Deadlines {
    pub(crate) fn set(
        &self,
        editor: &mut Editor<'_>,
        at_us: u64,
        name: &[u8],
    ) -> Result<(), Fault> {
        let key = key(at_us, name);
        if editor.get::<Vec<u8>>(self.meta, FLOOR)?.is_none_or(|floor| key < floor) {
            editor.put(self.meta, FLOOR, &key)?;
        }
        editor.put(self.space, &key, &())
    }

    pub(crate) fn clear(
        &self,
        editor: &mut Editor<'_>,
        at_us: u64,
        name: &[u8],
    ) -> Result<(), Fault> {
        editor.delete(self.space, &key(at_us, name))
    }

    /// Returns when the next deadline is due, using only the stored lower bound. If that deadline was cleared, the next
    /// tick merely raises the bound.
    pub(crate) fn due(&self, view: &View, now_us: u64) -> Result<Due, Halt> {
        Ok(match rows::get::<Vec<u8>>(view, self.meta, FLOOR)? {
            Some(floor) => Due::at(rows::number(&floor, 0)?, now_us),
            None => Due::Never,
        })
    }

    /// The name of the earliest deadline, if that deadline is due. The deadline stays until it is cleared.
    pub(crate) fn first_due(&self, editor: &mut Editor<'_>) -> Result<Option<Vec<u8>>, Fault> {
        let Some(floor) = editor.get::<Vec<u8>>(self.meta, FLOOR)? else { return Ok(None) };
        if rows::number(&floor, 0)? > editor.now_us {
            return Ok(None);
        }
        let Some(mut first) = self.raise_floor(editor)? else { return Ok(None) };
        Ok((rows::number(&first, 0)? <= editor.now_us).then(|| first.split_off(size_of::<u64>())))
    }

    /// Raises the stored lower bound to the earliest deadline, and returns the key of that.
    pub(crate) fn raise_floor(&self, editor: &mut Editor<'_>) -> Result<Option<Vec<u8>>, Fault> {
        let Some(floor) = editor.get::<Vec<u8>>(self.meta, FLOOR)? else { return Ok(None) };
        let first = rows::first(editor.scope, self.space, b"", Bound::Included(&floor))?;
        match &first {
            Some(first) => editor.put(self.meta, FLOOR, first)?,
            None => editor.delete(self.meta, FLOOR)?,
        }
        Ok(first)
    }
}
