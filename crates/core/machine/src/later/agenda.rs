//! The only writer of a contract's items, their queue and their sums.

use crate::{
    Fault, Halt,
    family::{Deadlines, Editor, rows},
    programs::{self, Standing},
};
use althing_protocol::v1;
use prost::Message;
use std::ops::Bound;

/// program ‖ 0 ‖ name -> `Later`.
pub(super) const ITEM: &str = "later.item";
/// program ‖ 0 ‖ time ‖ name -> nothing. An item that waits for its job is not here.
const QUEUE: &str = "later.queue";
/// program -> `Agenda`, while it has items or an upgrade.
pub(super) const AGENDA: &str = "later.agenda";
/// The programs, by the time of their next turn.
pub(crate) const WAKES: Deadlines = Deadlines { space: "later.wake", meta: "later.meta" };

pub(super) fn item_key(program: &str, name: &str) -> Vec<u8> {
    [program.as_bytes(), &[0], name.as_bytes()].concat()
}

fn queue_key(program: &str, item: &v1::Later) -> Option<Vec<u8>> {
    let at = item.at_us.to_be_bytes();
    (item.at_us > 0).then(|| [program.as_bytes(), &[0], &at, item.name.as_bytes()].concat())
}

pub(super) fn find(
    editor: &Editor<'_>,
    program: &str,
    name: &str,
) -> Result<Option<v1::Later>, Halt> {
    editor.get(ITEM, &item_key(program, name))
}

/// Adds an item whose name is free. Returns the sums.
pub(super) fn add(
    editor: &mut Editor<'_>,
    program: &str,
    item: &v1::Later,
) -> Result<v1::Agenda, Fault> {
    editor.put(ITEM, &item_key(program, &item.name), item)?;
    let queued = queue_key(program, item);
    if let Some(key) = &queued {
        editor.put(QUEUE, key, &())?;
    }
    change(editor, program, |agenda| {
        agenda.items += 1;
        agenda.bytes += item.encoded_len() as u64;
        if item.failures > 0 {
            agenda.failing += 1;
            agenda.failed_method.clone_from(&item.method);
        }
        if let Some(key) = queued.filter(|key| agenda.floor.is_empty() || *key < agenda.floor) {
            agenda.floor = key;
        }
    })
}

/// `item` must match the stored row.
pub(super) fn remove(
    editor: &mut Editor<'_>,
    program: &str,
    item: &v1::Later,
) -> Result<(), Fault> {
    editor.delete(ITEM, &item_key(program, &item.name))?;
    if let Some(key) = queue_key(program, item) {
        editor.delete(QUEUE, &key)?;
    }
    let removed = change(editor, program, |agenda| {
        agenda.items -= 1;
        agenda.bytes -= item.encoded_len() as u64;
        agenda.failing -= u64::from(item.failures > 0);
        if agenda.failing == 0 {
            agenda.failed_method.clear();
        }
    });
    removed.map(drop)
}

/// The earliest item of the queue, if it is due.
pub(super) fn first_due(editor: &Editor<'_>, program: &str) -> Result<Option<v1::Later>, Halt> {
    let agenda: v1::Agenda = editor.get(AGENDA, program.as_bytes())?.unwrap_or_default();
    let Some(name) = agenda.floor.get(program.len() + 1 + size_of::<u64>()..) else {
        return Ok(None);
    };
    let item = find(editor, program, &String::from_utf8_lossy(name))?;
    Ok(item.filter(|item| item.at_us <= editor.now_us))
}

/// Sets the next turn of `program` anew. If that is due, it comes after those that were due before.
pub(crate) fn rearm(editor: &mut Editor<'_>, program: &str) -> Result<(), Fault> {
    change(editor, program, |_| {}).map(drop)
}

fn change(
    editor: &mut Editor<'_>,
    program: &str,
    edit: impl FnOnce(&mut v1::Agenda),
) -> Result<v1::Agenda, Fault> {
    let name = program.as_bytes();
    let old: v1::Agenda = editor.get(AGENDA, name)?.unwrap_or_default();
    let mut agenda = old.clone();
    edit(&mut agenda);
    if !agenda.floor.is_empty() {
        let start = Bound::Included(agenda.floor.as_slice());
        agenda.floor =
            rows::first(editor.scope, QUEUE, &item_key(program, ""), start)?.unwrap_or_default();
    }
    agenda.wake_us = match programs::standing(editor.scope, program)? {
        Standing::Upgrading => editor.now_us,
        Standing::Running if !agenda.floor.is_empty() => {
            rows::number(&agenda.floor, name.len() + 1)?.max(editor.now_us)
        }
        Standing::Running | Standing::Stopped => 0,
    };
    if agenda.wake_us != old.wake_us {
        if agenda.wake_us > 0 {
            WAKES.set(editor, agenda.wake_us, name)?;
        }
        if old.wake_us > 0 {
            WAKES.clear(editor, old.wake_us, name)?;
            WAKES.raise_floor(editor)?;
        }
    }
    if agenda == old {
        return Ok(agenda);
    }
    match agenda.items == 0 && agenda.wake_us == 0 {
        true => editor.delete(AGENDA, name)?,
        false => editor.put(AGENDA, name, &agenda)?,
    }
    Ok(agenda)
}
