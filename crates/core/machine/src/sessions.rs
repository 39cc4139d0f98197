//! Sessions let each instruction take effect exactly once, with bounded state.
//!
//! A session keeps the outcomes of its last [`limits::SESSION_WINDOW`] sequence numbers in a ring
//! of slots. Below the window everything is decided, so a captured envelope is useless; inside it
//! a retry gets the recorded outcome. Session 0 belongs to every author and only opens sessions.

use crate::{
    Halt,
    context::digest,
    grants::{Read, decode_stored},
    keyspace,
};
use althing_protocol::{Error, PublicKey, Result, limits, v1};
use althing_state::{Key, Writes};
use prost::Message;

/// A session as queries show it.
#[derive(Clone, Debug, PartialEq)]
pub struct Session {
    /// Its number, unique for the author.
    pub session: u64,
    /// The stored record of the session.
    pub state: v1::SessionState,
}

#[derive(Debug, PartialEq)]
pub(crate) enum SequenceState {
    /// Not decided yet.
    Free,
    /// Decided, with the recorded outcome.
    Decided(v1::Outcome),
}

/// Looks up `sequence` in a session whose highest decided number is `highest`.
///
/// # Errors
/// `conflict` if the number is below the window or was used for another instruction; `invalid` if the number is 0 or
/// too far ahead.
pub(crate) fn sequence_state(
    state: &impl Read,
    author: &PublicKey,
    session: u64,
    highest: u64,
    sequence: u64,
    instruction: &v1::Instruction,
) -> Result<Result<SequenceState>, Halt> {
    if sequence == 0 {
        return Ok(Err(Error::invalid("sequence 0: the first number of a session is 1")));
    }
    if sequence > highest.saturating_add(limits::SESSION_WINDOW) {
        return Ok(Err(Error::invalid(format!(
            "sequence {sequence} of session {session}: too far ahead, the last one was {highest}"
        ))));
    }
    let decided = || {
        Error::conflict(format!(
            "sequence {sequence} of session {session}: already decided; use the next number"
        ))
    };
    if sequence + limits::SESSION_WINDOW <= highest {
        return Ok(Err(decided()));
    }
    // Every record raises `highest` to its number, so the usual case needs no read.
    if sequence > highest {
        return Ok(Ok(SequenceState::Free));
    }
    let Some(bytes) = state.read(&decided_key(author, session, sequence))? else {
        return Ok(Ok(SequenceState::Free));
    };
    let record: v1::Decided = decode_stored("decided instruction", &bytes)?;
    if record.sequence != sequence {
        return Ok(Ok(SequenceState::Free));
    }
    if record.digest != digest(instruction) {
        return Ok(Err(decided()));
    }
    Ok(Ok(SequenceState::Decided(record.outcome.unwrap_or_default())))
}

/// The author's session.
pub(crate) fn find(
    state: &impl Read,
    author: &PublicKey,
    session: u64,
) -> Result<Result<v1::SessionState>, Halt> {
    match state.read(&session_key(author, session))? {
        Some(bytes) => Ok(Ok(decode_stored("session", &bytes)?)),
        None if session == 0 => Ok(Ok(v1::SessionState::default())),
        None => Ok(Err(not_open(author, session))),
    }
}

/// The error for a session that was never opened, or is closed.
pub(crate) fn not_open(author: &PublicKey, session: u64) -> Error {
    Error::not_found(format!(
        "session {session} of key {author}: not open; it may have been closed as the least \
         recently used; open another"
    ))
}

/// Records the outcome of `sequence`, and returns that outcome.
pub(crate) fn decide(
    writes: &mut Writes,
    author: &PublicKey,
    session: u64,
    sequence: u64,
    digest: Vec<u8>,
    outcome: v1::Outcome,
) -> v1::Outcome {
    let record = v1::Decided { sequence, digest, outcome: Some(outcome) };
    writes.put(decided_key(author, session, sequence), record.encode_to_vec());
    record.outcome.unwrap_or_default()
}

/// All sessions of `author` but session 0, by number.
pub(crate) fn list(state: &impl Read, author: &PublicKey) -> Result<Vec<Session>, Halt> {
    let limit = limits::SESSIONS_PER_AUTHOR_MAX + 2;
    let mut sessions = Vec::new();
    for (key, bytes) in state.pairs(keyspace::SESSION, author.as_bytes(), limit)? {
        let number = key.get(32..40).and_then(|b| b.try_into().ok()).map_or(0, u64::from_be_bytes);
        if number != 0 {
            sessions.push(Session { session: number, state: decode_stored("session", &bytes)? });
        }
    }
    Ok(sessions)
}

pub(crate) fn session_key(author: &PublicKey, session: u64) -> Key {
    Key::new(keyspace::SESSION, &session_bytes(author, session))
}

/// Prefix of the decided instructions of a session.
pub(crate) fn session_bytes(author: &PublicKey, session: u64) -> [u8; 40] {
    let mut bytes = [0; 40];
    bytes[..32].copy_from_slice(author.as_bytes());
    bytes[32..].copy_from_slice(&session.to_be_bytes());
    bytes
}

fn decided_key(author: &PublicKey, session: u64, sequence: u64) -> Key {
    let slot = (sequence % limits::SESSION_WINDOW) as u16;
    let mut bytes = [0; 42];
    bytes[..40].copy_from_slice(&session_bytes(author, session));
    bytes[40..].copy_from_slice(&slot.to_be_bytes());
    Key::new(keyspace::DECIDED, &bytes)
}
