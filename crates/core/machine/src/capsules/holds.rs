//! Reference counting for capsules held by programs.
//!
//! A hold copies the record, so the capsule outlives its path. A short journal lists the capsules that were added and
//! removed, so a node can track a million holds without a scan.

use super::{Capsule, dropped, size_of_record};
use crate::{
    Fault, Halt,
    family::{atomically, rows},
    grants::{Read, decode_stored},
};
use althing_protocol::{Hash, capsules, limits, v1};
use althing_state::{Key, Range, Scope, View};
use prost::Message;
use std::ops::Bound;

/// Maximum number of capsules that one `sys/remove` releases.
pub const RELEASED_AT_ONCE_MAX: usize = 2_500;
/// The number of changes that the journal keeps.
pub const JOURNAL_CHANGES_MAX: u64 = 1 << 16;

/// number (8 bytes, big-endian) -> `HeldCapsule`.
const HELD: &str = "capsules.held";
/// id -> `HeldPlace`.
const PLACE: &str = "capsules.place";
/// program ‖ 0 ‖ id -> the count of holds.
const HOLD: &str = "capsules.hold";
/// program -> `Holdings`.
const PROGRAM: &str = "capsules.program";
/// number of a change, modulo [`JOURNAL_CHANGES_MAX`] (8 bytes, big-endian) -> id.
const JOURNAL: &str = "capsules.journal";
const META: &str = "capsules.meta";
/// The row of [`META`] that [`changes`] reads.
const CHANGES: &[u8] = b"changes";

/// The capsule `id`, if any program holds it.
pub fn find(view: &View, id: &Hash) -> Result<Option<Capsule>, Halt> {
    capsule(view, id)
}

/// The capsule `id`, if `program` holds it.
pub fn held_by(view: &View, program: &str, id: &Hash) -> Result<Option<Capsule>, Halt> {
    if count(view, program, id)? == 0 { Ok(None) } else { capsule(view, id) }
}

/// Returns a page of held capsules numbered above `after`, with their numbers. An empty page marks the end.
pub fn list(view: &View, after: u64) -> Result<Vec<(u64, Capsule)>, Halt> {
    let after = after.to_be_bytes();
    let pairs = limits::SCAN_PAIRS_MAX;
    let bytes = limits::SCAN_BYTES_MAX;
    let page = view.scan(HELD, Bound::Excluded(&after[..]), b"", pairs, bytes)?;
    let numbered = page.pairs.iter().map(|(key, row)| {
        let v1::HeldCapsule { path, record } = decode_stored(HELD, row)?;
        let size = size_of_record(&record).ok_or_else(|| rows::missing("a held record"))?;
        let id = capsules::id(&path, &record);
        Ok((rows::number(key, 0)?, Capsule { id, path, record, size }))
    });
    numbered.collect()
}

/// Returns the change counter, which increments when a capsule gains its first hold or loses its last. A newly held
/// capsule is numbered with the new value.
pub fn changes(view: &View) -> Result<u64, Halt> {
    Ok(rows::get(view, META, CHANGES)?.unwrap_or(0))
}

/// The ids of the capsules added or removed since [`changes`] was `seen`; use [`find`] to tell which. `None` if the
/// journal does not go back that far.
pub fn changed_since(view: &View, seen: u64) -> Result<Option<Vec<Hash>>, Halt> {
    let now = changes(view)?;
    if now.checked_sub(seen).is_none_or(|behind| behind > JOURNAL_CHANGES_MAX) {
        return Ok(None);
    }
    let ids = (seen + 1..=now).map(|number| {
        let id = view.get(&journal_key(number))?.and_then(|id| Hash::try_from(&*id).ok());
        id.ok_or_else(|| rows::missing("a change of the holds"))
    });
    ids.collect::<Result<_, _>>().map(Some)
}

/// Decodes the path and record from a snapshot row, if the row stores a held capsule.
pub fn held_in_row(keyspace: &str, value: &[u8]) -> Option<v1::HeldCapsule> {
    (keyspace == HELD).then(|| v1::HeldCapsule::decode(value).ok())?
}

/// Returns the count and total size of the capsules that `program` holds.
pub fn holdings(view: &View, program: &str) -> Result<v1::Holdings, Halt> {
    Ok(rows::get(view, PROGRAM, program.as_bytes())?.unwrap_or_default())
}

pub(crate) fn capsule(rows: &dyn Read, id: &Hash) -> Result<Option<Capsule>, Halt> {
    let Some(v1::HeldPlace { number, size, .. }) = rows::get(rows, PLACE, &id.0)? else {
        return Ok(None);
    };
    let held = rows::get(rows, HELD, &number.to_be_bytes())?;
    let v1::HeldCapsule { path, record } = held.ok_or_else(|| rows::missing("a held record"))?;
    Ok(Some(Capsule { id: *id, path, record, size }))
}

