//! Keeps the outcomes of instructions that have an idempotency key, so that a repeat gets the first one.
//!
//! Sessions do the same for authors who sign. A node signs for the others, and a repeat may reach another node.

use crate::{
    Fault, Halt,
    family::{Deadlines, Editor, check_size, rows},
    grants::Read,
};
use althing_protocol::{
    Error, PublicKey, Result,
    idempotency::{DIGEST_BYTES, SINCE},
    limits, v1,
};
use althing_state::Range;
use prost::Message;

/// person ‖ key ‖ position (4 bytes, big-endian) -> [`Kept`].
const KEPT: &str = "idempotency.kept";
/// person -> [`Usage`].
const USAGE: &str = "idempotency.usage";
/// The keys of [`KEPT`], by the time at which they end.
pub(crate) const ENDS: Deadlines = Deadlines { space: "idempotency.end", meta: "idempotency.meta" };
/// Outcomes end on the hour, so that one tick deletes many.
const ROUNDING_US: u64 = 3_600_000_000;
const ENDED_AT_ONCE_MAX: usize = 1_024;

#[derive(Message)]
struct Kept {
    #[prost(bytes = "vec", tag = "1")]
    request: Vec<u8>,
    #[prost(message, optional, tag = "2")]
    outcome: Option<v1::Outcome>,
    #[prost(uint64, tag = "3")]
    ends_us: u64,
}

#[derive(Message)]
struct Usage {
    #[prost(uint64, tag = "1")]
    outcomes: u64,
    #[prost(uint64, tag = "2")]
    bytes: u64,
}

fn kept_key(person: &PublicKey, key: &[u8], position: u32) -> Vec<u8> {
    [person.as_bytes(), key, &position.to_be_bytes()].concat()
}

fn check(mark: &v1::Idempotency, semantics: u32) -> Result<()> {
    if semantics < SINCE {
        return Err(Error::awaits_upgrade("idempotency key"));
    }
    check_size("idempotency", mark.released.len(), "released keys", limits::RELEASED_KEYS_MAX)?;
    if [&mark.key, &mark.request]
        .into_iter()
        .chain(&mark.released)
        .any(|it| it.len() != DIGEST_BYTES)
    {
        return Err(Error::invalid(format!(
            "idempotency: keys and requests have {DIGEST_BYTES} bytes"
        )));
    }
    Ok(())
}

/// The first outcome of `instruction`, if it is a repeat. The inner error refuses it.
pub(crate) fn first_outcome(
    state: &impl Read,
    semantics: u32,
    person: &PublicKey,
    instruction: &v1::Instruction,
) -> Result<Result<Option<v1::Outcome>>, Halt> {
    let Some(mark) = &instruction.idempotency else { return Ok(Ok(None)) };
    if let Err(error) = check(mark, semantics) {
        return Ok(Err(error));
    }
    let kept_at = |position| rows::get::<Kept>(state, KEPT, &kept_key(person, &mark.key, position));
    let own = kept_at(mark.position)?;
    // The other request may have had fewer instructions.
    let first = if mark.position > 0 { kept_at(0)? } else { None };
    if own.iter().chain(&first).any(|kept| kept.request != mark.request) {
        return Ok(Err(Error::conflict(
            "idempotency key: was used with other input; use a new key for each request",
        )));
    }
    Ok(Ok(own.and_then(|kept| kept.outcome)))
}

/// Forgets the keys that `mark` releases, and returns whether `person` has room for another.
pub(crate) fn make_room(
    editor: &mut Editor<'_>,
    person: &PublicKey,
    mark: &v1::Idempotency,
) -> Result<bool, Fault> {
    for key in mark.released.iter().filter(|key| **key != mark.key) {
        let prefix = [person.as_bytes().as_slice(), key].concat();
        for (key, kept) in rows::list(editor.scope, KEPT, Range::of_prefix(&prefix), usize::MAX)? {
            forget(editor, &key, &kept)?;
        }
    }
    let usage: Usage = editor.get(USAGE, person.as_bytes())?.unwrap_or_default();
    let has_room = usage.outcomes < limits::IDEMPOTENCY_OUTCOMES_MAX
        && usage.bytes < limits::IDEMPOTENCY_BYTES_MAX;
    // A request that has begun is not cut in two.
    let has_begun =
        || editor.get::<Kept>(KEPT, &kept_key(person, &mark.key, 0)).map(|it| it.is_some());
    Ok(has_room || (usage.bytes < 2 * limits::IDEMPOTENCY_BYTES_MAX && has_begun()?))
}

pub(crate) fn full() -> Error {
    Error::exhausted(format!(
        "idempotency key: a caller may have {} outcomes and {} bytes kept, each for a day; release answered \
         keys with the header Idempotency-Release, or wait",
        limits::IDEMPOTENCY_OUTCOMES_MAX,
        limits::IDEMPOTENCY_BYTES_MAX
    ))
}

/// Keeps `outcome`, unless it asks the caller to try again.
pub(crate) fn keep(
    editor: &mut Editor<'_>,
    person: &PublicKey,
    mark: &v1::Idempotency,
    outcome: &v1::Outcome,
) -> Result<(), Fault> {
    if matches!(&outcome.result, Some(v1::outcome::Result::Failure(it)) if it.retry_after_ms > 0) {
        return Ok(());
    }
    let ends_us = editor.now_us.saturating_add(limits::IDEMPOTENCY_US);
    let ends_us = ends_us.checked_next_multiple_of(ROUNDING_US).unwrap_or(u64::MAX);
    let kept = Kept { request: mark.request.clone(), outcome: Some(outcome.clone()), ends_us };
    let key = kept_key(person, &mark.key, mark.position);
    editor.put(KEPT, &key, &kept)?;
    ENDS.set(editor, ends_us, &key)?;
    let added = editor.update(USAGE, person.as_bytes(), |usage: &mut Usage| {
        usage.outcomes += 1;
        usage.bytes += kept.encoded_len() as u64;
    });
    added.map(drop)
}

/// Forgets some of the outcomes whose time is over.
pub(crate) fn expire(editor: &mut Editor<'_>) -> Result<(), Fault> {
    for _ in 0..ENDED_AT_ONCE_MAX {
        let Some(key) = ENDS.first_due(editor)? else { break };
        let kept = editor.get(KEPT, &key)?.ok_or_else(|| rows::missing("a kept outcome"))?;
        forget(editor, &key, &kept)?;
    }
    Ok(())
}

fn forget(editor: &mut Editor<'_>, key: &[u8], kept: &Kept) -> Result<(), Fault> {
    editor.delete(KEPT, key)?;
    ENDS.clear(editor, kept.ends_us, key)?;
    let person = &key[..size_of::<PublicKey>()];
    let usage = editor.update(USAGE, person, |usage: &mut Usage| {
        usage.outcomes -= 1;
        usage.bytes -= kept.encoded_len() as u64;
    })?;
    if usage.outcomes == 0 { editor.delete(USAGE, person) } else { Ok(()) }
}