/// The number of holds that `program` has on the capsule `id`.
pub(crate) fn count(rows: &dyn Read, program: &str, id: &Hash) -> Result<u64, Halt> {
    Ok(rows::get(rows, HOLD, &hold_key(program, &id.0))?.unwrap_or(0))
}

/// Adds one hold, and returns the new count.
pub(crate) fn hold(scope: &mut Scope, program: &str, capsule: &Capsule) -> Result<u64, Fault> {
    atomically(scope, |scope| {
        let count = count(scope, program, &capsule.id)? + 1;
        put(scope, HOLD, &hold_key(program, &capsule.id.0), &count)?;
        if count == 1 {
            join(scope, program, capsule)?;
        }
        Ok(count)
    })
}

/// Releases one hold. Returns false if `program` has none.
pub(crate) fn release(scope: &mut Scope, program: &str, id: &Hash) -> Result<bool, Fault> {
    atomically(scope, |scope| {
        match count(scope, program, id)? {
            0 => return Ok(false),
            1 => leave(scope, program, &id.0)?,
            count => put(scope, HOLD, &hold_key(program, &id.0), &(count - 1))?,
        }
        Ok(true)
    })
}

/// Releases some capsules of a program that is being removed. True if the program holds more.
pub(crate) fn release_some(scope: &mut Scope, program: &str) -> Result<bool, Fault> {
    let prefix = hold_key(program, b"");
    let page = scope.page(HOLD, Range::of_prefix(&prefix), RELEASED_AT_ONCE_MAX)?;
    for (key, _) in &page.pairs {
        leave(scope, program, &key[prefix.len()..])?;
    }
    Ok(page.more)
}

/// Registers `program` as a new holder of `capsule`.
fn join(scope: &mut Scope, program: &str, capsule: &Capsule) -> Result<(), Fault> {
    let Capsule { id, path, record, size } = capsule;
    let mut place = match rows::get(scope, PLACE, &id.0)? {
        Some(place) => place,
        None => {
            let number = note_change(scope, &id.0)?;
            let held = v1::HeldCapsule { path: path.clone(), record: record.clone() };
            put(scope, HELD, &number.to_be_bytes(), &held)?;
            v1::HeldPlace { number, size: *size, programs: 0 }
        }
    };
    place.programs += 1;
    put(scope, PLACE, &id.0, &place)?;
    let v1::Holdings { capsules, bytes } =
        rows::get(scope, PROGRAM, program.as_bytes())?.unwrap_or_default();
    // Forged records may claim more than 2^64 bytes in total. A wrapping sum is correct again once they are released.
    let holdings = v1::Holdings { capsules: capsules + 1, bytes: bytes.wrapping_add(*size) };
    put(scope, PROGRAM, program.as_bytes(), &holdings)
}

/// Releases all holds that `program` has on capsule `id`.
fn leave(scope: &mut Scope, program: &str, id: &[u8]) -> Result<(), Fault> {
    let missing = || rows::missing("a row of a held capsule");
    let place: v1::HeldPlace = rows::get(scope, PLACE, id)?.ok_or_else(missing)?;
    let v1::Holdings { capsules, bytes } =
        rows::get(scope, PROGRAM, program.as_bytes())?.ok_or_else(missing)?;
    scope.delete(Key::new(HOLD, &hold_key(program, id)))?;
    if place.programs > 1 {
        put(scope, PLACE, id, &v1::HeldPlace { programs: place.programs - 1, ..place })?;
    } else {
        scope.delete(Key::new(PLACE, id))?;
        let key = Key::new(HELD, &place.number.to_be_bytes());
        let old = scope.get(&key)?;
        dropped::note(scope, &key, old);
        scope.delete(key)?;
        note_change(scope, id)?;
    }
    if capsules <= 1 {
        return Ok(scope.delete(Key::new(PROGRAM, program.as_bytes()))?);
    }
    let holdings = v1::Holdings { capsules: capsules - 1, bytes: bytes.wrapping_sub(place.size) };
    put(scope, PROGRAM, program.as_bytes(), &holdings)
}

fn note_change(scope: &mut Scope, id: &[u8]) -> Result<u64, Fault> {
    let changes = rows::get(scope, META, CHANGES)?.unwrap_or(0_u64) + 1;
    scope.put(journal_key(changes), id)?;
    put(scope, META, CHANGES, &changes).map(|()| changes)
}

fn journal_key(number: u64) -> Key {
    Key::new(JOURNAL, &(number % JOURNAL_CHANGES_MAX).to_be_bytes())
}

fn put(scope: &mut Scope, space: &str, key: &[u8], row: &impl Message) -> Result<(), Fault> {
    Ok(scope.put(Key::new(space, key), row.encode_to_vec())?)
}

fn hold_key(program: &str, id: &[u8]) -> Vec<u8> {
    [program.as_bytes(), &[0], id].concat()
}
